package search

import (
	"cmp"
	"slices"

	"baton/controller/api"
	"baton/isr"
)

// Harm is why a schedule fails.
type Harm string

// The first two compare a run with the same faults without the action.
const (
	LostRecords Harm = "acknowledged records are lost that are not lost without the action"
	NoLeader    Harm = "the partition has no leader, and without the action it has one"
	StillLeads  Harm = "a drained or replaced broker still leads, although another replica could"
	Broken      Harm = "the planner breaks an invariant, or does not come to rest"
)

// evidence is what a run records for the judge.
type evidence struct {
	produced     int
	acknowledged recordSet
	unwritten    []api.Millis              // the faults before which the producer has paused
	left         [maxBrokers + 1]recordSet // what each log had just after the last fault
	failedAt     api.Millis                // when the last broker failed
	// joinedAt is when each replica was first in sync, and movedAt when the new replicas had taken the place of the old ones in the ISR.
	// They are 0 until then.
	joinedAt    [maxBrokers + 1]api.Millis
	movedAt     api.Millis
	places      [maxBrokers + 1]place // by new replica; a step of several replicas exchanges them one by one
	movedLeader bool                  // a leader was replaced by choice after the first failure of a broker
	cause       string                // see causes.go
	layouts     []layout              // all that the partition has had
}

// place is the old replica that a new one replaces, and when it has taken its place in the ISR; 0 until then.
type place struct {
	of int32
	at api.Millis
}

// notePlaces follows the single changes of a step.
func (r *run) notePlaces() {
	if a := &r.zk.assignment; len(a.Adding) > 0 && len(a.Removing) > 0 && r.added().Has(a.Adding[0]) && r.places[a.Adding[0]].at == 0 {
		r.places[a.Adding[0]].of = a.Removing[0]
	}
	for b, p := range r.places {
		if p.of != 0 && p.at == 0 && r.zk.state.ISR.Has(int32(b)) && !r.zk.state.ISR.Has(p.of) {
			r.places[b].at = r.now
		}
	}
}

// leftAt returns when an old replica had been replaced in the ISR, or 0.
func (r *run) leftAt(old int32) api.Millis {
	for _, p := range r.places {
		if p.of == old && p.at > 0 {
			return p.at
		}
	}
	return r.movedAt
}

// layout is a partition without the copies that are unfinished.
type layout struct {
	replicas, isr isr.Set
	leader        int32
	copiesLate    bool // the lagging replica never catches up, because its copy may have begun only with this leader
}

// noteLayout is called after each change of the state or the assignment.
func (r *run) noteLayout() {
	s := &r.zk.state
	for _, b := range s.ISR {
		r.joinedAt[b] = cmp.Or(r.joinedAt[b], r.now)
	}
	r.notePlaces()
	if r.movedAt == 0 && r.isJob() && r.added().SubsetOf(s.ISR) && !r.removed().Any(s.ISR.Has) {
		r.movedAt = r.now
		r.noteEndOfStep()
	}
	if r.failedAt > 0 {
		return // only the layouts of the run without a fault are used
	}
	replicas := isr.Set(r.zk.assignment.Replicas).Filter(func(b int32) bool { return s.ISR.Has(b) || r.Replicas.Has(b) })
	if !slices.ContainsFunc(r.layouts, func(l layout) bool {
		return l.leader == s.Leader && setOf(l.replicas) == setOf(replicas) && setOf(l.isr) == setOf(s.ISR)
	}) {
		l := layout{replicas: replicas, isr: s.ISR, leader: s.Leader}
		r.layouts = append(r.layouts, l)
		if l.copiesLate = r.Lagging != 0 && !l.isr.Has(r.Lagging) && l.leader != r.Leader; l.copiesLate {
			r.layouts = append(r.layouts, l)
		}
	}
}

