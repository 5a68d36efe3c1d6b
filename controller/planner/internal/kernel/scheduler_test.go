package kernel_test

import (
	"testing"

	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/testbed/planner/plannertest"
)

// bulk is an active machine with 100,000 partitions. Writes and requests get results only from the test.
type bulk struct {
	t              *testing.T
	m              *planner.Machine
	now            api.Millis
	writes         []api.Write // in flight
	written        int
	requests       []api.Request
	again          bool
	decided, steps int
}

func newBulk(t *testing.T) *bulk {
	t.Helper()
	w := &plannertest.InstantCluster{M: planner.New()}
	w.Step(plannertest.LargeClaim())
	return &bulk{t: t, m: w.M, now: 1000}
}

func (s *bulk) step(ev api.Event) {
	p := s.m.Step(s.now, ev)
	s.steps++
	s.decided += len(p.Writes)
	s.writes, s.requests, s.again = append(s.writes, p.Writes...), p.Requests, p.Again
}

// commit applies the oldest n writes.
func (s *bulk) commit(n int) {
	var results []api.Result
	for _, w := range s.writes[:n] {
		results = append(results,
			api.Result{Seq: w.Seq, Outcome: api.Applied, Version: int32(w.Body.(api.SetState).State.PartitionEpoch) + 1})
	}
	s.writes, s.written = s.writes[n:], s.written+n
	s.step(api.Committed{Results: results})
}

// TestNewLeadersAreSentAfterTheFirstResult: a broker that leads 20,000 partitions fails. As soon as ZooKeeper has acknowledged the first
// new leaders, brokers are sent these, while other partitions are still pending.
func TestNewLeadersAreSentAfterTheFirstResult(t *testing.T) {
	s := newBulk(t)
	s.step(api.BrokersChanged{Brokers: plannertest.LargeBrokers(plannertest.BenchBrokers)})
	if len(s.writes) == 0 {
		t.Fatal("no write after the broker failure")
	}
	s.commit(32)
	leaders := 0
	for _, r := range s.requests {
		if r.Kind != api.LeaderAndISR {
			continue // to a broker without a replica of these partitions
		}
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				if p.State.Leader == r.Broker {
					leaders++
				}
			}
		}
	}
	if leaders != 32 {
		t.Errorf("%d new leaders were sent LeaderAndIsr, 32 were written", leaders)
	}
}

// TestNewLeadersAreSentTogether: after a broker was sent the first new leaders, it is sent the next ones a little later in one request.
func TestNewLeadersAreSentTogether(t *testing.T) {
	s := newBulk(t)
	s.step(api.BrokersChanged{Brokers: plannertest.LargeBrokers(plannertest.BenchBrokers)})
	for s.again {
		s.step(api.Continue{})
	}
	s.commit(32)
	first := s.answerAll()
	if s.now += 19; first != 2 {
		t.Fatalf("%d requests, want one to the leader and then one to its follower", first)
	}
	if s.commit(32); len(s.requests) != 0 {
		t.Fatalf("%d requests after 19 ms", len(s.requests))
	}
	s.now++
	s.commit(32)
	for _, r := range s.requests {
		n := 0
		for _, topic := range r.Topics {
			n += len(topic.Partitions)
		}
		if r.Kind != api.LeaderAndISR || n != 64 {
			t.Errorf("broker %d was sent %v with %d partitions, want 64", r.Broker, r.Kind, n)
		}
	}
	if len(s.requests) != 1 {
		t.Errorf("%d requests after 20 ms", len(s.requests))
	}
}

// answerAll answers requests until there are no more, and returns their number.
func (s *bulk) answerAll() (n int) {
	for len(s.requests) > 0 {
		all := s.requests
		s.requests = nil
		for _, r := range all {
			n++
			requests := s.requests
			s.step(api.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq, Kind: r.Kind, Whole: true})
			s.requests = append(requests, s.requests...)
		}
	}
	return n
}

// TestWritesInFlightAreLimited: no more partitions are decided while many writes are in flight, so that new events do not wait behind
// 60,000 writes. Each result leads to more decisions, and without results there are none.
func TestWritesInFlightAreLimited(t *testing.T) {
	const bound = 1_250
	s := newBulk(t)
	s.step(api.BrokersChanged{Brokers: plannertest.LargeBrokers(plannertest.BenchBrokers)})
	for s.again {
		s.step(api.Continue{})
	}
	if len(s.writes) != bound || s.steps > 5 {
		t.Fatalf("%d writes in flight after %d steps", len(s.writes), s.steps)
	}
	// An ISR change of an unrelated partition is written at once. A pending partition is decided first.
	full := plannertest.LargeClaim().States
	free := full[0] // on brokers 1, 2 and 3
	s.step(api.Call{Token: 1, Body: api.AlterPartition{Broker: 1, BrokerEpoch: 101, Items: []api.AlterItem{{Topic: free.ID.Topic,
		Request: isr.AlterRequest{LeaderEpoch: 1, PartitionEpoch: 1, ISR: isr.Set{1, 2}}}}}})
	if n := len(s.writes); n != bound+1 || s.writes[n-1].Class != api.ISR {
		t.Fatalf("%d writes after an ISR change", n)
	}
	isrSeq := s.writes[bound].Seq
	s.writes = s.writes[:bound]
	s.step(api.Committed{Results: []api.Result{{Seq: isrSeq, Outcome: api.Applied, Version: 2}}})
	most := 0
	for len(s.writes) > 0 {
		most = max(most, len(s.writes))
		s.commit(min(250, len(s.writes)))
		for s.again {
			s.step(api.Continue{})
		}
	}
	if s.written != 60_000 || most > bound {
		t.Errorf("%d written, at most %d in flight", s.written, most)
	}
}

// TestABrokerFailureDoesNotWaitForElections: preferred-leader elections do not use up the limit for offline partitions.
func TestABrokerFailureDoesNotWaitForElections(t *testing.T) {
	w, c := &plannertest.InstantCluster{M: planner.New()}, plannertest.LargeClaim()
	c.Settings.MaxUnderWay = 50 // fewer than the first portion of an election
	for i := range c.States {
		if s := &c.States[i]; i%2 == 0 {
			s.State.Leader = s.State.ISR[1]
		}
	}
	w.Step(c)
	s := &bulk{t: t, m: w.M, now: 1000}
	s.step(api.Call{Token: 1, Body: api.ElectLeaders{All: true, Timeout: 60_000}})
	for s.again && len(s.writes) < 50 {
		s.step(api.Continue{})
	}
	if len(s.writes) != 50 {
		t.Fatalf("%d elections in flight", len(s.writes))
	}
	s.writes = nil // these writes get no result
	s.step(api.BrokersChanged{Brokers: plannertest.LargeBrokers(plannertest.BenchBrokers)})
	if len(s.writes) == 0 {
		t.Fatal("no write after the broker failure")
	}
	for _, w := range s.writes {
		b := w.Body.(api.SetState)
		if was := c.States[index(b.ID)].State; was.Leader != plannertest.BenchBrokers || epoch.Partition(1) != b.State.PartitionEpoch {
			t.Fatalf("wrote %v, whose leader was %d", b.ID, was.Leader)
		}
	}
}

// index returns the position of a partition among those of LargeClaim.
func index(id partition.ID) int {
	n := 0
	for _, c := range id.Topic[len("base-"):] {
		n = n*10 + int(c-'0')
	}
	return n*plannertest.BenchPartitions + int(id.Number)
}
