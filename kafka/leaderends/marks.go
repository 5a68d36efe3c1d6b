package leaderends

import (
	"fmt"
	"maps"
	"math"
	"sync"
	"time"

	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
)

// known is how many of a log's last leader epochs are stored.
const known = 3

// mark has the samples of one partition's leader. Times are relative to the creation of the book.
type mark struct {
	end    int64
	at     time.Duration // when the end was read; 0: it is unknown
	lost   time.Duration // when the partition went offline; 0: it is online
	leader int32
	epoch  int32 // the current or last epoch of the leader
	// The history is that of unclean.Sample: n epochs. The start of the last one is Unbounded if it is unknown.
	n      int8
	epochs [known]int32
	starts [known]int64
	// noStart: the leader does not know where the last of these epochs starts.
	noStart bool
	// committed is the last high watermark plus 1, 0 if none is known. committedIn is the leader epoch in which it was read. It is kept when the
	// leader changes, because the log of the next leader must reach it.
	committed   int64
	committedIn int32
	committedAt time.Duration       // when the leader was asked for the high watermark in committed
	newest      election.EpochEntry // see HighWatermark.Newest
	// stored: committed is from the file of an earlier process.
	stored bool
	// reelected: the partition was offline after committed was read, and has got a leader since. That election may have accepted a loss.
	reelected bool
	// doubted: another controller may have accepted a loss since committed was read. It only serves to report that loss now.
	doubted bool
	last    lastState
	// pace is how fast the log grows, measured across changes of the leader. It is the last field, because a sample uses only its beginning,
	// and a round over many marks mostly waits for memory.
	pace pace
}

// fresh returns the mark without the data of its leader.
func (m *mark) fresh() mark {
	return mark{pace: m.pace, leader: isr.NoLeader, committed: m.committed, committedIn: m.committedIn, committedAt: m.committedAt,
		newest: m.newest, stored: m.stored, reelected: m.reelected, doubted: m.doubted, last: m.last}
}

func (m *mark) dropCommitted() {
	m.committed, m.committedIn, m.newest, m.stored, m.reelected, m.doubted = 0, 0, election.EpochEntry{}, false, false, false
}

// highWatermark must only be called if committed is known.
func (m *mark) highWatermark() *election.HighWatermark {
	return &election.HighWatermark{End: m.committed - 1, Epoch: m.committedIn, Newest: m.newest}
}

// newestBelow returns the newest leader epoch that is known to have records below an offset, with its start. It is zero if none is.
func (m *mark) newestBelow(offset int64) election.EpochEntry {
	for i, start := range m.starts[:m.n] {
		if start != unclean.Unbounded && start < offset {
			return election.EpochEntry{Epoch: m.epochs[i], Offset: start}
		}
	}
	return election.EpochEntry{}
}

// marks of a topic, by partition number.
type marks struct {
	of      []mark
	created int64  // the czxid of the topic's znode, which tells a recreated topic from the earlier one
	round   uint64 // the last round in which the topic existed
}

// Book has the samples of all partitions. It belongs to a process, so it outlives the Samplers that fill it. Its methods may be called
// from any goroutine.
type Book struct {
	mu      sync.Mutex
	begun   time.Time
	topics  map[string]*marks
	passed  map[partition.ID]passed
	brokers registrations
	// expected has high watermarks until the new leader's log is checked against them: those of Sampler.Expect, and those from the states
	// that elections have replaced, if they are above the samples. Such an election may not have been able to measure its leader's log.
	expected map[partition.ID]election.HighWatermark
}

// passed is the high watermark of a partition before an unclean election.
type passed struct {
	election.HighWatermark
	kept int64 // where the new leader's log ended at its election; Unbounded: not known yet
}

// maxPassed limits the partitions whose loss is stored until a replica that was in sync is online again.
const maxPassed = 10_000

// NewBook returns a Book without samples.
func NewBook() *Book {
	return &Book{begun: time.Now().Add(-1), topics: map[string]*marks{}, passed: map[partition.ID]passed{}, brokers: registrations{},
		expected: map[partition.ID]election.HighWatermark{}}
}

