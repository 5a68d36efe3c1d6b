package logs

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/partition"
)

// After ZooKeeper was restored from a backup, the ISR of an offline partition says nothing about who has its records. Any replica may have
// led since the backup, and a member of the ISR may be behind although it has kept running.

// Contradicted notes that brokers know a later state of a partition than ZooKeeper. newest is their highest leader epoch.
func (lc *LogComparisons) Contradicted(id partition.ID, p *cluster.Partition, newest epoch.Leader) {
	c := lc.comparisonOf(id)
	*c = newComparison(p)
	c.contradicted, c.origin, c.lostVersion, c.newest = true, lostStates, true, newest
}

// IsContradicted reports whether a partition has to lose its leader because brokers know a later state than ZooKeeper.
func (lc *LogComparisons) IsContradicted(id partition.ID) bool {
	c := lc.work.Of(id).comparison
	return c != nil && c.contradicted
}

// isrIsOutdated reports whether the ISR of a partition may be from a backup.
func (lc *LogComparisons) isrIsOutdated(id partition.ID, p *cluster.Partition) bool {
	c := lc.work.Of(id).comparison
	return c != nil && c.origin == lostStates || lc.env.UnknownLogs.IsOutdated(p)
}

// wasSentLostEpoch reports whether a replica of an offline partition was sent a leader epoch that ZooKeeper has lost. No broker takes the
// epoch of a state without a leader.
func wasSentLostEpoch(p *cluster.Partition, got *api.MeasuredLog) bool {
	return got.WasSent && got.Sent >= p.State.LeaderEpoch
}

// newestEpoch returns the highest leader epoch that an answer shows. A replica that has restarted only knows those of its records.
func newestEpoch(got *api.MeasuredLog) epoch.Leader {
	if got.Log == nil {
		return max(got.Sent, got.Newer)
	}
	return max(got.Sent, epoch.Leader(got.Log.Last.Min))
}

// origin is where the leader epochs of an offline partition's replica come from.
type origin uint8

const (
	storedStates origin = iota // ZooKeeper knows them
	// unknownTopic: without topic ids, a replica outside the ISR may have them from a deleted topic of the same name. So its high watermark
	// proves nothing, and its log leads only if it has what the other replicas know to be committed.
	unknownTopic
	lostStates // ZooKeeper has lost them in a restore
)

// originOf returns where the leader epochs in an answer come from. One that ZooKeeper does not know shows a restore, unless it can be from
// a deleted topic, whose log must not win.
func (lc *LogComparisons) originOf(p *cluster.Partition, got *api.MeasuredLog) origin {
	switch isNewer := got.Newer > 0 || got.Log != nil && got.Log.ShowsRestore(int32(p.State.LeaderEpoch)); {
	case !isNewer && !wasSentLostEpoch(p, got):
		return storedStates
	case lc.env.Image.Topic(got.ID.Topic).ID.IsZero() && !p.State.WasInSync(got.Broker) && !lc.isrIsOutdated(got.ID, p):
		return unknownTopic
	}
	return lostStates
}
