package coresim

import (
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/jobrules"
)

// A controller can end after it has removed a replica, and before it has deleted the log or stored that order. Baton deletes no log
// without an order, so a later step to that broker waits for an operator.

type replicaLog struct {
	id     partition.ID
	broker int32
}

// noteOrphans is called at each claim. j may be nil.
func (j *jobs) noteOrphans() {
	if j == nil {
		return
	}
	clear(j.orphans)
	for _, b := range j.brokers {
		for id := range b.logs {
			t := j.zk.topics[id.Topic]
			isAssigned := t != nil && int(id.Number) < len(t.parts) && slices.Contains(t.parts[id.Number].Replicas, b.id)
			isStored := j.zk.history != nil &&
				slices.ContainsFunc(j.zk.history.Removed, func(r api.RemovedReplica) bool { return r.ID == id && r.Broker == b.id })
			j.orphans[replicaLog{id, b.id}] = !isAssigned && !isStored
		}
	}
}

// awaitsDiscard reports whether a receiver of a step has such a log, and the job asks for an operator.
func (j *jobs) awaitsDiscard(id partition.ID, step jobrules.Step, p *job.Progress) bool {
	hasOrphan := func(b int32) bool {
		return j.orphans[replicaLog{id, b}] && j.broker(b).logs[id] != nil && !slices.Contains(j.assignmentOf(id).Replicas, b)
	}
	return exemption.OrphanedLog.If(slices.ContainsFunc(step.Receivers(), hasOrphan) &&
		slices.ContainsFunc(p.Waits, func(w job.Wait) bool { return w.NeedsOperator }))
}

// hasReusedOrphan reports whether the leader of a new partition still has the leader epoch of such a log, from a deleted topic of the same
// name. j may be nil.
func (j *jobs) hasReusedOrphan() bool {
	if j == nil {
		return false
	}
	for r := range j.orphans {
		n, p := j.zk.states[r.id], j.broker(r.broker).proc
		if n != nil && p != nil && n.state.Leader == r.broker && p.parts[r.id] != nil && p.parts[r.id].epoch > n.state.LeaderEpoch {
			return true
		}
	}
	return false
}

// endWithProvedRestore ends a run in which Baton has taken a leftover for the proof of a restore. What follows needs an operator, so
// package sim tests it. Baton is right if a broker that is no replica lists records of a partition whose replicas have none.
func (s *sim) endWithProvedRestore() {
	for id := range s.zk.states {
		replicas := s.zk.replicas(id)
		isEmpty := !slices.ContainsFunc(s.was(id).ISR, func(b int32) bool { return len(s.recordsOf(b, id)) > 0 })
		hasLeftover := slices.ContainsFunc(s.brokers, func(b *broker) bool {
			return b.logs[id] != nil && b.listedSize(id, b.logs[id]) > 0 && !slices.Contains(replicas, b.id)
		})
		s.ended = s.ended || isEmpty && hasLeftover
	}
	if s.mark("restore-proved"); !s.ended {
		s.failf(judge.B, "Baton has recorded a restore of ZooKeeper, although no empty partition has a leftover")
	}
}
