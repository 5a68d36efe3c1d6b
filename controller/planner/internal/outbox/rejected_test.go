package outbox_test

import (
	"fmt"
	"slices"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/testbed/planner/scenario"

	"github.com/twmb/franz-go/pkg/kerr"
)

// logBroker processes LeaderAndIsr like a broker that cannot create the logs of some partitions. It processes leaders first, then
// followers, until one fails. It has then stored the leader epochs of the partitions before, but no follower fetches, and the whole request
// is rejected.
type logBroker struct {
	id       int32
	bad      func(partition.ID) bool
	epochs   map[partition.ID]epoch.Leader
	active   map[partition.ID]epoch.Leader // leads or fetches with this leader epoch
	requests [][]partition.ID              // LeaderAndIsr
}

func (b *logBroker) leaderAndISR(r api.Request, a *api.BrokerReplied) {
	var named []partition.ID
	done := map[partition.ID]epoch.Leader{}
	for _, leads := range []bool{true, false} {
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				id := partition.ID{Topic: t.Name, Number: p.Number}
				if (p.State.Leader == b.id) != leads {
					continue
				}
				named = append(named, id)
				if known, ok := b.epochs[id]; ok && p.State.LeaderEpoch <= known {
					a.Partitions = append(a.Partitions, api.PartitionCode{ID: id, Code: kerr.StaleControllerEpoch.Code})
					continue
				}
				if b.bad != nil && b.bad(id) {
					a.Code = kerr.UnknownServerError.Code
				}
				if a.Code != 0 {
					continue
				}
				a.Partitions = append(a.Partitions, api.PartitionCode{ID: id})
				if p.State.Leader == isr.NoLeader {
					continue
				}
				b.epochs[id] = p.State.LeaderEpoch
				if done[id] = p.State.LeaderEpoch; leads {
					b.active[id] = p.State.LeaderEpoch
				}
			}
		}
	}
	b.requests = append(b.requests, named)
	if a.Code != 0 {
		a.Partitions = nil
		return
	}
	for id, e := range done {
		b.active[id] = e
	}
}

// logWorld is a cluster of such brokers. Every write is applied.
type logWorld struct {
	t         *testing.T
	m         *planner.Machine
	now       api.Millis
	events    []api.Event
	brokers   map[int32]*logBroker
	notes     []api.Note
	sent      int
	badStop   partition.ID // broker 2 rejects each StopReplica that names it
	onRequest func(api.Request)
	onStep    func([]api.Request) // the requests of one step, before they are answered
	silent    int32               // the broker that does not answer
	denies    int32               // the broker whose ACLs do not allow the controller's requests
	hold      bool                // writes get no result until release
	held      []api.Event
}

const logTopics = 60

func newLogWorld(t *testing.T, bad func(partition.ID) bool) *logWorld {
	w := &logWorld{t: t, m: planner.New(), brokers: map[int32]*logBroker{}}
	claimed := api.Claimed{ID: scenario.Self, Fence: epoch.Fence{Epoch: 5, Version: 5},
		Settings: api.Settings{RetryAfter: 500, DeleteTopics: true}}
	for id := int32(1); id <= 3; id++ {
		w.brokers[id] = &logBroker{id: id, epochs: map[partition.ID]epoch.Leader{}, active: map[partition.ID]epoch.Leader{}}
		claimed.Brokers = append(claimed.Brokers, cluster.Broker{ID: id, Epoch: epoch.Broker(10 + id)})
	}
	w.brokers[2].bad = bad
	for n := range int32(logTopics) {
		topic := api.TopicRead{Name: fmt.Sprintf("t%02d", n)}
		for i := range int32(3) {
			replicas := []int32{(n+i)%3 + 1, (n+i+1)%3 + 1, (n+i+2)%3 + 1}
			topic.Partitions = append(topic.Partitions, api.PartitionRead{Number: i, Assignment: partition.Assignment{Replicas: replicas}})
			claimed.States = append(claimed.States, api.StateRead{ID: partition.ID{Topic: topic.Name, Number: i}, Exists: true, Zxid: 50,
				State: partition.State{ControllerEpoch: 4, LeaderAndISR: isr.LeaderAndISR{Leader: replicas[0], LeaderEpoch: 3, ISR: replicas}}})
		}
		claimed.Topics = append(claimed.Topics, topic)
	}
	w.step(claimed)
	return w
}

