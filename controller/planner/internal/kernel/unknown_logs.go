package kernel

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/partition"
)

// UnknownLogs answers what all areas have to respect about logs that ZooKeeper does not account for. Package restore implements it. Each
// answer is no, unless ZooKeeper was restored from a backup, logs were adopted, or a broker rejects a topic's id.
type UnknownLogs interface {
	// IsRestored reports whether /baton/restored exists.
	IsRestored() bool
	// Has reports whether a broker's log of a partition is known to be no replica of it. No removal or reassignment may touch such a log.
	Has(broker int32, id partition.ID) bool
	// Rejects reports whether a broker has a log of a partition with another topic id.
	Rejects(broker int32, id partition.ID) bool
	// HasOldOrder reports whether a topic has a deletion or a reassignment from a backup, which waits for an operator.
	HasOldOrder(topic string) bool
	// ForbidDeletion reports whether the deletion of a topic could delete a log that it was not meant for.
	ForbidDeletion(topic string) bool
	// IsOutdated reports whether brokers and clients may know later states of an offline partition than ZooKeeper.
	IsOutdated(p *cluster.Partition) bool
	// MayHaveLeftISR reports whether the members of an offline partition's ISR may have been out of sync when it last had a leader.
	MayHaveLeftISR(p *cluster.Partition) bool
	// HasWaited reports whether an offline partition has had its wait for offline brokers, so that its election must not wait again.
	HasWaited(p *cluster.Partition) bool
}

// AskForLogs sends a broker DescribeLogDirs. It returns the Seq by which the caller recognizes its LogDirsRead.
func (ctx *Context) AskForLogs(b *cluster.Broker) uint64 {
	ctx.Seq++
	ctx.Plan.LogDirs = append(ctx.Plan.LogDirs, api.LogDirsRequest{Broker: *b, Seq: ctx.Seq})
	return ctx.Seq
}
