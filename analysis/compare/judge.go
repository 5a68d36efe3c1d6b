package compare

import (
	"slices"
	"time"

	"baton/cluster/observed"
	"baton/isr"
	"baton/partition"
)

const (
	// delay is how old a write has to be. Until then, what it depends on may still be read.
	delay = 10 * time.Second
	// maxWrites is how many writes Kafka's controller may need for one decision. After a failover, it removes offline replicas broker by broker.
	maxWrites = 5
	// Portion is how many partitions one Step judges. It takes some milliseconds.
	Portion = 1000
	// offsetAge is how long the offset between the clocks counts, because they drift.
	offsetAge = 10 * time.Minute
)

// judge compares the decisions of one watch.
type judge struct {
	began   time.Time
	unclean *uncleanSince // the watcher's
	brokers brokers
	configs map[string]*observed.Config // by topic; "": the dynamic default
	answers answers

	// offset is this process's clock minus ZooKeeper's: the shortest time from a write until it was seen, since offsetAt.
	offset   time.Duration
	offsetAt time.Time

	pending   map[partition.ID]*pending
	untouched []*observed.Write
	due       []partition.ID // what is left of this round
	// recheck: a registration has ended, so decisions that wait for that are due.
	recheck bool

	incidents incidents
}

// pending is what is not judged yet of a partition.
type pending struct {
	writes   []*observed.Write // the controller's, oldest first
	assigned []assigned        // of the last moments
	due      time.Time
	stops    bool // the first write waits for the end of a registration
}

type assigned struct {
	*observed.Assigned
	at time.Time
}

func newJudge(began time.Time, unclean *uncleanSince) *judge {
	return &judge{began: began, unclean: unclean, brokers: newBrokers(), configs: map[string]*observed.Config{},
		pending: map[partition.ID]*pending{}, incidents: newIncidents()}
}

func (j *judge) add(c observed.Change) {
	switch {
	case c.Written != nil:
		j.written(c.At, c.Written)
	case c.Assigned != nil:
		p := j.pendingOf(c.Assigned.ID, c.At)
		p.assigned = append(p.assigned, assigned{c.Assigned, c.At})
	case c.Untouched != nil:
		j.untouched = append(j.untouched, c.Untouched)
	case c.Config != nil:
		j.configs[c.Config.Topic] = c.Config
	default:
		j.brokers.add(c)
		j.recheck = j.recheck || c.Unregistered != nil
	}
}

func (j *judge) written(seen time.Time, w *observed.Write) {
	if offset := seen.Sub(time.UnixMilli(w.After.Time)); offset < j.offset || seen.Sub(j.offsetAt) > offsetAge {
		j.offset, j.offsetAt = offset, seen
	}
	if !w.IsNew() && w.After.LeaderEpoch == w.Before.LeaderEpoch {
		j.incidents.isrChanges++
		return
	}
	p := j.pendingOf(w.ID, seen)
	if p.writes = append(p.writes, w); p.due.After(seen.Add(delay)) {
		p.due = seen.Add(delay)
	}
}

func (j *judge) pendingOf(id partition.ID, now time.Time) *pending {
	p := j.pending[id]
	if p == nil {
		p = &pending{due: now.Add(delay)}
		j.pending[id] = p
	}
	return p
}

// local returns when a state was written, by the clock of this process.
func (j *judge) local(s observed.State) time.Time { return time.UnixMilli(s.Time).Add(j.offset) }

// uncleanAt returns whether unclean elections were allowed for a topic at a write, and both values if that is not known.
func (j *judge) uncleanAt(topic string, written observed.State) []bool {
	both, value := []bool{false, true}, j.unclean.Allowed
	own, dynamic := j.configs[topic], j.configs[""]
	changed := func(c *observed.Config) bool { return c != nil && (c.Unknown || c.Zxid > written.Zxid) }
	switch {
	case changed(own):
		return both
	case own != nil && own.Unclean != nil:
		value = *own.Unclean
	case changed(dynamic) || j.unclean.Unknown || j.local(written).Before(j.unclean.since):
		return both
	case dynamic != nil && dynamic.Unclean != nil && !j.unclean.Fixed:
		value = *dynamic.Unclean
	}
	return []bool{value}
}

// assignmentAt returns the replicas at the time of a write.
func (p *pending) assignmentAt(w *observed.Write) *partition.Assignment {
	out := w.Assignment
	for _, c := range p.assigned {
		if c.Zxid > w.After.Zxid {
			return c.Before
		}
		out = c.After
	}
	return out
}

