package verdict

import (
	"slices"
	"testing"

	"baton/analysis/snapshot"
)

func TestTheLastCopyIsNamed(t *testing.T) {
	d := &snapshot.Document{Brokers: []snapshot.Broker{{ID: 1}, {ID: 3}}, Away: []snapshot.Away{{ID: 2}}, Topics: []snapshot.Topic{
		{Name: "ledger", Partitions: []snapshot.Partition{
			{Number: 0, Replicas: []int32{2, 3}, ISR: []int32{3}, Leader: 3, Offline: []int32{2}},
			{Number: 1, Replicas: []int32{2, 3, 1}, ISR: []int32{3, 1}, Leader: 3, Offline: []int32{2}},
			{Number: 2, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1}, // it never had another one
		}}}}
	r := List(d, 0)
	if r.Impact != Unnoticed || !slices.Contains(r.Causes[0].Details, "ledger-0 is down to its last copy: only the leader is in sync.") {
		t.Errorf("%s: %+v", r.Impact, r.Causes)
	}
}
