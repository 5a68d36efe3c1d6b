package planner_test

import (
	"fmt"
	"reflect"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/departed"
	"baton/testbed/planner/plannertest"
	"baton/testbed/planner/scenario"
)

// Each broker registers with a new id, leads a topic and leaves. Then the topic is removed. Broker 2 stays offline, and keeps its replica.
func TestNothingGrowsWithDepartedBrokers(t *testing.T) {
	w := plannertest.LargeTopic(t, 1, 1)
	stays := *w.M.View().Image.Broker(1)
	plannertest.AnswerAll(w, api.ChannelUp{Broker: 1, Epoch: 11, Conn: 1})
	var sizes [2]map[string]int
	id := int32(100)
	for i := range sizes {
		for range 2*departed.Max + 10 {
			id++
			b := cluster.Broker{ID: id, Epoch: epoch.Broker(id)}
			topic := scenario.Claimed(t, fmt.Sprintf("topic brief id=2 : %d,1 %[1]d 1,%d", id, id+10_000)).Topics
			for _, ev := range []api.Event{
				api.BrokersChanged{Brokers: []cluster.Broker{stays, b}},
				api.ChannelUp{Broker: id, Epoch: b.Epoch, Conn: 1},
				api.TopicsChanged{Topics: topic},
				api.Call{Token: uint64(id) << 32, Body: api.ChangeDrained{Drain: []api.DrainedBroker{{ID: id, PerSecond: 1}}}},
				api.Call{Token: uint64(id), Body: api.ControlledShutdown{Broker: id, BrokerEpoch: b.Epoch}},
				api.BrokersChanged{Brokers: []cluster.Broker{stays}},
				api.ChannelDown{Broker: id, Conn: 1},
				api.TopicsChanged{Gone: []string{"brief"}},
				api.Tick{},
			} {
				w.Now += 10_000
				plannertest.AnswerAll(w, ev)
			}
		}
		sizes[i] = map[string]int{}
		countEntries("Machine", reflect.ValueOf(w.M), sizes[i], map[any]bool{})
	}
	for path, n := range sizes[1] {
		if n > sizes[0][path] {
			t.Errorf("%s has grown from %d to %d entries", path, sizes[0][path], n)
		}
	}
	if away := w.M.Snapshot().Away; away[0].Broker != 2 || away[len(away)-1].Broker != id {
		t.Errorf("the broker with a replica or the last one is not remembered: %v", away)
	}
}

// countEntries adds up the lengths of all maps that a value reaches, by their paths.
func countEntries(path string, v reflect.Value, sizes map[string]int, seen map[any]bool) {
	switch v.Kind() {
	case reflect.Pointer:
		if key := [2]any{v.Type(), v.Pointer()}; !seen[key] {
			seen[key] = true
			countEntries(path, v.Elem(), sizes, seen)
		}
	case reflect.Map:
		sizes[path] += v.Len()
		for _, value := range v.Seq2() {
			countEntries(path, value, sizes, seen)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			countEntries(path+"."+v.Type().Field(i).Name, v.Field(i), sizes, seen)
		}
	default:
	}
}

func TestDeletionsWaitOnlyForTheLastDepartedBrokers(t *testing.T) {
	const last = departed.Max + 10
	w := plannertest.NewJobWorld(t, last)
	w.Topic("orders", 1, plannertest.MB, 1, 2)
	w.Claim()
	for id := int32(2); id < last; id++ {
		w.StopBroker(id)
		w.Start(w.Moves("orders", 1, id+1))
		w.ExpectDone(w.Finish(nil), 1, 0)
	}
	w.StartBroker(2)
	w.StartBroker(last - 1)
	w.Wait(10 * plannertest.Second)
	if first, recent := w.Brokers[2].Logs[plannertest.Orders0], w.Brokers[last-1].Logs[plannertest.Orders0]; first == nil || recent != nil {
		t.Errorf("the first broker has the log %v, and the last one %v", first, recent)
	}
}