func (w *logWorld) step(ev api.Event) {
	w.events = append(w.events, ev)
	for len(w.events) > 0 {
		ev := w.events[0]
		w.events = w.events[1:]
		p := w.m.Step(w.now, ev)
		w.notes = append(w.notes, p.Notes...)
		for _, c := range p.Channels {
			if !c.Close {
				w.events = append(w.events, api.ChannelUp{Broker: c.Broker.ID, Epoch: c.Broker.Epoch, Conn: uint64(c.Broker.Epoch)})
			}
		}
		for _, x := range p.Writes {
			r := api.Result{Seq: x.Seq, Outcome: api.Applied}
			if s, ok := x.Body.(api.SetState); ok {
				r.Version = int32(s.State.PartitionEpoch) + 1
			}
			if ev := (api.Committed{Results: []api.Result{r}}); w.hold {
				w.held = append(w.held, ev)
			} else {
				w.events = append(w.events, ev)
			}
		}
		if w.onStep != nil {
			w.onStep(p.Requests)
		}
		for _, r := range p.Requests {
			w.sent++
			if w.onRequest != nil {
				w.onRequest(r)
			}
			if r.Broker == w.silent {
				continue
			}
			a := api.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq, Kind: r.Kind}
			if r.Broker == w.denies {
				a.Code = kerr.ClusterAuthorizationFailed.Code
				w.events = append(w.events, a)
				continue
			}
			if r.Kind == api.LeaderAndISR {
				w.brokers[r.Broker].leaderAndISR(r, &a)
			}
			if r.Kind == api.StopReplica {
				w.stopReplica(r, &a)
			}
			w.events = append(w.events, a)
		}
		if p.Again {
			w.events = append(w.events, api.Continue{})
		}
	}
}

func (w *logWorld) stopReplica(r api.Request, a *api.BrokerReplied) {
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			id := partition.ID{Topic: t.Name, Number: p.Number}
			a.Partitions = append(a.Partitions, api.PartitionCode{ID: id})
			if r.Broker == 2 && id == w.badStop {
				a.Code = kerr.UnknownServerError.Code
			}
		}
	}
}

// release returns the results of the writes that were held back.
func (w *logWorld) release() {
	kept := w.held
	w.held = nil
	for _, ev := range kept {
		w.step(ev)
	}
}

func (w *logWorld) pass(ms api.Millis) {
	for range ms / 250 {
		w.now += 250
		w.step(api.Tick{})
	}
}

// rejected checks that each broker has the newest leader epoch of all partitions except the rejected ones, which it returns.
func (w *logWorld) rejected() (out []partition.ID) {
	w.t.Helper()
	w.m.View().Image.Each(func(t *cluster.Topic, p *cluster.Partition) {
		id := partition.ID{Topic: t.Name, Number: p.Number}
		for _, b := range w.m.View().Image.Brokers() {
			l := w.brokers[b.ID]
			if l.bad != nil && l.bad(id) {
				out = append(out, id)
			} else if got := l.active[id]; got != p.State.LeaderEpoch {
				w.t.Errorf("broker %d has leader epoch %d of %v, which has %d", b.ID, got, id, p.State.LeaderEpoch)
			}
		}
	})
	slices.SortFunc(out, partition.Compare)
	return out
}

func (w *logWorld) check(bad ...partition.ID) {
	w.t.Helper()
	if got := w.rejected(); !slices.Equal(got, bad) {
		w.t.Fatalf("bad partitions %v, want %v", got, bad)
	}
	var named []partition.ID
	for _, r := range w.m.Stats().Rejected {
		if r.Broker != 2 || r.Error != "UNKNOWN_SERVER_ERROR" {
			w.t.Errorf("Stats has %+v", r)
		}
		named = append(named, r.Partition)
	}
	if !slices.Equal(named, bad) {
		w.t.Errorf("Stats names %v, want %v", named, bad)
	}
}

func (w *logWorld) restartBroker2(e epoch.Broker) {
	w.step(api.BrokersChanged{Brokers: []cluster.Broker{{ID: 1, Epoch: 11}, {ID: 3, Epoch: 13}}})
	b := w.brokers[2]
	b.epochs, b.active, b.requests = map[partition.ID]epoch.Leader{}, map[partition.ID]epoch.Leader{}, nil
	w.step(api.BrokersChanged{Brokers: []cluster.Broker{{ID: 1, Epoch: 11}, {ID: 2, Epoch: e}, {ID: 3, Epoch: 13}}})
}

