package config

import (
	"math"
	"time"
)

// Rebalance has Baton's own settings for the automatic preferred leader elections.
type Rebalance struct {
	RebalancePerSecond int           // leader.rebalance.partitions.per.second
	rebalanceSettled   time.Duration // see SettledAfter
}

const settledKey = "leader.rebalance.settled.ms"

// longestSettled is the default of leader.rebalance.settled.ms, unless leader imbalance is checked more often.
const longestSettled = time.Minute

func rebalanceSpecs() []spec {
	return []spec{
		integer("leader.rebalance.partitions.per.second", "0", 0, math.MaxInt32,
			"How many preferred leaders Baton elects automatically per second. "+
				"0: as many as the brokers bear, as in elections that clients or operators request.",
			func(c *Config) *int { return &c.RebalancePerSecond }, reload),
		build(settledKey, "", "How long a broker must have been registered before Baton returns leaders to it automatically, in ms. Its replicas must also be in sync again, "+
			"but after ten times this long Baton ignores those that are not. 0: leaders return at the next check. Default: leader.imbalance.check.interval.seconds, at most 60000.",
			func(c *Config) *time.Duration { return &c.rebalanceSettled }, parseMillisOrOff, formatMillis, reload),
	}
}

// SettledAfter returns leader.rebalance.settled.ms, whose default depends on the brokers.
func (c *Config) SettledAfter(cl *Cluster) time.Duration {
	if c.Given(settledKey) {
		return c.rebalanceSettled
	}
	return min(cl.ImbalanceCheckInterval, longestSettled)
}
