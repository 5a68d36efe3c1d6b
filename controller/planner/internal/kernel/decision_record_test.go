package kernel_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
	"baton/testbed/planner/plannertest"
	"baton/testbed/planner/scenario"
)

// newCluster returns an active machine with brokers 1, 2 and 3 and a topic with n partitions. Broker 1 leads all of them, and all
// replicas are in sync.
func newCluster(t testing.TB, n int) (m *planner.Machine, live func(ids ...int32) api.BrokersChanged) {
	m = planner.New()
	live = func(ids ...int32) (e api.BrokersChanged) {
		for _, id := range ids {
			e.Brokers = append(e.Brokers, cluster.Broker{ID: id, Epoch: epoch.Broker(10 + id)})
		}
		return e
	}
	c := api.Claimed{ID: scenario.Self, Fence: epoch.Fence{Epoch: 5, Version: 5}, Batons: []int32{scenario.Self},
		Settings: api.Settings{RetryAfter: 1000, MaxUnderWay: n},
		Brokers:  live(1, 2, 3).Brokers}
	topic := api.TopicRead{Name: "t", ID: cluster.TopicID{1}}
	for i := range n {
		id := partition.ID{Topic: "t", Number: int32(i)}
		topic.Partitions = append(topic.Partitions,
			api.PartitionRead{Number: id.Number, Assignment: partition.Assignment{Replicas: []int32{1, 2, 3}}})
		c.States = append(c.States, api.StateRead{ID: id, Exists: true, Zxid: 50, State: partition.State{ControllerEpoch: 4,
			LeaderAndISR: isr.LeaderAndISR{Leader: 1, LeaderEpoch: 1, ISR: isr.Set{1, 2, 3}, PartitionEpoch: 1}}})
	}
	c.Topics = []api.TopicRead{topic}
	if p := m.Step(0, c); len(p.Decisions) > 0 {
		t.Fatalf("%+v", *p.Decisions[0])
	}
	return m, live
}

func only(t *testing.T, p api.Plan) *api.Decision {
	t.Helper()
	if len(p.Decisions) != 1 || len(p.Writes) != 1 || p.Decisions[0].Seq != p.Writes[0].Seq {
		t.Fatalf("%d decisions, writes %+v", len(p.Decisions), p.Writes)
	}
	return p.Decisions[0]
}

func describe(d *api.Decision) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v %s (%s): %v, was %v; %s", d.ID, d.Strategy, d.Trigger.Event, d.To.LeaderAndISR, d.From.LeaderAndISR, d.Trigger.Detail)
	for _, c := range d.Replicas {
		fmt.Fprintf(&b, "; %d %v %v", c.ID, c.Standing, c.Verdict)
	}
	return b.String()
}

// The decision after a broker failure has the new state, the reason, and why other replicas were not elected.
func TestDecisionAfterABrokerFailure(t *testing.T) {
	m, live := newCluster(t, 1)
	p := m.Step(10, live(2, 3))
	d := only(t, p)
	set := p.Writes[0].Body.(api.SetState)
	if d.ID != set.ID || !d.To.SameContent(set.State.LeaderAndISR) || d.To.PartitionEpoch != 1 || d.To.ControllerEpoch != 5 {
		t.Errorf("the decision has %+v, the write %+v", d.To, set)
	}
	for _, want := range []string{"t-0 offline (BrokersChanged)", "broker 1 is offline", "1 offline is offline", "2 alive leads",
		"3 alive could lead, but comes later"} {
		if got := describe(d); !strings.Contains(got, want) {
			t.Errorf("%q is missing in %s", want, got)
		}
	}
	p = m.Step(25, api.Committed{Results: []api.Result{{Seq: d.Seq, Outcome: api.Applied, Version: 2}}})
	want := []api.DecisionResult{{Seq: d.Seq, ID: d.ID, What: api.Applied, Version: 2, Took: 15}}
	if !slices.Equal(p.Learned, want) {
		t.Errorf("%+v, want %+v", p.Learned, want)
	}
}

