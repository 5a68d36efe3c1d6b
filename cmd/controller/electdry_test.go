package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/cmd/controller/internal/address"
	"baton/partition"
	"baton/testbed/planner/plannertest"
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

func TestUncleanElectionIsAsPlanned(t *testing.T) {
	ids := []partition.ID{plannertest.Offline}
	for _, o := range plannertest.Outages {
		w := o.Begin(t)
		d := w.Snapshot()
		p := d.Topics[0].Partitions[0]
		current := []partitionInfo{{ids[0], p.Leader, p.Replicas, p.ISR, p.Offline}}
		_, moves := predict(true, ids, current, uncleanAnswersIn(d, ids))
		_, byMetadata := predict(true, ids, current, nil)
		w.Do("elect unclean t-0")
		want, elected := "new leader: none", w.State().Leader
		if elected >= 0 {
			want = fmt.Sprint("new leader: ", elected)
		}
		if plan := uncleanPlan(1, current, moves); !strings.HasSuffix(plan, want) || elected >= 0 && !moves[0].Loses {
			t.Errorf("%s: want %s, got %+v in\n%s", o.Name, want, moves, plan)
		}
		if p.Rescue != nil && (len(byMetadata) != 1 || byMetadata[0].To != -1 || !byMetadata[0].Loses) {
			t.Errorf("%s: the metadata does not show the logs, but the plan is %+v", o.Name, byMetadata)
		}
	}
}

func TestUncleanDryRunAsksTheActiveBaton(t *testing.T) {
	t.Parallel()
	i := slices.IndexFunc(plannertest.Outages, func(o plannertest.Outage) bool { return o.Name == "an in-sync replica is awaited" })
	d := plannertest.Outages[i].Begin(t).Snapshot()
	d.Topics[0].Partitions[0].Number = 2 // the offline partition of fakeElector
	socket := serve(t, &fakeNode{st: sample(), snapshot: func([]string) *snapshot.Document { return d }})
	with := func(a *app) {
		a.elector = func([]string, address.Client) (elector, error) { return &fakeElector{}, nil }
	}
	run := func() result {
		return command(t, with, "elect", "unclean", "--topic", "t", "--dry-run", "--socket", socket)
	}
	d.Topics[0].Partitions[0].Forecast.Unclean = &snapshot.Prospect{Leader: 1, ISR: []int32{1}}
	run().want(t, 0, "t-2: none -> 1: records that the new leader does not have are lost")
	d.Topics[0].Partitions[0].Forecast = nil // as from an earlier release
	run().want(t, 0, "t-2: none -> not known yet: records")
}
