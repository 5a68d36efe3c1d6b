package planner_test

import (
	"testing"

	"baton/cluster"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/planner"

	"github.com/twmb/franz-go/pkg/kerr"
)

// small is an active machine with brokers 1 and 2 and partition t-0, which has replicas on both and leader 1. It executes its plans:
// every write is applied, and every request is accepted unless answer returns an error.
type small struct {
	t      testing.TB
	m      *planner.Machine
	now    planner.Millis
	sent   []planner.Request
	reads  []planner.Read
	answer func(planner.Request, *planner.BrokerReplied)
}

func stateOf(leader int32, version epoch.Partition) planner.StateRead {
	return planner.StateRead{ID: partition.ID{Topic: "t"}, Exists: true, Zxid: 20, State: partition.State{ControllerEpoch: 4,
		LeaderAndISR: isr.LeaderAndISR{Leader: leader, LeaderEpoch: 3, ISR: isr.Set{1, 2}, PartitionEpoch: version}}}
}

func newSmall(t testing.TB) *small {
	w := &small{t: t, m: planner.New()}
	w.step(planner.Claimed{ID: 2_000_001, Fence: epoch.Fence{Epoch: 5, Version: 5},
		Settings: planner.Settings{RetryAfter: 500, DeleteTopics: true},
		Brokers:  []cluster.Broker{{ID: 1, Epoch: 10}, {ID: 2, Epoch: 11}},
		Topics: []planner.TopicRead{{Name: "t", Partitions: []planner.PartitionRead{
			{Assignment: partition.Assignment{Replicas: []int32{1, 2}}}}}},
		States: []planner.StateRead{stateOf(1, 0)}})
	w.step(planner.ChannelUp{Broker: 1, Epoch: 10, Conn: 1})
	w.step(planner.ChannelUp{Broker: 2, Epoch: 11, Conn: 2})
	return w
}

func (w *small) step(ev planner.Event) {
	p := w.m.Step(w.now, ev)
	w.reads = append(w.reads, p.Reads...)
	for _, x := range p.Writes {
		r := planner.Result{Seq: x.Seq, Outcome: planner.Applied}
		switch b := x.Body.(type) {
		case planner.SetState:
			r.Version = int32(b.State.PartitionEpoch) + 1
		case planner.ConfirmMarker:
			r.Outcome = planner.Failed // the deletion stops here
		}
		w.step(planner.Committed{Results: []planner.Result{r}})
	}
	for _, r := range p.Requests {
		w.sent = append(w.sent, r)
		a := planner.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq, Kind: r.Kind}
		for _, t := range r.Topics {
			for _, q := range t.Partitions {
				a.Partitions = append(a.Partitions, planner.PartitionCode{ID: partition.ID{Topic: t.Name, Number: q.Number}})
			}
		}
		if w.answer != nil {
			w.answer(r, &a)
		}
		w.step(a)
	}
}

func (w *small) after(ms planner.Millis) {
	w.now += ms
	w.step(planner.Tick{})
}

// count returns how many requests of a kind to a broker name t-0.
func (w *small) count(broker int32, kind planner.RequestKind) (n int) {
	for _, r := range w.sent {
		if r.Broker == broker && r.Kind == kind && len(r.Topics) > 0 {
			n++
		}
	}
	return n
}

func TestStopReplicaIsSentAgainAfterAnError(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(*planner.BrokerReplied)
		again bool
	}{
		"stopped":                  {func(*planner.BrokerReplied) {}, false},
		"the log directory failed": {func(a *planner.BrokerReplied) { a.Partitions[0].Code = kerr.KafkaStorageError.Code }, false},
		"an unknown code":          {func(a *planner.BrokerReplied) { a.Partitions[0].Code = kerr.UnknownServerError.Code }, true},
		"missing in the response":  {func(a *planner.BrokerReplied) { a.Partitions = nil }, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSmall(t)
			w.answer = func(r planner.Request, a *planner.BrokerReplied) {
				if r.Kind == planner.StopReplica && w.count(2, planner.StopReplica) == 1 {
					c.spoil(a)
				}
			}
			w.step(planner.Call{Token: 1, Body: planner.ControlledShutdown{Broker: 2, BrokerEpoch: 11}})
			if n := w.count(2, planner.StopReplica); n != 1 {
				t.Fatalf("%d StopReplica at first", n)
			}
			w.after(100) // not at once
			if n := w.count(2, planner.StopReplica); n != 1 {
				t.Fatalf("%d StopReplica after 100 ms", n)
			}
			w.after(5_000)
			w.after(5_000)
			want := 1
			if c.again {
				want = 2
			}
			if n := w.count(2, planner.StopReplica); n != want {
				t.Errorf("%d StopReplica, want %d", n, want)
			}
		})
	}
}

