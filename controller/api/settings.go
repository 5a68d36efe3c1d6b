package api

import (
	"baton/cluster/topicsettings"
	"baton/epoch"
	"baton/partition/unclean"
)

// Settings are the settings that decisions depend on.
type Settings struct {
	// UncleanElection and MinISR apply where neither a topic nor the cluster's dynamic default has a value; see Unclean and MinInsync.
	UncleanElection bool  // unclean.leader.election.enable
	MinISR          int32 // min.insync.replicas
	// UncleanFixed and MinISRFixed: that default changes nothing, because single brokers or Baton's file decide. OwnMinISR is the highest
	// dynamic value of a single broker, 0 if there is none.
	UncleanFixed, MinISRFixed bool
	OwnMinISR                 int32
	// Answers says from which brokers the cluster-wide settings are. nil: nothing waits for them. A running Baton always sets it.
	Answers *Answers

	Partitions      int32                   // num.partitions
	Factor          int16                   // default.replication.factor
	DeleteTopics    bool                    // delete.topic.enable
	Inherited       topicsettings.Inherited // the brokers' settings that topics inherit
	TopicIDs        bool                    // inter-broker protocol >= 2.8-IV0
	ReusesOldLogs   bool                    // inter-broker protocol 2.8: a broker may use a deleted topic's log in spite of its id
	LeaderRecovery  bool                    // inter-broker protocol >= 3.2-IV0
	LeadersWriteISR bool                    // inter-broker protocol < 2.7-IV2: for seconds, ZooKeeper may have a newer ISR than the image
	FeatureVersion  int32                   // the version of /feature: 1 from inter-broker protocol 2.7-IV0, 2 from 3.3-IV0; 0: not written
	MaxPerRequest   int                     // partitions in one LeaderAndIsr or UpdateMetadata; 0 = no limit
	MaxRequestBytes int                     // limits the first UpdateMetadata and LeaderAndIsr after a registration; 0 = no limit
	MaxDecided      int                     // partitions decided in one step; 0 = a default
	MaxUnderWay     int                     // state writes in flight before no more partitions are decided; 0 = a default
	RetryAfter      Millis
	ToldWait        Millis // how long calls such as CreateTopics and ElectLeaders wait for silent brokers

	// MaxSuspectsPercent is broker.loss.max.suspects.percent. DistrustFor is broker.loss.distrust.ms.
	MaxSuspectsPercent int
	DistrustFor        Millis
	// SuspectNone: broker.loss.witnesses is 0. The notes say which brokers would have been suspected.
	SuspectNone bool
	// ReplaceStalled is broker.stall.replace.enable.
	ReplaceStalled bool

	QuotaWindow Millis // controller.quota.window.num × controller.quota.window.size.seconds: the time whose unused quota may be saved up

	// LogComparisonWait is how long a partition waits for offline replicas that may have more records, before it elects a replica whose broker
	// has restarted. 0: the first in-sync replica that is online is elected, without a comparison of logs.
	LogComparisonWait Millis
	// MinComparisonWait is how long a partition waits for offline replicas if no log shows that records are lost.
	MinComparisonWait Millis
	// NoSamples: leader.log.sample.interval.ms is 0, so the lack of a sample is no sign of a power failure.
	NoSamples bool

	Recovery unclean.Policy // unclean.recovery.strategy, and its exceptions for topics
	// MeasureReturned is the time for comparing the log of a replica that was in sync before an unclean election, when its broker is online
	// again. The broker is sent the partition's leader afterwards. 0: it is sent the leader at once.
	MeasureReturned Millis

	// ReadLogStarts: the starts of logs are compared, so elections that can wait do; see kernel/log_starts.go.
	ReadLogStarts bool
	// AskSuccessors: elections that can wait ask the new leader first; see kernel/successors.go. A running Baton always sets it.
	AskSuccessors bool

	AutoRebalance    bool   // auto.leader.rebalance.enable
	RebalanceEvery   Millis // leader.imbalance.check.interval.seconds
	RebalancePercent int    // leader.imbalance.per.broker.percentage
	// RebalancePerSecond is leader.rebalance.partitions.per.second: how many preferred leaders the auto leader rebalance elects per second, 0:
	// no limit.
	RebalancePerSecond int
	// SettledAfter is leader.rebalance.settled.ms; see elections/rebalance_pace.go. 0: brokers get their leaders back as soon as they are in
	// sync.
	SettledAfter Millis
}

// Answers describes the brokers' answers to requests for their settings.
type Answers struct {
	// Epochs has the registration in which each broker has answered last. A later one may have other settings.
	Epochs map[int32]epoch.Broker
	// LowestMinISR is the lowest min.insync.replicas of any broker, 0 if it is unknown. Only that many copies of a record are certain.
	LowestMinISR int32
	// OwnUnclean has the brokers that allow unclean elections by a dynamic value of their own, each with the value of its file.
	OwnUnclean map[int32]bool
}

// Unclean returns unclean.leader.election.enable for a topic without a value of its own. dynamic is the cluster's default, or nil.
func (s *Settings) Unclean(dynamic *bool) bool {
	if dynamic == nil || s.UncleanFixed {
		return s.UncleanElection
	}
	return *dynamic
}

// MinInsync is Unclean for min.insync.replicas.
func (s *Settings) MinInsync(dynamic *int32) int32 {
	if dynamic == nil || s.MinISRFixed {
		return s.MinISR
	}
	return max(*dynamic, s.OwnMinISR)
}

// SettingsChanged replaces the settings after a reload, or after an answer of a broker.
type SettingsChanged struct{ Settings Settings }

func (SettingsChanged) event() {}

// ChecksTopicIDs reports whether each broker rejects a partition whose log has another topic id.
func (s *Settings) ChecksTopicIDs() bool { return s.TopicIDs && !s.ReusesOldLogs }
