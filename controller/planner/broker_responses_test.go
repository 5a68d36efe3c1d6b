package planner_test

import (
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// small is an active machine with brokers 1 and 2 and partition t-0, which has replicas on both and leader 1. It executes its plans:
// every write is applied, and every request is accepted unless answer returns an error.
type small struct {
	t      testing.TB
	m      *planner.Machine
	now    api.Millis
	sent   []api.Request
	reads  []api.Read
	answer func(api.Request, *api.BrokerReplied)
}

func stateOf(leader int32, version epoch.Partition) api.StateRead {
	return api.StateRead{ID: partition.ID{Topic: "t"}, Exists: true, Zxid: 20, State: partition.State{ControllerEpoch: 4,
		LeaderAndISR: isr.LeaderAndISR{Leader: leader, LeaderEpoch: 3, ISR: isr.Set{1, 2}, PartitionEpoch: version}}}
}

func newSmall(t testing.TB) *small {
	w := &small{t: t, m: planner.New()}
	w.step(api.Claimed{ID: 2_000_001, Fence: epoch.Fence{Epoch: 5, Version: 5},
		Settings: api.Settings{RetryAfter: 500, DeleteTopics: true},
		Brokers:  []cluster.Broker{{ID: 1, Epoch: 10}, {ID: 2, Epoch: 11}},
		Topics: []api.TopicRead{{Name: "t", Partitions: []api.PartitionRead{
			{Assignment: partition.Assignment{Replicas: []int32{1, 2}}}}}},
		States: []api.StateRead{stateOf(1, 0)}})
	w.step(api.ChannelUp{Broker: 1, Epoch: 10, Conn: 1})
	w.step(api.ChannelUp{Broker: 2, Epoch: 11, Conn: 2})
	return w
}

func (w *small) step(ev api.Event) {
	p := w.m.Step(w.now, ev)
	w.reads = append(w.reads, p.Reads...)
	for _, x := range p.Writes {
		r := api.Result{Seq: x.Seq, Outcome: api.Applied}
		switch b := x.Body.(type) {
		case api.SetState:
			r.Version = int32(b.State.PartitionEpoch) + 1
		case api.ConfirmMarker:
			r.Outcome = api.Failed // the deletion stops here
		}
		w.step(api.Committed{Results: []api.Result{r}})
	}
	for _, r := range p.Requests {
		w.sent = append(w.sent, r)
		a := api.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq, Kind: r.Kind}
		for _, t := range r.Topics {
			for _, q := range t.Partitions {
				a.Partitions = append(a.Partitions, api.PartitionCode{ID: partition.ID{Topic: t.Name, Number: q.Number}})
			}
		}
		if w.answer != nil {
			w.answer(r, &a)
		}
		w.step(a)
	}
}

func (w *small) after(ms api.Millis) {
	w.now += ms
	w.step(api.Tick{})
}

// count returns how many requests of a kind to a broker name t-0.
func (w *small) count(broker int32, kind api.RequestKind) (n int) {
	for _, r := range w.sent {
		if r.Broker == broker && r.Kind == kind && len(r.Topics) > 0 {
			n++
		}
	}
	return n
}

