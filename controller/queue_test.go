package controller

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"baton/controller/api"
)

func TestQueueKeepsOrderAndOneTick(t *testing.T) {
	q := newQueue()
	for range 100 { // as after a long step of the event loop
		q.push(api.Tick{})
	}
	q.push(api.ChannelUp{Broker: 1})
	q.push(api.Tick{})
	q.push(api.Continue{})
	q.push(api.Continue{})
	got := takeAll(q)
	if len(got) != 3 {
		t.Fatalf("%d entries wait, want one tick, one event and one of going on", len(got))
	}
	if _, ok := got[0].event.(api.Tick); !ok {
		t.Errorf("first is %T", got[0].event)
	}
	q.push(api.Tick{})
	if n := len(takeAll(q)); n != 1 {
		t.Errorf("after a take %d ticks wait, want 1", n)
	}
}

func TestQueueBoundsCallsOnly(t *testing.T) {
	q := newQueue()
	for i := range maxCalls {
		if err := q.add(entry{event: api.Call{Token: uint64(i)}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := q.add(entry{event: api.Call{}}); !errors.Is(err, ErrBusy) {
		t.Errorf("one too many: %v", err)
	}
	q.push(api.ChannelUp{}) // internal events are never rejected
	if n := len(takeAll(q)); n != maxCalls+1 {
		t.Errorf("%d entries", n)
	}
	if err := q.add(entry{event: api.Call{}}); err != nil {
		t.Errorf("after a take: %v", err)
	}
	if rest := q.close(); len(rest) != 1 {
		t.Errorf("close returned %d entries", len(rest))
	}
	if err := q.add(entry{event: api.Call{}}); !errors.Is(err, api.ErrNotActive) {
		t.Errorf("after close: %v", err)
	}
}

func takeAll(q *queue) (all []entry) {
	for {
		e, ok := q.take()
		if !ok {
			return all
		}
		all = append(all, e)
	}
}

// Urgent events come first. Events of one class keep their order.
func TestQueueClasses(t *testing.T) {
	q := newQueue()
	for i := range int32(3) {
		q.push(api.TopicsChanged{Gone: []string{"a"}})
		_ = q.add(entry{event: api.Committed{}, class: committed(api.Offline)})
		q.push(api.BrokerReplied{Broker: i})
		q.push(api.ChannelDown{Broker: i})
		_ = q.add(entry{event: api.Committed{}, class: committed(api.ISR)})
		alter := api.Call{Body: api.AlterPartition{Broker: i}}
		_ = q.add(entry{event: alter, class: classOf(alter)})
		q.push(api.BrokersChanged{})
	}
	var got []string
	for _, e := range takeAll(q) {
		name := api.EventName(e.event)
		switch ev := e.event.(type) {
		case api.BrokerReplied:
			name += fmt.Sprint(ev.Broker)
		case api.ChannelDown:
			name += fmt.Sprint(ev.Broker)
		}
		got = append(got, name)
	}
	want := "Committed AlterPartition BrokersChanged Committed AlterPartition BrokersChanged Committed AlterPartition BrokersChanged " +
		"Committed BrokerReplied0 ChannelDown0 Committed BrokerReplied1 ChannelDown1 Committed BrokerReplied2 ChannelDown2 " +
		"TopicsChanged TopicsChanged TopicsChanged"
	if strings.Join(got, " ") != want {
		t.Errorf("%v\nwant %v", got, want)
	}
}

// No entry waits for ever: it is taken after it was skipped maxSkipped times.
func TestQueuePatience(t *testing.T) {
	q := newQueue()
	q.push(api.TopicsChanged{})
	q.push(api.Tick{})
	taken := map[string]int{}
	for i := range 3 * maxSkipped {
		q.push(api.BrokersChanged{})
		e, _ := q.take()
		if name := api.EventName(e.event); taken[name] == 0 && name != "BrokersChanged" {
			taken[name] = i
		}
	}
	if taken["Tick"] == 0 || taken["TopicsChanged"] == 0 || max(taken["Tick"], taken["TopicsChanged"]) > maxSkipped+2 {
		t.Error(taken)
	}
}
