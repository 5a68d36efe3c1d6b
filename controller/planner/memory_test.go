package planner

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
)

// large returns an active machine with n partitions in topics of 100, with three replicas each on 12 brokers.
func large(n int) *Machine {
	c := api.Claimed{ID: 2000001, Fence: epoch.Fence{Epoch: 5, Version: 4}, Batons: []int32{2000001}, Settings: api.Settings{MinISR: 1}}
	for id := range int32(12) {
		c.Brokers = append(c.Brokers, cluster.Broker{ID: id + 1, Epoch: epoch.Broker(id) + 11})
	}
	for i := range n {
		if i%100 == 0 {
			c.Topics = append(c.Topics,
				api.TopicRead{Name: fmt.Sprintf("topic-%06d", i/100), ID: cluster.TopicID{1, byte(i), byte(i >> 8), byte(i >> 16)}})
		}
		t := &c.Topics[len(c.Topics)-1]
		r := []int32{int32(i%12) + 1, int32((i+1)%12) + 1, int32((i+5)%12) + 1}
		t.Partitions = append(t.Partitions, api.PartitionRead{Number: int32(i % 100), Assignment: partition.Assignment{Replicas: r}})
		c.States = append(c.States, api.StateRead{ID: partition.ID{Topic: t.Name, Number: int32(i % 100)}, Exists: true, Zxid: 50,
			State: partition.State{ControllerEpoch: 4, LeaderAndISR: isr.LeaderAndISR{Leader: r[0], LeaderEpoch: 3, ISR: r}}})
	}
	m := New()
	m.Step(0, c)
	return m
}

func snapshot(m *Machine) (mem Memory) {
	mem = m.Snapshot()
	for names := slices.Sorted(slices.Values(m.TopicNames())); len(names) > 0; {
		var some []TopicMemory
		some, names = m.SnapshotTopics(names, 150)
		mem.Topics = append(mem.Topics, some...)
	}
	return mem
}

// TestSnapshotAndResume: a snapshot does not change with the machine, and a machine that resumes from it makes the same decisions.
func TestSnapshotAndResume(t *testing.T) {
	m := large(1000)
	mem := snapshot(m)
	if len(mem.Topics) != 10 || !slices.IsSortedFunc(mem.Topics, func(a, b TopicMemory) int { return strings.Compare(a.Name, b.Name) }) {
		t.Fatalf("%d topics", len(mem.Topics))
	}
	if topics, rest := m.SnapshotTopics([]string{"gone", "topic-000001", "topic-000002"}, 100); len(topics) != 1 ||
		!slices.Equal(rest, []string{"topic-000002"}) {
		t.Errorf("a batch of %d topics, rest %q", len(topics), rest)
	}
	without := func(ids ...int32) (e api.BrokersChanged) {
		for id := range int32(12) {
			if !slices.Contains(ids, id+1) {
				e.Brokers = append(e.Brokers, cluster.Broker{ID: id + 1, Epoch: epoch.Broker(id) + 11})
			}
		}
		return e
	}
	twin, plan := Resume(snapshot(m))
	if len(plan.Writes) != 0 {
		t.Errorf("%d writes without an event", len(plan.Writes))
	}
	live := m.Live()
	mine, theirs := m.Step(100, without(1, 2)), twin.Step(100, without(1, 2))
	if len(mine.Writes) == 0 || fmt.Sprint(bodies(mine)) != fmt.Sprint(bodies(theirs)) {
		t.Errorf("%d writes, %d by the resumed machine", len(mine.Writes), len(theirs.Writes))
	}
	if m.Live() == live {
		t.Error("Live returns the same value after two broker failures")
	}
	if mem.Image.Broker(1) == nil || m.View().Image.Broker(1) != nil {
		t.Error("the snapshot has changed with the machine")
	}
}

func bodies(p api.Plan) (out []api.WriteBody) {
	for _, w := range p.Writes {
		out = append(out, w.Body)
	}
	return out
}

