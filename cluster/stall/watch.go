// Package stall finds out from log ends and high watermarks whether writes go on, and proves that a registered broker is stalled.
//
// While all is well, a Watch only sees the samples that Baton takes of the leaders anyway. If a high watermark stands still or a busy
// leader does not answer, it chooses some partitions of each leader, and has all their replicas read. proof.go judges these readings.
//
// The package is part of the pure core: no I/O, no clock, no goroutine.
//
// kafka/leaderends/stalls.go reads the logs, and controller/planner/internal/brokers/stalls.go acts on the proof.
package stall

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

const (
	// PerLeader limits the partitions of a leader whose replicas are read: this many that have stopped, and as many that were written last.
	PerLeader = 32
	// MinLimit is the shortest time after which a broker counts as stalled. It is the shortest default session time-out of any release.
	MinLimit = 6 * time.Second
	// StoppedAfter is how long a high watermark may stand still below the log's end before that is reported.
	StoppedAfter = 10 * time.Second
	// Fresh is for how long a reading, or a finding, describes the present.
	Fresh = 5 * time.Second
	// unusual is a delay that healthy brokers rarely have.
	unusual = 2 * time.Second
	// Withheld stands for the high watermark of a new leader that does not reveal it, because it is below the start of its epoch.
	Withheld int64 = -1
)

// Key identifies a partition under one leader.
type Key struct {
	ID      partition.ID
	Created int64 // the czxid of the topic's znode
	Leader  int32
}

func compareKeys(a, b Key) int {
	return cmp.Or(partition.Compare(a.ID, b.ID), cmp.Compare(a.Created, b.Created), cmp.Compare(a.Leader, b.Leader))
}

// Sample is what a round of the sampler has read from a leader. End was read before High.
type Sample struct {
	At        time.Time // zero: there is none
	End, High int64
	Alone     bool // no follower is in sync, so the high watermark says nothing of them
	Inherited bool // there is no sample of this leader, and High is the last high watermark of another one
}

// reading is an offset that all responses from since to seen have had.
type reading struct {
	offset      int64
	since, seen time.Time
}

func (r reading) next(offset int64, now time.Time) reading {
	if r.seen.IsZero() || r.offset != offset {
		return reading{offset, now, now}
	}
	return reading{offset, r.since, now}
}

func (r reading) still() time.Duration { return r.seen.Sub(r.since) }

// replica is the log's end on a broker that is in the ISR, or has left it while the partition was read.
type replica struct {
	reading
	inSync bool
	lacks  time.Time // since when it lacks records and copies none; zero: it does not
	lacked time.Time // when it last did so for an unusual time
}

// log is a partition whose replicas are read.
type log struct {
	replicas map[int32]*replica
	written  time.Time // when the leader's log was last seen to have grown
}

// broker is one registration.
type broker struct {
	epoch      epoch.Broker // 0: not known yet
	answering  time.Time    // since when it has answered each request; zero: the last one has failed
	answered   time.Time
	late       bool      // it has kept a request waiting, and has not answered since
	hangs      bool      // its last request has timed out, although its host accepts connections
	hangsSince time.Time // since when Judge has found that without a break; zero: it has not

	// It has not done these things after these times: added to a log that it leads, served a follower, copied from a leader.
	grew, replicated, copied time.Time
	// It has written to some log after wrote, and has done so without a long pause since writing.
	wrote, writing time.Time

	busy    [PerLeader]written // the logs that it has led and written last, as a ring
	next    int
	noted   int       // how many logs have grown in the last response
	stalled time.Time // since when; zero: it is not
}

type written struct {
	Key
	at time.Time
}

func (b *broker) silent(now time.Time) bool { return now.Sub(b.answered) > unusual }

// Watch has the readings. It is not safe for concurrent use.
type Watch struct {
	limit   time.Duration
	brokers map[int32]*broker
	held    map[Key]reading // the high watermarks that stand still below the log's end
	logs    map[Key]*log
	began   time.Time // since when replicas are read; zero: they are not
}

// NewWatch returns a Watch without readings.
func NewWatch() *Watch {
	return &Watch{brokers: map[int32]*broker{}, held: map[Key]reading{}, logs: map[Key]*log{}}
}

// SetLimit sets how long a broker may stand still: the brokers' session time-out. While that is unknown, no broker is stalled.
func (w *Watch) SetLimit(session time.Duration) {
	if w.limit = 0; session > 0 {
		w.limit = max(session, MinLimit)
	}
}

