package plannertest

import (
	"strings"
	"testing"

	"baton/controller/api"
	"baton/isr"
	"baton/partition"
	"baton/testbed/planner/scenario"
)

// LargeTopic returns a machine whose topic t has n partitions on brokers 1 and 2. Broker 3 has none, and no broker is connected.
func LargeTopic(t *testing.T, n int, leader int32) *scenario.World {
	c := scenario.Claimed(t, "broker 1@11 2@12 3@13", "topic t id=1 : "+strings.Repeat("1,2 ", n))
	state := partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: leader, LeaderEpoch: 4, ISR: isr.Set{1, 2}, PartitionEpoch: 7}}
	for _, p := range c.Topics[0].Partitions {
		c.States = append(c.States, api.StateRead{ID: partition.ID{Topic: "t", Number: p.Number}, Exists: true, State: state, Zxid: 50})
	}
	w := scenario.NewWorld(false)
	w.T = t
	w.M.Step(0, c)
	return w
}

// AnswerAll applies the writes of a plan and answers its requests, and so on. It returns all plans.
func AnswerAll(w *scenario.World, ev api.Event) (plans []api.Plan) {
	for events := []api.Event{ev}; len(events) > 0; events = events[1:] {
		p := w.M.Step(w.Now, events[0])
		plans = append(plans, p)
		var done api.Committed
		for _, x := range p.Writes {
			done.Results = append(done.Results, scenario.Applied(x))
		}
		if len(done.Results) > 0 {
			events = append(events, done)
		}
		for _, r := range p.Requests {
			reply := api.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq}
			for _, id := range Named(r) {
				reply.Partitions = append(reply.Partitions, api.PartitionCode{ID: id})
			}
			events = append(events, reply)
		}
		if p.Again {
			events = append(events, api.Continue{})
		}
	}
	return plans
}

func Named(r api.Request) (ids []partition.ID) {
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			ids = append(ids, partition.ID{Topic: t.Name, Number: p.Number})
		}
	}
	return ids
}
