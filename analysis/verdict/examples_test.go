package verdict

import (
	"testing"

	"baton/analysis/snapshot"
	"baton/isr"
)

// By the alphabet, internal topics come first, and would be the only examples.
func TestExamplesAreOfUsersTopics(t *testing.T) {
	d := &snapshot.Document{Brokers: []snapshot.Broker{{ID: 2}}, Topics: []snapshot.Topic{{Name: "__consumer_offsets"}, {Name: "orders"}}}
	for i := range d.Topics {
		for n := range int32(maxExamples) {
			p := snapshot.Partition{Number: n, Replicas: []int32{1}, ISR: []int32{1}, Offline: []int32{1}, Leader: isr.NoLeader}
			d.Topics[i].Partitions = append(d.Topics[i].Partitions, p)
		}
	}
	r := Judge(&Facts{Cluster: d}, 10)
	if got := r.Causes[0].Examples; len(got) != maxExamples || got[0] != "orders-0" || got[maxExamples-1] != "orders-4" {
		t.Error(got)
	}
}
