package elections_test

import (
	"fmt"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/testbed/planner/scenario"
)

// large is an active machine with many partitions. Broker 1 is their preferred leader, but broker 2 leads them. Broker 3 leads one
// partition, own-0.
type large struct {
	t           testing.TB
	m           *planner.Machine
	now         api.Millis
	writes      []api.Write // in flight
	maxInFlight int         // maximum number of writes in flight
	again       bool
	replies     []api.Reply
	steps       int
	elected     int
}

func newLarge(t testing.TB, topics, parts int) *large {
	l := &large{t: t, m: planner.New()}
	c := api.Claimed{ID: scenario.Self, Fence: epoch.Fence{Epoch: 5, Version: 5}, Batons: []int32{scenario.Self},
		Settings: api.Settings{
			TopicIDs: true, RetryAfter: 1000, ToldWait: 5000, AutoRebalance: true, RebalancePercent: 10, RebalanceEvery: 300_000}}
	for b := int32(1); b <= 3; b++ {
		c.Brokers = append(c.Brokers, cluster.Broker{ID: b, Epoch: epoch.Broker(10 + b)})
	}
	add := func(name string, n int, replicas []int32, leader int32) {
		topic := api.TopicRead{Name: name, ID: cluster.TopicID{byte(len(c.Topics)), byte(len(c.Topics) >> 8), 1}}
		for i := range n {
			id := partition.ID{Topic: name, Number: int32(i)}
			topic.Partitions = append(topic.Partitions,
				api.PartitionRead{Number: id.Number, Assignment: partition.Assignment{Replicas: replicas}})
			c.States = append(c.States, api.StateRead{ID: id, Exists: true, Zxid: 50, State: partition.State{ControllerEpoch: 4,
				LeaderAndISR: isr.LeaderAndISR{Leader: leader, LeaderEpoch: 1, ISR: replicas, PartitionEpoch: 1}}})
		}
		c.Topics = append(c.Topics, topic)
	}
	for i := range topics {
		add(fmt.Sprintf("t%05d", i), parts, []int32{1, 2}, 2)
	}
	add("own", 1, []int32{3, 2}, 3)
	l.step(c)
	return l
}

func (l *large) step(ev api.Event) {
	p := l.m.Step(l.now, ev)
	if p.Resign != "" {
		l.t.Fatal(p.Resign)
	}
	l.steps++
	l.writes = append(l.writes, p.Writes...)
	l.maxInFlight = max(l.maxInFlight, len(l.writes))
	l.replies = append(l.replies, p.Replies...)
	l.again = p.Again
	for _, n := range p.Notes {
		if n.Strategy == partition.PreferredElection {
			l.elected++
		}
	}
}

// commit applies up to n of the writes under way, as one multi does.
func (l *large) commit(n int) {
	n = min(n, len(l.writes))
	var rs []api.Result
	for _, w := range l.writes[:n] {
		rs = append(rs, scenario.Applied(w))
	}
	l.writes = l.writes[n:]
	l.step(api.Committed{Results: rs})
}

// run executes the plans until nothing is left to do.
func (l *large) run() {
	for l.again || len(l.writes) > 0 {
		if l.again {
			l.step(api.Continue{})
		}
		if len(l.writes) > 0 {
			l.commit(200)
		}
	}
}

// TestElectionsRunInBatches: 20,000 preferred leader elections run 2,000 at a time, so that a broker failure in the meantime does not
// wait for all of them.
func TestElectionsRunInBatches(t *testing.T) {
	l := newLarge(t, 500, 40)
	l.step(api.Call{Token: 1, Body: api.ElectLeaders{All: true, Timeout: 60_000}})
	l.commit(200)
	if len(l.writes) == 0 || l.maxInFlight > 2_000 {
		t.Fatalf("%d writes in flight, %d at once", len(l.writes), l.maxInFlight)
	}
	before := len(l.writes)
	l.step(api.BrokersChanged{Brokers: []cluster.Broker{{ID: 1, Epoch: 11}, {ID: 2, Epoch: 12}}})
	if got := len(l.writes) - before; got != 1 || scenario.Target(l.writes[before].Body) != "own-0" {
		t.Fatalf("%d writes after a broker failure", got)
	}
	l.run()
	if l.maxInFlight > 2_001 || l.elected != 20_000 || len(l.replies) != 1 {
		t.Fatalf("%d at once, %d elected, %d replies", l.maxInFlight, l.elected, len(l.replies))
	}
	r, _ := l.replies[0].Body.(api.ElectLeadersReply)
	if len(r.Results) != 20_000 { // own-0 has its preferred leader
		t.Errorf("%d results", len(r.Results))
	}
}

// TestElectionsWithoutALeader: if no partition can be elected, the reply does not wait for a time-out.
func TestElectionsWithoutALeader(t *testing.T) {
	l := newLarge(t, 100, 40)
	l.step(api.BrokersChanged{Brokers: []cluster.Broker{{ID: 2, Epoch: 12}, {ID: 3, Epoch: 13}}})
	l.run()
	l.elected = 0
	l.step(api.Call{Token: 1, Body: api.ElectLeaders{All: true, Timeout: 60_000}})
	l.run()
	if len(l.replies) != 1 || l.elected != 0 {
		t.Fatalf("%d replies, %d elected", len(l.replies), l.elected)
	}
	r, _ := l.replies[0].Body.(api.ElectLeadersReply)
	if len(r.Results) != 4_000 || r.Results[7].Err == nil {
		t.Errorf("%d results", len(r.Results))
	}
}

// TestRebalanceChecksPartitionsInBatches: one step does not check all partitions.
func TestRebalanceChecksPartitionsInBatches(t *testing.T) {
	l := newLarge(t, 300, 40)
	l.now = 5000
	l.step(api.Tick{})
	if !l.again || len(l.writes) > 0 {
		t.Fatalf("again %v, %d writes in the first step", l.again, len(l.writes))
	}
	l.run()
	if l.elected != 12_000 || l.maxInFlight > 2_000 {
		t.Errorf("%d elected, %d at once", l.elected, l.maxInFlight)
	}
	l.now += 299_999
	l.step(api.Tick{})
	if l.again {
		t.Error("the next check started too early")
	}
	l.now++
	l.step(api.Tick{})
	if !l.again {
		t.Error("the next check did not start")
	}
}

// BenchmarkRebalance elects 50,000 preferred leaders. A broker failure may have to wait for the longest step.
func BenchmarkRebalance(b *testing.B) {
	for b.Loop() {
		b.StopTimer()
		l := newLarge(b, 1000, 50)
		b.StartTimer()
		l.now = 5000
		l.step(api.Tick{})
		l.run()
		if l.elected != 50_000 {
			b.Fatal(l.elected)
		}
	}
}
