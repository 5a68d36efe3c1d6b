package replication_test

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
	"baton/testbed/planner/replication"
)

var id = partition.ID{Topic: "t"}

// outcome is what the planner has made of a view.
type outcome struct {
	leader     int  // an index of the view's replicas; -1: the partition waits for an operator
	seesLoss   bool // it takes it as proven that an in-sync replica has lost records
	asksEpochs bool // it has asked a broker where the leader epochs of its log begin
	report     *api.ElectionLoss
}

func hasInSyncOnline(v replication.View) bool {
	for _, r := range v.Replicas() {
		if r.InSync && !r.Offline {
			return true
		}
	}
	return false
}

// claimed returns a cluster with the partition of a view. If no in-sync replica is online, its topic has the strategy longest.
func claimed(v replication.View, minISR int8) api.Claimed {
	c := api.Claimed{ID: 2_000_001, Fence: epoch.Fence{Epoch: 2}, Settings: api.Settings{MinISR: int32(minISR), RetryAfter: 500,
		LogComparisonWait: 600_000, MinComparisonWait: 60_000}}
	if !hasInSyncOnline(v) {
		c.Settings.Recovery.Default = unclean.TakeLongest
	}
	state, assignment := api.StateRead{ID: id, Exists: true, Zxid: 10}, partition.Assignment{}
	state.State.Leader, state.State.LeaderEpoch = -1, epoch.Leader(v.LeaderEpoch)
	for i, r := range v.Replicas() {
		broker := int32(i)
		if assignment.Replicas = append(assignment.Replicas, broker); r.InSync {
			state.State.ISR = append(state.State.ISR, broker)
		}
		if !r.Offline {
			c.Brokers = append(c.Brokers, cluster.Broker{ID: broker, Epoch: epoch.Broker(20 + i)})
		}
	}
	c.States = []api.StateRead{state}
	c.Topics = []api.TopicRead{{Name: id.Topic, Partitions: []api.PartitionRead{{Assignment: assignment}}}}
	return c
}

// decide lets a Baton claim that cluster, and lets all its waits end.
func decide(m *planner.Machine, v replication.View, minISR int8) outcome {
	out, events := outcome{leader: -1}, []api.Event{claimed(v, minISR)}
	for _, now := range []api.Millis{0, 5_000, 70_000, 700_000, 1_400_000} {
		for events = append(events, api.Tick{}); len(events) > 0 && out.leader < 0; events = events[1:] {
			events = out.answer(v, m.Step(now, events[0]), events)
		}
	}
	return out
}

// answer appends what ZooKeeper and the brokers answer to a plan.
func (o *outcome) answer(v replication.View, plan api.Plan, events []api.Event) []api.Event {
	for _, c := range plan.Channels {
		events = append(events, api.ChannelUp{Broker: c.Broker.ID, Epoch: c.Broker.Epoch, Conn: uint64(c.Broker.Epoch)})
	}
	for _, w := range plan.Writes {
		result := api.Result{Seq: w.Seq}
		switch body := w.Body.(type) {
		case api.SetState:
			o.leader, result.Version = int(body.State.Leader), int32(body.State.PartitionEpoch)+1
			o.report = w.Loss
		case api.SaveBrokerHistory:
			o.seesLoss = o.seesLoss || body.LossFor > 0
		}
		events = append(events, api.Committed{Results: []api.Result{result}})
	}
	for range plan.Reads {
		events = append(events, api.TopicConfigRead{Topic: id.Topic, Age: 86_400_000})
	}
	for _, r := range plan.Requests {
		events = append(events, api.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq, Kind: r.Kind, Whole: true})
	}
	for _, m := range plan.Measures {
		measured := api.Measured{Token: m.Token}
		for _, ask := range m.Asks {
			o.asksEpochs = o.asksEpochs || ask.Logs[0].Epochs
			measured.Logs = append(measured.Logs, measure(v, ask.Broker.ID, ask.Logs[0].Epochs))
		}
		events = append(events, measured)
	}
	if plan.Again {
		events = append(events, api.Continue{})
	}
	return events
}

// measure returns what a broker that has restarted says of its log. It says neither the last epoch nor the high watermark of a log whose
// records are all deleted.
func measure(v replication.View, broker int32, withEpochs bool) api.MeasuredLog {
	r := v.Replicas()[broker]
	log := election.Log{Start: int64(r.Start), End: int64(r.End), Last: election.KnownEpoch(election.NoEpoch)}
	out := api.MeasuredLog{Broker: broker, ID: id, Log: &log}
	if r.Start < r.End {
		log.Last, out.High = election.KnownEpoch(int32(r.Epochs[r.End-1])), int64(r.HighWatermark)
	} else if r.End > 0 {
		log.Last.Max = int32(v.LeaderEpoch)
	}
	if s := v.Sample; s.Taken {
		out.Committed, out.CommittedAge = &election.HighWatermark{End: int64(s.End), Epoch: int32(s.Epoch)}, 30_000
	}
	for offset := r.Start; offset < r.End && withEpochs; offset++ {
		if offset == r.Start || r.Epochs[offset] != r.Epochs[offset-1] {
			out.History = new(append(out.LeaderEpochs(), election.EpochEntry{Epoch: int32(r.Epochs[offset]), Offset: int64(offset)}))
		}
	}
	return out
}
