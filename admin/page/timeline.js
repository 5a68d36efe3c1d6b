// The last day. Four step charts need a few lines of SVG, which follows the theme and the content policy. A chart library would double
// the size of the page, and draw on a canvas that screen readers cannot read.

const WIDTH = 1000, HEIGHT = 100, RANGES = [[60, 'Hour'], [DAY, 'Day']];
// In pixels: the least distance of two marks, and of two times on the axis.
const FINGER = 44, LABEL = 55;
// A series of at most this length has a point for each minute.
const SHORT_SERIES = 300 * MINUTE;

const seriesQuery = () => `timeline?minutes=${view.minutes}&step=${view.minutes === DAY ? view.step : 1}`;
const series = new Source(() => visible(view.minutes && seriesQuery()), get => get(seriesQuery()), () => 15000);

// chooseRange begins with the hour if a problem is that new.
function chooseRange(r) {
  const s = series.value;
  if (r) view.minutes ||= r.restart || r.causes.some(c => batonTime() - Date.parse(c.since) < 50 * MINUTE) ? 60 : DAY;
  if (s?.points.length && Date.parse(s.until) - Date.parse(s.from) > SHORT_SERIES) {
    view.step = Date.parse(s.until) - Date.parse(s.points[0].at) > SHORT_SERIES ? 5 : 1;
  }
}

function svg(tag, attributes, ...content) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, value);
  e.append(...nodes(content));
  return e;
}

// A line is a list of [time, value]. runs divides it where there is no data.
function runs(line, step) {
  const all = [];
  line.forEach((p, i) => i && p[0] - line[i - 1][0] <= step ? all.at(-1).push(p) : all.push([p]));
  return all;
}

// roundUp returns the top of a scale, whose half is a whole number.
function roundUp(n) {
  const unit = 10 ** Math.floor(Math.log10(Math.max(n, 2)));
  return unit * [1, 2, 4, 6, 8, 10].find(f => f * unit >= Math.max(n, 2));
}

function chart({ name, look, lines, text, top }, { points, x, step, ticks }) {
  const all = lines.map(value => points.map(p => [Date.parse(p.at), value(p)]).filter(([, v]) => v >= 0)), [main] = all;
  const [at, peak] = main.reduce((a, p) => p[1] > a[1] ? p : a, [0, -1]), most = top ?? roundUp(peak);
  const y = v => (HEIGHT * (1 - Math.min(1, v / most))).toFixed(1);
  const outline = run => `M${x(run[0][0])} ${y(run[0][1])}` + run.map(([t, v]) => `H${x(t)}V${y(v)}`).join('') + 'H' + x(run.at(-1)[0] + step);
  const path = (kind, parts) => svg('path', { class: kind, d: parts.join('') });
  const words = peak < 0 ? 'no data yet' : peak ? `highest ${text(peak)} at ${minute(at)}` : 'none';
  return el('div.chart.' + (peak > 0 ? look : 'plain'), { 'data-key': name }, el('p', el('b', name + ' '), el('span.dim', words)),
    el('div.scale', [most, most / 2, 0].map(n => el('span', peak >= 0 && (n ? text(n) : 0)))),
    svg('svg', { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: 'none', role: 'img', 'aria-label': `${name}: ${words}` },
      path('rules', [0, HEIGHT / 2, HEIGHT].map(n => `M0 ${n}H${WIDTH}`)), path('ticks', ticks.map(t => `M${x(t)} 0V${HEIGHT}`)),
      path('area', runs(main, step).map(run => `${outline(run)}V${HEIGHT}H${x(run[0][0])}Z`)),
      all.map((line, i) => path(i ? 'next' : 'line', runs(line, step).map(outline)))));
}

function charts(points) {
  const hasSizes = points.some(p => p.disks?.[0].totalBytes), level = d => !d ? -1 : !hasSizes ? d.usedBytes : d.totalBytes ? percent(d) : -1;
  return [{ name: 'Offline partitions', look: 'without', lines: [p => p.offline], text: number },
    { name: 'Under-replicated', look: 'behind', lines: [p => p.underReplicated], text: number },
    { name: 'Traffic', look: 'plain', lines: [p => p.bytesIn], text: rate },
    { name: 'Fullest disks', look: 'plain', lines: [0, 1, 2].map(i => p => level(p.disks?.[i])), top: hasSizes ? 100 : null,
      text: hasSizes ? n => Math.round(n) + ' %' : bytes, about: p => ' on broker ' + p.disks[0].broker }];
}

// valuesAt returns the line under the pointer, with the values of its step.
function valuesAt(time, { points, step, place }) {
  const start = time - time % step, p = points.findLast(q => Date.parse(q.at) >= start && Date.parse(q.at) < start + step);
  const value = c => p && c.lines[0](p) >= 0 ? el('b', c.text(c.lines[0](p)), c.about?.(p)) : el('span.dim', 'no data');
  return el(place(time) > 50 ? 'div.pointer.left' : 'div.pointer', { 'data-n': place(time) }, el('div.values', { role: 'status' },
    el('b', `${minute(start)} to ${minute(start + step)}`), charts(points).map(c => el('p', c.name + ' ', value(c)))));
}