func TestStopReplicaIsSentAgainAfterAnError(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(*api.BrokerReplied)
		again bool
	}{
		"stopped":                  {func(*api.BrokerReplied) {}, false},
		"the log directory failed": {func(a *api.BrokerReplied) { a.Partitions[0].Code = kerr.KafkaStorageError.Code }, false},
		"an unknown code":          {func(a *api.BrokerReplied) { a.Partitions[0].Code = kerr.UnknownServerError.Code }, true},
		"missing in the response":  {func(a *api.BrokerReplied) { a.Partitions = nil }, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSmall(t)
			w.answer = func(r api.Request, a *api.BrokerReplied) {
				if r.Kind == api.StopReplica && w.count(2, api.StopReplica) == 1 {
					c.spoil(a)
				}
			}
			w.step(api.Call{Token: 1, Body: api.ControlledShutdown{Broker: 2, BrokerEpoch: 11}})
			if n := w.count(2, api.StopReplica); n != 1 {
				t.Fatalf("%d StopReplica at first", n)
			}
			w.after(100) // not at once
			if n := w.count(2, api.StopReplica); n != 1 {
				t.Fatalf("%d StopReplica after 100 ms", n)
			}
			w.after(5_000)
			w.after(5_000)
			want := 1
			if c.again {
				want = 2
			}
			if n := w.count(2, api.StopReplica); n != want {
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
	w.step(api.Refreshed{States: []api.StateRead{outside}}) // 2 is not in the ISR, so its restart changes nothing
	bad := api.StateRead{ID: partition.ID{Topic: "t"}, Exists: true, Bad: "no permission"}
	w.step(api.Refreshed{States: []api.StateRead{bad}})
	w.step(api.BrokersChanged{Brokers: []cluster.Broker{{ID: 1, Epoch: 10}, {ID: 2, Epoch: 30}}})
	w.step(api.ChannelUp{Broker: 2, Epoch: 30, Conn: 3})
	before := w.count(2, api.LeaderAndISR)
	w.step(api.Refreshed{States: []api.StateRead{outside}})
	w.after(1_000)
	if n := w.count(2, api.LeaderAndISR); n == before {
		t.Error("the restarted follower got no LeaderAndIsr")
	}
}

// A broker may use only some log directories for a replica that is not new. A new replica must stay new while its topic is suspended.
func TestANewReplicaOfAHeldTopicStaysNew(t *testing.T) {
	w := newSmall(t)
	w.step(api.ChannelDown{Broker: 2, Conn: 2})
	w.step(api.TopicsChanged{Topics: []api.TopicRead{{Name: "u", Partitions: []api.PartitionRead{
		{Assignment: partition.Assignment{Replicas: []int32{1, 2}}}}}}})
	w.step(api.WorkChanged{Deleting: []string{"u"}})
	w.step(api.ChannelUp{Broker: 2, Epoch: 11, Conn: 3})
	w.after(1_000)
	find := func() (sent, isNew bool) {
		for _, r := range w.sent {
			for _, q := range r.Topics {
				if r.Broker == 2 && r.Kind == api.LeaderAndISR && q.Name == "u" {
					sent, isNew = true, q.Partitions[0].IsNew
				}
			}
		}
		return sent, isNew
	}
	if sent, _ := find(); sent {
		t.Fatal("a suspended topic was sent")
	}
	w.step(api.WorkChanged{})
	w.after(1_000)
	if sent, isNew := find(); !sent || !isNew {
		t.Errorf("sent: %v, as new: %v", sent, isNew)
	}
}

// While ZooKeeper does not answer, the number of reads must not grow.
func TestAnUnreadablePartitionHasOneReadInFlight(t *testing.T) {
	w := newSmall(t)
	bad := api.StateRead{ID: partition.ID{Topic: "t"}, Exists: true, Bad: "no permission"}
	w.step(api.Refreshed{States: []api.StateRead{bad}})
	for range 5 {
		w.after(60_000)
	}
	if len(w.reads) != 1 {
		t.Fatalf("%d reads in flight", len(w.reads))
	}
	w.step(api.Refreshed{States: []api.StateRead{bad}})
	w.after(60_000)
	if len(w.reads) != 2 {
		t.Errorf("%d reads after the first result", len(w.reads))
	}
}

// A response from an earlier connection, or to an earlier request, does not answer the request in flight.
func TestOutdatedResponsesAreIgnored(t *testing.T) {
	for name, spoil := range map[string]func(*api.BrokerReplied){
		"another connection": func(a *api.BrokerReplied) { a.Conn++ },
		"an earlier request": func(a *api.BrokerReplied) { a.Seq-- },
	} {
		t.Run(name, func(t *testing.T) {
			w := newSmall(t)
			before := w.count(2, api.LeaderAndISR)
			w.answer = func(r api.Request, a *api.BrokerReplied) {
				if r.Broker == 2 {
					spoil(a)
				}
			}
			w.step(api.LogDirFailed{Brokers: []int32{2}}) // causes a LeaderAndIsr with all replicas of broker 2
			w.answer = nil
			w.step(api.ChannelDown{Broker: 2, Conn: 2})
			w.step(api.ChannelUp{Broker: 2, Epoch: 11, Conn: 3})
			if n := w.count(2, api.LeaderAndISR) - before; n != 2 {
				t.Errorf("%d requests, want a second one after the outdated response", n)
			}
		})
	}
}

// If a response does not name a partition, the broker has not processed it.
func TestAPartitionMissingInTheResponseIsSentAgain(t *testing.T) {
	w := newSmall(t)
	before := w.count(2, api.LeaderAndISR)
	w.answer = func(r api.Request, a *api.BrokerReplied) {
		if r.Broker == 2 && r.Kind == api.LeaderAndISR {
			a.Partitions = nil
		}
	}
	w.step(api.LogDirFailed{Brokers: []int32{2}})
	w.answer = nil
	w.after(5_000)
	if n := w.count(2, api.LeaderAndISR) - before; n != 2 {
		t.Errorf("%d requests, want a second one after the incomplete response", n)
	}
}
