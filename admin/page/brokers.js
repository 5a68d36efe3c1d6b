// The row of figures, and the table of brokers.

const FEW_BROKERS = 12, NAMED_OFFLINE = 2;

const percent = d => 100 * d.usedBytes / d.totalBytes;
const lacksRoom = d => d.nearlyFull || d.fullInSeconds < FORECAST_DAYS * 86400;
const diskLevel = d => !d ? -1 : d.totalBytes ? percent(d) : d.usedBytes / 1e15; // a disk of unknown size comes after the others
const diskText = d => d.totalBytes ? Math.round(percent(d)) + ' %' : bytes(d.usedBytes);
const disksOf = b => !isDown(b) && loadOf(b)?.disks || [];
const fullestDisk = b => disksOf(b).filter(d => !d.error).sort((x, y) => diskLevel(y) - diskLevel(x))[0];
const trafficOf = b => disksOf(b).length && load.value.measured !== load.value.since ? loadOf(b).bytesIn : -1;
const answerTime = b => b.answerMs >= 0 && !isDown(b) ? number(Math.max(1, Math.round(b.answerMs))) + ' ms' : undefined;

// BROKER_STATES are in the order of urgency.
const BROKER_STATES = ['offline', 'suspected', 'unreadable', 'disk failed', 'crashing', 'silent', 'slow', 'shutting down',
  'disk nearly full', 'disk fills up', 'restarting', 'drained', 'online'];

function brokerState(b) {
  const restart = report.value.restart, disks = disksOf(b);
  if (restart?.inTime && restart.restarting.includes(b.id)) return 'restarting';
  if (b.state !== 'online') return b.state;
  const holds = { 'disk failed': disks.some(d => d.error), crashing: b.crashing, 'disk nearly full': disks.some(d => d.nearlyFull),
    'disk fills up': disks.some(lacksRoom), silent: b.silent, slow: b.slow, drained: b.drained, online: true };
  return BROKER_STATES.find(state => holds[state]);
}

function drawFigures(r) {
  const figure = (name, look, value, ...more) => el('div.figure', { 'data-key': name }, el('p.dim', name),
    el(look ? 'b.' + look : 'b', value), el('p.note', more));
  const some = (names, all) => [names.slice(0, NAMED_OFFLINE).map((name, i) => [i > 0 && ', ', name]),
    all > NAMED_OFFLINE && ` and ${number(all - NAMED_OFFLINE)} more`];
  const c = r.counts, down = r.brokers.filter(isDown), failed = down.filter(b => brokerState(b) !== 'restarting'), named = failed[0] ? failed : down;
  const offline = r.causes.flatMap(x => x.examples?.slice(0, x.effects?.offline ?? 0) ?? []);
  const l = !load.error && load.value, hasTraffic = l && l.measured !== l.since;
  const [fullest] = [...r.brokers].sort(BROKER_ORDERS.disk), disk = fullest && fullestDisk(fullest);
  draw('figures', r.counted && [
    figure('Brokers online', failed[0] && 'bad', `${r.brokers.length - down.length} of ${r.brokers.length}`,
      r.outdated ? 'before ZooKeeper went offline' : down[0] &&
        [named[1] ? 'brokers ' : 'broker ', some(named.map(b => b.id), named.length), failed[0] ? ' offline' : ' restarting']),
    figure('Offline partitions', c.offline && 'bad', number(c.offline), offline[0] && some(offline.map(link), c.offline)),
    figure('Under-replicated', c.underReplicated && 'warn', number(c.underReplicated),
      c.rejectWrites > 0 && el('span.bad', number(c.rejectWrites), c.rejectWrites > 1 ? ' reject' : ' rejects', ' acks=all')),
    figure('Partitions', '', number(c.partitions), 'in ' + count(c.topics, 'topic')),
    figure('Traffic', '', hasTraffic ? rate(l.lastBytesIn ?? 0) : '?', hasTraffic && 'measured at ' + clock(l.measured)),
    figure('Fullest disk', disk && lacksRoom(disk) && 'warn', disk ? diskText(disk) : '?', disk && 'on broker ' + fullest.id)]);
}

