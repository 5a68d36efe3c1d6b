'use strict';

// Times in milliseconds.
const AGAIN = 900, POLL = 3000, POLL_SLOW = 60000, POLL_HIDDEN = 30000, LATE = 5000, LOST = 10000, TIMEOUT = 30000, MEASURING = 20000;
const MAX_EVENTS = 50, MAX_DIFFERENCES = 10, BUSIEST = 5;
const FORECAST_DAYS = 2, COPIES = 3, FIRST_STARTS = 3, FEW_TOPICS = 10, MAX_TOPICS = 1000;
// The causes of the groups control and events. Baton fills them in.
const GROUP = { /* causes */ };

// Drawing. Texts only ever become text nodes, so no name is taken for HTML.

const byId = id => document.getElementById(id);
const nodes = content => content.flat(Infinity).filter(c => c || c === 0);

// el('p.dim', {title: 'x'}, 'text') makes an element. The attributes are optional.
function el(selector, ...content) {
  const [tag, ...classes] = selector.split('.'), e = document.createElement(tag);
  if (classes.length) e.className = classes.join(' ');
  if (content[0]?.constructor === Object) for (const [name, value] of Object.entries(content.shift())) e.setAttribute(name, value);
  e.append(...nodes(content).flatMap(withCommands));
  return e;
}

