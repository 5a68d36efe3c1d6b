package kernel

import (
	"fmt"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// Change is a partition state that is being written, with the decision for the journal.
type Change struct {
	api.Decision
	Slot              int32
	DecidedAt         api.Millis    // when it was decided
	RegistrationCount int64         // the image's RegistrationCount at the time of the decision
	Request           ChangeRequest // the request that it answers, or nil
	StrategySource    string        // the setting by which a measured replica becomes the leader, or empty
	// Missed: a newer version was read during the write.
	Missed  bool
	Skipped epoch.Leader // how many leader epochs it leaves out, to begin an era or because clients may have seen them
	Above   epoch.Leader // a leader epoch that records already have, although the state's is lower
	// MinVersion is the lowest version that the znode may have afterwards, 0 if the next one will do.
	MinVersion epoch.Partition
}

// ChangeRequest is a leader's request for another ISR, or a requested election. Only the area that has received it knows more of it.
type ChangeRequest interface {
	WriteClass() api.Class
}

// NewChange returns the change of a partition to a new state. It is not written yet. While the partition stays offline, the state keeps its
// evidence of lost records for the next Baton.
func (ctx *Context) NewChange(id partition.ID, p *cluster.Partition, why partition.Strategy, next isr.LeaderAndISR) *Change {
	c := ctx.DecisionRecord.newChange()
	c.Slot, c.RegistrationCount = p.Slot(), ctx.Image.RegistrationCount()
	c.ID, c.Strategy, c.From, c.To = id, why, p.State, partition.State{LeaderAndISR: next, ControllerEpoch: ctx.Fence.Epoch}
	if next.Leader == isr.NoLeader {
		c.To.Damaged, c.To.Committed = p.State.Damaged, p.State.Committed
	}
	return c
}

// MovesLeader reports whether the partition gets another leader.
func (c *Change) MovesLeader() bool {
	return c.To.Leader != c.From.Leader && c.To.Leader != isr.NoLeader
}

// Class returns the priority of the write. Changes that a failure or a shutdown forces go before planned ones, because clients wait for
// them. A requested change has the class of its request.
func (c *Change) Class() api.Class {
	if c.Request != nil {
		return c.Request.WriteClass()
	}
	switch c.Strategy {
	case partition.Shrink, partition.OfflineElection, partition.ControlledShutdown, partition.Unclean, partition.LogsCompared,
		partition.Leaderless, partition.Refence, partition.Stalled, partition.Doubted:
		return api.Offline
	case partition.Initial:
		return api.Topics
	}
	return api.Bulk
}

// VersionSince describes how the version of a state has changed since a candidate was chosen, empty if it has not.
func VersionSince(c *api.Candidate, p *cluster.Partition) string {
	if p.State.PartitionEpoch == c.PartitionEpoch {
		return ""
	}
	return fmt.Sprintf("its state has changed since %d was chosen: version %d then, %d now", c.ID, c.PartitionEpoch, p.State.PartitionEpoch)
}

// ChangedSince describes what has changed since a candidate was chosen for an unclean election: the version of the state, or the broker
// epochs of the live replicas. It is empty if nothing has. After any such change another replica may have the best log, so the choice no
// longer holds.
func (ctx *Context) ChangedSince(c *api.Candidate, p *cluster.Partition) string {
	if why := VersionSince(c, p); why != "" {
		return why
	}
	for _, id := range p.VisibleAssignment().Replicas {
		was, live := c.Live[id], ctx.Image.EligibleForISR(p, id)
		switch {
		case live && was == 0:
			return fmt.Sprintf("replica %d has become live since %d was chosen", id, c.ID)
		case live && was != ctx.Image.Broker(id).Epoch:
			return fmt.Sprintf("replica %d has restarted since %d was chosen", id, c.ID)
		case !live && was != 0:
			return fmt.Sprintf("replica %d is no longer live, and was when %d was chosen", id, c.ID)
		}
	}
	return ""
}

// NextState is the state that a partition should have. If it is not settled, the decision has to wait.
type NextState struct {
	Skip        epoch.Leader // see Change.Skipped
	Next        isr.LeaderAndISR
	Why         partition.Strategy // the strategy that leads to Next; Keep if the state stays as it is
	Lost        bool               // the ISR has lost records
	Damaged     isr.Set            // if it is not empty, it replaces partition.State.Damaged
	Settled     bool
	UncleanRule string        // whether a replica outside the ISR may lead, and which setting says so
	Request     ChangeRequest // the requested election that it belongs to, or nil
	Above       epoch.Leader  // records have this leader epoch, although the state's is lower
	LostVersion bool          // a running broker knows a version of the znode that ZooKeeper has lost
}