// layoutsToTarget returns the layouts of a run without a fault. Beside an offline replica, a step keeps its old one, and reaches its
// target only when that fails.
func (r *run) layoutsToTarget() []layout {
	last := r.layouts[len(r.layouts)-1]
	inSync := last.isr.Filter(r.Target.Has)
	if !r.isJob() || !r.Target.Any(r.Offline.Has) || len(inSync) == 0 || len(inSync) == len(last.isr) {
		return r.layouts
	}
	return append(r.layouts, layout{replicas: r.Target, isr: inSync, leader: inSync[0]})
}

// reached reports whether the copies of a layout had replaced the old replicas, as far as they do, when the last broker failed. That
// includes the rest of that moment, because no controller can tell a failure just before a write from one just after it.
func (r *run) reached(l layout) bool {
	at := r.reachedAt(l)
	return at > 0 && at <= max(r.failedAt, r.begunAt)
}

// reachedAt returns when that was, or 0.
func (r *run) reachedAt(l layout) api.Millis {
	var times []api.Millis
	for _, b := range l.isr {
		times = append(times, r.joinedAt[b])
	}
	for _, b := range r.layouts[0].isr {
		if r.isJob() && !l.isr.Has(b) {
			times = append(times, r.leftAt(b))
		}
	}
	if slices.Contains(times, 0) {
		return 0
	}
	return slices.Max(times)
}

// outcome is the end of a run.
type outcome struct {
	broken     bool
	hasLeader  bool
	stillLeads bool
	// These count acknowledged records. The leader's log has those that are kept. Without a leader, the best log of a working broker has.
	kept, lost int
	deleted    int // how many more the best log of a working replica had after the last fault
}

func (r *run) outcome() outcome {
	l := r.leader()
	o, best := outcome{hasLeader: l != nil}, 0
	for i := range r.brokers {
		if b := &r.brokers[i]; b.status == working {
			if slices.Contains(r.zk.assignment.Replicas, b.id) {
				best = max(best, (r.left[i] & r.acknowledged).count())
			}
			if l == nil || b == l {
				o.kept = max(o.kept, (b.log.all() & r.acknowledged).count())
			}
		}
	}
	o.lost, o.deleted = r.acknowledged.count()-o.kept, max(0, best-o.kept)
	o.stillLeads = r.enabled && r.mustNotLead(r.zk.state.Leader) && r.zk.state.ISR.Any(func(n int32) bool {
		b := &r.brokers[n]
		return n != r.zk.state.Leader && b.status == working && b.log.start <= r.brokers[r.zk.state.Leader].log.start
	})
	return o
}

func (r *run) mustNotLead(b int32) bool {
	return slices.ContainsFunc(r.zk.drained, func(d api.DrainedBroker) bool { return d.ID == b }) ||
		slices.ContainsFunc(r.zk.demoted, func(d api.DemotedBroker) bool { return d.ID == b && d.Epoch == r.brokers[b].epoch })
}

// ideal is an outcome that none is better than.
var ideal = outcome{hasLeader: true, kept: maxRecords}

// comparisons say whether an outcome is worse than another one.
var comparisons = [...]struct {
	harm  Harm
	worse func(with, without outcome) bool
}{
	// A partition that rejects writes loses none of them. So it is no harm to lose records that only the action has let in, unless a
	// replica still had them after the faults.
	{LostRecords, func(with, without outcome) bool {
		return with.lost > without.lost && (with.kept < without.kept || with.deleted > without.deleted)
	}},
	{NoLeader, func(with, without outcome) bool { return !with.hasLeader && without.hasLeader }},
}

// judge returns the harm that the action has done in a run, or "".
func (s *search) judge(r *run, schedule []event, with outcome) Harm {
	switch {
	case with.broken:
		return Broken
	case with.stillLeads:
		return StillLeads
	}
	for _, c := range comparisons {
		if c.worse(with, ideal) && s.everyRunWithout(r, schedule, func(b baseline) bool { return c.worse(with, s.without(b)) }) {
			return c.harm
		}
	}
	return ""
}

