package kernel

import (
	"math"
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/model/unknown"
	"baton/partition"
)

// UnknownEpochs is how many leader epochs a state skips if those that brokers and clients have seen are unknown.
const UnknownEpochs epoch.Leader = 10_000

// Clients ignore a leader epoch below one that they have seen, and no disk shows the epochs without records. Skipping UnknownEpochs is not
// enough after a restore, because the same backup may be restored again. But each restore raises the controller epoch by the seconds since
// its backup, so a leader epoch that is a multiple of that is higher each time.
const (
	epochsPerControllerEpoch = 100
	// maxSkippedTo leaves half of the leader epochs for the future. A controller epoch gets there with backups that are four months old.
	maxSkippedTo = math.MaxInt32 / 2
	// lowestFloor is the floor after the smallest jump of the controller epoch. That does not jump while a broker has the role.
	lowestFloor = 1000 * epochsPerControllerEpoch
	maxClaims   = 500 // while /baton/restored exists
)

// UnknownLogs is what all areas have to respect about logs that ZooKeeper does not account for. Package topics fills it in, in restore.go
// and id_conflicts.go. It is empty unless ZooKeeper was restored, or a broker rejects a topic's id.
type UnknownLogs struct {
	base
	// Restored: /baton/restored exists.
	Restored bool
	// Found has the unknown logs that brokers have listed, by topic and partition.
	Found map[string]map[int32][]unknown.Log
	// Orders has the topics with a deletion or a reassignment from a backup, which wait for an operator.
	Orders map[string]bool
	// Incomplete: brokers are awaited that have not listed their logs.
	Incomplete bool
	// Outdated has the offline partitions whose ISR says nothing about the processes of its members, and whose leader epoch may have been
	// higher. Those in Waited have had their wait for offline brokers.
	Outdated, Waited cluster.Slots
	// OldISRs has the partitions whose ISR is from the backup or from an adoption. Outdated may have others, which have only been held.
	OldISRs cluster.Slots
	// Rejects reports whether a broker has a log of a partition with another topic id.
	Rejects func(broker int32, id partition.ID) bool
}

func (ul *UnknownLogs) Reset(ctx *Context) { *ul = UnknownLogs{base: base{ctx: ctx}} }

func (ul *UnknownLogs) ForgetPartition(_ partition.ID, p *cluster.Partition) { ul.Elected(p) }

// Elected is called when a partition has a leader.
func (ul *UnknownLogs) Elected(p *cluster.Partition) {
	ul.Outdated.Remove(p.Slot())
	ul.Waited.Remove(p.Slot())
	ul.OldISRs.Remove(p.Slot())
}

// MayHaveLeftISR reports whether the members of an offline partition's ISR may have been out of sync when it last had a leader.
func (ul *UnknownLogs) MayHaveLeftISR(p *cluster.Partition) bool {
	return ul.Outdated.Has(p.Slot()) && ul.OldISRs.Has(p.Slot())
}

// Above returns a leader epoch that neither a broker nor a client has seen, if newest is the highest one that is known.
func (ul *UnknownLogs) Above(newest epoch.Leader) epoch.Leader {
	return max(ul.Skip(newest), epoch.Leader(min(ul.epochFloor(), maxSkippedTo)))
}

// Skip returns a leader epoch above those that can have followed a known one unseen. A partition makes only one long skip for a restore.
// Further ones, as in an adoption, would take it above the floor of a restore that follows within minutes.
func (ul *UnknownLogs) Skip(known epoch.Leader) epoch.Leader {
	step := int64(UnknownEpochs)
	if toFloor := ul.epochFloor() - int64(known); ul.Restored && ul.epochFloor() >= lowestFloor && max(toFloor, -toFloor) < step {
		step = epochsPerControllerEpoch // the floor of the next restore gains that in a second
	}
	return epoch.Leader(min(int64(known)+step, math.MaxInt32-1))
}

// epochFloor returns the leader epoch above which partitions continue after a restore.
func (ul *UnknownLogs) epochFloor() int64 {
	return int64(ul.ctx.Fence.Epoch) * epochsPerControllerEpoch
}

// HasSkipped reports whether a partition has had a leader since the restore, by its leader epoch. Each claim since then has raised the
// controller epoch by one, and each restore raises it by a thousand.
func (ul *UnknownLogs) HasSkipped(p *cluster.Partition) bool {
	return p.State.LeaderEpoch >= max(UnknownEpochs, ul.Above(0)-maxClaims*epochsPerControllerEpoch)
}

// Has reports whether a broker's log of a partition is known to be no replica of it. No removal or reassignment may touch such a log.
func (ul *UnknownLogs) Has(broker int32, id partition.ID) bool {
	return ul.Rejects(broker, id) ||
		slices.ContainsFunc(ul.Found[id.Topic][id.Number], func(l unknown.Log) bool { return l.Broker == broker && !l.Reason.IsOrder() })
}

// ForbidDeletion reports whether the deletion of a topic could delete a log that it was not meant for.
func (ul *UnknownLogs) ForbidDeletion(topic string) bool {
	return ul.Incomplete || ul.Orders[topic] || len(ul.Found[topic]) > 0
}
