// What repair or balance would propose. A search can take seconds, so the page asks only while a reader has it open.

const preview = new Source(() => visible(view.preview), get => get('preview/' + view.preview), () => POLL);

const previewButton = (name, text = 'What would it do?') => el('button', { 'data-key': name, 'data-preview': name }, text);

function previewStep(s) {
  const change = s.move ? `on broker ${s.move.broker}, ${s.move.from} → ${s.move.to}` : `brokers ${s.before.join(', ')} → ${s.after.join(', ')}`;
  return el('li', link(`${s.topic}-${s.partition}`), ': ' + change, s.bytes > 0 && el('span.dim', ', copies ' + bytes(s.bytes)));
}

function drawPreview() {
  if (!view.preview) return draw('preview');
  const p = preview.value, head = title(`What ${view.preview} would do`, previewButton('', 'close'));
  if (preview.error && preview.error.kind !== 'busy') return draw('preview', head, el('p.bad', sentence(preview.error.message)));
  if (!p) return draw('preview', head, el('p.dim', 'Baton is computing the proposal…'));
  const both = (b, key, text) => `${text(b.now[key])} → ${text(b.then[key])}`;
  const broker = b => el('li', el('b', `Broker ${b.id}: `),
    `${both(b, 'bytes', bytes)}, replicas ${both(b, 'replicas', number)}, preferred leaders ${both(b, 'leaders', number)}`);
  draw('preview', head, el('article', p.summary.map((text, i) => el('p', i ? text : el('b', p.refused ? sentence(text) : text))),
    p.steps && [el('ul', p.steps.map(previewStep), p.omittedSteps && el('li.dim', `and ${number(p.omittedSteps)} more`)),
      el('details', el('summary', 'Each broker before and after'), el('ul', p.brokers.map(broker)))],
    el('p.dim', `As of ${clock(p.taken)} UTC. Nothing was changed.`, p.steps && ' The command computes it again, and asks before it starts:'),
    p.steps && command('baton ' + view.preview, false)));
}
