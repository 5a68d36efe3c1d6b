package logs

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/partition/election"
)

// An ISR proves nothing about a replica whose process has ended since it was in sync. A process that has just started knows no leader
// epoch, and no Baton sends one to a replica that may have restarted and still counts as in sync (outbox/restarted_replicas.go). So an
// in-sync replica has kept running if it answers the measurement with a leader epoch. Kafka's controller does not follow that rule, so a
// proof that the replica has lost records takes precedence.

// keptRunning reports whether a replica has all committed records, whatever the logs show. If ZooKeeper has lost states, its ISR says
// nothing. Then that holds for the leader of the newest epoch, which may acknowledge records at any moment.
func (lc *LogComparisons) keptRunning(p *cluster.Partition, c *comparison, b int32) bool {
	if c.origin == lostStates {
		return lc.leads(p, c, b)
	}
	found := lc.lastAnswer(p, c, b)
	return found != nil && found.knowsLeader && p.State.ISR.Has(b) &&
		!c.hasLostRecords(found) && !p.State.LostRecords && !p.State.DamagedReplicas().Has(b) && !lc.yieldsToAdoption(p, c, found)
}

// yieldsToAdoption reports whether a running replica never had a record, while another one has some, after a restore or an adoption. The
// empty one has only begun because the records were unknown, and must not make the other one truncate them.
func (lc *LogComparisons) yieldsToAdoption(p *cluster.Partition, c *comparison, l *comparedLog) bool {
	return l.Log != nil && l.Log.End == 0 && lc.env.UnknownLogs.IsOutdated(p) &&
		slices.ContainsFunc(c.logs, func(o comparedLog) bool { return o.Log != nil && !o.Log.IsEmpty() && o.Trust != election.OtherTopic })
}

// leads reports whether a replica says that it leads in the newest epoch that any replica has shown.
func (lc *LogComparisons) leads(p *cluster.Partition, c *comparison, b int32) bool {
	found := lc.lastAnswer(p, c, b)
	return found != nil && found.leadsIn == c.newest
}

// dropGrownLogs has the logs of running replicas measured again if another replica has failed or registered since they were asked for.
// That one may have been their leader, which has committed records with them until it ended. The brokers get new time to answer until the
// long wait is over. Offline replicas get none.
func (lc *LogComparisons) dropGrownLogs(p *cluster.Partition, c *comparison) {
	isOutdated := func(l comparedLog) bool {
		return l.mayFetch && lc.isOnline(p, l.ID) && !lc.keptRunning(p, c, l.ID) && slices.ContainsFunc(p.Assignment.Replicas,
			func(b int32) bool { return b != l.ID && l.askedAt < lc.lastChange(b) })
	}
	if slices.ContainsFunc(c.logs, isOutdated) {
		c.logs, c.since = slices.DeleteFunc(slices.Clone(c.logs), isOutdated), max(c.since, min(lc.env.Now, lc.longWaitEnd(c)))
	}
}

// lastChange returns when a broker has last registered or failed, 0 if that was before the claim.
func (lc *LogComparisons) lastChange(b int32) api.Millis {
	return max(lc.env.RegisteredAt[b], lc.env.OfflineBrokers[b].At, lc.env.Suspicions.SuspectedAt(b))
}
