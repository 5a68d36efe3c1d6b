package term

import (
	"cmp"
	"time"

	"baton/admin/metrics"
	"baton/admin/timeline"
	"baton/controller/api"
)

// Measured implements controller.Observer.
func (o *observer) Measured(_ api.Measure, logs []api.MeasuredLog, took time.Duration) {
	silent := 0
	for _, l := range logs {
		if l.Log == nil {
			silent++
		}
	}
	o.Env.Metrics.Measured(len(logs)-silent, silent, took)
}

// Stats implements controller.Observer.
func (o *observer) Stats(st api.Stats) {
	m := o.Env.Metrics
	m.SetCounts(metrics.Counts{Topics: st.Topics, Partitions: st.Led, Offline: st.Offline, PreferredImbalance: st.Imbalanced,
		Brokers: len(st.Brokers), UnderMinISR: o.Brokers.UnderMinISR(st), UnderReplicated: st.UnderReplicated,
		Reassigning: st.Reassigning, TopicsToDelete: st.TopicsToDelete, ReplicasToDelete: st.ReplicasToDelete,
		TopicsIneligibleToDelete: st.TopicsIneligible, ReplicasIneligibleToDelete: st.ReplicasIneligible,
		OfflineWithLive: st.OfflineWithLive, Registered: st.Registered, Forgotten: len(st.Forgotten)})
	if now := time.Now(); o.isCurrent != nil && o.isCurrent() {
		o.Day.Add(now, timeline.Counts(now, st.Offline, st.UnderReplicated))
	}
	m.Recovering(st.Rescues.Waiting, st.Rescues.Measuring, st.Rescues.Doubtful)
	paths := make([]string, len(st.Bad))
	for i, b := range st.Bad {
		paths[i] = b.Path
	}
	m.BadZnodes(metrics.SourceCluster, paths)
	m.Rejected(rejections(st.Rejected))
	o.Liveness.AwaitLogs(st.NeedsLogs)
	o.Liveness.LeadersNotReporting(st, o.HasConnection)
	o.forget(st.Brokers)
	for id, b := range st.Brokers {
		o.brokers[id] = true
		if b.Untold > 0 && !b.Withheld {
			o.pendingSince[id] = cmp.Or(o.pendingSince[id], time.Now())
		} else {
			delete(o.pendingSince, id)
		}
		m.Untold(id, b.Untold)
		m.ChannelQueueSize(id, b.Requests)
	}
}

func rejections(all []api.Rejected) []metrics.Rejection {
	out := make([]metrics.Rejection, len(all))
	for i, r := range all {
		out[i] = metrics.Rejection{Broker: r.Broker, Partition: r.Partition.String()}
	}
	return out
}

// kafkaStates are the states of Kafka's ControllerState gauge and timers by the names of our events; others are Idle.
var kafkaStates = func() map[string]int {
	events := map[int][]api.Event{
		metrics.StateControllerChange: {api.Claimed{}, api.RoleLost{}},
		metrics.StateBrokerChange:     {api.BrokersChanged{}},
		metrics.StateTopicChange: {api.TopicsChanged{},
			api.Call{Body: api.CreateTopics{}}, api.Call{Body: api.CreatePartitions{}}},
		metrics.StateTopicDeletion:              {api.WorkChanged{}, api.Call{Body: api.DeleteTopics{}}},
		metrics.StateAlterPartitionReassignment: {api.Call{Body: api.AlterReassignments{}}},
		metrics.StateAutoLeaderBalance:          {api.Continue{}}, // nearly always: the auto rebalance elects in slices
		metrics.StateManualLeaderBalance: {api.PreferredRequested{},
			api.Call{Body: api.ElectLeaders{}}, api.Measured{}},
		metrics.StateControlledShutdown:           {api.Call{Body: api.ControlledShutdown{}}},
		metrics.StateISRChange:                    {api.ISRChanged{}, api.Call{Body: api.AlterPartition{}}},
		metrics.StateLeaderAndISRResponseReceived: {api.BrokerReplied{}},
		metrics.StateLogDirChange:                 {api.LogDirFailed{}},
		metrics.StateUncleanLeaderElectionEnable:  {api.DefaultsChanged{}},
		metrics.StateTopicUncleanElectionEnable:   {api.TopicConfigRead{}, api.QuotasChanged{}},
	}
	out := map[string]int{}
	for state, of := range events {
		for _, ev := range of {
			out[api.EventName(ev)] = state
		}
	}
	return out
}()

// channelMetrics implements channel.Metrics.
type channelMetrics struct{ with *Options }

// Sending implements channel.Metrics.
func (c channelMetrics) Sending(broker int32, kind api.RequestKind, waited time.Duration, again bool) {
	c.with.Env.Metrics.RequestQueueTime(broker, waited)
	if again {
		c.with.Env.Metrics.RequestRetried(kind.String(), broker)
	}
}

// RoundTrip implements channel.Metrics.
func (c channelMetrics) RoundTrip(broker int32, kind api.RequestKind, d time.Duration) {
	c.with.Env.Metrics.RequestDone(kind.String(), broker, d)
}

// Connected implements channel.Metrics.
func (c channelMetrics) Connected(broker int32, up bool) {
	c.with.Env.Metrics.BrokerConnected(broker, up)
	c.with.Liveness.ChannelOpen(broker, up)
}
