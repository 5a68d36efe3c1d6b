package main

import (
	"context"
	"encoding/json"
	"strings"
	"sync/atomic"
	"testing"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/controller/api"
	"baton/partition"
	"baton/partition/loss"
)

// The plan groups the partitions by what is at stake and by what becomes of them, the worst first. TestEveryVerb runs the command.
func TestForgetPlanText(t *testing.T) {
	id := func(topic string, n int32) partition.ID { return partition.ID{Topic: topic, Number: n} }
	p := api.ForgetPlan{Broker: 3, Replicas: 14, Deletions: []string{"old"}, Targets: []partition.ID{id("moved", 0)}}
	p.Stakes = []api.PartitionAtRisk{
		{Partition: id("cut", 0), Risk: api.MissingRecords, Lacks: 1200, Online: []int32{1}},
		{Partition: id("cut", 1), Risk: api.MissingRecords, Lacks: 34, Online: []int32{1}},
		{Partition: id("ledger", 0), Risk: api.OnlyInSync, Online: []int32{1}},
		{Partition: id("led", 0), Risk: api.LastRecords, Online: []int32{1}, Led: true},
		{Partition: id("pair", 0), Risk: api.LastRecords, WaitsFor: []int32{4}},
		{Partition: id("single", 0), Risk: api.OnlyReplica},
	}
	for n := range int32(7) {
		p.Stakes = append(p.Stakes, api.PartitionAtRisk{Partition: id("t", n), Risk: api.LastRecords, Online: []int32{1, 2}})
	}
	want := `Plan: forget broker 3. Elections and topic deletions stop waiting for it.
Only this broker may have some acknowledged records of 13 partitions:
  1 partition (single-0)
    It has the only replica, and so all records.
    No other replica is online, so there is still no leader.
  1 partition (ledger-0)
    It has the only in-sync replica, and so the records that were written since the others left the ISR.
    The online replica with the most records leads, and what it lacks is lost.
  2 partitions (cut-0, cut-1)
    The logs of the online replicas lack records that it may have. Committed records that are missing: at least 1,234.
    The online replica with the most records leads, and what it lacks is lost.
  1 partition (pair-0)
    It has more records only if the others have all lost their last ones, as in a power failure.
    The election still waits for broker 4.
  7 partitions (t-0, t-1, t-2, t-3, t-4, …)
    It has more records only if the others have all lost their last ones, as in a power failure.
    An online replica leads, by a clean election.
  1 partition (led-0)
    It has more records only if the others have all lost their last ones, as in a power failure.
    The leader stays. It has not answered since the broker went offline, so it may have failed too.
To see how many records these elections lose: baton elect unclean --offline --candidate longest --dry-run
The deletion of 1 topic completes without it (old).
The reassignment of 1 partition has it as a target, and cannot complete (moved-0). Give it another target.
It stays a replica of 14 partitions.`
	if got := forgetText(whatif.Forget(p)); got != want {
		t.Errorf("the plan is:\n%s", got)
	}
	if text, err := json.Marshal(whatif.Forget(api.ForgetPlan{Broker: 3})); err != nil || strings.Contains(string(text), "null") {
		t.Errorf("a plan without anything at stake has empty lists in JSON: %s, %v", text, err)
	}
}

func (n *fakeNode) ForgetPlan(_ context.Context, broker int32) (*whatif.ForgetPlan, error) {
	return whatif.Forget(api.ForgetPlan{Broker: broker}), nil
}

func (n *fakeNode) ForgetBroker(context.Context, int32, []whatif.Stake, admin.Request) error {
	return n.err
}

// worseningNode finds out after the command that the logs of a partition lack records.
type worseningNode struct {
	fakeNode
	forgotten atomic.Bool
}