// Baton's sentences have commands between backticks.
const withCommands = c => c.split?.(/`([a-z][^`]+)`/).map((part, i) => i % 2 ? el('code', part) : part).filter(Boolean) ?? [c];

// patch changes only what differs, so that selected text, the focus and opened details stay.
function patch(parent, wanted) {
  const kind = n => n.nodeName + ' ' + (n.dataset?.key ?? n.classList?.[0] ?? '');
  const old = [...parent.childNodes];
  const pairs = wanted.map(next => {
    const i = old.findIndex(n => kind(n) === kind(next));
    return [i < 0 ? next : old.splice(i, 1)[0], next];
  });
  old.forEach(n => n.remove());
  pairs.forEach(([node, next], i) => {
    if (parent.childNodes[i] !== node) parent.insertBefore(node, parent.childNodes[i] ?? null);
    if (node === next) return;
    if (node.nodeType === Node.TEXT_NODE) {
      if (node.data !== next.data) node.data = next.data;
      return;
    }
    for (const name of node.getAttributeNames()) if (!next.hasAttribute(name) && name !== 'open' && name !== 'style') node.removeAttribute(name);
    for (const { name, value } of next.attributes) if (node.getAttribute(name) !== value) node.setAttribute(name, value);
    patch(node, [...next.childNodes]);
  });
}

function draw(id, ...content) {
  const part = byId(id), wanted = nodes(content);
  part.hidden = !wanted.length;
  patch(part, wanted);
  for (const e of part.querySelectorAll('[data-n]')) e.style.setProperty('--n', e.dataset.n); // the content policy forbids style attributes
}

function drawError(id, source, ...head) {
  markOld(id, { isOld: false });
  draw(id, head, el('p.bad', sentence(source.error.message)));
}

const number = n => n.toLocaleString('en-US');
const count = (n, noun) => `${number(n)} ${noun}${n === 1 ? '' : 's'}`;
const sentence = text => text ? text[0].toUpperCase() + text.slice(1) + '. ' : '';

function bytes(n) {
  const unit = Math.min(Math.floor(Math.log10(Math.max(n, 1)) / 3), 5), value = n / 1000 ** unit;
  return `${value.toFixed(unit && value < 10 ? 1 : 0)} ${['B', 'kB', 'MB', 'GB', 'TB', 'PB'][unit]}`;
}

const rate = n => bytes(n) + '/s';
const clock = time => new Date(time).toISOString().slice(11, 19);
const day = time => new Date(time).toUTCString().slice(5, 11);
const minute = time => clock(time).slice(0, 5);
const moment = time => day(time) === day(batonTime()) ? clock(time) : `${day(time)} ${minute(time)}`;

function duration(ms) {
  const s = Math.max(0, Math.floor(ms / 1000));
  if (s < 120) return s + ' s';
  if (s < 7200) return Math.floor(s / 60) + ' min';
  return s < 172800 ? Math.floor(s / 3600) + ' hours' : Math.floor(s / 86400) + ' days';
}

// Data. Each source asks for itself, so that a slow one delays no other.

// get adds the time that Baton has worked to that of a source.
async function get(path, source) {
  const url = new URL('api/v1/' + path, location.origin + location.pathname); // fetch refuses an address with a password
  const response = await fetch(url, { cache: 'no-store', signal: AbortSignal.timeout(path.startsWith('problems') ? LOST : TIMEOUT) });
  source.work += Number(response.headers.get('Server-Timing')?.match(/dur=(\d+)/)?.[1] ?? 0);
  const invalid = response.status === 404 ? 'the active Baton has an older release, so use its own page' :
    'invalid response, HTTP status ' + response.status;
  const body = await response.text().then(text => JSON.parse(text)).catch(() => ({ error: invalid }));
  if (!response.ok || body.error) throw Object.assign(new Error(body.error), { status: response.status, kind: body.kind });
  return body;
}

// A Source has the answer to one question. It drops the answer as soon as the question changes. If the answer follows the cluster's
// state, a change of that state makes it old: the source then asks again at once, unless that would cost Baton a tenth of its time.
class Source {
  constructor(question, load, pause, state = () => '') {
    Object.assign(this, { question, load, pause, state, asked: 0, answered: 0, work: 0 });
  }

  // Baton shares some answers for a few seconds, so a new one can still be from before the change.
  get isOld() {
    return !this.value || this.answeredIn !== this.state() || this.state() !== '' && Date.parse(this.value.taken) < changedAt;
  }

  poll() {
    const question = this.question();
    if (question !== this.current) Object.assign(this, { current: question, value: null, error: null, asked: 0 });
    const soonest = Math.max(10 * this.work, this.askedIn === this.state() ? AGAIN : 0);
    const pause = Math.min(this.pause(this.work), this.error ? Math.max(soonest, POLL) : this.value && this.isOld ? soonest : Infinity);
    if (question && !this.busy && Math.abs(Date.now() - this.asked) >= pause) this.ask(question);
  }

  async ask(question) {
    const state = this.state();
    Object.assign(this, { asked: Date.now(), askedIn: state, busy: true, work: 0 });
    const result = await this.load(path => get(path, this))
      .then(value => ({ value, error: null, answered: Date.now(), answeredIn: state }), error => ({ error }));
    if (result.error?.name === 'TimeoutError') this.work = TIMEOUT;
    Object.assign(this, { busy: false }, question === this.current && result);
    update();
  }
}

// markOld greys a part that is from before the last change of the verdict, and says so.
function markOld(id, source) {
  byId(id).classList.toggle('old', source.isOld);
  byId(id).ariaBusy = source.isOld;
}

const view = { broker: null, order: 'state', allBrokers: false, allEvents: false, copied: null, sort: 'state', reverse: false,
  rows: FEW_TOPICS, topic: null, offset: 0, drawn: null, minutes: 0, step: 5, mark: null, pointer: null, preview: '', follows: true };

// Questions that cost more in a large cluster are repeated less often, but at once when the cluster changes.
const thrifty = work => Math.min(Math.max(POLL, 100 * work), 120000);
let clusterState = '', changedAt = 0; // by Baton's clock
const stateOfCluster = () => clusterState;
const visible = question => !document.hidden && question;
// Pages that see the same state share an answer.
const share = () => 'share=' + [...clusterState].reduce((sum, c) => Math.imul(sum ^ c.charCodeAt(0), 16777619) >>> 0, 2166136261);

function explained() {
  try { return decodeURIComponent(location.hash.slice(1)); } catch { return location.hash.slice(1); }
}

async function explain(name, get) {
  if (/^\.\.?\/?$/.test(name)) throw Object.assign(new Error(`there is no topic "${name}"`), { status: 404 });
  const [, topic, partition] = name.match(/^(.+)-(\d+)$/) ?? [];
  const whole = () => get(`${topicPath(name.replace(/\/$/, ''))}?offset=0&limit=${GRID_ROWS}&${share()}`);
  if (!topic) return whole();
  return get(`explain/${encodeURIComponent(topic)}/${partition}`).catch(error => whole().catch(() => Promise.reject(error))); // a topic's name can end in a number
}

const isDown = b => b.state === 'offline' || b.state === 'suspected';
const selected = () => report.value?.brokers.find(b => b.id === view.broker);

const report = new Source(() => 'all', get => get('problems?limit=0'), () => document.hidden ? POLL_HIDDEN : POLL);
const events = new Source(() => 'all', get => get(`events?limit=${MAX_EVENTS}&${share()}`), thrifty, stateOfCluster);
const explanation = new Source(() => visible(explained()), get => explain(explained(), get), thrifty, stateOfCluster);
// An old answer must never say that a broker can be stopped, so the state is a part of the question.
const failure = new Source(() => visible(selected() && !isDown(selected()) && view.broker + clusterState),
  get => Promise.all([get(`can-stop/${view.broker}?${share()}`), get(`whatif?limit=0&fail=${view.broker}&${share()}`)]), thrifty);

const comparison = new Source(() => visible(report.value?.controller.watching && 'all'), get => get('compare'), () => POLL_SLOW);

// The load is asked for more often while it changes: Baton measures a broker some seconds after its start, and during a job.
const serving = { ids: null, since: 0 };
const load = new Source(() => visible(report.value && 'all'), get => get('load?last=true&limit=' + BUSIEST),
  work => Date.now() - serving.since < MEASURING ? thrifty(work) : Math.max(MEASURING, thrifty(3 * work)), stateOfCluster);
const loadOf = b => load.error ? undefined : load.value?.brokers.find(row => row.id === b.id);

// Baton searches and sorts, so the page costs the same with any number of topics.
function topicQuery() {
  const order = view.sort === 'state' && !view.reverse ? { sort: 'size', 'unhealthy-first': true } : { sort: view.sort, reverse: view.reverse };
  return String(new URLSearchParams({ search: byId('search').value, ...order, last: true, limit: view.rows }));
}

const topics = new Source(() => visible(report.value && topicQuery()), get => get('topics?' + topicQuery()), thrifty, stateOfCluster);

const opened = Date.now();
const silence = () => Date.now() - (report.answered || opened);
// Ages count from Baton's clock, because that of the browser may be wrong.
const batonTime = () => report.value ? Date.parse(report.value.taken) + silence() : Date.now();
const age = since => duration(batonTime() - Date.parse(since));

// A hidden tab asks less often, so there only a request without an answer counts.
function isStale() {
  if (!report.value) return true;
  return silence() > LOST && (!document.hidden || !!report.error);
}

// The parts of the page.

// One state has one colour everywhere: red if it is offline or clients get errors, orange if something is at risk.
const tone = state => /^(offline|suspected|under-min|invalid|unreadable|disk failed)/.test(state) ? 'bad' :
  /^(under-|shutting|crashing|silent|slow|disk )/.test(state) ? 'warn' : 'dim';
const stateText = (state, more) => el('span.state.' + tone(state), state, more);

const title = (text, ...more) => el('h2', el('span', text), more);
// A slash marks a topic whose name looks like that of a partition.
const topicLink = name => linkTo(name, /-\d+$/.test(name) ? '/' : '');
const link = name => linkTo(name, '');
const linkTo = (name, mark) => el('a', { href: '#' + encodeURIComponent(name) + mark, 'data-key': name }, name);
const batonLabel = b => `Baton ${b.id} (${b.name})`;
const batonName = b => /^https?:\/\//.test(b.page) && !b.offlineSince ? el('a', { href: b.page }, batonLabel(b)) : el('b', batonLabel(b));

// An active Baton of release 1.0.0 calls the program controller in the values of the JSON key "command".
function command(value, previews = true) {
  const text = value?.replace(/^controller /, 'baton ');
  const [, name] = previews && text?.match(/^baton (repair|balance)$/) || [];
  return text && el('div.command', el('code', text), el('button', { 'data-copy': text, 'aria-label': 'copy ' + text }, view.copied === text ? 'copied' : 'copy'),
    name && previewButton(name));
}

// A command that loses records is folded below the words that say when it is needed. So are the other commands for lost hardware beside it.
function step(s, _, all) {
  if (s.command && (s.loses || s.do.startsWith('If ') && all?.some(x => x.loses))) {
    return el(s.loses ? 'details.loses' : 'details', { 'data-key': s.do },
      el('summary', sentence(s.do), s.loses && el('b.bad', 'This can lose records.')), el('div.step', sentence(s.then), command(s.command)));
  }
  return el('div.step', el('b', sentence(s.do)), el(s.loses ? 'span.bad' : 'span', sentence(s.then)), command(s.command));
}

const SIGNS = { critical: ['✕', '#a5211b'], warning: ['!', '#d68000'], unknown: ['?', '#566274'], ok: ['✓', '#1b6c40'] };

// Without cluster.name, the hosts of the brokers say more to a reader than the cluster's id.
function clusterName(r) {
  const hosts = [...new Set(r?.brokers.map(b => b.host).filter(Boolean))].sort();
  return r?.clusterName || (hosts.length ? `Kafka on ${hosts[0]}${hosts.length > 1 ? ` and ${hosts.length - 1} more` : ''}` : 'Kafka');
}

function drawVerdict(r) {
  const stale = isStale(), level = stale || r.impact === 'unknown' ? 'unknown' : r.severity, [sign, color] = SIGNS[level];
  const name = clusterName(r);
  draw('verdict', el('div.verdict.' + level, el('span.sign', { 'aria-hidden': true }, sign), el('div', stale ? noVerdict(r) : [
    el('p.headline', r.headline), el('h1', r.summary),
    r.step ? [el('p', el('b', sentence(r.step.do)), sentence(r.step.then)), command(r.step.command)] : el('p', 'Nothing to do.', r.controller.watching && ' Baton only watches.'),
  ])));
  const late = silence() > LATE;
  draw('head', el('b', name), r && !r.clusterName && r.clusterId && el('span.dim', { title: 'Set cluster.name to give this page a name.' }, 'cluster id ' + r.clusterId),
    r?.control?.active && el('span.dim', 'controller: ' + (r.control.batons.filter(b => b.active).map(batonLabel)[0] ?? r.control.active)),
    r && el(late ? 'time.bad' : 'time', clock(r.taken) + ' UTC', late && `, ${duration(silence())} old`));
  const tab = `${level === 'ok' ? '' : sign + ' '}${name} · Baton`;
  if (document.title !== tab) {
    document.title = tab;
    byId('icon').href = 'data:image/svg+xml,' + encodeURIComponent(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><circle cx="8" cy="8" r="8" fill="${color}"/>` +
      `<text x="8" y="12" font-size="12" text-anchor="middle" fill="#fff">${sign}</text></svg>`);
  }
  document.body.className = stale ? 'stale' : r.outdated ? 'outdated' : '';
}

