package snapshot

import (
	"testing"

	"baton/cluster/brokerstate"
	"baton/cluster/job"
)

// So the planner, which answers `whatif` on that image, respects each state that a snapshot has.
func TestTheImageOfASnapshotHasTheSameStates(t *testing.T) {
	d := &Document{Brokers: []Broker{{ID: 0}, {ID: 1, Leaving: true}, {ID: 2, Suspected: true}, {ID: 3, Unresponsive: "hangs"}, {ID: 4}},
		Drained: []int32{4, 5}, Forgotten: []int32{5}, Unreadable: []int32{6}, Batons: []int32{7},
		Job: &job.Progress{Head: job.Head{State: job.Ended, Leaving: []int32{4}}}}
	im := d.Memory().Image
	for id, want := range []brokerstate.State{0, brokerstate.ShuttingDown, brokerstate.Suspected, brokerstate.Unresponsive,
		brokerstate.Drained | brokerstate.BeingEmptied, brokerstate.Offline | brokerstate.Drained | brokerstate.Forgotten,
		brokerstate.Unreadable, brokerstate.Baton, brokerstate.Offline} {
		if a, b := d.BrokerState(int32(id)), im.BrokerState(int32(id)); a != want || b != want {
			t.Errorf("broker %d: %b in the snapshot and %b in the image, want %b", id, a, b, want)
		}
	}
}
