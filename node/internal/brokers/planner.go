package brokers

import (
	"baton/config"
	"baton/internal/model/waits"
	"baton/planner"
	"baton/recovery"
	"baton/topicconfig"
)

// maxPerRequest limits the partitions in one LeaderAndIsr or UpdateMetadata, so that the broker replies soon.
const maxPerRequest = 20_000

// bytesOfPartition is an upper bound for the size of a partition in a request. With a topic of its own, the longest name, and 150 in-sync
// replicas, it has 1,600 bytes.
const bytesOfPartition = 2 << 10

// perRequest returns how many partitions a request may have, so that it stays below the brokers' socket.request.max.bytes. Brokers close
// the connection after a larger one. maxBytes is Baton's own setting of the same name.
func perRequest(maxBytes int) int { return max(1, min(maxPerRequest, maxBytes/bytesOfPartition)) }

// PlannerSettings returns the planner's settings: the configuration, limited by the oldest broker in the cluster.
func (r *Registry) PlannerSettings() planner.Settings {
	return r.Protocols().PlannerSettings(r.Env.Config())
}

// PlannerSettings returns the planner's settings for these versions.
func (p Protocols) PlannerSettings(c *config.Config) planner.Settings {
	protocol, inherited := p.Cluster, topicconfig.InheritFrom(c.Value)
	inherited.Release, _ = topicconfig.ReleaseOf(p.Brokers.String()) // the text of a protocol version is valid
	return planner.Settings{
		UncleanElection: c.UncleanLeaderElection,
		Partitions:      int32(c.NumPartitions),
		Factor:          int16(c.DefaultReplicationFactor),
		DeleteTopics:    c.DeleteTopic,
		Inherited:       inherited,
		TopicIDs:        protocol.TopicIDs(),
		ReusesOldLogs:   protocol.ReusesOldLogs(),
		LeaderRecovery:  protocol.LeaderRecovery(),
		LeadersWriteISR: !protocol.AlterPartition(),
		FeatureVersion:  protocol.FeatureNode(),
		MinISR:          int32(c.MinInsyncReplicas),
		MaxPerRequest:   perRequest(c.SocketRequestMaxBytes),
		MaxRequestBytes: c.SocketRequestMaxBytes,
		RetryAfter:      500,
		ToldWait:        waits.AnswerMS,

		Recovery: recoveryPolicy(c), MeasureReturned: planner.Millis(c.ReturnedLogTimeout.Milliseconds()),
		LogComparisonWait:  planner.Millis(c.LogComparisonWait.Milliseconds()),
		MinComparisonWait:  planner.Millis(c.MinComparisonWait.Milliseconds()),
		MaxSuspectsPercent: c.LossMaxSuspects, SuspectNone: c.LossWitnesses == 0, ReplaceStalled: c.ReplaceStalled,
		DistrustFor:   planner.Millis(c.LossDistrust.Milliseconds()),
		QuotaWindow:   planner.Millis(c.QuotaWindows) * planner.Millis(c.QuotaWindowSize.Milliseconds()),
		AutoRebalance: c.AutoLeaderRebalance, RebalanceEvery: planner.Millis(c.ImbalanceCheckInterval.Milliseconds()),
		RebalancePercent: c.ImbalancePercentage, RebalancePerSecond: c.RebalancePerSecond,
		ReadLogStarts: c.LeaderLogSampleInterval > 0,
		AskSuccessors: true,
		SettledAfter:  planner.Millis(c.RebalanceSettled.Milliseconds()),
	}
}

func recoveryPolicy(c *config.Config) recovery.Policy {
	p := recovery.Policy{Default: recovery.Strategy(c.UncleanRecovery), WaitMS: c.UncleanRecoveryWait.Milliseconds()}
	for _, t := range c.UncleanRecoveryTopics {
		p.Topics = append(p.Topics, recovery.Rule{Topic: t.Topic, Strategy: recovery.Strategy(t.Strategy)})
	}
	return p
}