function noVerdict(r) {
  const waits = !report.error && Date.now() - report.asked < LATE;
  const batons = r?.control?.batons.filter(b => b.page && !b.offlineSince && b.page !== location.origin + '/') ?? [];
  return [el('p.headline', 'Unknown'), el('h1', waits ? 'Waiting for Baton…' : 'This page has no connection to its Baton.'),
    el('p', report.error?.status && sentence(report.error.message), r && `Everything below is from ${clock(r.taken)} UTC. `,
      batons.length > 0 && el('b', 'Open the page of ', batons.map((b, i) => [i > 0 && ' or ', batonName(b)]), '.'))];
}

const EFFECTS = [['offline', 'stopped', 'without a leader'], ['unconfirmed', 'stopped', 'without a confirmed leader'],
  ['rejectWrites', 'rejecting', 'rejecting acks=all'], ['underReplicated', 'lacking', 'under-replicated']];

function effects(of, all) {
  const parts = EFFECTS.filter(([key]) => of[key]).map(([key, look, text]) => [of[key], 'i.' + look, text]);
  const rest = all - parts.reduce((sum, [n]) => sum + n, 0);
  if (rest > 0) parts.push([rest, 'i', 'not affected']);
  return el('div.effects', el('div.shares', parts.map(([n, look]) => el(look, { 'data-n': n }))),
    el('div.legend', parts.map(([n, look, text], i) => el('span', el(look), el('b', i ? number(n) : count(n, 'partition')),
      i && look === 'i.lacking' ? ' only ' : ' ', text))));
}