// A partition that a broker cannot create delays neither the partitions in the same request nor later elections.
func TestARejectedPartitionBlocksNoOther(t *testing.T) {
	bad := partition.ID{Topic: "t17", Number: 1}
	broken := true
	w := newLogWorld(t, func(id partition.ID) bool { return broken && id == bad })
	w.pass(1_000)
	w.check(bad)
	alarms := 0
	for _, n := range w.notes {
		if n.Kind == api.NoteAlarm && n.Broker == 2 && n.Partition == bad {
			alarms++
		}
	}
	if alarms != 1 {
		t.Errorf("%d alarms name the partition", alarms)
	}

	w.step(api.BrokersChanged{Brokers: []cluster.Broker{{ID: 2, Epoch: 12}, {ID: 3, Epoch: 13}}}) // 1 goes offline
	w.pass(1_000)
	w.check(bad)

	before := w.sent
	w.pass(60_000)
	if n := w.sent - before; n > 10 {
		t.Errorf("%d requests in a minute without an event", n)
	}
	broken = false
	w.pass(20_000)
	w.check()
}

// All partitions of a topic are rejected if its configuration is the cause.
func TestARejectedTopicBlocksNoOther(t *testing.T) {
	w := newLogWorld(t, func(id partition.ID) bool { return id.Topic == "t03" || id.Topic == "t40" })
	w.pass(2_000)
	var bad []partition.ID
	for _, topic := range []string{"t03", "t40"} {
		for n := range int32(3) {
			bad = append(bad, partition.ID{Topic: topic, Number: n})
		}
	}
	w.check(bad...)
}

// A broker that rejects all requests gets them with pauses, and is sent everything as soon as it accepts requests again.
func TestABrokerThatRejectsEverythingGetsFewRequests(t *testing.T) {
	broken := true
	w := newLogWorld(t, func(partition.ID) bool { return broken })
	before := w.sent
	w.pass(60_000)
	if n := w.sent - before; n > 400 {
		t.Errorf("%d requests in a minute", n)
	}
	broken = false
	w.pass(60_000)
	w.check()
}

// After a restart, the first request to a broker leaves out the partitions that it has rejected, because it would be rejected again. The
// next one names them.
func TestARestartedBrokerIsSentRejectedPartitionsSeparately(t *testing.T) {
	bad := partition.ID{Topic: "t17", Number: 1}
	broken := true
	w := newLogWorld(t, func(id partition.ID) bool { return broken && id == bad })
	w.pass(1_000)
	w.restartBroker2(90)
	got := w.brokers[2].requests
	if len(got) < 2 || slices.Contains(got[0], bad) || !slices.Equal(got[1], []partition.ID{bad}) {
		t.Errorf("sent %d requests, the first two %v", len(got), got[:min(len(got), 2)])
	}
	w.pass(1_000)
	w.check(bad)
	broken = false
	w.restartBroker2(190)
	w.pass(1_000)
	w.check()
}

// A replica that a broker cannot delete does not delay the deletion of other topics.
func TestARejectedRemovalBlocksNoOther(t *testing.T) {
	w := newLogWorld(t, nil)
	w.badStop = partition.ID{Topic: "t05", Number: 1}
	var names []string
	for n := range 10 {
		names = append(names, fmt.Sprintf("t%02d", n))
	}
	w.step(api.WorkChanged{Deleting: names})
	w.pass(5_000)
	for _, name := range names {
		if exists := w.m.View().Image.Topic(name) != nil; exists != (name == "t05") {
			t.Errorf("topic %s exists: %v", name, exists)
		}
	}
	w.badStop = partition.ID{}
	w.pass(60_000)
	if w.m.View().Image.Topic("t05") != nil {
		t.Error("topic t05 was not deleted")
	}
}

// When a cluster is set up, the ACL for the controller's principal is often created minutes after the first broker has started.
func TestDeniedRequestsStayPending(t *testing.T) {
	w := newLogWorld(t, nil)
	w.denies = 2
	w.step(api.BrokersChanged{Brokers: []cluster.Broker{{ID: 1, Epoch: 11}, {ID: 2, Epoch: 22}, {ID: 3, Epoch: 13}}})
	w.brokers[2].active = map[partition.ID]epoch.Leader{}
	w.pass(10_000)
	before := w.sent
	w.pass(300_000)
	if n := w.sent - before; n < 10 || n > 60 {
		t.Errorf("%d requests in five minutes", n)
	}
	if len(w.brokers[2].active) != 0 {
		t.Fatal("the broker has accepted requests")
	}
	w.denies = 0
	w.pass(20_000)
	if bad := w.rejected(); len(bad) != 0 {
		t.Errorf("rejected: %v", bad)
	}
}
