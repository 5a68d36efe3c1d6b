package planner

import (
	"slices"

	"baton/cluster"
	"baton/isr"
)

// A job's copy that has never been in sync has only the oldest records. If it won an unclean election, the former leader would truncate its
// complete log, whereas the partition would have waited for that leader without the job. So such a copy causes no election by itself.
//
// The running steps say which replicas are copies. A step without a leader may end and leave its copy in the assignment, so /baton/brokers
// has the copies of offline partitions, too.

// markCopies is called before the reassignment of a step is written, and when one is found running.
func (js *jobs) markCopies(a *activeStep, p *cluster.Partition) {
	for _, c := range a.copies {
		if !p.State.ISR.Has(c.broker) && !slices.Contains(p.UnfinishedCopies(), c.broker) {
			p.SetUnfinishedCopies(append(slices.Clone(p.UnfinishedCopies()), c.broker))
			if js.withCopies.Add(p.Slot()); js.m.brokerHistory.hasReplicasOf(p) {
				js.m.brokerHistory.recordReplicasOf(p)
			}
		}
	}
}

// loadCopies follows the copies that the previous active Baton has recorded.
func (js *jobs) loadCopies() { js.withCopies = js.m.brokerHistory.recordedPartitions() }

// dropFinishedCopies forgets the copies that are in sync, or no longer assigned.
func (js *jobs) dropFinishedCopies() {
	for _, slot := range js.withCopies.List() {
		_, p := js.m.image.At(slot)
		active := js.run != nil && js.run.byID[js.m.image.ID(slot)] != nil
		left := isr.Set(p.UnfinishedCopies()).Filter(func(b int32) bool {
			return !p.State.ISR.Has(b) && (active || slices.Contains(p.Assignment.Replicas, b))
		})
		changed := len(left) < len(p.UnfinishedCopies())
		if changed {
			p.SetUnfinishedCopies(left)
		}
		if len(left) == 0 {
			js.withCopies.Remove(slot)
		}
		if recorded := js.m.brokerHistory.hasReplicasOf(p); recorded && changed || !recorded && len(left) > 0 && p.State.Leader == isr.NoLeader {
			js.m.brokerHistory.recordReplicasOf(p)
		}
	}
}

// withoutUnfinished returns the replicas that are no unfinished copies. Until the steps of a job are read, any new replica may be one.
func (js *jobs) withoutUnfinished(p *cluster.Partition, replicas []int32) []int32 {
	copies := p.UnfinishedCopies()
	if js.expected {
		copies = slices.Concat(copies, p.Assignment.Adding)
	}
	if len(copies) == 0 {
		return replicas
	}
	return isr.Set(replicas).Filter(func(b int32) bool { return p.State.ISR.Has(b) || !slices.Contains(copies, b) })
}
