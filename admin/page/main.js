// When the page asks and draws.

function update() {
  const r = report.value;
  const withoutTimes = (key, value) => key === 'answerMs' ? undefined : value; // they differ in each answer
  const before = clusterState;
  clusterState = r ? JSON.stringify([r.counts, r.brokers, r.kinds, r.control?.active], withoutTimes) : '';
  if (before && clusterState !== before) changedAt = Date.parse(r.taken);
  const ids = String(r?.brokers.filter(b => !isDown(b)).map(b => b.id));
  if (ids !== serving.ids || r?.job?.running) Object.assign(serving, { ids, since: Date.now() });
  chooseRange(r);
  [report, explanation, failure, comparison, load, topics, series, earlier, preview].forEach(source => source.poll());
  chooseTopic();
  grid.poll();
  drawVerdict(r);
  if (document.hidden) return;
  events.poll();
  if (r) [drawFigures, drawCauses, drawJob, drawWork, drawBrokers, drawBatons].forEach(part => part(r));
  [drawTopics, drawComparison, drawExplanation, drawEvents, drawTimeline, drawPreview, drawTopic].forEach(part => part());
  showExplanation();
}

// What the reader does.

document.addEventListener('click', event => {
  const button = event.target.closest('button'), data = button?.dataset ?? {};
  const broker = Number(event.target.closest('[data-broker]')?.dataset.broker);
  if (broker >= 0 && (button || getSelection().isCollapsed)) view.broker = broker === view.broker ? null : broker; // a reader may copy the host
  if (data.order) view.order = data.order;
  if (data.toggle) view[data.toggle] = !view[data.toggle];
  if (data.sort) Object.assign(view, { sort: data.sort, reverse: data.sort === view.sort && !view.reverse });
  for (const key of ['rows', 'offset', 'minutes']) if (data[key]) view[key] = Number(data[key]);
  if (data.mark) view.mark = button.ariaPressed === 'true' ? null : Number(data.mark);
  if (event.target.closest('a[href^="#"]')?.hash === location.hash) view.follows = true; // the address does not change
  if ('preview' in data) view.preview = data.preview;
  if (data.copy) {
    getSelection().selectAllChildren(button.previousSibling);
    if (document.execCommand('copy')) view.copied = data.copy; // navigator.clipboard needs HTTPS
  }
  update();
  if (data.preview) byId('preview').scrollIntoView({ block: 'center' });
});

byId('brokers').addEventListener('keydown', event => {
  const all = [...document.querySelectorAll('.broker')], at = all.indexOf(event.target);
  const next = at >= 0 && all[at + { ArrowUp: -1, ArrowDown: 1 }[event.key]];
  if (!next) return;
  event.preventDefault();
  next.focus();
  next.click();
});

for (const type of ['pointermove', 'pointerdown']) {
  document.addEventListener(type, event => {
    const plot = event.target.closest?.('.plot')?.getBoundingClientRect();
    if (plot || view.pointer !== null) pointAt(plot ? (event.clientX - plot.left) / plot.width : null);
  });
}

byId('timeline').addEventListener('focusout', event => {
  if (event.target.matches('.plot')) view.pointer = null;
});

byId('timeline').addEventListener('keydown', event => {
  const direction = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
  if (!direction || !event.target.matches('.plot') || !series.value?.points.length) return;
  const { step, length } = axisOf(series.value);
  pointAt(view.pointer === null ? 1 : view.pointer + direction * step / length);
});

for (const type of ['wheel', 'pointerdown', 'keydown']) addEventListener(type, () => { view.follows = false; }, { passive: true });

addEventListener('focusin', event => { view.follows &&= event.target.id === 'explanation'; });

byId('search').addEventListener('input', update);

byId('ask').addEventListener('submit', event => {
  event.preventDefault();
  location.hash = encodeURIComponent(byId('name').value.trim());
});

addEventListener('hashchange', () => {
  byId('name').value = explained();
  draw('explanation');
  view.follows = true;
  update();
});

document.addEventListener('visibilitychange', () => {
  if (!document.hidden) report.asked = 0;
  update();
});

byId('name').value = explained();
setInterval(update, 1000);
update();
