package config

import (
	"math"
	"slices"
	"time"
)

// This file lists the cluster-wide settings. Their values in Baton's files go into Config.files, which only Config.Cluster reads.

func permission(s *spec) { s.permission = true }
func essential(s *spec)  { s.essential = true }

func clusterSpecs() []spec {
	ofNewTopics := slices.Concat(logSpecs(), internalTopicSpecs())
	for i := range ofNewTopics {
		ofNewTopics[i].mayDiffer = true
	}
	all := slices.Concat(controllerSpecs(), ofNewTopics)
	for i := range all {
		all[i].clusterWide, all[i].reload = true, true
	}
	return all
}

func controllerSpecs() []spec {
	return []spec{
		boolean(UncleanKey, "false", "Whether a replica that is not in the ISR can become leader as a last resort. This can lose data.",
			func(c *Config) *bool { return &c.files.UncleanLeaderElection }, permission, essential),
		boolean("auto.leader.rebalance.enable", "true", "Whether Baton runs preferred leader elections automatically.",
			func(c *Config) *bool { return &c.files.AutoLeaderRebalance }, permission, essential),
		seconds("leader.imbalance.check.interval.seconds", "300", "How often to check for leader imbalance, in seconds.",
			func(c *Config) *time.Duration { return &c.files.ImbalanceCheckInterval }),
		integer("leader.imbalance.per.broker.percentage", "10", 0, math.MaxInt32, "Leader imbalance allowed per broker, in percent: of the "+
			"partitions that have the broker as preferred leader, the share with another leader. Above it, Baton runs preferred leader elections.",
			func(c *Config) *int { return &c.files.ImbalancePercentage }),
		integer("num.partitions", "1", 1, math.MaxInt32, "Default number of partitions of a new topic.",
			func(c *Config) *int { return &c.files.NumPartitions }, essential),
		integer("default.replication.factor", "1", 1, math.MaxInt16, "Default replication factor of a new topic.",
			func(c *Config) *int { return &c.files.DefaultReplicationFactor }, essential),
		integer(MinISRKey, "1", 1, math.MaxInt32,
			"Minimum number of in-sync replicas for writes with acks=all; the default for topics without a value of their own.",
			func(c *Config) *int { return &c.files.MinInsyncReplicas }, essential),
		boolean("auto.create.topics.enable", "true", "Whether a Metadata request for an unknown topic creates the topic.",
			func(c *Config) *bool { return &c.files.AutoCreateTopics }, permission, essential),
		boolean("delete.topic.enable", "true", "Whether clients can delete topics.",
			func(c *Config) *bool { return &c.files.DeleteTopic }, permission, essential),
		integer("controller.quota.window.num", "11", 1, math.MaxInt32,
			"Number of samples that a controller_mutation_rate quota is measured over. More samples allow larger bursts.",
			func(c *Config) *int { return &c.files.QuotaWindows }),
		seconds("controller.quota.window.size.seconds", "1", "Time span of each sample of a controller_mutation_rate quota, in seconds.",
			func(c *Config) *time.Duration { return &c.files.QuotaWindowSize }),
		build("delegation.token.expiry.check.interval.ms", "3600000", "How often to remove expired delegation tokens, in ms.",
			func(c *Config) *time.Duration { return &c.files.TokenExpiryCheck }, parseLongMillis, formatMillis),
		boolean("remote.log.storage.system.enable", "false",
			"Whether the brokers have tiered storage. If not, Baton rejects topics with remote.storage.enable=true.",
			func(c *Config) *bool { return &c.files.TieredStorage }),
	}
}

// logSpecs are the brokers' defaults for topic configurations. Baton validates a new topic with them where it sets no value of its own.
func logSpecs() []spec {
	const brokerDefault = "Broker default used to validate new topics: "
	return []spec{
		long("log.retention.ms", "", math.MinInt64, brokerDefault+"retention time, in ms. Default: log.retention.minutes.",
			func(c *Config) *string { return &c.files.log.retentionMillis }),
		long("log.retention.minutes", "", math.MinInt32, brokerDefault+"retention time, in minutes. Default: log.retention.hours.",
			func(c *Config) *string { return &c.files.log.retentionMinutes }),
		long("log.retention.hours", "168", math.MinInt32, brokerDefault+"retention time, in hours.",
			func(c *Config) *string { return &c.files.log.retentionHours }),
		long("log.retention.bytes", "-1", math.MinInt64, brokerDefault+"maximum size of a partition, in bytes. -1: no limit.",
			func(c *Config) *string { return &c.files.log.retentionBytes }),
		long("log.local.retention.ms", "-2", -2,
			brokerDefault+"retention time on local disks with tiered storage, in ms. -2: the same as log.retention.ms.",
			func(c *Config) *string { return &c.files.log.localRetentionMillis }),
		long("log.local.retention.bytes", "-2", -2,
			brokerDefault+"maximum size of a partition on local disks with tiered storage, in bytes. -2: the same as log.retention.bytes.",
			func(c *Config) *string { return &c.files.log.localRetentionBytes }),
		word("log.cleanup.policy", "delete", brokerDefault+"cleanup policy, delete, compact or both. If the brokers differ, compact counts.",
			func(c *Config) *string { return &c.files.log.cleanupPolicy }, parseCleanupPolicy),
		long("log.cleaner.min.compaction.lag.ms", "0", math.MinInt64, brokerDefault+"minimum time that a record remains uncompacted, in ms.",
			func(c *Config) *string { return &c.files.log.minCompactionLag }),
		long("log.cleaner.max.compaction.lag.ms", "9223372036854775807", 1,
			brokerDefault+"maximum time that a record remains ineligible for compaction, in ms.",
			func(c *Config) *string { return &c.files.log.maxCompactionLag }),
	}
}

func internalTopicSpecs() []spec {
	const offsets, transactions = " of __consumer_offsets, used when it is created.", " of __transaction_state, used when it is created."
	return []spec{
		integer("offsets.topic.num.partitions", "50", 1, math.MaxInt32, "Number of partitions"+offsets,
			func(c *Config) *int { return &c.files.OffsetsTopic.Partitions }),
		integer("offsets.topic.replication.factor", "3", 1, math.MaxInt16, "Replication factor"+offsets,
			func(c *Config) *int { return &c.files.OffsetsTopic.ReplicationFactor }),
		integer("offsets.topic.segment.bytes", "104857600", 1, math.MaxInt32, "segment.bytes"+offsets,
			func(c *Config) *int { return &c.files.OffsetsTopic.SegmentBytes }),
		integer("transaction.state.log.num.partitions", "50", 1, math.MaxInt32, "Number of partitions"+transactions,
			func(c *Config) *int { return &c.files.TransactionTopic.Partitions }),
		integer("transaction.state.log.replication.factor", "3", 1, math.MaxInt16, "Replication factor"+transactions,
			func(c *Config) *int { return &c.files.TransactionTopic.ReplicationFactor }),
		integer("transaction.state.log.min.isr", "2", 1, math.MaxInt32, MinISRKey+transactions,
			func(c *Config) *int { return &c.files.TransactionMinISR }),
		integer("transaction.state.log.segment.bytes", "104857600", 1, math.MaxInt32, "segment.bytes"+transactions,
			func(c *Config) *int { return &c.files.TransactionTopic.SegmentBytes }),
	}
}
