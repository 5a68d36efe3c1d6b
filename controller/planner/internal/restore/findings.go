package restore

import (
	"math"
	"slices"

	"baton/cluster"
	"baton/cluster/unknownlogs"
	"baton/epoch"
	"baton/partition"
	"baton/partition/election"
)

// UnknownEpochs is how many leader epochs a state skips if those that brokers and clients have seen are unknown. That leaves room for four
// elections that have begun an era, and whose leaders have got no record.
const UnknownEpochs epoch.Leader = 5 * election.EraLength

// Clients ignore a leader epoch below one that they have seen, and no disk shows the epochs without records. Skipping UnknownEpochs is not
// enough after a restore, because the same backup may be restored again. But each restore raises the controller epoch by the seconds since
// its backup, so a leader epoch that is a multiple of that is higher each time.
const (
	epochsPerControllerEpoch = 1000
	// maxSkippedTo leaves half of the leader epochs for the future. A controller epoch gets there with backups that are twelve days old.
	maxSkippedTo = math.MaxInt32 / 2
	// lowestFloor is the floor after the smallest jump of the controller epoch. That does not jump while a broker has the role.
	lowestFloor = 1000 * epochsPerControllerEpoch
	// nearFloor is how far from the floor a leader epoch can be that has just skipped to it.
	nearFloor = 100 * epochsPerControllerEpoch
	maxClaims = 500 // while /baton/restored exists
)

// Findings is what a restore and the adoptions of logs mean for the other areas, which ask it as kernel.UnknownLogs. Restore.review derives
// it from the lists of logs. It outlasts the end of a restore, because logs can be adopted at any time.
type Findings struct {
	base
	// restored: /baton/restored exists.
	restored bool
	// logs has the unknown logs that brokers have listed, by topic and partition.
	logs map[string]map[int32][]unknownlogs.Log
	// oldOrders has the topics with a deletion or a reassignment from a backup, which wait for an operator.
	oldOrders map[string]bool
	// awaitsLists: brokers are awaited that have not listed their logs.
	awaitsLists bool
	// outdated has the offline partitions whose ISR says nothing about the processes of its members, and whose leader epoch may have been
	// higher. Those in waited have had their wait for offline brokers.
	outdated, waited cluster.Slots
	// oldISRs has the partitions whose ISR is from the backup or from an adoption. outdated may have others, which have only been held.
	oldISRs cluster.Slots
}

func (fi *Findings) Reset(env *Env) { *fi = Findings{base: base{env: env}} }

func (fi *Findings) ForgetPartition(_ partition.ID, p *cluster.Partition) { fi.Elected(p) }

// Elected ends the doubts about a partition's state, because ZooKeeper has one with a leader.
func (fi *Findings) Elected(p *cluster.Partition) {
	fi.outdated.Remove(p.Slot())
	fi.waited.Remove(p.Slot())
	fi.oldISRs.Remove(p.Slot())
}

// MayHaveLeftISR reports whether the members of an offline partition's ISR may have been out of sync when it last had a leader.
func (fi *Findings) MayHaveLeftISR(p *cluster.Partition) bool {
	return fi.outdated.Has(p.Slot()) && fi.oldISRs.Has(p.Slot())
}

// Above returns a leader epoch that neither a broker nor a client has seen, if newest is the highest one that is known.
func (fi *Findings) Above(newest epoch.Leader) epoch.Leader {
	return max(fi.SkipEpochs(newest), epoch.Leader(min(fi.epochFloor(), maxSkippedTo)))
}

// SkipEpochs returns a leader epoch above those that can have followed newest unseen. A partition makes only one long skip for a restore.
// Further ones, as in an adoption, would take it above the floor of a restore that follows within minutes.
func (fi *Findings) SkipEpochs(newest epoch.Leader) epoch.Leader {
	step := int64(UnknownEpochs)
	if toFloor := fi.epochFloor() - int64(newest); fi.restored && fi.epochFloor() >= lowestFloor && max(toFloor, -toFloor) < nearFloor {
		step = epochsPerControllerEpoch // the floor of the next restore gains that in a second
	} else if fi.restored { // several steps would go beyond the floor
		step = max(step, min(fi.epochFloor(), maxSkippedTo)-int64(newest))
	}
	return epoch.Leader(min(int64(newest)+step, math.MaxInt32-1))
}

// epochFloor returns the leader epoch above which partitions continue after a restore.
func (fi *Findings) epochFloor() int64 {
	return int64(fi.env.Fence.Epoch) * epochsPerControllerEpoch
}

// hasSkipped reports whether a partition has had a leader since the restore, by its leader epoch. Each claim since then has raised the
// controller epoch by one, and each restore raises it by a thousand.
func (fi *Findings) hasSkipped(p *cluster.Partition) bool {
	return p.State.LeaderEpoch >= max(UnknownEpochs, fi.Above(0)-maxClaims*epochsPerControllerEpoch)
}

// Has reports whether a broker's log of a partition is known to be no replica of it. No removal or reassignment may touch such a log.
func (fi *Findings) Has(broker int32, id partition.ID) bool {
	return fi.Rejects(broker, id) ||
		slices.ContainsFunc(fi.logs[id.Topic][id.Number], func(l unknownlogs.Log) bool { return l.Broker == broker && !l.Reason.IsOrder() })
}

// ForbidDeletion reports whether the deletion of a topic could delete a log that it was not meant for.
func (fi *Findings) ForbidDeletion(topic string) bool {
	return fi.awaitsLists || fi.oldOrders[topic] || len(fi.logs[topic]) > 0
}

// IsRestored reports whether /baton/restored exists.
func (fi *Findings) IsRestored() bool { return fi.restored }

// Rejects reports whether a broker has a log of a partition with another topic id.
func (fi *Findings) Rejects(broker int32, id partition.ID) bool {
	return fi.env.TopicIDConflicts.Rejects(broker, id)
}

// HasOldOrder reports whether a topic has a deletion or a reassignment from a backup, which waits for an operator.
func (fi *Findings) HasOldOrder(topic string) bool { return fi.oldOrders[topic] }

// IsOutdated reports whether brokers and clients may know later states of an offline partition than ZooKeeper.
func (fi *Findings) IsOutdated(p *cluster.Partition) bool { return fi.outdated.Has(p.Slot()) }

// HasWaited reports whether an offline partition has had its wait for offline brokers, so that its election must not wait again.
func (fi *Findings) HasWaited(p *cluster.Partition) bool { return fi.waited.Has(p.Slot()) }
