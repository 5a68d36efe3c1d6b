package whatif

import (
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
)

// simulateStop lets brokers shut down, and returns the changes that make that unsafe. Other brokers that keep crashing fail meanwhile.
func (v *Verdict) simulateStop(doc *snapshot.Document, online []int32) (*Result, error) {
	unsafe := func(worst Effect, _ int) bool {
		return worst == Loss || worst == Offline || worst == UnderMinISR || worst == Thinner
	}
	withFailure := func(failing []int32) (*Result, error) {
		return simulate(doc, Options{}, unsafe, func(w *World) error {
			for _, id := range online {
				if err := w.ControlledShutdown(id); err != nil {
					return err
				}
			}
			return w.Fail(failing...)
		})
	}
	failing := slices.Clone(online)
	for _, b := range doc.Brokers {
		if !b.State().May(brokerstate.Last) && !v.stops(b.ID) {
			failing = append(failing, b.ID)
		}
	}
	r, err := withFailure(online)
	if err != nil || len(failing) == len(online) {
		return r, err
	}
	worse, err := withFailure(failing)
	if err != nil {
		return nil, err
	}
	r.Changes = slices.DeleteFunc(worse.Changes, func(c Change) bool { return !slices.ContainsFunc(c.Replicas, v.stops) })
	return r, nil
}