func (w *Watch) broker(id int32) *broker {
	if w.brokers[id] == nil {
		w.brokers[id] = &broker{}
	}
	return w.brokers[id]
}

// Answered notes a response of a broker.
func (w *Watch) Answered(id int32, now time.Time) {
	b := w.broker(id)
	b.answering, b.answered, b.late, b.hangs = cmp.Or(b.answering, now), now, false, false
	b.hangsSince = time.Time{}
}

// Late notes that a broker keeps a request waiting.
func (w *Watch) Late(id int32) { w.broker(id).late = true }

// Failed notes a request without a response.
func (w *Watch) Failed(id int32) { w.broker(id).answering = time.Time{} }

// Hangs notes whether a failed request has timed out although the broker's host accepts connections.
func (w *Watch) Hangs(id int32, hangs bool) { w.broker(id).hangs = hangs }

// Sampled compares a sample of a leader with the one before. It runs for each partition in each round, so it keeps nothing of one whose
// high watermark moves.
func (w *Watch) Sampled(k Key, was, s *Sample) {
	if was.At.IsZero() {
		// Handlers may get stuck right after a broker has become the leader. Only this shows then that records flowed.
		if was.Inherited && s.End > was.High {
			w.broker(k.Leader).noteGrowth(k, s.At)
		}
		return
	}
	b, now := w.broker(k.Leader), s.At
	if s.High == was.High && was.High < was.End {
		w.held[k] = w.held[k].next(was.High, was.At).next(s.High, now)
	} else if len(w.held) > 0 && w.logs[k] == nil {
		delete(w.held, k)
	}
	if s.End > was.End {
		if !b.grew.Equal(now) {
			w.noteWrite(b, was.At, now)
		}
		b.noteGrowth(k, now)
	}
	// An old leader shrinks its ISR by itself. Its high watermark then advances before the controller knows that it is alone.
	if s.High > was.High && was.High != Withheld && !was.Alone && !b.replicated.Equal(now) && !w.logs[k].waits(now) {
		b.replicated = now
	}
}

// noteGrowth notes that a log has grown which the broker leads.
func (b *broker) noteGrowth(k Key, now time.Time) {
	if !b.grew.Equal(now) {
		b.grew, b.noted = now, 0
	}
	if b.noted++; b.noted <= PerLeader { // more logs of one response would only replace each other
		b.busy[b.next], b.next = written{k, now}, (b.next+1)%PerLeader
	}
}

// noteWrite notes that a broker has written between two readings.
func (w *Watch) noteWrite(b *broker, after, now time.Time) {
	if after.Sub(b.wrote) > w.limit/2+now.Sub(after) {
		b.writing = now
	}
	if after.After(b.wrote) {
		b.wrote = after
	}
}

// waits reports whether a replica lacks records, and has copied none for an unusual time. l may be nil.
func (l *log) waits(now time.Time) bool {
	if l == nil {
		return false
	}
	for _, r := range l.replicas {
		if !r.lacks.IsZero() && now.Sub(r.lacked) < Fresh {
			return true
		}
	}
	return false
}

// End notes where a replica's log ends.
func (w *Watch) End(k Key, id int32, end int64, now time.Time) {
	l := w.logs[k]
	if l == nil || l.replicas[id] == nil {
		return
	}
	r, b := l.replicas[id], w.broker(id)
	if !r.seen.IsZero() && end != r.offset {
		w.noteWrite(b, r.seen, now)
		if id == k.Leader {
			b.grew, b.noted, l.written = now, 0, now
		} else {
			b.copied, w.broker(k.Leader).replicated, r.lacks = now, now, time.Time{}
		}
	}
	r.reading = r.next(end, now)
	switch held, ok := w.held[k]; {
	case ok && id != k.Leader && r.inSync && end == held.offset:
		// An in-sync log reaches the high watermark, so it has not grown since that was first read.
		r.lack(cmp.Or(r.lacks, held.since), now)
	case end < l.replicas[k.Leader].offset:
		r.lack(cmp.Or(r.lacks, now), now)
	default:
		r.lacks = time.Time{}
	}
}

func (r *replica) lack(since, now time.Time) {
	if r.lacks = since; !since.IsZero() && now.Sub(since) >= unusual {
		r.lacked = now
	}
}

// High notes a leader's high watermark, which was read after the end of its log. It also shows what a silent follower lacks.
func (w *Watch) High(k Key, high int64, now time.Time) {
	l := w.logs[k]
	if l == nil {
		return
	}
	if high < l.replicas[k.Leader].offset {
		w.held[k] = w.held[k].next(high, now)
	} else {
		delete(w.held, k)
	}
	for id, r := range l.replicas {
		switch {
		case !w.broker(id).silent(now):
		case !r.inSync:
			r.lack(r.lacks, now)
		case l.othersExceed(id, high):
			r.lack(w.held[k].since, now)
		default:
			r.lacks = time.Time{}
		}
	}
}