// A broker that registers while a partition's state cannot be read is sent the partition afterwards, even if nothing has changed in it.
func TestARepairedPartitionIsSentToNewBrokers(t *testing.T) {
	w := newSmall(t)
	outside := stateOf(1, 1)
	outside.State.ISR = isr.Set{1}
	w.step(planner.Refreshed{States: []planner.StateRead{outside}}) // 2 is not in the ISR, so its restart changes nothing
	bad := planner.StateRead{ID: partition.ID{Topic: "t"}, Exists: true, Bad: "no permission"}
	w.step(planner.Refreshed{States: []planner.StateRead{bad}})
	w.step(planner.BrokersChanged{Brokers: []cluster.Broker{{ID: 1, Epoch: 10}, {ID: 2, Epoch: 30}}})
	w.step(planner.ChannelUp{Broker: 2, Epoch: 30, Conn: 3})
	before := w.count(2, planner.LeaderAndISR)
	w.step(planner.Refreshed{States: []planner.StateRead{outside}})
	w.after(1_000)
	if n := w.count(2, planner.LeaderAndISR); n == before {
		t.Error("the restarted follower got no LeaderAndIsr")
	}
}

// A broker may use only some log directories for a replica that is not new. A new replica must stay new while its topic is suspended.
func TestANewReplicaOfAHeldTopicStaysNew(t *testing.T) {
	w := newSmall(t)
	w.step(planner.ChannelDown{Broker: 2, Conn: 2})
	w.step(planner.TopicsChanged{Topics: []planner.TopicRead{{Name: "u", Partitions: []planner.PartitionRead{
		{Assignment: partition.Assignment{Replicas: []int32{1, 2}}}}}}})
	w.step(planner.WorkChanged{Deleting: []string{"u"}})
	w.step(planner.ChannelUp{Broker: 2, Epoch: 11, Conn: 3})
	w.after(1_000)
	find := func() (sent, isNew bool) {
		for _, r := range w.sent {
			for _, q := range r.Topics {
				if r.Broker == 2 && r.Kind == planner.LeaderAndISR && q.Name == "u" {
					sent, isNew = true, q.Partitions[0].IsNew
				}
			}
		}
		return sent, isNew
	}
	if sent, _ := find(); sent {
		t.Fatal("a suspended topic was sent")
	}
	w.step(planner.WorkChanged{})
	w.after(1_000)
	if sent, isNew := find(); !sent || !isNew {
		t.Errorf("sent: %v, as new: %v", sent, isNew)
	}
}

// While ZooKeeper does not answer, the number of reads must not grow.
func TestAnUnreadablePartitionHasOneReadInFlight(t *testing.T) {
	w := newSmall(t)
	bad := planner.StateRead{ID: partition.ID{Topic: "t"}, Exists: true, Bad: "no permission"}
	w.step(planner.Refreshed{States: []planner.StateRead{bad}})
	for range 5 {
		w.after(60_000)
	}
	if len(w.reads) != 1 {
		t.Fatalf("%d reads in flight", len(w.reads))
	}
	w.step(planner.Refreshed{States: []planner.StateRead{bad}})
	w.after(60_000)
	if len(w.reads) != 2 {
		t.Errorf("%d reads after the first result", len(w.reads))
	}
}

// A response from an earlier connection, or to an earlier request, does not answer the request in flight.
func TestOutdatedResponsesAreIgnored(t *testing.T) {
	for name, spoil := range map[string]func(*planner.BrokerReplied){
		"another connection": func(a *planner.BrokerReplied) { a.Conn++ },
		"an earlier request": func(a *planner.BrokerReplied) { a.Seq-- },
	} {
		t.Run(name, func(t *testing.T) {
			w := newSmall(t)
			before := w.count(2, planner.LeaderAndISR)
			w.answer = func(r planner.Request, a *planner.BrokerReplied) {
				if r.Broker == 2 {
					spoil(a)
				}
			}
			w.step(planner.LogDirFailed{Brokers: []int32{2}}) // causes a LeaderAndIsr with all replicas of broker 2
			w.answer = nil
			w.step(planner.ChannelDown{Broker: 2, Conn: 2})
			w.step(planner.ChannelUp{Broker: 2, Epoch: 11, Conn: 3})
			if n := w.count(2, planner.LeaderAndISR) - before; n != 2 {
				t.Errorf("%d requests, want a second one after the outdated response", n)
			}
		})
	}
}

// If a response does not name a partition, the broker has not processed it.
func TestAPartitionMissingInTheResponseIsSentAgain(t *testing.T) {
	w := newSmall(t)
	before := w.count(2, planner.LeaderAndISR)
	w.answer = func(r planner.Request, a *planner.BrokerReplied) {
		if r.Broker == 2 && r.Kind == planner.LeaderAndISR {
			a.Partitions = nil
		}
	}
	w.step(planner.LogDirFailed{Brokers: []int32{2}})
	w.answer = nil
	w.after(5_000)
	if n := w.count(2, planner.LeaderAndISR) - before; n != 2 {
		t.Errorf("%d requests, want a second one after the incomplete response", n)
	}
}
