package rolling

import (
	"fmt"
	"slices"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/cluster/brokerstate"
	"baton/cluster/restart"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// Each function whose name begins with why returns what the run still waits for, or "".

// CheckController refuses a cluster whose brokers may have no registration in ZooKeeper.
func CheckController(d *snapshot.Document) error {
	if d.Controller.Kind == snapshot.KRaftController || d.BrokersOnly != "" {
		return admin.Refused("a KRaft controller has the role, so ZooKeeper does not show whether a broker has restarted")
	}
	return nil
}

// drains reports whether the snapshot is from the active Baton, which can then be asked for a drain.
func drains(d *snapshot.Document) bool { return !d.Controller.Watching }

func whyNotCurrent(d *snapshot.Document) string {
	switch {
	case d.Torn:
		return "brokers are registering or going offline"
	case d.Controller.Kind == snapshot.NoController:
		return "no controller is active"
	}
	return d.Doubt
}

func whyNot(d *snapshot.Document, id int32, purpose brokerstate.Purpose) string {
	if why := d.BrokerState(id).WhyNot(purpose); why != "" {
		return fmt.Sprintf("broker %d %s", id, why)
	}
	return ""
}

func whyOffline(d *snapshot.Document, ids []int32, accept whatif.Accept) string {
	for _, id := range without(ids, slices.Concat(accept.OfflineBrokers, d.Forgotten)) {
		if why := whyNot(d, id, brokerstate.Work); why != "" {
			return fmt.Sprintf("%s; to accept this: %s %d", why, whatif.AcceptOfflineBroker, id)
		}
	}
	return ""
}

func registered(d *snapshot.Document) (ids []int32) {
	for _, b := range d.Brokers {
		ids = append(ids, b.ID)
	}
	return ids
}

// hasStopped reports whether the process with a broker epoch has ended, or is shutting down.
func hasStopped(d *snapshot.Document, id int32, epoch int64) bool {
	return !d.BrokerState(id).May(brokerstate.Work) || d.Broker(id).Epoch != epoch
}

// unmoved returns the brokers of a step that still run although they have had their commands.
func unmoved(r restart.Record, d *snapshot.Document, ids []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return hasStopped(d, id, r.Target(id).Epoch) })
}

// stoppedSince returns the brokers that have stopped since an earlier look, in which nothing announced that.
func stoppedSince(before, d *snapshot.Document) (ids []int32) {
	for _, b := range before.Brokers {
		if b.State().May(brokerstate.Work|brokerstate.BeCountedOn) && hasStopped(d, b.ID, b.Epoch) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

func whyNotRegistered(d *snapshot.Document, t restart.Target) string {
	switch b := d.Broker(t.ID); {
	case !hasStopped(d, t.ID, t.Epoch):
		return fmt.Sprintf("broker %d has not stopped yet", t.ID)
	case b == nil || b.Epoch == t.Epoch:
		return fmt.Sprintf("broker %d has not registered again yet", t.ID)
	}
	return ""
}

// whyNotProcessed does not trust an ISR from before the restart: the controller may not have removed the broker from it yet.
func whyNotProcessed(before, d *snapshot.Document, ids []int32) string {
	outdated := 0
	for t, p := range d.AllPartitions() {
		old := before.Topic(t.Name)
		if old == nil || old.Partition(p.Number) == nil || p.Leader == isr.NoLeader || t.Marked || t.Held != "" {
			continue
		}
		if old.Partition(p.Number).PartitionEpoch == p.PartitionEpoch && hasAny(p.ISR, ids) {
			outdated++
		}
	}
	if outdated > 0 {
		return "the controller has not processed the restart for " + phrase.Many(outdated, "partition")
	}
	return ""
}

// isGivenUp reports whether the operator has accepted that a broker stays offline.
func isGivenUp(d *snapshot.Document, id int32, accept whatif.Accept) bool {
	return d.Broker(id) == nil && slices.Contains(slices.Concat(accept.OfflineBrokers, d.Forgotten), id)
}

// returningLeaders returns the partitions that one of the brokers should lead again.
func returningLeaders(d *snapshot.Document, ids []int32) (due []partition.ID) {
	ids = slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return !d.BrokerState(id).May(brokerstate.Lead) })
	for t, p := range d.AllPartitions() {
		if len(p.Replicas) == 0 || t.Marked || t.Held != "" || len(p.Adding)+len(p.Removing) > 0 || p.Leader == isr.NoLeader {
			continue
		}
		if first := p.Replicas[0]; first != p.Leader && slices.Contains(ids, first) && slices.Contains(p.ISR, first) &&
			!partition.Gaps(p.Gaps).Has(first) {
			due = append(due, partition.ID{Topic: t.Name, Number: p.Number})
		}
	}
	return due
}
