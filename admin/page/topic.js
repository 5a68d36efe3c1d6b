// One topic, as a grid of partitions by brokers. Baton sorts it and sends one part, so a topic of any size costs the page the same.

const GRID_ROWS = 50, GRID_COLUMNS = 12;
const topicPath = name => 'topics/' + encodeURIComponent(name);
const grid = new Source(() => visible(view.topic && `${view.topic} ${view.offset}`),
  get => get(`${topicPath(view.topic)}?offset=${view.offset}&limit=${GRID_ROWS}&${share()}`), thrifty, stateOfCluster);

// Each role has a sign of its own, so that colour is only a help.
const ROLES = { leads: ['L', 'leader'], follows: ['●', 'in sync'], lags: ['!', 'out of sync'], lost: ['✕', 'offline'], joins: ['+', 'being added'] };

function roleOf(p, id) {
  if (p.offline?.includes(id) && (p.leader !== id || p.state === 'offline')) return 'lost';
  if (p.leader === id) return 'leads';
  return p.isr?.includes(id) ? 'follows' : p.adding?.includes(id) ? 'joins' : 'lags';
}

const roleSign = (role, text = ROLES[role][1]) => el('b.role.' + role, { role: 'img', title: text, 'aria-label': text }, ROLES[role][0]);

// The grid stays while the reader looks at the partitions of its topic.
function chooseTopic() {
  const e = explanation.value, whole = e?.partitions && e.summary.name;
  const topic = !explained() || explanation.error?.status < 500 ? null : !e || e.topic === view.topic ? view.topic : whole || null;
  if (topic !== view.topic) Object.assign(view, { topic, offset: 0, drawn: null });
}

function gridTable(v, known) {
  const info = new Map(known.map(b => [b.id, b])), rackOf = b => info.get(b.id)?.rack ?? '';
  const racks = [...new Set(v.brokers.map(rackOf))].sort().map(name => [name, v.brokers.filter(b => rackOf(b) === name)]);
  const cells = (tag, content) => racks.map(([, brokers]) => brokers.map((b, i) => el(i ? tag : tag + '.first', content(b))));
  const heading = b => info.has(b.id) && isDown(info.get(b.id)) ? el('span.bad', b.id, ' offline') : b.id;
  const listed = (...content) => v.brokers.length > GRID_COLUMNS && el('td.listed', content); // most columns are out of sight then
  const sum = (text, figure) => el('tr.sum', el('th', { scope: 'row' }, text), listed(), cells('td', figure), el('td.size'));
  const sign = (p, b, role = roleOf(p, b.id)) => roleSign(role, `broker ${b.id}: ${ROLES[role][1]}`);
  const row = p => el('tr', el('th', { scope: 'row' }, link(`${v.summary.name}-${p.partition}`), ' ', stateText(p.state)),
    listed(p.replicas.map(id => [sign(p, { id }), ` ${id} `])),
    cells('td', b => p.replicas.includes(b.id) && sign(p, b)), el('td.size', p.bytes < 0 ? '?' : bytes(p.bytes)));
  return el('table', el('thead',
    racks.some(([name]) => name) && el('tr.sum', el('th', 'Rack'), listed(),
      racks.map(([name, all]) => el('td.first.name', { colspan: all.length }, name || '?')), el('td.size')),
    el('tr', el('th', 'Broker'), listed(), cells('th', heading), el('th.size', 'Size')),
    sum('Leaders', b => b.leaders), sum('Replicas', b => b.replicas),
    v.brokers.some(b => b.outOfSync) && sum('Not in sync', b => b.outOfSync > 0 && el('b.warn', b.outOfSync))),
  el('tbody', v.partitions.map(row)));
}

function drawTopic() {
  const v = grid.value, part = byId('topic'), isNew = !view.drawn;
  if (!view.topic) return draw('topic');
  if (grid.error) return drawError('topic', grid, title('Topic ' + view.topic));
  markOld('topic', grid);
  if (!v || v === view.drawn || !report.value) return; // thousands of cells are only compared after an answer
  view.drawn = v;
  const hadFocus = part.contains(document.activeElement);
  const t = v.summary, end = v.offset + v.partitions.length, settings = Object.entries(v.settings ?? {});
  const turn = (text, offset) => [' ', el('button', { 'data-key': text, 'data-offset': offset }, text)];
  draw('topic', title('Topic ' + t.name, el('a', { href: '#' }, 'close')), el('div',
    el('p', el('b', count(t.partitions, 'partition'), t.bytes >= 0 && ', ' + bytes(t.bytes), ': '),
      Object.entries(v.states).map(([state, n], i) => [i > 0 && ', ', number(n) + ' ', stateText(state)]), '.'),
    el('p.settings', !v.settings ? 'Its settings are unknown.' : !settings.length ? 'It has no settings of its own.' :
      ['Its own settings: ', settings.map(([key, value]) => [el('code', `${key}=${value}`), ' '])]),
    el('p.legend', Object.entries(ROLES).map(([role, [, text]]) => el('span', roleSign(role), ' ' + text))),
    el('div.grid', { tabindex: 0, role: 'region', 'aria-label': 'Partitions by brokers' }, gridTable(v, report.value.brokers)),
    el('p.note', `${number(Math.min(v.offset + 1, end))} to ${number(end)} of ${number(t.partitions)}, the unhealthy ones first, at ${clock(v.taken)} UTC.`,
      v.offset > 0 && turn('previous', Math.max(0, v.offset - GRID_ROWS)), end < t.partitions && turn('next', end))));
  if (isNew) part.scrollIntoView();
  // The button for the next page is gone on the last one.
  if ((hadFocus || isNew) && !part.contains(document.activeElement)) part.querySelector('.grid').focus({ preventScroll: true });
}