func (b *Book) since(t time.Time) time.Duration { return t.Sub(b.begun) }

// find returns the mark of a partition, nil if there is none.
func (b *Book) find(id partition.ID) *mark { return b.topics[id.Topic].find(id.Number) }

func (t *marks) find(number int32) *mark {
	if t == nil || number < 0 || int(number) >= len(t.of) {
		return nil
	}
	return &t.of[number]
}

// asked returns the mark of a partition in a request, nil if its topic was deleted or recreated since.
func (b *Book) asked(l leader) *mark { return b.topics[l.id.Topic].asked(&l) }

func (t *marks) asked(l *leader) *mark {
	if t != nil && t.created == l.created {
		return t.find(l.id.Number)
	}
	return nil
}

// see records that a topic exists, and its number of partitions. It returns the topic's marks, which are new if it was recreated.
func (b *Book) see(topic string, created int64, partitions int, round uint64) *marks {
	t := b.topics[topic]
	if t == nil || t.created != created {
		t = &marks{of: make([]mark, 0, partitions), created: created}
		b.topics[topic] = t
	}
	t.round = round
	for len(t.of) < partitions {
		t.of = append(t.of, mark{leader: isr.NoLeader})
	}
	return t
}

// forget removes the topics that did not exist in a round.
func (b *Book) forget(round uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.topics, func(_ string, t *marks) bool { return t.round != round })
	maps.DeleteFunc(b.passed, func(id partition.ID, _ passed) bool { return b.topics[id.Topic] == nil })
	maps.DeleteFunc(b.expected, func(id partition.ID, _ election.HighWatermark) bool { return b.topics[id.Topic] == nil })
}

// next returns the leader epoch whose end has to be read next. ok is false if all are known. The start of an epoch is the end of the previous one.
func (m *mark) next(leader, epoch int32) (before int32, ok bool) {
	if m.doubted {
		return m.committedIn, true
	}
	if m.leader != leader || m.n == 0 || m.epochs[0] != epoch {
		return epoch - 1, epoch > 0
	}
	last := m.n - 1
	return m.epochs[last] - 1, m.starts[last] == unclean.Unbounded && m.epochs[last] > 0 && !m.noStart
}

// take stores the offsets of a response in the marks of their partitions, and returns their number. asked is the time of the request.
func (b *Book) take(logs []leader, answers []offset, asked time.Time, store func(*mark, *leader, int64, time.Duration)) (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var t *marks
	topic, at := "", b.since(asked)
	for _, o := range answers {
		if !o.known() {
			continue
		}
		n++
		l := &logs[o.log]
		if l.id.Topic != topic {
			topic, t = l.id.Topic, b.topics[l.id.Topic]
		}
		if m := t.asked(l); m != nil {
			store(m, l, o.value, at)
		}
	}
	return n
}

// sampled stores the end of a leader's log, and when it was read.
func (m *mark) sampled(l *leader, end int64, at time.Duration) {
	if m.leader == l.broker && m.epoch > l.epoch || m.lost != 0 && at > m.lost {
		return // the sample is older than the last leader change
	}
	if m.leader == l.broker && m.epoch == l.epoch && m.at != 0 && at > m.at {
		m.pace.grew(end-m.end, at-m.at)
	}
	if m.leader != l.broker {
		m.n = 0
	}
	m.leader, m.epoch, m.end, m.at = l.broker, l.epoch, end, at
	if l.epoch == 0 && m.n == 0 {
		m.n, m.epochs[0], m.starts[0] = 1, 0, 0 // the first epoch starts at offset 0, so no request is needed
	}
}

// high stores the high watermark of a leader, and when the leader was asked for it.
func (m *mark) high(l *leader, offset int64, at time.Duration) {
	if m.leader != l.broker || m.epoch != l.epoch || m.lost != 0 {
		return
	}
	if l.epoch < int32(m.last.LeaderEpoch) {
		return // a late response must not bring back a high watermark that an election has ended
	}
	if m.doubted || m.committed > 0 && m.committedIn < l.epoch && (m.n == 0 || m.epochs[0] != l.epoch) {
		return // first check whether the leader's log reaches the previous high watermark
	}
	if offset+1 >= m.committed || m.committedIn == l.epoch { // also the same offset, which the leader then had later
		m.committed, m.committedIn, m.committedAt, m.reelected = offset+1, l.epoch, at, false
		m.newest, m.stored = m.newestBelow(offset), false
	}
}