// A decision that has waited for an earlier write has the original trigger, not the result of that write. The same applies to a
// decision that is repeated after a conflict.
func TestDeferredDecisionsKeepTheirTrigger(t *testing.T) {
	m, live := newCluster(t, 1)
	first := only(t, m.Step(10, live(2, 3)))
	if p := m.Step(20, live(3)); len(p.Decisions) > 0 {
		t.Fatal("a decision was made while a write was in flight")
	}
	second := only(t, m.Step(30, api.Committed{Results: []api.Result{{Seq: first.Seq, Outcome: api.Applied, Version: 2}}}))
	if got := describe(second); !strings.Contains(got, "(BrokersChanged)") || !strings.Contains(got, "broker 2 is offline") ||
		second.To.Leader != 3 {
		t.Error(got)
	}
	found := api.StateRead{ID: second.ID, Exists: true, Zxid: 60,
		State: partition.State{ControllerEpoch: 4, LeaderAndISR: isr.LeaderAndISR{
			Leader: 2, LeaderEpoch: 2, ISR: isr.Set{2, 3}, PartitionEpoch: 3}}}
	p := m.Step(40, api.Committed{Results: []api.Result{{Seq: second.Seq, Outcome: api.Conflict, Found: &found}}})
	if got := describe(only(t, p)); !strings.Contains(got, "broker 2 is offline") {
		t.Error(got)
	}
	if want := (api.DecisionResult{Seq: second.Seq, ID: second.ID, What: api.Conflict, Version: 3, Took: 10}); p.Learned[0] != want {
		t.Errorf("%+v, want %+v", p.Learned[0], want)
	}
}

// offlinePartition returns a machine with partition t-0 of version 3, whose in-sync replicas 1 and 2 are offline. Broker 3 is online.
func offlinePartition(t *testing.T) *planner.Machine {
	t.Helper()
	m, live := newCluster(t, 1)
	d := only(t, m.Step(10, api.Call{Token: 1, Body: api.AlterPartition{Broker: 1, BrokerEpoch: 11, Items: []api.AlterItem{
		{Topic: "t", Request: isr.AlterRequest{LeaderEpoch: 1, PartitionEpoch: 1, ISR: isr.Set{1, 2}}}}}}))
	if d.Strategy != api.ISRChange || d.Asked == nil || d.Asked.Cause != "AlterPartition of broker 1" || !d.To.ISR.Equal(isr.Set{1, 2}) {
		t.Errorf("%s requested by %+v", describe(d), d.Asked)
	}
	m.Step(20, api.Committed{Results: []api.Result{{Seq: d.Seq, Version: 2}}})
	m.Step(30, live(3))
	d = only(t, m.Step(40, api.TopicConfigRead{Topic: "t"})) // replica 3 is online, so the unclean election setting matters
	if d.To.Leader != isr.NoLeader {
		t.Fatal(describe(d))
	}
	m.Step(45, api.Committed{Results: []api.Result{{Seq: d.Seq, Version: 3}}})
	return m
}

// An operator who names the new leader has seen the log of each replica and the records that are lost. The decision records both.
func TestDecisionsRecordTheMeasuredLogs(t *testing.T) {
	c := api.Candidate{ID: 3, PartitionEpoch: 3, Live: map[int32]epoch.Broker{3: 13}, Loss: unclean.Loss{Min: 5, Max: 9, Known: true},
		Measured: []unclean.Candidate{{ID: 3, Log: &election.Log{End: 30, Last: election.KnownEpoch(1)}}}}
	d := only(t, offlinePartition(t).Step(50, api.Call{Token: 2,
		Body: api.ElectLeaders{Type: api.Unclean, Partitions: []partition.ID{{Topic: "t"}}, Timeout: 1000, Candidate: &c}}))
	if d.To.Leader != 3 || unclean.DescribeLogs(d.Measured) != "3 has last epoch 1, end 30" ||
		d.Unclean != "allowed: requested with replica 3 as the new leader; the loss shown was 5…9" {
		t.Errorf("%s; measured %+v; %s", describe(d), d.Measured, d.Unclean)
	}
}

