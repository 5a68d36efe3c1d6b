package judge

import (
	"math"
	"time"

	"baton/testbed/judge/exemption"
)

// Kafka's controller elects a registered in-sync replica at once. Baton may wait longer only at a price that the manual names, and must
// not stop waiting sooner than the manual promises.

// Limits are log.comparison.min.wait.ms and log.comparison.wait.ms.
type Limits struct{ Short, Long time.Duration }

const (
	// Endless is a wait for an operator.
	Endless time.Duration = math.MaxInt64
	// fewLogsWait is the shortest wait while too few logs are online to show a loss, whatever Limits.Short is.
	fewLogsWait = time.Minute
)

// Outage is the truth about a partition that has no leader, although an in-sync replica is online. What Baton believes plays no part.
type Outage struct {
	Stayed       bool // an in-sync replica has been online since it was in sync
	ManyOnline   bool // at least two in-sync replicas are online, and at least min.insync.replicas
	Incomplete   bool // no online in-sync replica has all acknowledged records
	Marked       bool // the state says that all in-sync replicas have lost records
	Blank        bool // the online in-sync replicas are on brokers without any record
	MayHaveMoved bool // several replicas were in sync, none of them has a log, and another broker has not listed its logs
	Restored     bool // the state comes from a backup, so any replica may have led since

	Offline       bool // a replica is offline
	Silent        bool // a replica is offline, or does not answer
	MayHaveMore   bool // an offline replica was in sync until shortly before the leader failed
	Starting      bool // such a replica has registered again, and is opening its logs
	LongerLogSeen bool // an offline replica has the longest log, and Baton could have measured it

	Unsampled      bool // no Baton has sampled the leader until the outage
	ClusterHasLoss bool // some log in the cluster has lost records
	LossIsVisible  bool // a sample or an empty disk shows that the online in-sync replicas have
	Unclean        bool // the topic or an operator allows an unclean election
}

// Longest returns how long the partition may wait at most, and the row that allows that. The row is nil if it may not wait at all.
func (l Limits) Longest(o Outage) (time.Duration, *exemption.Row) {
	switch {
	case o.Incomplete && o.Marked:
		return Endless, exemption.NoCompleteLog
	case o.Incomplete && o.Silent:
		return l.Long, exemption.LongWait
	case o.Restored && o.Silent && o.Stayed: // a broker that registers meanwhile gets the time again
		return 2 * fewLogsWait, exemption.UnknownLog
	case o.Restored && o.Silent:
		return l.Long, exemption.UnknownLog
	case o.Stayed:
		return 0, nil
	case o.Blank && o.Offline: // any offline replica may have more than a new disk
		return l.Long, exemption.BlankBrokers
	case o.MayHaveMoved:
		return l.Long, exemption.MayHaveMoved
	case o.LongerLogSeen:
		return l.Long, exemption.LongerLog
	case o.Starting:
		return l.Long, exemption.LateBroker
	case !o.MayHaveMore:
		return 0, nil
	case o.ClusterHasLoss, o.Unsampled:
		return l.Long, exemption.LongWait
	case o.ManyOnline && l.Short == 0:
		return 0, nil
	}
	return max(l.Short, fewLogsWait), exemption.ShortWait
}

// Shortest returns how long the partition has to wait at least.
func (l Limits) Shortest(o Outage) time.Duration {
	switch {
	case o.Unclean || !o.MayHaveMore:
		return 0
	case o.LossIsVisible, o.Unsampled:
		return l.Long
	}
	return l.Short
}

// PassOver returns the row that lets an election go on without the records of offline replicas after some time, nil if it has to wait. As
// long as no log has lost records, each in-sync replica has them all, and no wait excuses a loss.
func (l Limits) PassOver(o Outage, waited time.Duration) *exemption.Row {
	switch {
	case o.Unclean:
		return exemption.UncleanAllowed
	case o.ClusterHasLoss && waited >= l.Shortest(o):
		return exemption.WaitEnded
	}
	return nil
}

// requestsAfterAFailure is how many control requests a broker may need until it knows of a failure. Kafka's controller sends one for the
// new leaders and one for the smaller ISRs. A third one is for a second failure, and the broker may be busy with an earlier one.
const requestsAfterAFailure = 4

// Slowness returns how long writes may stop because one of some brokers is slow, after a failure at a time. That is the time of a few
// requests, however many partitions the broker has. busy is the time of all requests since then.
func (r *Record) Slowness(brokers []int32, since time.Time) (allowed, busy time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, broker := range brokers {
		requests, total := 0, time.Duration(0)
		for _, d := range r.delays[broker] {
			if !d.until.After(since) {
				continue
			}
			total += min(d.until.Sub(d.from), d.until.Sub(since))
			if requests++; requests <= requestsAfterAFailure {
				allowed = max(allowed, total)
			}
		}
		busy = max(busy, total)
	}
	return allowed, busy
}
