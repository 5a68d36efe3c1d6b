package outbox

import (
	"baton/cluster"
	"baton/isr"
	"baton/partition"
)

// Leaders knows what the new and the replaced leaders of partitions still have to be sent, and which broker has to wait for which. The
// rules are in leaders_first.go, replaced_leaders.go, two_epochs.go and leader_isrs.go.
type Leaders struct {
	*env
	*decisions
	queues *queues

	epochs   newEpochs
	replaced replacements
	isrs     leaderISRs
	elected  cluster.Slots // the partitions that got another leader during a large change; empty after it
	together cluster.Slots // the partitions whose replaced and new leaders are both sent their requests in this step
}

// decided notes a new leader epoch that this controller has written, and reports whether the partition has got another leader. from is the
// state before. keepEarlierEpoch needs the predecessors that leaderReplaced finds.
func (ls *Leaders) decided(p *cluster.Partition, from partition.State) (elected bool) {
	ls.isrs.decided(p, from.LeaderAndISR, ls.image.SlotsEnd())
	ls.leaderReplaced(p, from.Leader)
	ls.keepEarlierEpoch(p, from)
	if elected = p.State.Leader != from.Leader && p.State.Leader != isr.NoLeader; elected {
		ls.elected.Add(p.Slot())
	}
	return elected
}

// leaderSent notes that a request to a partition's leader has its state.
func (ls *Leaders) leaderSent(slot int32) {
	ls.isrs.sent(slot)
	if ls.replaced.delays(slot) {
		ls.epochs.add(slot) // it may have waited for its predecessor, so its followers wait from now on
	}
}

// leaderHasISR notes that a partition's leader needs no request to know the current ISR.
func (ls *Leaders) leaderHasISR(slot int32) { ls.isrs.sent(slot) }

// newEpoch has the followers of a partition wait for its leader.
func (ls *Leaders) newEpoch(slot int32) { ls.epochs.add(slot) }

// replicaDeleted keeps a replica whose log will be deleted from being put back into the ISR.
func (ls *Leaders) replicaDeleted(p *cluster.Partition, broker int32) { ls.isrs.exclude(p, broker) }

// sendTogether lets the replaced and the new leader of a partition be sent their requests in this step.
func (ls *Leaders) sendTogether(slot int32) { ls.together.Add(slot) }

// endWaits drops what has expired, before the requests of a step are chosen.
func (ls *Leaders) endWaits() {
	ls.together.Clear()
	ls.ageEpochs()
	if ls.elected.Len() > 0 && !ls.bulk() && !ls.queues.anyBacklog() {
		ls.elected.Clear()
	}
}

func (ls *Leaders) forget(slot int32) {
	ls.elected.Remove(slot)
	ls.epochs.remove(slot)
	ls.replaced.forget(slot)
	ls.isrs.sent(slot)
}

// hasLastLeaders reports whether all new leaders are written, and a broker has to be sent some of them. Only smaller ISRs follow, so it
// does not wait for more.
func (ls *Leaders) hasLastLeaders(q *brokerQueue) bool {
	return !ls.progress.ElectsLeaders && ls.elected.Intersects(&q.leaderAndISR)
}

// HaveConfirmed reports whether the connected leaders of all partitions in slots have confirmed the newest state, and no replaced
// leader may still lead one. It removes the confirmed partitions from slots, and stops at the first other one, so that a caller can ask in
// each step at little cost.
func (ls *Leaders) HaveConfirmed(slots *cluster.Slots) bool {
	var done cluster.Slots
	defer func() { slots.RemoveAll(&done) }()
	for slot := range slots.All() {
		_, p := ls.image.At(slot)
		q := ls.queues.byBroker[p.State.Leader]
		if q != nil && q.up && q.lacksLeaderAndISR(slot) || ls.predecessorMayLead(p) {
			return false
		}
		done.Add(slot)
	}
	return true
}
