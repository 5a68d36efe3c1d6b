package outbox

import (
	"baton/cluster"
	"baton/isr"
)

// A broker that registers again has restarted, or has only lost its ZooKeeper session. The registration does not say which, but its
// replicas do: a process knows no leader epoch of a partition until it is sent a leader. If a restarted replica were sent one while it
// counts as in sync, an election would take it for one that has kept running, and could elect it although it has lost records.
//
// So a replica that may have restarted is sent no leader as long as an election could take it for in sync. Then the answer of an in-sync
// replica is the proof for every Baton, which needs no record of what was sent.

// hasRestartedInISR reports whether a broker has registered since the partition's current state, which has a leader, named it as in sync.
func (se *selector) hasRestartedInISR(broker int32, p *cluster.Partition) bool {
	leader := p.State.Leader
	return leader != isr.NoLeader && se.image.Restarted(p, broker) && (leader == broker || p.State.ISR.Has(broker))
}

// mayReturnToISR reports whether a replica has left the ISR, but is put back if the partition goes offline before its leader is sent the
// smaller ISR (leader_isrs.go). It is false for a replaced leader, which has to be sent its successor first, and so cannot wait.
func (ls *Leaders) mayReturnToISR(q *brokerQueue, p *cluster.Partition) bool {
	return !p.State.ISR.Has(q.id) && ls.LastKnownISR(p).Has(q.id) && !q.stopsLeading(p)
}

// RestartedLeaderReplaced is called after QueueDecision if the previous leader may have restarted. If it is sent its successor at once,
// because it may still lead, it does not return to the ISR.
func (ls *Leaders) RestartedLeaderReplaced(p *cluster.Partition, broker int32) {
	if q := ls.queues.byBroker[broker]; q != nil && q.stopsLeading(p) {
		ls.isrs.exclude(p, broker)
	}
}
