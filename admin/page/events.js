// What has happened. Each list that is too long keeps its most important events, so that a rolling restart cannot hide a crash.

const FEW_EVENTS = 8, NEWEST_EVENTS = 3, DAY_EVENTS = 1000, MINUTE = 60000, DAY = 1440;
// Values of an event's importance.
const WARNING = 2, FAILURE = 3;

// The journals of the whole day are read only if the newest events do not cover it, and sooner if the two lists no longer meet.
const startOfDay = () => new Date(Math.floor(batonTime() / MINUTE / 60 - 24) * 60 * MINUTE).toISOString();
const oldestOfNewest = () => Date.parse(events.value?.events[MAX_EVENTS - 1]?.time);
const earlier = new Source(() => oldestOfNewest() > Date.parse(startOfDay()) && 'all',
  get => get(`events?limit=${DAY_EVENTS}&important=true&since=${startOfDay()}&share=day`), work => document.hidden ? Infinity :
    Math.max(oldestOfNewest() > Date.parse(earlier.value?.events[0]?.time) ? POLL : 5 * MINUTE, 200 * work));

const eventKey = e => e.first + e.kind;
const timeOf = e => Date.parse(e.time);
const importance = e => e.importance ?? 0;

// knownEvents returns the newest event first.
function knownEvents() {
  const newest = events.value?.events ?? [], seen = new Set(newest.map(eventKey));
  return [...newest, ...earlier.value?.events.filter(e => !seen.has(eventKey(e))) ?? []]
    .filter(e => e.kind !== 'rejected' && !e.byClient).sort((a, b) => timeOf(b) - timeOf(a));
}

const byImportance = (all, weight = importance) => [...all].sort((a, b) => weight(b) - weight(a));

// eventLook returns a colour, and a sign for readers who cannot tell colours apart.
const eventLook = e => importance(e) >= FAILURE ? ['bad', '✕'] : importance(e) === WARNING ? ['warn', '!'] : ['dim', ''];

function eventRow(e) {
  const [look, sign] = eventLook(e), [, cause, effects] = e.text.match(/^(.*?)(: .*)?$/s);
  return el('li', { 'data-key': eventKey(e) }, el('time', moment(e.time)),
    el('span', sign ? [el('b.' + look, sign, ' ', cause), effects] : e.text,
      e.offlineTopics && ['. Without a leader: ', el('b.bad', e.offlineTopics)]));
}

function drawEvents() {
  const all = knownEvents(), newest = all.slice(0, NEWEST_EVENTS), since = batonTime() - DAY * MINUTE;
  const weight = e => newest.includes(e) ? 9 : timeOf(e) > since ? importance(e) : 0;
  const kept = new Set(), byKey = new Map(all.map(e => [eventKey(e), e]));
  for (const e of byImportance(all, weight)) {
    if (kept.size < (view.allEvents ? MAX_EVENTS : FEW_EVENTS)) kept.add(e).add(byKey.get(e.endedBy) ?? e);
  }
  const left = all.length - kept.size, missing = events.value?.missing ?? [];
  markOld('events', events);
  draw('events', all.length + missing.length > 0 && [
    title('What happened', el(events.error ? 'span.bad' : 'span.note', events.error ? 'newer events are missing' : 'UTC')),
    missing.length > 0 && el('p.bad', 'Missing: ', missing[0], '.'),
    el('ul.events', all.filter(e => kept.has(e)).map(eventRow)),
    all.length > FEW_EVENTS && el('p.note', left > 0 && 'The newest and the most important events. ',
      el('button', { 'data-toggle': 'allEvents' }, view.allEvents ? 'fewer' : 'more'))]);
}
