package reassign

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"
)

// A job can end a reassignment whose target is not in sync, by writing an assignment that adds no replica. Kafka's own cancellation would
// always drop the new replicas, and lose the order of the old ones.

// ChooseEnd returns the assignment with which a reassignment ends, or nil if it goes on. silent has the members of the ISR that have not
// answered. It is called in the step that writes the result, and must not request a reassignment itself.
type ChooseEnd func(p *cluster.Partition, silent isr.Set) *partition.Assignment

// earlyEnd is the part of a request that ends a reassignment.
type earlyEnd struct {
	question
	choose ChooseEnd
}

// EndEarly asks the in-sync replicas of a running reassignment, and then writes what choose returns. done gets no error if
// choose lets the reassignment go on, or if it has reached its target meanwhile.
func (rs *Reassignments) EndEarly(id partition.ID, running *partition.Assignment, choose ChooseEnd, done func(*kernel.Rejection)) {
	rs.request(&reassignmentItem{Reassignment: api.Reassignment{ID: id}, before: running, end: &earlyEnd{choose: choose}, done: done})
}

// earlyEnds iterates over the waiting requests to end a reassignment early, in any order.
func (rs *Reassignments) earlyEnds(yield func(*reassignmentItem) bool) {
	for _, items := range rs.requests {
		for _, it := range items {
			if it.end != nil && !yield(it) {
				return
			}
		}
	}
}

// earlyAssignment returns the assignment that an early end writes, which may be the current one. It reports false while it waits. It waits
// for the answers of the in-sync replicas, and for reads and writes of the state, because the choice must not rest on an outdated ISR.
func (rs *Reassignments) earlyAssignment(it *reassignmentItem, p *cluster.Partition) (_ partition.Assignment, ready bool) {
	if p.Assignment.TargetReached(p.State.LeaderAndISR) || rs.unexpected(it, p) != nil {
		return *p.Assignment, true
	}
	round := it.end.round
	silent, over := rs.ask(&it.end.question, p, p.State.ISR, waits.EarlyEndMS)
	if it.end.round != round && rs.env.Settings.LeadersWriteISR { // the image's ISR may be a minute old, and the write does not check it
		rs.env.StateReads.ReadStates([]partition.ID{it.ID})
	}
	if !over || rs.env.StateReads.Reading(it.ID) || !rs.canReassign(p) {
		return partition.Assignment{}, false
	}
	if end := it.end.choose(p, silent); end != nil {
		return *end, true
	}
	return *p.Assignment, true
}