func TestDecisionsHaveTheISRThatTheLeaderRequested(t *testing.T) {
	m, _ := newCluster(t, 1)
	for b := int32(1); b <= 3; b++ {
		(&plannertest.InstantCluster{M: m}).Step(api.ChannelUp{Broker: b, Epoch: epoch.Broker(10 + b), Conn: 1})
	}
	for i, want := range []isr.Set{{1}, {1, 3}} {
		version := int32(i + 1)
		d := only(t, m.Step(60_000, api.Call{Token: 1, Body: api.AlterPartition{Broker: 1, BrokerEpoch: 11, Items: []api.AlterItem{
			{Topic: "t", Request: isr.AlterRequest{LeaderEpoch: 1, PartitionEpoch: epoch.Partition(version), ISR: want}}}}}))
		if !slices.Equal(d.To.ISR, want) {
			t.Errorf("%s, want the ISR %v", describe(d), want)
		}
		m.Step(60_000, api.Committed{Results: []api.Result{{Seq: d.Seq, Version: version + 1}}})
	}
}

func TestDecisionsNameTheClient(t *testing.T) {
	m := offlinePartition(t)
	d := only(t, m.Step(50,
		api.Call{Token: 2, Body: api.ElectLeaders{Type: api.Unclean, Partitions: []partition.ID{{Topic: "t"}}, Timeout: 1000,
			Who: "kim", Why: "disk 1 is lost"}}))
	if d.Strategy != partition.Unclean || d.Asked == nil ||
		*d.Asked != (api.Asked{Cause: "requested with ElectLeaders", Who: "kim", Why: "disk 1 is lost"}) ||
		!strings.HasPrefix(d.Unclean, "allowed: ") {
		t.Errorf("%s requested by %+v, %s", describe(d), d.Asked, d.Unclean)
	}
}

// No in-sync replica is online, and the topic does not allow unclean elections. The decision names the setting.
func TestOfflineDecisionsNameTheSetting(t *testing.T) {
	m, live := newCluster(t, 1)
	d := only(t, m.Step(10, api.Call{Token: 1, Body: api.AlterPartition{Broker: 1, BrokerEpoch: 11, Items: []api.AlterItem{
		{Topic: "t", Request: isr.AlterRequest{LeaderEpoch: 1, PartitionEpoch: 1, ISR: isr.Set{1}}}}}}))
	m.Step(20, api.Committed{Results: []api.Result{{Seq: d.Seq, Version: 2}}})
	if p := m.Step(30, live(2, 3)); len(p.Decisions) > 0 {
		t.Fatal("a decision was made before the topic's configuration was read")
	}
	no := false
	d = only(t, m.Step(40, api.TopicConfigRead{Topic: "t", Unclean: &no}))
	if got := describe(d); d.Unclean != "not allowed by the topic's configuration" || !strings.Contains(got, "2 alive is not in the ISR") ||
		!strings.Contains(got, "broker 1 is offline") {
		t.Errorf("%s; %s", got, d.Unclean)
	}
}

// A decision that was deferred to a later step has the trigger of the earlier one, whatever happened between them.
func TestDecisionsOfLaterStepsKeepTheirTrigger(t *testing.T) {
	m, live := newCluster(t, 5_000)
	p := m.Step(10, live(2, 3))
	if !p.Again {
		t.Fatal("all decisions were made in one step")
	}
	all := p.Decisions
	p = m.Step(20, api.Tick{})
	all = append(all, p.Decisions...)
	for p.Again {
		p = m.Step(30, api.Continue{})
		all = append(all, p.Decisions...)
	}
	if len(all) != 5_000 {
		t.Fatal(len(all))
	}
	for _, d := range all {
		if d.Trigger != all[0].Trigger || !strings.Contains(d.Trigger.Detail, "broker 1 is offline") {
			t.Fatalf("%v: %+v", d.ID, d.Trigger)
		}
	}
}

// The time until the last write after the failure of a broker that leads 100,000 partitions, without the results of writes.
func BenchmarkBrokerFailure100000(b *testing.B) {
	b.ReportAllocs()
	for range b.N {
		b.StopTimer()
		m, live := newCluster(b, 100_000)
		b.StartTimer()
		p := m.Step(10, live(2, 3))
		writes := len(p.Writes)
		for p.Again {
			p = m.Step(10, api.Continue{})
			writes += len(p.Writes)
		}
		if writes != 100_000 {
			b.Fatal(writes)
		}
	}
}
