// The last day. Four step charts need a few lines of SVG, which follows the theme and the content policy. A chart library would double
// the size of the page, and draw on a canvas that screen readers cannot read.

const MINUTE = 60000, DAY = 1440, WIDTH = 1000, HEIGHT = 40, MARKED_EVENTS = 20, DAY_EVENTS = 1000;
const RANGES = [[60, 'Hour'], [DAY, 'Day']];

const series = new Source(() => !document.hidden && report.value && view.minutes,
  () => get(`timeline?minutes=${view.minutes}&step=${view.minutes === DAY ? 5 : 1}`), () => 15000);

// The journals of the whole day are read only if the newest events do not cover it.
const startOfDay = () => new Date(Math.floor(batonTime() / MINUTE / 60 - 24) * 60 * MINUTE).toISOString();
const earlier = new Source(() => events.value?.events[MAX_EVENTS - 1]?.time > startOfDay() && 'all',
  () => get(`events?limit=${DAY_EVENTS}&since=${startOfDay()}&share=day`), took => document.hidden ? Infinity : Math.max(5 * MINUTE, 200 * took));

function svg(tag, attributes, ...content) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, value);
  e.append(...nodes(content));
  return e;
}

const minute = time => clock(time).slice(0, 5);

// A line is a list of [time, value]. runs divides it where there is no data.
function runs(line, step) {
  const all = [];
  line.forEach((p, i) => i && p[0] - line[i - 1][0] <= step ? all.at(-1).push(p) : all.push([p]));
  return all;
}

function chart({ name, look, lines, text, top, about }, { points, x, step, until, ticks }) {
  const all = lines.map(value => points.map(p => [Date.parse(p.at), value(p), p]).filter(([, v]) => v >= 0)), [main] = all;
  const peak = main.reduce((a, p) => p[1] >= a[1] ? p : a, main[0]), last = main.at(-1), isCurrent = last && until - last[0] < step + 2 * MINUTE;
  const y = v => (HEIGHT - 1 - (HEIGHT - 3) * Math.min(1, v / (top ?? Math.max(1, peak[1])))).toFixed(1);
  const end = run => x(run.at(-1)[0] + step);
  const outline = run => `M${x(run[0][0])} ${y(run[0][1])}` + run.map(([t, v]) => `H${x(t)}V${y(v)}`).join('') + 'H' + end(run);
  const path = (kind, parts) => svg('path', { class: kind, d: parts.join('') }), known = runs(main, step);
  const latest = () => text === number && last[1] ? `recently up to ${text(last[1])}` : `now ${text(last[1])}${about?.(last[2]) ?? ''}`;
  const words = !last ? 'no data' : [isCurrent ? latest() : 'no current data',
    text(peak[1]) !== text(last[1]) || !isCurrent ? `highest ${text(peak[1])} at ${minute(peak[0])}` : ''].filter(Boolean).join(', ');
  return el('div.chart.' + (peak?.[1] ? look : 'plain'), { 'data-key': name }, el('p', el('b', name + ' '), el('span.dim', words)),
    svg('svg', { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: 'none', role: 'img', 'aria-label': `${name}: ${words}` },
      path('known', known.map(run => `M${x(run[0][0])} 0H${end(run)}V${HEIGHT}H${x(run[0][0])}Z`)),
      path('ticks', ticks.map(t => `M${x(t)} 0V${HEIGHT}`)),
      path('area', known.map(run => `${outline(run)}V${HEIGHT}H${x(run[0][0])}Z`)),
      all.map((line, i) => path(i ? 'next' : 'line', runs(line, step).map(outline)))));
}