// everyRunWithout reports whether something holds for each way to have the same faults without the action.
//
// An action changes which broker matters. Once a step has replaced broker 2 with broker 3, the death of 3 is what the death of 2 was
// before. So the faults also hit partitions that have always had one of the layouts through which the action leads without any fault,
// as far as this run had reached them. If the action exchanges two brokers between the faults, these also hit the one that had
// the place before.
//
// What faults have cost before a layout was reached, its replicas could not have saved. So these may hit the first layout, and only the
// later ones that layout, with the log that is left.
func (s *search) everyRunWithout(r *run, schedule []event, holds func(baseline) bool) bool {
	schedule = slices.Clone(schedule)
	for i, e := range schedule {
		schedule[i].unwritten = slices.Contains(r.unwritten, e.at)
	}
	for i, l := range s.layouts {
		for before := 0; r.reached(l) && (before == 0 || before < len(schedule) && schedule[before-1].at < r.reachedAt(l)); before++ {
			if !everyTiming(baseline{layout: i, before: before}, schedule, holds) {
				return false
			}
		}
	}
	if r.isJob() {
		return everyTiming(baseline{}, r.inOldPlaces(schedule), holds)
	}
	for swapped := 1; swapped < 1<<len(schedule) && r.movedLeader; swapped++ {
		for i := range s.layouts {
			if !everyTiming(baseline{layout: i}, s.withLeadersSwapped(schedule, swapped), holds) {
				return false
			}
		}
	}
	return true
}

// withLeadersSwapped returns a schedule in which some faults, given as bits, hit the old leader instead of the new one, and the reverse.
func (s *search) withLeadersSwapped(schedule []event, swapped int) []event {
	out, from, to := slices.Clone(schedule), s.Leader, s.layouts[len(s.layouts)-1].leader
	for i, e := range out {
		if swapped>>i&1 != 0 && (e.broker == from || e.broker == to) {
			out[i].broker = from + to - e.broker
		}
	}
	return out
}

// everyTiming tries each fault before all deliveries of its moment and after all of them, because these differ without the action.
func everyTiming(same baseline, schedule []event, holds func(baseline) bool) bool {
	same.faults = len(schedule)
	for late := range 1 << len(schedule) {
		for i, e := range schedule {
			e.deliveries = (late >> i & 1) * maxDeliveries
			same.schedule[i] = e
		}
		if !holds(same) {
			return false
		}
	}
	return true
}

// inOldPlaces returns a schedule in which the faults after the end of a change hit the replica that it has replaced.
func (r *run) inOldPlaces(schedule []event) []event {
	out := slices.Clone(schedule)
	for i, e := range out {
		if p := r.places[e.broker]; p.at > 0 && e.at >= p.at {
			out[i].broker = p.of
		}
	}
	return out
}

// baseline is a run without the action.
type baseline struct {
	layout   int
	schedule [MaxFaults]event
	faults   int
	before   int // this many faults hit the first layout instead
}

func (s *search) without(b baseline) outcome {
	o, known := s.baselines[b]
	if !known {
		o = ideal
		if r, rest := s.runWithout(b); r != nil {
			o = r.play(rest)
		}
		s.baselines[b] = o
	}
	return o
}

// runWithout returns the run of a baseline, and the faults that it has to play. It is nil if the earlier ones leave no leader.
func (s *search) runWithout(b baseline) (*run, []event) {
	c := *s.Case
	c.Action = nothing
	r := newRun(&c, s.layouts[b.layout])
	if b.before > 0 {
		earlier := newRun(&c, s.layouts[0])
		if !earlier.play(b.schedule[:b.before]).hasLeader {
			return nil, nil
		}
		r.inherit(earlier)
	}
	return r, b.schedule[b.before:b.faults]
}

// inherit gives the replicas the log with which the leader of another run has ended.
func (r *run) inherit(earlier *run) {
	r.produced, r.acknowledged = earlier.produced, earlier.acknowledged
	left := earlier.leader().log
	for i := range left.records {
		left.records[i].epoch = 0
	}
	for i := range r.brokers {
		if b := &r.brokers[i]; b.hasLog {
			b.log.records, b.log.start = left.records, max(b.log.start, left.start)
			if b.copyLeft == 0 {
				b.log.end = left.end
			}
		}
	}
}
