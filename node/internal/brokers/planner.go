package brokers

import (
	"baton/admin/facts"
	"baton/cluster/topicsettings"
	"baton/config"
	"baton/controller/api"
	"baton/internal/waits"
	"baton/partition/unclean"
)

// maxPerRequest limits the partitions in one LeaderAndIsr or UpdateMetadata, so that the broker replies soon.
const maxPerRequest = 20_000

// bytesOfPartition is an upper bound for the size of a partition in a request. With a topic of its own, the longest name, and 150 in-sync
// replicas, it has 1,600 bytes.
const bytesOfPartition = 2 << 10

// perRequest returns how many partitions a request may have, so that it stays below the brokers' socket.request.max.bytes. Brokers close
// the connection after a larger one.
func perRequest(maxBytes int) int { return max(1, min(maxPerRequest, maxBytes/bytesOfPartition)) }

// ForPlanner returns the planner's settings for some protocol versions.
func (s *Settings) ForPlanner(p Protocols) api.Settings {
	c, protocol := s.Config, p.Cluster
	release, _ := topicsettings.ReleaseOf(p.Brokers.String()) // the text of a protocol version is valid
	answers := &api.Answers{Epochs: s.answered, LowestMinISR: int32(s.lowestMinISR), OwnUnclean: map[int32]bool{}}
	for _, a := range s.Answers {
		if a.OwnUnclean {
			answers.OwnUnclean[a.Broker] = a.UncleanInFile
		}
	}
	return facts.WithCluster(api.Settings{
		Answers:         answers,
		Inherited:       topicsettings.Inherited{Release: release},
		TopicIDs:        protocol.TopicIDs(),
		ReusesOldLogs:   protocol.ReusesOldLogs(),
		LeaderRecovery:  protocol.LeaderRecovery(),
		LeadersWriteISR: !protocol.AlterPartition(),
		FeatureVersion:  protocol.FeatureNode(),
		MaxPerRequest:   perRequest(s.maxRequestBytes),
		MaxRequestBytes: s.maxRequestBytes,
		RetryAfter:      500,
		ToldWait:        waits.AnswerMS,

		Recovery: recoveryPolicy(c), MeasureReturned: api.Millis(c.ReturnedLogTimeout.Milliseconds()),
		LogComparisonWait:  api.Millis(c.LogComparisonWait.Milliseconds()),
		MinComparisonWait:  api.Millis(c.MinComparisonWait.Milliseconds()),
		MaxSuspectsPercent: c.LossMaxSuspects, SuspectNone: c.LossWitnesses == 0, ReplaceStalled: c.ReplaceStalled,
		DistrustFor:        api.Millis(c.LossDistrust.Milliseconds()),
		RebalancePerSecond: c.RebalancePerSecond,
		ReadLogStarts:      c.LeaderLogSampleInterval > 0,
		NoSamples:          c.LeaderLogSampleInterval == 0,
		AskSuccessors:      true,
		SettledAfter:       api.Millis(c.SettledAfter(s.Cluster).Milliseconds()),
	}, s.Cluster)
}

func recoveryPolicy(c *config.Config) unclean.Policy {
	p := unclean.Policy{Default: unclean.Strategy(c.UncleanRecovery), WaitMS: c.UncleanRecoveryWait.Milliseconds()}
	for _, t := range c.UncleanRecoveryTopics {
		p.Topics = append(p.Topics, unclean.Rule{Topic: t.Topic, Strategy: unclean.Strategy(t.Strategy)})
	}
	return p
}