func (l *log) othersExceed(except int32, offset int64) bool {
	for id, r := range l.replicas {
		if id != except && r.inSync && r.offset <= offset {
			return false
		}
	}
	return true
}

// Concerned reports whether replicas have to be read. If not, it drops their readings.
func (w *Watch) Concerned(now time.Time) bool {
	for _, b := range w.brokers {
		if !b.stalled.IsZero() || b.late && b.answered.Sub(b.grew) < w.limit {
			return true
		}
	}
	for _, held := range w.held {
		if held.still() >= unusual {
			return true
		}
	}
	for _, l := range w.logs {
		if l.waits(now) {
			return true
		}
	}
	clear(w.logs)
	w.began = time.Time{}
	return false
}

// Cluster is what ZooKeeper says.
type Cluster interface {
	// Registration returns a broker's epoch, 0 if it is offline.
	Registration(broker int32) epoch.Broker
	// ISR returns nil if the partition does not exist, or has another leader.
	ISR(Key) isr.Set
	// Assigns reports whether a broker is among the replicas of a partition that has an ISR.
	Assigns(k Key, broker int32) bool
}

// Prune drops the readings of registrations and leaderships that have ended.
func (w *Watch) Prune(c Cluster) {
	for id, b := range w.brokers {
		now := c.Registration(id)
		if b.epoch = cmp.Or(b.epoch, now); now != 0 && now == b.epoch {
			continue
		}
		delete(w.brokers, id)
		for _, l := range w.logs {
			delete(l.replicas, id)
		}
	}
	ended := func(k Key) bool { return w.brokers[k.Leader] == nil || !c.ISR(k).Has(k.Leader) }
	maps.DeleteFunc(w.held, func(k Key, _ reading) bool { return ended(k) })
	maps.DeleteFunc(w.logs, func(k Key, _ *log) bool { return ended(k) })
}

// Choose returns the partitions to read from each broker, sorted by topic.
func (w *Watch) Choose(c Cluster, now time.Time) map[int32][]Key {
	w.Prune(c)
	w.began = cmp.Or(w.began, now)
	w.chooseLogs(c, now)
	out := map[int32][]Key{}
	for id := range w.brokers {
		out[id] = nil // whether it answers is always of interest
	}
	for _, k := range slices.SortedFunc(maps.Keys(w.logs), compareKeys) {
		l, members := w.logs[k], c.ISR(k)
		for _, id := range members {
			if l.replicas[id] == nil && c.Registration(id) != 0 {
				l.replicas[id], w.broker(id).epoch = &replica{}, c.Registration(id)
			}
		}
		// No leader waits for the log of a removed replica. It never grows again, so its broker would stay stalled.
		maps.DeleteFunc(l.replicas, func(id int32, _ *replica) bool { return !members.Has(id) && !c.Assigns(k, id) })
		for id, r := range l.replicas {
			r.inSync, out[id] = members.Has(id), append(out[id], k)
		}
	}
	return out
}

// chooseLogs keeps the logs that show something, because their readings gain weight with their age, and fills the free places.
func (w *Watch) chooseLogs(c Cluster, now time.Time) {
	before, stopped, busy := w.logs, map[int32]int{}, map[int32]int{}
	w.logs = make(map[Key]*log, len(before))
	add := func(count map[int32]int, k Key, written time.Time) {
		if count[k.Leader] < PerLeader && w.logs[k] == nil && c.ISR(k).Has(k.Leader) {
			count[k.Leader]++
			w.logs[k] = cmp.Or(before[k], &log{replicas: map[int32]*replica{}})
		}
		if l := w.logs[k]; l != nil && l.written.Before(written) {
			l.written = written
		}
	}
	for k, l := range before {
		if l.waits(now) || w.held[k].still() >= unusual {
			add(stopped, k, l.written)
		} else if w.brokers[k.Leader].answered.Sub(l.written) < w.limit {
			add(busy, k, l.written)
		}
	}
	for k, held := range w.held {
		if held.still() >= unusual {
			add(stopped, k, time.Time{})
		}
	}
	for _, b := range w.brokers {
		for _, l := range &b.busy {
			if !l.at.IsZero() {
				add(busy, l.Key, l.at)
			}
		}
	}
}
