package search

import "cmp"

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