// epochEnd is a leader's answer to where the epochs up to a requested one end.
type epochEnd struct {
	newest int32 // the newest of these epochs, -1 if there is none
	end    int64
	// unknown: the leader has answered -1, and end is that of its log, which no epoch exceeds. A log that has moved to another disk knows no
	// epoch after that of its last record, and a log in a format before 0.11 knows none.
	unknown bool
}

// keptUpTo returns up to which offset the leader's log can have the records below a high watermark.
func (e epochEnd) keptUpTo(c *election.HighWatermark) int64 {
	if e.unknown {
		return e.end
	}
	return c.KeptUpTo(e.end, e.newest)
}

// logEnd returns the end of a leader's log, if it has answered the request of that time. An older end may be below the high watermark.
func (b *Book) logEnd(l leader, asked time.Time) (end int64, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if m := b.asked(l); m != nil && m.leader == l.broker && m.epoch == l.epoch && m.at == b.since(asked) {
		return m.end, true
	}
	return 0, false
}

// setEpochEnd stores where the epochs up to l.before end. It returns the committed records that the leader's log lacked when its epoch
// began.
func (b *Book) setEpochEnd(l leader, e epochEnd) (lost Loss) {
	b.mu.Lock()
	defer b.mu.Unlock()
	m := b.asked(l)
	if m == nil || m.leader != l.broker || m.epoch != l.epoch {
		return lost
	}
	if before, ok := m.next(l.broker, l.epoch); !ok || before != l.before {
		return lost // a duplicate request
	}
	if m.n == 0 || m.epochs[0] != l.epoch {
		m.n, m.epochs[0] = 1, l.epoch
		lost = b.began(l, m, e)
	}
	if m.noStart = e.unknown; e.unknown {
		m.starts[m.n-1] = unclean.Unbounded
		return lost
	}
	m.starts[m.n-1] = e.end
	if e.newest >= 0 && e.newest < m.epochs[m.n-1] && e.end > 0 && m.n < known {
		m.epochs[m.n], m.starts[m.n] = e.newest, unclean.Unbounded
		m.n++
	}
	return lost
}

// began stores where a leader's log ended at most when its epoch began, and returns the committed records that are missing.
func (b *Book) began(l leader, m *mark, e epochEnd) (lost Loss) {
	b.keep(l.id, e.end)
	if w, ok := b.expected[l.id]; ok && w.Epoch < l.epoch {
		lost = lossOf(l, &w, e)
		delete(b.expected, l.id)
	}
	if m.committed == 0 || m.committedIn >= l.epoch {
		return lost
	}
	sampled := lossOf(l, m.highWatermark(), e)
	if sampled.Records > 0 {
		m.committed, m.committedIn, m.newest = sampled.Offset+1, l.epoch, election.EpochEntry{}
	}
	if sampled.Records > lost.Records {
		return sampled
	}
	return lost
}

// keep stores the end of the new leader's log at an unclean election.
func (b *Book) keep(id partition.ID, end int64) {
	if p, ok := b.passed[id]; ok && p.kept == unclean.Unbounded {
		p.kept = end
		b.passed[id] = p
	}
}

func (b *Book) elected(id partition.ID, end int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.keep(id, end)
}

// Committed is the last known high watermark of a partition.
type Committed struct {
	*election.HighWatermark               // nil if none is known
	Age                     time.Duration // how long ago its leader was asked for it
	Stored                  bool          // it is from the file of an earlier process, and has no Age
}

func (b *Book) lastCommitted(id partition.ID) Committed {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch m := b.find(id); {
	case m == nil || m.committed == 0 || m.doubted:
		return Committed{}
	case m.stored:
		return Committed{HighWatermark: m.highWatermark(), Stored: true}
	default:
		return Committed{HighWatermark: m.highWatermark(), Age: b.since(time.Now()) - m.committedAt}
	}
}