func (n *worseningNode) ForgetPlan(_ context.Context, broker int32) (*whatif.ForgetPlan, error) {
	stakes := []api.PartitionAtRisk{{Partition: partition.ID{Topic: "cut"}, Risk: api.MissingRecords, Online: []int32{1}}}
	if !n.forgotten.Load() {
		stakes[0].Risk = api.LastRecords
		stakes = append(stakes, api.PartitionAtRisk{Partition: partition.ID{Topic: "t"}, Risk: api.LastRecords, Online: []int32{1}})
	}
	return whatif.Forget(api.ForgetPlan{Broker: broker, Stakes: stakes}), nil
}

func (n *worseningNode) ForgetBroker(context.Context, int32, []whatif.Stake, admin.Request) error {
	n.forgotten.Store(true)
	return nil
}

// The command does not say that all is done while a partition of its plan still waits.
func TestForgetIsPartlyDone(t *testing.T) {
	t.Parallel()
	socket := serve(t, &worseningNode{})
	command(t, nil, "forget-broker", "3,4", "--socket", socket).want(t, 2, "expected one broker")
	command(t, nil, "forget-broker", "3", "--socket", socket, "--accept-data-loss").want(t, 3, "set --yes")
	command(t, nil, "forget-broker", "3", "--socket", socket, "--accept-data-loss", "--yes", "-o", "json").
		want(t, 4, `"elected": 1`, "no leader was confirmed for 1 partition (cut-0): `baton explain cut-0` says why")
}

func TestForgetNamesTheNextStepsInOrder(t *testing.T) {
	r := forgetResult{Plan: whatif.Forget(api.ForgetPlan{Broker: 5, Replicas: 2, Stakes: []api.PartitionAtRisk{
		{Partition: partition.ID{Topic: "a"}, Risk: api.OnlyInSync, Online: []int32{1}, WaitsFor: []int32{6}},
		{Partition: partition.ID{Topic: "b"}, Risk: api.OnlyInSync},
	}})}
	want := "Broker 5 is forgotten.\nStill offline: 1 partition (a-0).\n  Start broker 6, for which the election waits.\n" +
		"Still offline: 1 partition (b-0).\n" +
		"  Start the brokers with the other replicas (see `baton status`), then repeat: baton forget-broker 5\n" +
		"Move its replicas to other brokers when its partitions have leaders: baton empty-broker 5"
	if got := r.text(); got != want {
		t.Errorf("got:\n%s", got)
	}
	if r.duringJob = true; !strings.Contains(r.text(), "`baton repair`, which replaces the job") {
		t.Errorf("during a job:\n%s", r.text())
	}
}

func TestForgetNamesTheLogsOfOtherBrokers(t *testing.T) {
	d := &snapshot.Document{Brokers: []snapshot.Broker{{ID: 1004}}, Away: []snapshot.Away{{ID: 2}}, Topics: []snapshot.Topic{{Name: "single",
		Partitions: []snapshot.Partition{{Replicas: []int32{2}, ISR: []int32{2}, Leader: -1,
			Leftovers: []snapshot.Leftover{{Broker: 1004, Topic: "single", Path: "/data", Bytes: 100}}}}}}}
	plan := whatif.Forget(api.ForgetPlan{Broker: 2,
		Stakes: []api.PartitionAtRisk{{Partition: partition.ID{Topic: "single"}, Risk: api.OnlyReplica}}})
	text := forgetPlan{plan, append(oldID(d, 2), outageOf(d, plan.AtStake).UseOtherLogs()...)}.text()
	if !strings.Contains(text, "set broker.id=2") || !strings.Contains(text, "/data/single-0 on broker 1004") {
		t.Errorf("the plan is:\n%s", text)
	}
}

func TestForgetPlanCountsWhatElectionsHaveGivenUp(t *testing.T) {
	p := whatif.Forget(api.ForgetPlan{Broker: 3})
	without := func(broker int32) *loss.Election { return &loss.Election{Uncompared: []int32{broker}} }
	p.AddLosses([]loss.Entry{{Topic: "t", Records: 40, Election: without(3)}, {Topic: "u", Records: 5, Election: without(2)}})
	if text := forgetText(p); !strings.Contains(text, "1 partition (t-0). Its disks may be the last copy of at least 40 records.") ||
		strings.Contains(text, "No partition has") {
		t.Error(text)
	}
}