// step judges a portion of what is due, and reports whether more is. If the watch has ended, everything is due.
func (j *judge) step(now time.Time, ended bool) (more bool) {
	if len(j.due) == 0 {
		for id, p := range j.pending {
			if ended || !p.due.After(now) || p.stops && j.recheck {
				j.due = append(j.due, id)
			}
		}
		j.recheck = false
		slices.SortFunc(j.due, partition.Compare)
		j.brokers.forget(now.Add(-2 * stopsWithin))
	}
	n := min(len(j.due), Portion)
	for _, id := range j.due[:n] {
		if p := j.pending[id]; j.settle(p, now, ended) {
			delete(j.pending, id)
		}
	}
	j.due = j.due[n:]
	n = min(len(j.untouched), Portion-n)
	for _, w := range j.untouched[:n] {
		j.review(w, now)
	}
	j.untouched = j.untouched[n:]
	if more = len(j.due)+len(j.untouched) > 0; !more {
		j.due, j.untouched = nil, nil
		if len(j.pending) == 0 {
			j.pending = map[partition.ID]*pending{} // a map does not shrink
		}
	}
	return more
}

// settle judges the writes of a partition as far as possible, and reports whether nothing is left.
func (j *judge) settle(p *pending, now time.Time, ended bool) (done bool) {
	for p.stops = false; len(p.writes) > 0; {
		if p.due = j.local(p.writes[0].After).Add(delay); p.due.After(now) && !ended {
			return false
		}
		if !j.brokers.epochs[p.writes[0].After.ControllerEpoch] { // a Baton's
			p.writes = p.writes[1:]
			continue
		}
		v, used, run := j.next(p, now, ended)
		switch {
		case v.outcome == mayStop:
			p.stops, p.due = true, j.local(v.first).Add(stopsWithin)
			return false
		case !v.agrees() && !ended && run == len(p.writes) && run < maxWrites: // the decision may go on
			if p.due = j.local(p.writes[run-1].After).Add(lag + delay); p.due.After(now) {
				return false
			}
		}
		j.incidents.add(&v)
		p.writes = p.writes[used:]
	}
	p.assigned = slices.DeleteFunc(p.assigned, func(c assigned) bool { return ended || now.Sub(c.at) >= lag })
	p.due = now.Add(delay)
	return len(p.assigned) == 0
}

// next judges the first write alone, and if that differs, together with those that follow it. It returns how many writes the verdict is about, and how
// many could be one decision.
func (j *judge) next(p *pending, now time.Time, ended bool) (v verdict, used, run int) {
	v = j.decision(p, p.writes[:1]).judged(now, ended)
	for run = 1; !v.agrees() && run < min(len(p.writes), maxWrites); run++ {
		last, w := p.writes[run-1], p.writes[run]
		if w.Before.Zxid != last.After.Zxid || time.Duration(w.After.Time-last.After.Time)*time.Millisecond > lag || !j.brokers.epochs[w.After.ControllerEpoch] {
			break
		}
		if merged := j.decision(p, p.writes[:run+1]).judged(now, ended); merged.agrees() {
			return merged, run + 1, run + 1
		}
	}
	return v, 1, run
}

// review looks whether Baton would have changed a state that Kafka's controller has left as it was.
func (j *judge) review(w *observed.Write, now time.Time) {
	if p := j.pending[w.ID]; p != nil && len(p.writes) > 0 {
		return
	}
	d := &decision{judge: j, id: w.ID, before: w.Before, first: w.Before, after: w.Before}
	s := situation{assignment: w.Assignment, leader: w.Before.Leader, isr: w.Before.ISR, brokers: union(w.Assignment.Replicas, w.Before.ISR)}
	var newest *registration
	for _, b := range s.brokers {
		r := j.brokers.at(b, open-1)
		st := standingOf(r, &w.Before)
		if s.standings = append(s.standings, st); st&restarted != 0 && (newest == nil || r.epoch > newest.epoch) {
			newest = r
		}
	}
	a := j.answers.ask(&s)
	v := &verdict{outcome: missing, decision: d, situation: s, baton: a}
	offline := slices.IndexFunc(s.isr, func(b int32) bool { return s.standingOf(b) == 0 })
	switch {
	case a.is(s.leader, s.isr):
	case s.leader != isr.NoLeader && offline >= 0:
		if j.brokers.hasController(now) {
			j.incidents.addMissing(v, j.brokers.ended(s.isr[offline], 0, open-1), now)
		}
	case newest == nil:
	case s.leader != isr.NoLeader:
		v.outcome = missedRestart
		j.incidents.addMissed(v, newest)
	case !j.brokers.failedDirAt(newest, now).IsZero(): // the partition may wait for that directory
	case a.leader != isr.NoLeader && j.brokers.hasController(now):
		j.incidents.addMissing(v, newest, now)
	}
}
