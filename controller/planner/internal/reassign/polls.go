package reassign

import (
	"slices"

	"baton/cluster"
	"baton/partition"
)

// Below inter-broker protocol 2.7-IV2, leaders write the ISR to ZooKeeper themselves, and their notification follows 5 to 60 s later.
// Kafka's controller watches the states of partitions that are being reassigned. Baton reads them in each tick, as long as a replica is
// expected to join the ISR.

// maxPolled limits the states that are read in one tick. More partitions take turns.
const maxPolled = 250

// isrPolls is the partitions whose states are read next, in order. The result has a partition decided, which queues it again if it still
// waits.
type isrPolls struct {
	queue  []partition.ID
	queued map[partition.ID]bool
}

// pollIfCopying queues a partition if its reassignment waits until the leader writes an online replica into the ISR.
func (rs *Reassignments) pollIfCopying(id partition.ID, p *cluster.Partition) {
	if !rs.env.Settings.LeadersWriteISR || !p.Assignment.Reassigning() || rs.polls.queued[id] || !rs.env.Image.HasLeader(p) {
		return
	}
	copies := func(b int32) bool { return !p.State.ISR.Has(b) && rs.env.Image.EligibleForISR(p, b) }
	if slices.ContainsFunc(p.Assignment.TargetReplicas(), copies) {
		if rs.polls.queued == nil {
			rs.polls.queued = map[partition.ID]bool{}
		}
		rs.polls.queue, rs.polls.queued[id] = append(rs.polls.queue, id), true
	}
}

// pollISRs reads the states of the partitions whose turn it is. A partition whose state is being read already is decided after that read.
func (rs *Reassignments) pollISRs() {
	var due []partition.ID
	n := min(len(rs.polls.queue), maxPolled)
	ending := rs.endingPartitions()
	for _, id := range rs.polls.queue[:n] {
		delete(rs.polls.queued, id)
		if p := rs.env.Image.Partition(id); p != nil && p.Known && p.Assignment.Reassigning() && !rs.env.StateReads.Reading(id) && !ending[id] {
			due = append(due, id)
		}
	}
	rs.polls.queue = rs.polls.queue[n:]
	if len(rs.polls.queue) == 0 {
		rs.polls = isrPolls{}
	}
	rs.env.StateReads.ReadStates(due)
}

// endingPartitions returns the partitions whose reassignments a job is about to end. That waits for open reads, so they are not polled.
func (rs *Reassignments) endingPartitions() map[partition.ID]bool {
	ending := map[partition.ID]bool{}
	for it := range rs.earlyEnds {
		ending[it.ID] = true
	}
	return ending
}