function startOrder(gains) {
  const gain = g => [g.leaders && count(g.leaders, 'leader'), g.writes && 'the writes to ' + count(g.writes, 'partition')].filter(Boolean);
  const row = g => el('li', 'Broker ' + g.broker, g.host && ' on ' + g.host, el('span.dim', ' brings back ', gain(g).join(' and ') || 'its replicas'));
  return el('div.step', el('b', 'Start them in this order:'), el('ol', gains.slice(0, FIRST_STARTS).map(row)), gains.length > FIRST_STARTS &&
    el('details', el('summary', 'The next ones'), el('ol', { start: FIRST_STARTS + 1 }, gains.slice(FIRST_STARTS).map(row))));
}

const repeatsOrder = (c, s) => c.start?.length > 1 && /^Start .*, too$/.test(s.do);

function drawCauses(r) {
  const card = (c, i) => el('article', { 'data-key': c.kind },
    el('h3', c.title, c.since && el('span.dim', GROUP[c.kind] === 'events' ? ` ${age(c.since)} ago` : ` for ${age(c.since)}, since ${moment(c.since)} UTC`)),
    c.effects && effects(c.effects, r.counts.partitions), c.examples && el('p.names', 'Explain: ', c.examples.map(name => [link(name), ' '])),
    c.details.length > 0 && el('p.dim', c.details.join(' ')),
    c.start?.length > 1 && startOrder(c.start),
    c.steps.slice(i ? 0 : 1).filter(s => !repeatsOrder(c, s)).map(step)); // the verdict has the first step
  const doubts = r.outdated ? [] : r.doubts;
  draw('causes', r.causes.length + doubts.length > 0 && [title('What to do'), r.causes.map(card), r.omittedCauses && el('p', `and ${r.omittedCauses} more`), doubts.map(d => el('p.bad', sentence(d)))]);
}

