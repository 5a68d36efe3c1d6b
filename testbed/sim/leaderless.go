package sim

import (
	"context"
	"slices"
	"time"

	"baton/internal/sleep"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
)

// boundOutages applies the bound of class B to each partition. Unlike the yardstick, it holds beside flapping brokers and over failovers.
func (w *world) boundOutages(ctx context.Context) {
	outages := map[partition.ID]judge.Leaderless{}
	for sleep.For(ctx, time.Second) {
		registered, next := w.history.Brokers(), map[partition.ID]judge.Leaderless{}
		for _, p := range w.history.Partitions() {
			if _, online := registered[p.State.Leader]; p.Led() && online || w.history.MarkedForDeletion(p.ID.Topic) {
				continue
			}
			outage := outages[p.ID]
			w.keep(outage.Observe(p.ID.String(), time.Now(), w.limits().Long, w.lookAtOutage(p)))
			next[p.ID] = outage
		}
		outages = next
	}
}

// lookAtOutage describes a partition that has no leader.
func (w *world) lookAtOutage(p zkhistory.Partition) judge.Look {
	inSync := slices.Concat(p.State.ISR, p.State.Damaged)
	if !p.Known {
		inSync = slices.Clone(p.Replicas)
	}
	online := slices.DeleteFunc(inSync, func(b int32) bool { return !w.isOnline(b, p.ID) })
	if len(online) == 0 || !w.canHaveController() {
		return judge.Look{}
	}
	last, acknowledged := w.records.newest(p.ID)
	marked := p.State.LostRecords || !slices.ContainsFunc(online, func(b int32) bool { return !slices.Contains(p.State.Damaged, b) })
	incomplete := acknowledged && !slices.ContainsFunc(online, func(b int32) bool { return w.has(b, p.ID, last) })
	return judge.Look{InSyncOnline: true,
		OperatorDecides: exemption.NoCompleteLog.If(marked && incomplete) || w.rejectsForOldLog(p) || w.waitsAfterRestore(p)}
}

// isOnline reports whether a replica could lead.
func (w *world) isOnline(broker int32, id partition.ID) bool {
	if w.machine(broker) == nil || w.conditions.Is(broker, judge.Unregistered|judge.Down|judge.Paused|judge.Loading|judge.OpensLogs) {
		return false
	}
	hosted, runs := w.machine(broker).b.Replicas()
	return runs && !hosted[id].Failed
}

// canHaveController reports whether a Baton runs and reaches ZooKeeper. A simulated broker that has the role elects no leader.
func (w *world) canHaveController() bool {
	role := w.history.Role()
	return (role.Baton || role.Holder == zkhistory.NoLeader) && slices.ContainsFunc(w.batons, func(b *baton) bool {
		n := b.running.Load()
		return n != nil && !n.gate.Closed() && !w.net.Apart(n.host, zooKeeper)
	})
}
