package plannertest

import (
	"fmt"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/testbed/planner/scenario"
)

// 2,000 topics of 50 partitions with three replicas each, on five brokers.
const (
	BenchTopics, BenchPartitions = 2000, 50
	BenchBrokers                 = 5
	BenchBatch                   = 200 // states in a multi
)

func LargeBrokers(absent int32) (out []cluster.Broker) {
	for id := int32(1); id <= BenchBrokers; id++ {
		if id != absent {
			out = append(out,
				cluster.Broker{ID: id, Epoch: epoch.Broker(100 + id), Endpoints: []cluster.Endpoint{{Listener: "L", Host: "h", Port: 9000 + id}}})
		}
	}
	return out
}

func LargeClaim() api.Claimed {
	c := api.Claimed{ID: scenario.Self, Fence: epoch.Fence{Epoch: 5, Version: 5}, Batons: []int32{scenario.Self},
		Settings: api.Settings{RetryAfter: 1000}, Brokers: LargeBrokers(0)}
	n := 0
	for t := range BenchTopics {
		topic := api.TopicRead{Name: fmt.Sprintf("base-%05d", t), ID: cluster.TopicID{1, byte(t >> 8), byte(t)}}
		for i := range int32(BenchPartitions) {
			r := []int32{int32(n%BenchBrokers) + 1, int32((n+1)%BenchBrokers) + 1, int32((n+2)%BenchBrokers) + 1}
			n++
			topic.Partitions = append(topic.Partitions, api.PartitionRead{Number: i, Assignment: partition.Assignment{Replicas: r}})
			c.States = append(c.States,
				api.StateRead{ID: partition.ID{Topic: topic.Name, Number: i}, Exists: true, Zxid: 1000, State: partition.State{
					ControllerEpoch: 4, LeaderAndISR: isr.LeaderAndISR{Leader: r[0], LeaderEpoch: 1, ISR: r, PartitionEpoch: 1}}})
		}
		c.Topics = append(c.Topics, topic)
	}
	return c
}

// InstantCluster is a machine with a ZooKeeper and brokers that answer at once: all writes are applied in batches, and all requests
// succeed.
type InstantCluster struct {
	M               *planner.Machine
	Now             api.Millis
	Events          []api.Event
	Steps, Written  int
	Replies         []api.Reply
	MeasuresNothing bool
}

func (w *InstantCluster) Step(ev api.Event) {
	w.Events = append(w.Events, ev)
	for len(w.Events) > 0 {
		ev := w.Events[0]
		w.Events = w.Events[1:]
		w.Steps++
		w.take(w.M.Step(w.Now, ev))
	}
}

func (w *InstantCluster) take(p api.Plan) {
	for _, c := range p.Channels {
		if !c.Close {
			w.Events = append(w.Events, api.ChannelUp{Broker: c.Broker.ID, Epoch: c.Broker.Epoch, Conn: uint64(c.Broker.ID)})
		}
	}
	w.Replies = append(w.Replies, p.Replies...)
	var results []api.Result
	for _, write := range p.Writes {
		w.Written++
		version := int32(0)
		if s, ok := write.Body.(api.SetState); ok {
			version = int32(s.State.PartitionEpoch) + 1
		}
		results = append(results, api.Result{Seq: write.Seq, Outcome: api.Applied, Version: version})
		if len(results) == BenchBatch {
			w.Events, results = append(w.Events, api.Committed{Results: results}), nil
		}
	}
	if len(results) > 0 {
		w.Events = append(w.Events, api.Committed{Results: results})
	}
	for _, r := range p.Requests {
		reply := api.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq, Kind: r.Kind}
		reply.Whole = r.Kind == api.LeaderAndISR
		w.Events = append(w.Events, reply)
	}
	for _, r := range p.Reads {
		if r.TopicConfig != "" {
			w.Events = append(w.Events, api.TopicConfigRead{Topic: r.TopicConfig})
		}
	}
	if w.MeasuresNothing {
		p.Measures = nil
	}
	for _, q := range p.Measures {
		answer := api.Measured{Token: q.Token}
		for _, a := range q.Asks {
			for _, l := range a.Logs { // all replicas have the same records
				answer.Logs = append(answer.Logs,
					api.MeasuredLog{Broker: a.Broker.ID, ID: l.ID, High: 100, Log: &election.Log{End: 100, Last: election.KnownEpoch(1)}})
			}
		}
		w.Events = append(w.Events, answer)
	}
	if p.Again {
		w.Events = append(w.Events, api.Continue{})
	}
}
