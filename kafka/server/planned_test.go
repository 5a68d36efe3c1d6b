package server_test

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/kafka/server"
	"baton/kafka/server/servertest"
	"baton/partition"
)

// plannedController is a controller that makes its decisions with the real planner, on a ZooKeeper that rejects all writes.
type plannedController struct {
	mu     sync.Mutex
	m      *planner.Machine
	now    api.Millis
	token  uint64
	states map[partition.ID]api.StateRead
	writes []api.WriteBody // all attempted writes
}

// newPlanned takes over a cluster of brokers 1 to 3 with broker epoch 100. It has the topic "t", whose three
// partitions are led by broker 1, and this many more topics.
func newPlanned(topics int) *plannedController {
	p := &plannedController{m: planner.New(), states: map[partition.ID]api.StateRead{}}
	c := api.Claimed{
		ID: servertest.BatonID, Fence: epoch.Fence{Epoch: 5, Version: 5}, Batons: []int32{servertest.BatonID},
		Self: servertest.Broker(servertest.BatonID, "baton", 9092, ""),
		Settings: api.Settings{Partitions: 1, Factor: 1, DeleteTopics: true, TopicIDs: true, LeaderRecovery: true,
			RetryAfter: 1000, ToldWait: 5000, RebalanceEvery: 300_000},
	}
	for id := int32(1); id <= 3; id++ {
		c.Brokers = append(c.Brokers, servertest.Broker(id, "broker", 9000+id, ""))
	}
	add := func(name string, id cluster.TopicID) {
		t := api.TopicRead{Name: name, Version: 1, ID: id}
		for n := range int32(3) {
			replicas := []int32{1, 2, 3}
			t.Partitions = append(t.Partitions, api.PartitionRead{Number: n, Assignment: partition.Assignment{Replicas: replicas}})
			id := partition.ID{Topic: name, Number: n}
			p.states[id] = api.StateRead{ID: id, Exists: true, Zxid: 50, State: partition.State{
				ControllerEpoch: 4, LeaderAndISR: isr.LeaderAndISR{Leader: 1, LeaderEpoch: 7, ISR: replicas, PartitionEpoch: 3}}}
			c.States = append(c.States, p.states[id])
		}
		c.Topics = append(c.Topics, t)
	}
	add("t", servertest.TopicID(0))
	for i := range topics {
		add(fmt.Sprintf("other-%d", i), servertest.TopicID(i+1))
	}
	p.step(c)
	p.writes = nil // a takeover can write repairs
	return p
}

// step passes an event and its consequences to the planner and returns the replies. Every write fails, and every read
// returns the original state.
func (p *plannedController) step(ev api.Event) map[uint64]api.ReplyBody {
	out := map[uint64]api.ReplyBody{}
	for queue := []api.Event{ev}; len(queue) > 0; queue = queue[1:] {
		plan := p.m.Step(p.now, queue[0])
		if plan.Resign != "" {
			panic("the planner resigns: " + plan.Resign)
		}
		for _, r := range plan.Replies {
			out[r.Token] = r.Body
		}
		for _, w := range plan.Writes {
			p.writes = append(p.writes, w.Body)
			queue = append(queue, api.Committed{Results: []api.Result{{Seq: w.Seq, Outcome: api.Failed, Reason: "read only"}}})
		}
		for _, r := range plan.Reads {
			var found api.Refreshed
			for _, id := range r.States {
				found.States = append(found.States, p.states[id])
			}
			queue = append(queue, found)
		}
		if plan.Again {
			queue = append(queue, api.Continue{})
		}
	}
	return out
}

// Call implements server.Controller. It advances the time until there is a reply.
func (p *plannedController) Call(_ context.Context, body api.CallBody) (api.ReplyBody, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.token++
	replies := p.step(api.Call{Token: p.token, Body: body})
	for range 3 {
		if replies[p.token] != nil {
			break
		}
		p.now += 1 << 32 // later than every deadline, as they are 32-bit milliseconds
		replies = p.step(api.Tick{})
	}
	if replies[p.token] == nil {
		return nil, fmt.Errorf("%T is never answered", body)
	}
	return replies[p.token], nil
}

// View implements server.Controller.
func (p *plannedController) View(_ context.Context, f func(planner.View)) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	f(p.m.View())
	return nil
}

// Active implements server.Controller.
func (p *plannedController) Active() bool { return true }

// takeWrites returns the writes since the last call.
func (p *plannedController) takeWrites() []api.WriteBody {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := p.writes
	p.writes = nil
	return w
}

// newPlannedEndpoint returns an endpoint with a planned controller and without brokers.
func newPlannedEndpoint(t *testing.T, topics int) (*testEndpoint, *plannedController) {
	t.Helper()
	p := newPlanned(topics)
	r := &testEndpoint{Server: server.New(server.Config{ID: servertest.BatonID, Listeners: []server.Listener{{Name: listener, Bind: "127.0.0.1:0"}}},
		p, servertest.Brokers(nil))}
	r.start(t)
	return r, p
}
