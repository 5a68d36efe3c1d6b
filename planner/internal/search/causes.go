package search

import (
	"cmp"
	"strings"

	"baton/isr"
	"baton/planner"
)

// One wrong decision fails in many schedules, whose other faults only decide what it costs. This file recognises such decisions, so that
// their schedules are reported as one finding. It has no part in whether a schedule fails.

// noteEndOfStep is called when a step has removed the old replicas from the ISR.
func (r *run) noteEndOfStep() {
	for _, n := range r.zk.state.ISR {
		if b := &r.brokers[n]; b.status != working && b.failedAt < r.now && r.removed().Any(r.online().Has) {
			r.cause = cmp.Or(r.cause, "a replica that stays "+b.failure.String()+", and the step ends")
		}
	}
}

// noteElection is called before a state is written.
func (r *run) noteElection(leader int32) {
	if r.movedAt > 0 && r.removed().Has(leader) && !r.zk.state.ISR.Has(leader) {
		r.cause = cmp.Or(r.cause, "the step ends, and a removed replica is elected")
	}
}

// noteAlarm recognises the end of the wait for the start of a replica's log.
func (r *run) noteAlarm(n *planner.Note) {
	if !strings.HasPrefix(n.Text, "cannot compare the start") || r.zk.state.Leader == isr.NoLeader {
		return
	}
	leader, replica := &r.brokers[r.zk.state.Leader], &r.brokers[n.Broker]
	if replica.log.start > leader.log.start && (leader.failure == hangs || leader.id == r.stalled || replica.failure == hangs) {
		r.cause = cmp.Or(r.cause, "a broker hangs, and a replica is elected whose start is unknown")
	}
}