// Committed returns the last high watermark of a partition that this process has sampled, nil if there is none.
func (b *Book) Committed(id partition.ID) *election.HighWatermark {
	if c := b.lastCommitted(id); !c.Stored {
		return c.HighWatermark
	}
	return nil
}

// leastLost returns the minimum number of committed records that the last unclean election has lost.
func (b *Book) leastLost(id partition.ID) int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	p, ok := b.passed[id]
	if !ok || p.kept == unclean.Unbounded {
		return 0
	}
	return max(p.End-p.kept, 0)
}

// moved processes a new state that ZooKeeper has acknowledged.
func (b *Book) moved(id partition.ID, from, to partition.State) {
	b.mu.Lock()
	defer b.mu.Unlock()
	m := b.find(id)
	outsideISR := to.Leader != isr.NoLeader && len(from.ISR) > 0 && !from.ISR.Has(to.Leader)
	if w := from.Committed; outsideISR || to.LeaderEpoch == 0 {
		delete(b.expected, id)
	} else if w != nil && to.Leader != isr.NoLeader && w.End > b.expected[id].End && (m == nil || w.End >= m.committed) {
		b.expected[id] = *w
	}
	if m == nil {
		return
	}
	m.last = lastState{LeaderAndISR: to.LeaderAndISR}
	m.reelected = m.reelected || from.Leader == isr.NoLeader && to.Leader != isr.NoLeader
	same := m.leader == from.Leader && m.epoch == int32(from.LeaderEpoch)
	switch {
	case to.LeaderEpoch == 0: // a new topic
		*m = mark{leader: isr.NoLeader}
		return
	case outsideISR:
		// An unclean election accepts the loss of records. Their number is known when the in-sync replicas are online again.
		if m.committed > 0 && !m.doubted && len(b.passed) < maxPassed {
			b.passed[id] = passed{*m.highWatermark(), unclean.Unbounded}
		} else if p, ok := b.passed[id]; ok { // this leader may bring back what an earlier one has lacked
			b.passed[id] = passed{p.HighWatermark, unclean.Unbounded}
		}
		m.dropCommitted()
	}
	switch {
	case from.Leader == isr.NoLeader && to.Leader == isr.NoLeader:
	case from.Leader != isr.NoLeader && to.Leader == isr.NoLeader && same && m.at != 0:
		m.lost = b.since(time.Now())
	case from.Leader == to.Leader && same:
		m.epoch = int32(to.LeaderEpoch)
	default:
		*m = m.fresh()
	}
}

// of returns the last sample of an offline partition's leader, nil if there is none.
func (b *Book) of(id partition.ID) *unclean.Sample {
	b.mu.Lock()
	defer b.mu.Unlock()
	m := b.find(id)
	if m == nil || m.lost == 0 {
		return nil
	}
	age := max(m.lost-m.at, time.Millisecond)
	s := &unclean.Sample{End: m.end, Most: unclean.Unbounded, AgeMS: age.Milliseconds(), Epoch: m.epoch}
	if fastest, seconds, ok := m.pace.over(age); ok {
		s.Most = m.end + int64(math.Ceil(fastest*age.Seconds()))
		s.PaceMS = int64(math.Round(seconds * 1000))
	}
	for i := range m.n {
		s.History = append(s.History, unclean.Span{Epoch: m.epochs[i], Start: m.starts[i]})
	}
	return s
}

// Led is the last sample of a leader's log.
type Led struct {
	Leader int32
	End    int64
	Age    time.Duration
}

func (l Led) String() string {
	return fmt.Sprintf("the log of leader %d ended at %d, %.1f s ago", l.Leader, l.End, l.Age.Seconds())
}

func (b *Book) led(topic string, now time.Time) map[int32]Led {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := map[int32]Led{}
	if t := b.topics[topic]; t != nil {
		for n := range t.of {
			if m := &t.of[n]; m.at != 0 && m.lost == 0 {
				out[int32(n)] = Led{m.leader, m.end, b.since(now) - m.at}
			}
		}
	}
	return out
}