// TestRegistrationTimes: a snapshot has the times of registrations and broker failures since the claim, and the last leader of offline
// partitions.
func TestRegistrationTimes(t *testing.T) {
	m := New()
	id := partition.ID{Topic: "t"}
	b := func(id int32, e epoch.Broker) cluster.Broker { return cluster.Broker{ID: id, Epoch: e} }
	m.Step(10, api.Claimed{ID: 2000001, Fence: epoch.Fence{Epoch: 5}, Brokers: []cluster.Broker{b(1, 11), b(2, 12)},
		Topics: []api.TopicRead{{Name: "t", ID: cluster.TopicID{1},
			Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1}}}}}},
		States: []api.StateRead{{ID: id, Exists: true, Zxid: 50,
			State: partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: 1, ISR: isr.Set{1}}}}}})
	if mem := snapshot(m); len(mem.Registered)+len(mem.Away)+len(mem.Topics[0].Lost) != 0 {
		t.Errorf("the snapshot has events from before the claim: %+v", mem)
	}
	m.Step(20, api.Call{Token: 1, Body: api.ControlledShutdown{Broker: 2, BrokerEpoch: epoch.UnknownBroker}})
	plan := m.Step(30, api.BrokersChanged{})
	mem := snapshot(m)
	if want := []api.Away{{Broker: 1, Epoch: 11, At: 30}, {Broker: 2, Epoch: 12, At: 30, Leaving: true}}; !slices.Equal(mem.Away, want) {
		t.Errorf("offline brokers %+v", mem.Away)
	}
	m.Step(40, api.Committed{Results: []api.Result{{Seq: plan.Writes[0].Seq, Version: 1}}})
	if mem = snapshot(m); !slices.Equal(mem.Topics[0].Lost, []api.LostLeader{{Leader: 1, At: 40}}) {
		t.Errorf("lost leaders %+v", mem.Topics[0].Lost)
	}
	plan = m.Step(50, api.BrokersChanged{Brokers: []cluster.Broker{b(1, 21), b(2, 12)}})
	m.Step(60, api.Committed{Results: []api.Result{{Seq: plan.Writes[0].Seq, Version: 2}}})
	if mem = snapshot(m); len(mem.Away) != 0 || mem.Registered[1] != 50 || len(mem.Topics[0].Lost) != 0 || m.Verify() != nil {
		t.Errorf("after their return: %+v, %v", mem, m.Verify())
	}
}

// BenchmarkSnapshot200000 copies 200,000 partitions for a snapshot. ns/op is the total time. ms-slice is the median time that the loop
// waits for one batch of topics, ms-longest the longest. ms-first is the time of the first part, which copies the brokers and lists the
// topics.
func BenchmarkSnapshot200000(b *testing.B) {
	m := large(200_000)
	b.ResetTimer()
	for b.Loop() {
		var batches []float64
		first := timed(func() { m.Snapshot() })
		var names []string
		first += timed(func() { names = m.TopicNames() })
		slices.Sort(names)
		for len(names) > 0 {
			batches = append(batches, timed(func() { _, names = m.SnapshotTopics(names, 2000) }))
		}
		slices.Sort(batches)
		b.ReportMetric(batches[len(batches)/2], "ms-slice")
		b.ReportMetric(batches[len(batches)-1], "ms-longest")
		b.ReportMetric(first, "ms-first")
	}
}

func timed(f func()) float64 {
	start := time.Now()
	f()
	return float64(time.Since(start).Microseconds()) / 1000
}

// TestSnapshotHasUncleanRecoveries: a snapshot has the reason why unclean.recovery.strategy has not elected a leader yet, and the
// measured logs.
func TestSnapshotHasUncleanRecoveries(t *testing.T) {
	m := New()
	id := partition.ID{Topic: "t"}
	m.Step(10, api.Claimed{ID: 2000001, Fence: epoch.Fence{Epoch: 5}, Brokers: []cluster.Broker{{ID: 2, Epoch: 12}, {ID: 3, Epoch: 13}},
		Settings: api.Settings{Recovery: unclean.Policy{Topics: []unclean.Rule{{Topic: "t", Strategy: unclean.TakeLongest}}}},
		Topics: []api.TopicRead{{Name: "t", ID: cluster.TopicID{1},
			Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1, 2, 3}}}}}},
		States: []api.StateRead{{ID: id, Exists: true, Zxid: 50,
			State: partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: isr.NoLeader, ISR: isr.Set{1}}}}}})
	var measures []api.Measure
	for b := int32(2); b <= 3; b++ { // a broker is asked when it has opened the log
		for plan := m.Step(10, api.ChannelUp{Broker: b, Epoch: epoch.Broker(10 + b), Conn: 1}); len(plan.Requests) > 0; measures = append(measures,
			plan.Measures...) {
			r := plan.Requests[0]
			plan = m.Step(10, api.BrokerReplied{Broker: b, Conn: 1, Seq: r.Seq, Kind: r.Kind, Whole: true})
		}
	}
	if mem := snapshot(m); len(measures) != 2 || len(mem.Topics[0].Rescues) != 1 || mem.Topics[0].Rescues[0].Why != "" ||
		m.Stats().Rescues.Measuring != 1 {
		t.Fatalf("%+v, %+v", measures, mem.Topics[0].Rescues)
	}
	log := &election.Log{End: 7, Last: election.KnownEpoch(0)}
	m.Step(20, api.Measured{Token: measures[0].Token, Logs: []api.MeasuredLog{{Broker: 2, ID: id, Log: log}}})
	m.Step(20, api.Measured{Token: measures[1].Token, Logs: []api.MeasuredLog{{Broker: 3, ID: id, Silent: "no answer"}}})
	r := snapshot(m).Topics[0].Rescues[0]
	if r.Why != "3 could not be measured: no answer" || r.At != 20 || len(r.Live) != 2 || *r.Live[0].Log != *log ||
		r.Live[1].Silent != "no answer" {
		t.Errorf("%+v", r)
	}
	if st := m.Stats().Rescues; st != (api.RecoveryStats{Doubtful: 1}) {
		t.Errorf("%+v", st)
	}
}