function describeBroker(b) {
  const state = b.state === 'suspected' ? 'accepts no connections' : b.state;
  return [b.host, b.rack && 'rack ' + b.rack, state + (b.since ? ` since ${moment(b.since)} UTC` : ''), b.drained && 'drained',
    b.slow && 'answers in ' + answerTime(b)].filter(Boolean).join(', ') + '.';
}

function describeLoad(b) {
  const l = loadOf(b);
  if (!l) return;
  if (l.unknown) return el('p', `Its load is unknown: ${l.unknown}.`);
  const disk = d => el(d.error ? 'li.bad' : lacksRoom(d) ? 'li.warn' : 'li', d.paths.join(', ') + ': ', d.error ? 'failed' : bytes(d.usedBytes),
    d.totalBytes && ` of ${bytes(d.totalBytes)}, ${diskText(d)}`, d.fullInSeconds < 365 * 86400 && ', full in ' + duration(1000 * d.fullInSeconds));
  return [el('p', trafficOf(b) >= 0 && `${rate(l.bytesIn)} in, ${rate(l.leaderBytesIn)} of that as the leader. `,
    l.afterJob && `Its replicas have ${bytes(l.bytes)}, and ${bytes(l.afterJob.bytes)} after the job.`), el('ul', l.disks.map(disk))];
}

const reasonToStay = r => el('p.step', sentence(r.partitions ? `${number(r.partitions)} of its partitions ${r.text}` : r.text),
  r.first && sentence('first ' + r.first), r.examples && el('span.names', r.examples.map(name => [link(name), ' '])));

function aboutBroker(b, r) {
  const head = [el('p', el('b', `Broker ${b.id}: `), describeBroker(b))];
  if (isDown(b)) return head;
  head.push(describeLoad(b));
  if (isStale() || Object.values(r.kinds).includes('no-repair')) {
    return [head, el('p.bad', 'Do not stop it now: ', isStale() ? 'this page has no current data.' : 'its partitions would get no other leaders.')];
  }
  if (failure.error || !failure.value) return [head, el('p.dim', sentence(failure.error?.message) || 'Asking whether it can be stopped…')];
  const [stop, { totals }] = failure.value;
  const results = [[totals.uncleanElections, 'lose records'], [totals.offline, 'go offline'], [totals.underMinIsr, 'reject writes with acks=all'], [totals.leaderMoves, 'get another leader']];
  return [head, stop.ok ? el('p', el('b', 'It can be stopped.')) : [el('p.bad', el('b', 'Do not stop it now.')), stop.reasons.map(reasonToStay)],
    r.job && stop.notes.map(n => !n.partitions && el('p', sentence(n.text))),
    el('p', `If broker ${b.id} failed now: `, results.filter(([n]) => n).map(([n, text]) => `${count(n, 'partition')} would ${text}`).join(', ') || 'no leader would change', '.')];
}

// The sentence below the table. Uneven load is never a problem of the verdict.
function loadAdvice(r) {
  const l = !load.error && load.value;
  if (!l || load.isOld || r.job || r.brokers.some(isDown)) return;
  const unknown = l.brokers.find(b => b.unknown);
  if (unknown) return el('p.dim', `The load of broker ${unknown.id} is unknown: ${unknown.unknown}.`);
  if (l.notPreferred) {
    return el('div.advice', el('p', 'This command lets the preferred leaders lead:'), command('baton elect preferred --all-topic-partitions'));
  }
  return l.uneven && el('div.advice', el('p', l.uneven, ' If you want to change that, this command proposes moves:'), command('baton balance'));
}

function busiest() {
  const all = load.error ? [] : load.value?.partitions.filter(p => p.bytesIn > 0) ?? [];
  const row = p => [el('span', link(`${p.topic}-${p.partition}`)), el('i', { 'data-n': 100 * p.bytesIn / all[0].bytesIn }),
    el('span', rate(p.bytesIn), p.bytes >= 0 && ', ' + bytes(p.bytes))];
  return all.length > 0 && el('details.busiest', el('summary', 'Busiest partitions, by moving average'), el('div.gains', all.map(row)));
}

