package snapshot

import (
	"slices"
	"time"

	"baton/controller/api"
	"baton/partition/unclean"
)

// FromStaticTopic is a setting for single topics in the Baton's configuration file.
const FromStaticTopic Origin = "static, for the topic"

// TopicStrategy is the strategy of a topic, or of all topics that match a pattern.
type TopicStrategy struct {
	Topic    string `json:"topic"`    // a name, or a pattern with *
	Strategy string `json:"strategy"` // unclean.recovery.strategy for it
}

// Rescue is the state of the recovery of an offline partition.
type Rescue struct {
	// When Baton stops waiting for in-sync replicas; absent if it does not wait.
	Until time.Time `json:"waitsUntil,omitzero"`
	// Logs of the online replicas; empty if they have not been measured yet.
	Measured []MeasuredReplica `json:"measured,omitempty"`
	At       time.Time         `json:"measuredAt,omitzero"` // when they were measured last
	Why      string            `json:"why,omitempty"`       // why no leader has been elected yet
	// All in-sync replicas have restarted, so the replicas' logs are compared before the election.
	Comparing bool `json:"comparing,omitempty"`
	// Some log in the cluster has lost records, so the election waits for log.comparison.wait.ms.
	AfterLoss bool `json:"afterLoss,omitempty"`
	// No Baton has a sample from before the outage, which also makes the wait the long one.
	WithoutSample bool `json:"withoutSample,omitempty"`
	// Nothing shows that an online replica has all records, which also makes the wait the long one.
	MayLackRecords bool `json:"mayLackRecords,omitempty"`
}

// MeasuredReplica is the log of an online replica, or why it could not be measured.
type MeasuredReplica struct {
	Broker   int32  `json:"broker"`           // its id
	Silent   string `json:"silent,omitempty"` // why its log could not be measured
	Start    int64  `json:"logStart"`         // offset of the first record
	End      int64  `json:"logEnd"`           // offset after the last record
	EpochMin int32  `json:"lastEpochMin"`     // the lowest leader epoch that the last record can have
	EpochMax int32  `json:"lastEpochMax"`     // the highest leader epoch that the last record can have
}

// AwaitsInSyncLog reports whether the election of a partition waits for an online in-sync replica whose log is not measured.
// Nothing that is done about an offline broker ends that wait.
func (d *Document) AwaitsInSyncLog(p *Partition) bool {
	return p.Rescue != nil && p.Rescue.Comparing && slices.ContainsFunc(p.ISR, func(id int32) bool {
		measured := slices.ContainsFunc(p.Rescue.Measured, func(m MeasuredReplica) bool { return m.Broker == id && m.Silent == "" })
		return d.Broker(id) != nil && !slices.Contains(p.FailedDirs, id) && !measured
	})
}

// setPolicy sets the recovery strategies, if there are any besides Kafka's own behaviour.
func (s *Static) setPolicy(p unclean.Policy) {
	if p.Default != "" && p.Default != unclean.None {
		s.Recovery, s.RecoveryWaitMS = string(p.Default), p.WaitMS
	}
	for _, r := range p.Topics {
		s.RecoveryTopics, s.RecoveryWaitMS = append(s.RecoveryTopics, TopicStrategy{r.Topic, string(r.Strategy)}), p.WaitMS
	}
}

// policy is the inverse of setPolicy.
func (s *Static) policy() unclean.Policy {
	p := unclean.Policy{Default: unclean.Strategy(s.Recovery), WaitMS: s.RecoveryWaitMS}
	for _, t := range s.RecoveryTopics {
		p.Topics = append(p.Topics, unclean.Rule{Topic: t.Topic, Strategy: unclean.Strategy(t.Strategy)})
	}
	return p
}

// strategy returns the effective recovery strategy of a topic, as the planner determines it; nil if unclean.leader.election.enable applies.
// topicUnset: the topic's configuration was read and does not set unclean.leader.election.enable.
func (s *Static) strategy(topic string, topicUnset bool) *Setting[string] {
	strategy, rule := s.policy().StrategyFor(topic)
	switch {
	case strategy == unclean.None:
		return nil
	case rule != "":
		return &Setting[string]{Value: string(strategy), From: FromStaticTopic}
	case !topicUnset:
		return nil // the topic's own setting takes precedence over the cluster's strategy
	}
	return &Setting[string]{Value: string(strategy), From: FromStatic}
}

func makeRecovery(r api.RescueMemory, at func(api.Millis) time.Time) *Rescue {
	out := &Rescue{Why: r.Why, Comparing: r.Comparing, AfterLoss: r.AfterLoss, WithoutSample: r.WithoutSample,
		MayLackRecords: r.MayLackRecords}
	if r.Until > 0 {
		out.Until = at(r.Until)
	}
	if len(r.Live) > 0 {
		out.At = at(r.At)
	}
	for _, c := range r.Live {
		m := MeasuredReplica{Broker: c.ID, Silent: c.Silent}
		if c.Log != nil {
			m.Start, m.End, m.EpochMin, m.EpochMax = c.Log.Start, c.Log.End, c.Log.Last.Min, c.Log.Last.Max
		}
		out.Measured = append(out.Measured, m)
	}
	return out
}
