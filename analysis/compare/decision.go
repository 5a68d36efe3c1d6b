package compare

import (
	"iter"
	"slices"
	"time"

	"baton/cluster/observed"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

const (
	// lag is how long a controller may act on older registrations, and how long it may take between two writes of one decision. With 100,000
	// partitions, Kafka's controller needs some 15 s for a failed broker.
	lag = 30 * time.Second
	// stopsWithin is how long a controlled shutdown may take.
	stopsWithin = 5 * time.Minute
	// maxViews limits the combinations of the replicas' recent registrations that are tried.
	maxViews = 64
)

// decision is one or more writes of the controller, without a change of the leader's in between.
type decision struct {
	*judge
	id            partition.ID
	isNew         bool
	before, after observed.State
	first         observed.State // of the writes
	unseen        bool           // some writes were seen as one
	assignments   []*partition.Assignment
	reassigned    bool
}

// outcome is the result of a comparison.
type outcome int

const (
	same          outcome = iota
	byLogs                // the same, unless the logs say otherwise
	mayStop               // the same if a broker is shutting down, which is not known yet
	notJudged             // it is not known what the controller has seen
	missedRestart         // Kafka's controller takes a restarted replica for one that has all records
	smallerISR            // both leave the partition offline, and Baton keeps more replicas in the ISR
	abortedStop           // the same if a broker had been shutting down, but it is still online
	missing               // Kafka's controller has not reacted to a broker
	unexplained
)

func (o outcome) agrees() bool { return o == same || o == byLogs }

// verdict is a compared decision.
type verdict struct {
	outcome
	*decision
	situation situation // in which Baton decides the same, or else the newest one
	baton     *answer
	older     bool // that situation has older registrations
}

func (j *judge) decision(p *pending, writes []*observed.Write) *decision {
	first, last := writes[0], writes[len(writes)-1]
	d := &decision{judge: j, id: first.ID, isNew: first.IsNew(), before: first.Before, first: first.After, after: last.After}
	for _, w := range writes {
		d.unseen = d.unseen || w.IsNew() && w.After.Version > 0 || !w.IsNew() && w.After.Version > w.Before.Version+1
	}
	add := func(a *partition.Assignment) {
		if d.reassigned = d.reassigned || a.Reassigning(); !slices.ContainsFunc(d.assignments, a.Equal) {
			d.assignments = append(d.assignments, a)
		}
	}
	add(p.assignmentAt(first))
	add(p.assignmentAt(last))
	for _, c := range p.assigned {
		if c.at.Sub(d.local(d.first)).Abs() < lag && !c.After.Reassigning() { // the beginning of this reassignment may not have been seen
			d.reassigned = true
			add(new(c.Before.ReassignTo(c.After.Replicas)))
		}
	}
	return d
}

// judged compares the decision with Baton's. If the watch has ended, only what is the same counts.
func (d *decision) judged(now time.Time, ended bool) verdict {
	var newest, missed verdict
	ifStopping := false
	for v := range d.candidates {
		if v.baton = d.answers.ask(&v.situation); newest.baton == nil {
			newest = v
		}
		equal := v.baton.is(d.after.Leader, d.after.ISR)
		switch {
		case equal && v.outcome == same:
			if v.baton.byLogs || newest.baton.byLogs && d.after.Leader != isr.NoLeader {
				v.outcome = byLogs
			}
			return v
		case !equal && (missed.baton != nil || !d.equalIfTrusted(&v.situation)):
		case v.outcome == mayStop:
			ifStopping = true
		default:
			missed = v
		}
	}
	v := newest
	if v.outcome = d.difference(&newest, &missed, ifStopping, now); v.outcome == missedRestart || v.outcome == byLogs {
		v.situation, v.baton, v.older = missed.situation, missed.baton, missed.older
	}
	if ended && !v.agrees() {
		v.outcome = notJudged
	}
	return v
}

// candidates iterates over the situations, first without an assumption and then with each one. The outcome is what it would be if Baton decided the same.
func (d *decision) candidates(yield func(verdict) bool) {
	for _, assume := range []func(situation) (situation, outcome){nil, d.newFailedDirs, d.shutdowns, d.failedDirs} {
		for s, older := range d.situations() {
			v := verdict{decision: d, situation: s, older: older}
			if assume != nil {
				v.situation, v.outcome = assume(s)
			}
			if v.outcome != notJudged && !yield(v) {
				return
			}
		}
	}
}

// equalIfTrusted reports whether Baton would decide the same if, like Kafka's controller, it trusted replicas that have registered again.
func (d *decision) equalIfTrusted(s *situation) bool {
	if !slices.ContainsFunc(s.standings, func(st standing) bool { return st&restarted != 0 }) {
		return false
	}
	trusting := s.with(func(_ int32, was standing) standing { return was &^ restarted })
	return d.answers.ask(&trusting).is(d.after.Leader, d.after.ISR)
}

// difference says why Baton decides differently in the newest situation. missed is the first one in which only a restart is the reason, zero if there is none.
func (d *decision) difference(newest, missed *verdict, ifStopping bool, now time.Time) outcome {
	switch {
	case missed.baton != nil && newest.baton.byLogs:
		return byLogs
	case ifStopping && now.Sub(d.local(d.first)) < stopsWithin:
		return mayStop
	case d.unseen, d.local(d.first).Before(d.began.Add(lag)) && slices.ContainsFunc(newest.situation.brokers, d.neverSeen):
		return notJudged
	case missed.baton != nil:
		return missedRestart
	case ifStopping:
		return abortedStop
	case d.after.Leader == isr.NoLeader && newest.baton.leader == isr.NoLeader && d.after.ISR.SubsetOf(newest.baton.isr):
		return smallerISR
	}
	return unexplained
}

// neverSeen reports whether a broker has been offline since the watch began. It may have been online just before.
func (d *decision) neverSeen(b int32) bool { return len(d.brokers.registrations[b]) == 0 }

// situations returns what the controller may have known, the most probable first. older is true if a registration is not the newest one.
func (d *decision) situations() iter.Seq2[situation, bool] {
	return func(yield func(situation, bool) bool) {
		for _, s := range d.states() {
			choices := make([][]standing, len(s.brokers))
			for i, b := range s.brokers {
				choices[i] = d.standings(b)
			}
			for view := range maxViews {
				s.standings = make([]standing, len(choices))
				rest := view
				for i, c := range choices {
					s.standings[i], rest = c[rest%len(c)], rest/len(c)
				}
				if rest > 0 {
					break
				}
				if !yield(s, view > 0) {
					return
				}
			}
		}
	}
}

// states returns the situations without standings.
func (d *decision) states() (out []situation) {
	isrs := []isr.Set{d.before.ISR}
	if joined := union(d.before.ISR, d.after.ISR); d.unseen && !d.isNew && d.before.Leader != isr.NoLeader && len(joined) > len(d.before.ISR) {
		isrs = append(isrs, joined) // the leader has added replicas first, as at the end of a reassignment
	}
	var requested *api.ElectionType
	switch next := d.after.Leader; {
	case d.isNew, next == d.before.Leader, next == isr.NoLeader:
	case isrs[len(isrs)-1].Has(next):
		requested = new(api.Preferred)
	default:
		requested = new(api.Unclean)
	}
	for _, a := range d.assignments {
		for _, members := range isrs {
			for _, unclean := range d.uncleanAt(d.id.Topic, d.first) {
				out = append(out, situation{assignment: a, isNew: d.isNew, leader: d.before.Leader, isr: members, brokers: union(a.Replicas, members), unclean: unclean, requested: requested})
			}
		}
	}
	return out
}

func union(a, b []int32) isr.Set {
	out := slices.Clip(a)
	for _, id := range b {
		if !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

// standings returns what the controller may have known of a broker, the newest first.
func (d *decision) standings(b int32) (out []standing) {
	for _, r := range d.brokers.recent(b, d.after.Zxid, d.local(d.first).Add(-lag)) {
		if st := standingOf(r, &d.before); !slices.Contains(out, st) {
			out = append(out, st)
		}
	}
	return out
}

// standingOf returns the standing of a registration in a partition that has a state.
func standingOf(r *registration, state *observed.State) standing {
	switch {
	case r == nil:
		return 0
	case r.epoch > state.Zxid && state.ISR.Has(r.broker):
		return online | restarted
	}
	return online
}

// assume adds a standing to the online replicas that the controller has left out, if their registration has a property. The outcome is notJudged if none has.
func (d *decision) assume(s situation, add standing, has func(*registration) bool) (situation, outcome) {
	result := notJudged
	s = s.with(func(b int32, was standing) standing {
		r := d.brokers.at(b, d.first.Zxid)
		if r == nil || was&online == 0 || d.after.ISR.Has(b) && d.after.Leader != isr.NoLeader || !has(r) {
			return was
		}
		result = same
		return was | add
	})
	return s, result
}

// newFailedDirs assumes that the replicas are in a log directory that has just failed. Brokers do not say which one has.
func (d *decision) newFailedDirs(s situation) (situation, outcome) {
	return d.failedDirsSince(s, d.local(d.first).Add(-lag))
}

// failedDirs assumes the same for any time since the broker has started.
func (d *decision) failedDirs(s situation) (situation, outcome) {
	return d.failedDirsSince(s, time.Time{})
}

func (d *decision) failedDirsSince(s situation, since time.Time) (situation, outcome) {
	// The report may have been read after the write.
	return d.assume(s, dirFailed, func(r *registration) bool { return d.brokers.failedDirAt(r, d.local(d.after).Add(delay)).After(since) })
}

// shutdowns assumes that the brokers are in a controlled shutdown. That is certain if their registrations have ended soon after.
func (d *decision) shutdowns(s situation) (situation, outcome) {
	certain := true
	s, result := d.assume(s, stopping, func(r *registration) bool {
		left := d.isNew || d.before.ISR.Has(r.broker)
		certain = certain && (!left || r.end != open && r.until.Sub(d.local(d.first)) < stopsWithin)
		return left
	})
	if result == same && !certain {
		result = mayStop
	}
	return s, result
}