const BROKER_COLUMNS = { id: 'Broker', host: 'Host', rack: 'Rack', leaders: 'Leaders', replicas: 'Replicas', disk: 'Fullest disk',
  traffic: 'Traffic', answers: 'Answer time', state: 'State' };
const byText = key => (a, b) => (a[key] ?? '').localeCompare(b[key] ?? '', 'en', { numeric: true });
const largestFirst = figure => (a, b) => figure(b) - figure(a);
const BROKER_ORDERS = { id: (a, b) => a.id - b.id, host: byText('host'), rack: byText('rack'), leaders: largestFirst(b => b.leaders),
  replicas: largestFirst(b => b.replicas), disk: largestFirst(b => diskLevel(fullestDisk(b))), traffic: largestFirst(trafficOf),
  answers: largestFirst(b => b.answerMs ?? -1), state: largestFirst(b => -BROKER_STATES.indexOf(brokerState(b))) };

function brokerRow(b, r, isTabStop) {
  const disk = fullestDisk(b), state = brokerState(b), unknown = isDown(b) ? '–' : '?', after = r.job && loadOf(b)?.afterJob;
  const counted = key => el('td', number(b[key]), after && after[key] !== b[key] && el('span.dim', ' → ' + number(after[key])));
  const more = state === 'restarting' ? isDown(b) && ', offline' : isDown(b) ? b.since && ' for ' + age(b.since) :
    r.restart?.done.includes(b.id) && ', restarted';
  return [el('tr', { 'data-key': b.id, 'data-broker': b.id },
    el('td', el('button.broker', { tabindex: isTabStop ? 0 : -1, 'aria-expanded': b.id === view.broker, 'aria-label': 'Broker ' + b.id }, b.id)),
    el('td', b.host), el('td', b.rack ?? '–'), counted('leaders'), counted('replicas'),
    el('td', disk?.totalBytes && el(lacksRoom(disk) ? 'i.meter.filling' : 'i.meter', el('i', { 'data-n': percent(disk) })),
      el('span.level', disk ? diskText(disk) : unknown)),
    el('td', trafficOf(b) < 0 ? unknown : rate(trafficOf(b))), el('td', answerTime(b) ?? unknown), el('td', stateText(state, more))),
  b.id === view.broker && el('tr.about', el('td', { colspan: 9 }, el('div', { id: 'about' }, aboutBroker(b, r))))];
}

function drawBrokers(r) {
  const isCut = r.brokers.length > FEW_BROKERS && !view.allBrokers, byState = view.order === 'state';
  const all = [...r.brokers].sort(BROKER_ORDERS[isCut && byState ? 'disk' : 'id']).sort(BROKER_ORDERS[view.order]);
  const shown = all.filter((b, i) => !isCut || i < FEW_BROKERS || b.id === view.broker), tabStop = selected() ?? shown[0];
  const hidden = all.filter(b => !shown.includes(b) && tone(brokerState(b)) !== 'dim').length;
  draw('brokers', all.length > 0 && [title('Brokers', el('span.note', 'Select one to see whether it can be stopped.')), el('div',
    el('table.list', sortHead(BROKER_COLUMNS, 'data-order', view.order, /^(id|host|rack)$/.test(view.order) ? 'ascending' : 'descending'),
      el('tbody', shown.map(b => brokerRow(b, r, b === tabStop)))),
    el('p.note', isCut && [`${shown.length} of ${all.length} brokers`, byState && ': the unhealthy ones, and then the fullest', '. '],
      hidden > 0 && el('b', `${hidden} more ${hidden > 1 ? 'are' : 'is'} unhealthy. `), r.job && '→ is after the job. ',
      r.counts.notPreferred > 0 && `Partitions that their preferred leader does not lead: ${number(r.counts.notPreferred)}. `,
      all.length > FEW_BROKERS && el('button', { 'data-toggle': 'allBrokers' }, isCut ? 'all' : 'fewer')),
    loadAdvice(r), busiest(),
    el('div.command', previewButton('repair', 'Preview a repair'), previewButton('balance', 'Preview a balance')))]);
}
