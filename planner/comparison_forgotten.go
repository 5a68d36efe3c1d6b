package planner

import (
	"slices"

	"baton/cluster"
	"baton/isr"
	"baton/partition"
)

// If an operator has forgotten all in-sync replicas of a partition, one of the others has to lead. The operator has given up only the
// records that no other replica has. So this election compares logs and waits for offline replicas like every other one after an outage.

// replacesForgotten reports whether a partition needs such an election.
func (lc *logComparisons) replacesForgotten(id partition.ID, p *cluster.Partition) bool {
	return p.State.Leader == isr.NoLeader && lc.m.forgottenBrokers.allowsUnclean(id, p)
}

// mayBeNextBest reports whether a replica may have the most records of those outside of the ISR. It does not if another replica has left
// the ISR well after it. Only the Baton that has seen this knows it, and that other replica must still have its log.
func (lc *logComparisons) mayBeNextBest(id partition.ID, p *cluster.Partition, b int32) bool {
	failed := func(b int32) bool { return slices.Contains(p.FailedDirBrokers(), b) }
	unusable := func(b int32) bool { return !p.State.ISR.Has(b) && (failed(b) || lc.m.image.Forgotten(b)) }
	shrunkAt, failedAt := Millis(p.ISRSince)*1000, lc.m.leaderless.leaderFailedAt(id)
	switch {
	case failed(b):
		return false
	case shrunkAt <= lc.m.claimedAt, len(p.State.ISR) > 1, slices.ContainsFunc(p.Assignment.Replicas, unusable), lc.m.brokerHistory.lossSeen():
		return true
	}
	return lc.m.brokerHistory.caughtUpUntil(p, b, failedAt) >= min(shrunkAt, failedAt)-sameCause
}