// Events that are closer than a finger share a mark, which stands at the most important one.
function marksOf(all, apart) {
  const marks = [];
  for (const e of byImportance(all)) {
    const at = timeOf(e), near = marks.find(m => Math.abs(m.at - at) < apart);
    near ? near.all.push(e) : marks.push({ at, all: [e] });
  }
  return marks.sort((a, b) => a.at - b.at);
}

// markedEvents lists failures and warnings before the others, each in the order of time.
function markedEvents(all) {
  const second = time => new Date(time).toISOString().slice(0, 19) + 'Z', isRoutine = e => importance(e) < WARNING;
  const from = Math.min(...all.map(timeOf)), until = Math.max(...all.map(e => Date.parse(e.until)));
  const shown = all.slice(0, Math.max(FEW_EVENTS, Math.min(MAX_EVENTS, all.filter(e => !isRoutine(e)).length))).reverse();
  return el('div.marked', el('ul.events', shown.sort((a, b) => isRoutine(a) - isRoutine(b) || timeOf(a) - timeOf(b)).map(eventRow)),
    all.length > shown.length && el('p.note', `and ${number(all.length - shown.length)} more`, isRoutine(all[shown.length]) && ', all routine'),
    el('details', el('summary', 'Each decision of that time'),
      command(`baton history --details --since ${second(from)} --until ${second(until + 1000)}`)));
}

// axisOf returns the times of a series, from its first point to the end of its current step.
function axisOf({ points, stepSeconds, until }) {
  const step = 1000 * stepSeconds, from = Date.parse(points[0].at), length = Math.ceil((Date.parse(until) + 1) / step) * step - from;
  const place = t => 100 * Math.min(1, (t - from) / length);
  return { points, step, from, length, place, x: t => (place(t) * WIDTH / 100).toFixed(1) };
}

function drawTimeline() {
  const s = series.value;
  if (!s?.points.length) return; // the last picture stays
  const axis = axisOf(s), { from, length, place } = axis, pixel = length / Math.max(200, byId('topics').offsetWidth - 110);
  const marks = marksOf(knownEvents().filter(e => timeOf(e) >= from), Math.max(FINGER * pixel, MINUTE / 2));
  const chosen = marks.find(m => m.all.some(e => timeOf(e) === view.mark));
  const mark = m => {
    const [look, sign] = eventLook(m.all[0]), alike = m.all.filter(e => eventLook(e)[0] === look).length;
    return el('button.' + look, { 'data-key': m.at, 'data-mark': m.at, 'data-n': place(m.at), 'aria-pressed': m === chosen,
      title: m.all[0].text, 'aria-label': `${count(m.all.length, 'event')} around ${minute(m.at)}: ${m.all[0].text}` }, sign || '▲', alike > 1 && alike);
  };
  const every = MINUTE * ([1, 2, 5, 10, 15, 30, 60, 120, 180, 360].find(n => n * MINUTE >= LABEL * pixel) ?? 720), times = [];
  for (let t = Math.ceil(from / every) * every; place(t) < 97; t += every) times.push(t);
  const range = ([minutes, text]) => el('button', { 'data-key': text, 'data-minutes': minutes, 'aria-pressed': minutes === view.minutes }, text);
  const name = length < 0.95 * view.minutes * MINUTE ? `Since ${minute(from)} UTC` : view.minutes === DAY ? 'The last day' : 'The last hour';
  const ticks = marks.filter(m => importance(m.all[0]) >= WARNING).map(m => m.at);
  draw('timeline', title(name, RANGES.map(range)), el('div',
    series.error && el('p.bad', `It ends at ${minute(s.until)}, because Baton has not answered since.`),
    el('div.charts', charts(s.points).map(c => chart(c, { ...axis, ticks })),
      el('div.plot', { tabindex: 0, role: 'group', 'aria-label': 'The arrow keys read the values' },
        view.pointer !== null && valuesAt(from + view.pointer * length, axis))),
    el('div.axis', times.map(t => el('span', { 'data-n': place(t) }, minute(t)))),
    marks.length > 0 && el('div.marks', marks.map(mark)), chosen && markedEvents(chosen.all),
    el('p.note', marks.length > 0 && 'Select a mark: ✕\u00a0failure, !\u00a0warning, ▲\u00a0routine. ',
      `A step is ${count(s.stepSeconds / 60, 'minute')}: traffic as measured, the others at their highest.`,
      earlier.value?.events.length === DAY_EVENTS && ' The least important events are left out.')));
}

// pointAt moves the pointer to a share of the axis, or removes it.
function pointAt(share) {
  view.pointer = share === null ? null : Math.min(Math.max(share, 0), 0.9999);
  drawTimeline();
}