const meter = (name, done, waits) => el(waits ? 'i.meter.waits' : 'i.meter',
  { role: 'progressbar', 'aria-label': name, 'aria-valuenow': Math.floor(done) }, el('i', { 'data-n': done }));

const copyRow = (key, name, c) => el('li.copy', { 'data-key': key },
  el('span', name, c.bytes > 0 && `: ${bytes(c.copiedBytes ?? 0)} of ${bytes(c.bytes)}`),
  c.bytes > 0 && meter(key, 100 * (c.copiedBytes ?? 0) / c.bytes, c.stuck));

// The card of a stopped run has its reason and its command, unless ten other causes come first.
function restartRow(p, hasCard) {
  const stopped = p.state === 'stopped', next = p.waiting.length;
  return el('li.restart', el('p', el('b', 'Rolling restart: ', stopped && el('span.warn', 'stopped, '),
    `${p.done.length} of ${count(p.total, 'broker')} done `), el('span.dim', `begun by ${p.who}`, p.since && ` ${age(p.since)} ago`)),
  meter('Rolling restart', 100 * p.done.length / p.total, stopped),
  !hasCard && el('p', !stopped && !p.inTime && el('b.warn', 'This step is late. '), sentence(p.activity),
    next > 0 && `${count(next, 'broker')} ${next > 1 ? 'have' : 'has'} not been restarted yet.`),
  !hasCard && command(p.continueWith));
}

function drawWork(r) {
  const other = o => copyRow(o.topic, [topicLink(o.topic), `, ${o.inSync} of ${count(o.adding, 'new replica')} in sync`], o);
  const restart = r.restart && restartRow(r.restart, r.causes.some(c => c.kind === 'restart-stopped'));
  const rows = nodes([restart, r.workInProgress.map(text => el('li', text)), r.reassignments?.map(other)]);
  draw('work', rows.length > 0 && [title('In progress'), el('ul', rows)]);
}