function charts(points) {
  const hasSizes = points.some(p => p.disks?.[0].totalBytes), level = d => !d ? -1 : !hasSizes ? d.usedBytes : d.totalBytes ? percent(d) : -1;
  return [{ name: 'Traffic', look: 'plain', lines: [p => p.bytesIn], text: rate },
    { name: 'Three fullest disks', look: 'plain', lines: [0, 1, 2].map(i => p => level(p.disks?.[i])), top: hasSizes ? 100 : null,
      text: hasSizes ? n => Math.round(n) + ' %' : bytes, about: p => ' on broker ' + p.disks[0].broker },
    { name: 'Under-replicated partitions', look: 'behind', lines: [p => p.underReplicated], text: number },
    { name: 'Offline partitions', look: 'without', lines: [p => p.offline], text: number }];
}

function eventsOfDay() {
  const newest = events.value?.events ?? [], seen = new Set(newest.map(e => e.first + e.kind));
  return [...newest, ...earlier.value?.events.filter(e => !seen.has(e.first + e.kind)) ?? []].filter(isNews).reverse();
}

function markedEvents(all) {
  const second = time => new Date(time).toISOString().slice(0, 19) + 'Z', until = Math.max(...all.map(e => Date.parse(e.until)));
  return el('div.marked', el('ul', all.slice(0, MARKED_EVENTS).map(e => el('li', el('time', clock(e.time)), el('span', e.text)))),
    all.length > MARKED_EVENTS && el('p.dim', `and ${number(all.length - MARKED_EVENTS)} more`),
    el('details', el('summary', 'Each decision of that time'),
      command(`baton history --details --since ${second(all[0].time)} --until ${second(until + 1000)}`)));
}

function drawTimeline() {
  const s = series.value;
  if (!s) return; // the last picture stays
  if (byId('timeline').hidden && s.points.every(p => Date.parse(s.until) - Date.parse(p.at) < 60 * MINUTE)) view.minutes = 60; // a new Baton
  const from = Date.parse(s.from), until = Date.parse(s.until), length = Math.ceil((until + 1 - from) / MINUTE) * MINUTE;
  const place = t => 100 * Math.min(1, (t - from) / length), x = t => (place(t) * WIDTH / 100).toFixed(1);
  // Events that are closer than a finger share a mark, which stands at the first one.
  const marks = [], apart = length * 36 / Math.max(200, byId('ask').offsetWidth - 32);
  for (const e of eventsOfDay()) {
    const at = Date.parse(e.time);
    if (at >= from) marks.length && at - marks.at(-1).at < apart ? marks.at(-1).all.push(e) : marks.push({ at, all: [e] });
  }
  const chosen = marks.find(m => m.all.some(e => Date.parse(e.time) === view.mark)), every = length / 4;
  const mark = m => el('button', { 'data-key': m.at, 'data-mark': m.at, 'data-n': place(m.at), 'aria-pressed': m === chosen,
    title: m.all[0].text, 'aria-label': `${count(m.all.length, 'event')} from ${minute(m.at)}` }, '▲', m.all.length > 1 && m.all.length);
  const times = [0, 1, 2, 3].map(i => (Math.ceil(from / every) + i) * every).filter(t => place(t) > 4 && place(t) < 96);
  const range = ([minutes, text]) => el('button', { 'data-key': text, 'data-minutes': minutes, 'aria-pressed': minutes === view.minutes }, text);
  draw('timeline', title(s.stepSeconds > 60 ? 'The last day' : 'The last hour', RANGES.map(range)), el('div',
    series.error && el('p.bad', `It ends at ${minute(until)}, because Baton has not answered since.`),
    charts(s.points).map(c => chart(c, { points: s.points, x, step: 1000 * s.stepSeconds, until, ticks: marks.map(m => m.at) })),
    el('div.axis', times.map(t => el('span', { 'data-n': place(t) }, minute(t)))),
    marks.length > 0 && el('div.marks', marks.map(mark)), chosen && markedEvents(chosen.all),
    el('p.dim', `UTC. Each step has the highest value of ${count(s.stepSeconds / 60, 'minute')}. Hatched: no data.`,
      marks.length > 0 && ' Select ▲ to see what happened.', earlier.value?.events.length === DAY_EVENTS && ' Older events are left out.')));
}
