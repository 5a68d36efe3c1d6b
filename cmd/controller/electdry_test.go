package main

import (
	"slices"
	"strings"
	"testing"

	"baton/partition"
	"baton/snapshot"
)

func TestElectDryRunForeseesRefusals(t *testing.T) {
	id, both := partition.ID{Topic: "t"}, []int32{1, 2}
	for want, change := range map[string]func(*snapshot.Document){
		"":                    func(d *snapshot.Document) { d.Brokers[0].Demoted = true },
		"broker 1 is drained": func(d *snapshot.Document) { d.Drained = []int32{1} },
		"replica 1 lacks its oldest records": func(d *snapshot.Document) {
			d.Topics[0].Partitions[0].Gaps = []partition.Gap{{Broker: 1, To: 30}}
		},
	} {
		d := &snapshot.Document{Brokers: []snapshot.Broker{{ID: 1}, {ID: 2}},
			Topics: []snapshot.Topic{{Name: "t", Partitions: []snapshot.Partition{{Replicas: both, Leader: 2, ISR: both}}}}}
		change(d)
		results, moves := predict(false, []partition.ID{id}, []partitionInfo{{id, 2, both, both, nil}}, refusalsIn(d))
		if results[0].Message != want || (len(moves) == 1) != (want == "") {
			t.Errorf("got %+v with the moves %v, want %q", results, moves, want)
		}
	}
}

func TestElectLeaderPromisesNothingForAReplicaWithAGap(t *testing.T) {
	t.Parallel()
	both := []int32{1, 2}
	n := &fakeNode{st: sample(), snapshot: func([]string) *snapshot.Document {
		p := snapshot.Partition{Replicas: both, Leader: 2, ISR: both, Gaps: []partition.Gap{{Broker: 1, To: 30}}}
		return &snapshot.Document{Format: snapshot.Format, Version: snapshot.Version,
			Brokers: []snapshot.Broker{{ID: 1, Epoch: 11}, {ID: 2, Epoch: 12}},
			Topics:  []snapshot.Topic{{Name: "t", Partitions: []snapshot.Partition{p}}}}
	}}
	command(t, nil, "elect", "leader", "t-0", "--replica", "1", "--dry-run", "--socket", serve(t, n)).want(t, 3, "lacks its oldest records")
}

func TestUncleanPlanKnowsWhereLogsAreCompared(t *testing.T) {
	ids, all := []partition.ID{{Topic: "t"}, {Topic: "u"}}, []int32{1, 2, 3}
	plan, offline := uncleanPlan(ids, []partitionInfo{
		{ID: ids[0], Leader: -1, Replicas: all, ISR: []int32{3}, Offline: []int32{3}},
		{ID: ids[1], Leader: -1, Replicas: all, ISR: []int32{2, 3}, Offline: []int32{3}},
	})
	if !slices.Equal(offline["first"], ids[:1]) || !slices.Equal(offline["longest"], ids[1:]) || !strings.Contains(plan, "best online log") {
		t.Errorf("%v\n%s", offline, plan)
	}
}