function drawJob({ job: j }) {
  if (!j) return draw('job');
  const { waits = [], copies = [], remarks = [] } = j, name = c => `${c.topic}-${c.partition}`, runs = j.state === 'running';
  const copy = c => copyRow(`${name(c)} to ${c.to}`, [link(name(c)), ` from broker ${c.from} to ${c.to}`,
    c.stuck && el('b.bad', ', stuck')], c);
  const folded = (key, text, ...content) => el('details', { 'data-key': key }, el('summary', text), content);
  const by = el('span.dim', j.who, ` ${duration(batonTime() - j.sinceMs)} ago`, j.why && ': ' + j.why);
  draw('job', title('Job: ' + j.command, by), el('div',
    meter('Job', j.percent, !runs || waits.length && !j.running),
    el('p', el('b', !runs && sentence(j.state), j.percent + ' %: '), sentence(j.summary),
      j.rateNow > 0 && `Each broker receives up to ${rate(j.rateNow)}.`),
    waits.map(w => el('p.step', el(w.needsOperator ? 'b.bad' : 'b', w.seconds ? `Has waited for ${duration(1000 * w.seconds)}: ` : 'Waits: '),
      w.text + '.')),
    copies.length > 0 && el('ul', copies.slice(0, COPIES).map(copy)),
    copies.length > COPIES && folded('copies', 'More copies', el('ul', copies.slice(COPIES).map(copy))),
    remarks.length > 0 && folded('remarks', 'Remarks', el('ul', remarks.map(m => el('li', link(name(m)), ': ' + m.text)))),
    j.state !== 'cancelling' && folded('change', 'Change the job',
      [runs ? 'pause' : 'resume', 'cancel'].map(verb => command('baton job ' + verb)))));
}

function drawComparison() {
  const c = comparison.value;
  if (!c) return draw('comparison');
  const when = t => `${day(t)} ${clock(t)}`;
  const shares = [[c.same, 'the same as Baton\'s'], [c.dependOnLogs, 'depend on logs that Kafka\'s controller does not compare'], [c.different, 'different'], [c.notJudged, 'not judged']];
  const leader = l => `${l.leader < 0 ? 'no leader' : 'leader ' + l.leader}, ISR ${l.isr.join(', ')}`;
  const difference = d => el('li', el('time', when(d.at)), el('span', link(d.partition), ': ' + d.text,
    el('span.dim', ` Before: ${leader(d.before)}. Kafka: ${leader(d.kafka)}. Baton: ${leader(d.baton)}.`)));
  const outage = ({ first, cause, outages: [o] }) => el('li', el('time', when(first)),
    el('span', `${o.atLeast ? 'at least ' : ''}${o.ms / 1000} s, ${cause}: `, link(o.partitions[0]), o.count > 1 && ` and ${number(o.count - 1)} more`));
  const differences = [...c.differences].reverse().sort((a, b) => a.explained - b.explained).slice(0, MAX_DIFFERENCES);
  draw('comparison', title('Compared with Kafka\'s controller', c.watchedMs > 0 && el('span.dim', 'for ' + duration(c.watchedMs))), el('div',
    el('p', c.decisions ? [el('b', count(c.decisions, 'decision') + ': '), shares.filter(([n]) => n).map(([n, text]) => `${number(n)} ${text}`).join(', ') + '.'] : sentence(c.unable || c.summary)),
    c.mayHaveLostRecords > 0 && el('p.bad', `Kafka's controller may have lost records in ${count(c.mayHaveLostRecords, 'election')}.`),
    c.missing > 0 && el('p.bad', `Kafka's controller has failed to make ${count(c.missing, 'decision')}.`),
    c.unexplained > 0 && el('p.bad', `Baton cannot explain ${count(c.unexplained, 'difference')}. Please report this.`),
    differences.length > 0 && el('ul', { 'data-key': 'differences' }, differences.map(difference)),
    c.longestOutages.length > 0 && [el('h3', 'Longest without a leader'), el('ul', { 'data-key': 'outages' }, c.longestOutages.slice(0, 3).map(outage))],
    c.decisions > 0 && command('baton compare')));
}

// sortHead returns the head of a table. Its buttons put their column's key into an attribute.
const sortHead = (columns, attribute, sorted, order) => el('thead', el('tr', Object.entries(columns).map(([key, text]) =>
  el('th', key === sorted ? { 'aria-sort': order } : {}, el('button', { [attribute]: key }, text)))));

const TOPIC_COLUMNS = { name: 'Topic', size: 'Size', traffic: 'Traffic', partitions: 'Partitions', 'replication-factor': 'Replicas', state: 'State' };

function drawTopics() {
  const l = topics.value;
  if (topics.error) return drawError('topic-table', topics);
  markOld('topic-table', topics);
  if (!l) return; // the last answer stays, in grey, so that the page does not jump at each key
  const order = (view.sort === 'name') === view.reverse ? 'descending' : 'ascending';
  const row = t => {
    const figure = (n, text) => el('td', n < 0 ? '?' : text(n) + (t.unmeasured ? '+' : ''));
    return el('tr', el('td', topicLink(t.name)), figure(t.bytes, bytes), figure(t.bytesIn, rate), el('td', number(t.partitions)),
      el('td', t.replicationFactor, t.maxReplicationFactor > t.replicationFactor && '–' + t.maxReplicationFactor),
      el('td', stateText(t.state, t.affected && ` (${number(t.affected)})`)));
  };
  const isOld = batonTime() - Date.parse(l.taken) > LOST, hasMore = l.matching > l.topics.length && view.rows < MAX_TOPICS;
  draw('topic-table', !l.matching ? el('p', l.total ? 'No topic has that in its name.' : 'There are no topics.') : [
    el('table.list', sortHead(TOPIC_COLUMNS, 'data-sort', view.sort, order), el('tbody', l.topics.map(row))),
    el('p.note', `${number(l.topics.length)} of ${count(l.matching, l.matching < l.total ? 'matching topic' : 'topic')}`,
      isOld && `, at ${clock(l.taken)} UTC`, '. Sizes count one replica. ',
      l.topics.some(t => t.unmeasured) && 'With ? or +, some partitions have not been measured. ',
      hasMore && el('button', { 'data-rows': 10 * view.rows }, 'more'))]);
}

function drawBatons({ control: c, kinds, counts }) {
  if (!c) return draw('batons');
  const state = b => {
    if (c.noSession) return 'state unknown';
    if (b.offlineSince) return el('span.bad', 'offline for ' + age(b.offlineSince));
    return [b.active ? 'the controller' : b.cannotLead ? el('span.warn', 'cannot take over') : b.watches || c.held ? 'watches' : 'can take over',
      b.brokers >= 0 && `, reaches ${b.brokers} of ${count(Math.max(b.brokers, counts.brokers), 'broker')}`,
      b.certificateExpires && ', certificate valid until ' + b.certificateExpires.slice(0, 10)];
  };
  const list = el('ul', c.batons.map(b => el('li', batonName(b), ` on ${b.host}: `, state(b))),
    c.zookeeper.map(s => el(s.offline || s.notServing ? 'li.bad' : 'li', `ZooKeeper ${s.address}: ${s.offline ? 'does not respond' : s.notServing ? 'runs, but serves no requests' : s.role ?? 'runs'}`)));
  const trouble = Object.keys(kinds).some(kind => GROUP[kind] === 'control');
  draw('batons', title('Batons and ZooKeeper'), trouble || isStale() ? list :
    el('details', el('summary', `${count(c.batons.filter(b => !b.offlineSince).length, 'Baton')} and ${count(c.zookeeper.length, 'ZooKeeper server')} are online`), list));
}

function drawExplanation() {
  const e = explanation.value, name = p => `${p.topic}-${p.partition}`;
  if (!explained()) return draw('explanation');
  if (explanation.error) return drawError('explanation', explanation);
  markOld('explanation', explanation);
  if (!e) return; // the last answer stays, in grey, so that what the reader has opened or selected does, too
  if (e.partitions) return draw('explanation', el('p', 'Select a partition in the grid of ', el('b', e.summary.name), '.'));
  const role = r => r.state === 'away' ? 'offline' : r.state === 'catching up' && !e.served ? 'not in sync' : r.state;
  draw('explanation', el('article', { 'data-key': name(e) }, el('p', el('b', name(e) + ': '), e.summary + '. ', sentence(e.job)),
    el('ul', e.replicas.map(r => el('li', el('b', `Broker ${r.broker}, ${role(r)}: `), r.text)),
      [...e.logs ?? [], ...e.doubts].map(text => el('li.dim', text))),
    e.actions.map(step)));
}

// showExplanation brings the reader to what a link has asked for, once it is drawn. A topic's grid does that by itself.
function showExplanation() {
  if (!view.follows || !(explanation.value || explanation.error) || !report.value) return;
  view.follows = [topics, events, load, series].some(source => source.busy && !source.value); // these parts will push it down
  if (explanation.value?.partitions) return;
  byId('explanation').focus({ preventScroll: true });
  byId('explain').scrollIntoView({ block: 'nearest' });
}
