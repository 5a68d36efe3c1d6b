package reassign

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/controller/planner/internal/kernel"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The replicas that an assignment drops are deleted. So a requested assignment is refused if one of them may have records that the others
// lack. Kafka's ZooKeeper controller does not check this; KRaft does.

// recordRisk is why an assignment could lose records.
type recordRisk int

const (
	noRisk           recordRisk = iota
	forgottenInDoubt            // all replicas are forgotten, but one may have got records since
	isrLostRecords              // all in-sync replicas have lost records, and another replica may have them
	stateUnreadable             // any replica may have the last records
	logsUncompared              // the partition is offline, and its in-sync replicas may return without their last records
	noneInSync                  // no replica of the assignment is in sync
)

// riskOf returns why a partition could lose records with the assignment next, or noRisk. The first case decides whether there is a risk.
// The others only choose the reason that an operator has to deal with first.
func (rs *Reassignments) riskOf(p *cluster.Partition, next partition.Assignment) recordRisk {
	dropsAfterLoss := p.Known && p.State.LostRecords && (len(next.Removing) > 0 || dropsAtOnce(p, next))
	keepsInSync := !p.Known || p.State.ISR.Any(isr.Set(next.Replicas).Has)
	mayReturn := func(b int32) bool { return !rs.env.Image.Forgotten(b) }
	switch uncompared := rs.dropsUncompared(p, next); {
	case keepsInSync && !dropsAfterLoss && !uncompared, rs.allLogsForgotten(p):
		return noRisk
	case p.StateError() == "" && !isr.Set(slices.Concat(p.Assignment.Replicas, p.State.ISR)).Any(mayReturn):
		return forgottenInDoubt
	case p.State.LostRecords:
		return isrLostRecords
	case !uncompared:
		return noneInSync
	case p.StateError() != "":
		return stateUnreadable
	}
	return logsUncompared
}

// allLogsForgotten reports whether an operator has given up all logs of a partition, so that only new replicas can get it a leader. That
// does not hold for a broker that may have copied records under another controller since it was forgotten.
func (rs *Reassignments) allLogsForgotten(p *cluster.Partition) bool {
	id := rs.env.Image.ID(p.Slot())
	counts := func(b int32) bool { return !rs.env.ForgottenBrokers.Covers(id, p, b) }
	return p.StateError() == "" && !isr.Set(p.Assignment.Replicas).Any(counts) && !p.State.ISR.Any(counts)
}

// rejection returns the error for a client that has requested the assignment next, or nil for noRisk.
func (r recordRisk) rejection(p *cluster.Partition, next partition.Assignment) *kernel.Rejection {
	switch r {
	case forgottenInDoubt:
		return kernel.Refuse(kerr.InvalidReplicaAssignment,
			"All replicas are forgotten, but one may have been online under another controller since. Run baton forget-broker again for each.")
	case isrLostRecords:
		return kernel.Refuse(kerr.InvalidReplicaAssignment,
			"The in-sync replicas have lost records, and another replica may have them. Elect a leader before you remove replicas.")
	case stateUnreadable:
		return kernel.Refuse(kerr.InvalidReplicaAssignment,
			"The state of the partition is unreadable, so any replica may have its last records. Correct the znode before you remove replicas.")
	case logsUncompared:
		return kernel.Refuse(kerr.InvalidReplicaAssignment,
			"The partition has no leader, and its in-sync replicas may have lost records. Remove the other replicas when it has a leader.")
	case noneInSync:
		return kernel.Refuse(kerr.InvalidReplicaAssignment,
			"None of the replicas %s is in sync, so the partition would lose records. Wait until one of them is, or choose a target that keeps "+
				"one of %s.",
			ScalaList("ArrayBuffer", next.Replicas), ScalaList("ArrayBuffer", p.State.ISR))
	}
	return nil
}

// clause returns the reason for the alarm about an entry of /admin/reassign_partitions, or "" for noRisk.
func (r recordRisk) clause(next partition.Assignment) string {
	switch r {
	case forgottenInDoubt:
		return "its replicas are forgotten, but one may have been online under another controller since"
	case isrLostRecords:
		return "its in-sync replicas have lost records, and another replica may have them"
	case stateUnreadable:
		return "its state is unreadable, so any replica may have its last records"
	case logsUncompared:
		return "it has no leader, and its in-sync replicas may have lost records"
	case noneInSync:
		return fmt.Sprintf("none of the replicas %v is in sync", next.Replicas)
	}
	return ""
}

// dropsAtOnce reports whether an assignment lacks a replica that a reassignment is adding, as that of a cancellation does.
func dropsAtOnce(p *cluster.Partition, next partition.Assignment) bool {
	return !isr.Set(p.Assignment.Replicas).SubsetOf(next.Replicas)
}

// dropsUncompared reports whether an assignment takes a replica of an offline partition out of the comparison of logs. The in-sync replicas
// may return without their last records, and a replica that is being added may have these. If the target is the ISR, Kafka's controller and
// older Batons would delete the others without a comparison.
func (rs *Reassignments) dropsUncompared(p *cluster.Partition, next partition.Assignment) bool {
	im, target := rs.env.Image, isr.Set(next.TargetReplicas())
	if p.StateError() != "" && dropsAtOnce(p, next) {
		return true // it may be offline
	}
	if !p.Known || im.HasLeader(p) && !im.Restarted(p, p.State.Leader) {
		return false
	}
	return dropsAtOnce(p, next) ||
		p.State.Leader == isr.NoLeader && len(next.Removing) > 0 && target.SubsetOf(p.State.ISR) && p.State.ISR.SubsetOf(target)
}

// risksUnknownLog reports whether an assignment could truncate or delete a log that an operator has yet to decide about.
func (rs *Reassignments) risksUnknownLog(p *cluster.Partition, next partition.Assignment) bool {
	return rs.env.Outbox.Holds(p.Slot()) || slices.ContainsFunc(next.Adding, func(b int32) bool {
		return !p.IsVisibleOn(b) && rs.env.UnknownLogs.Has(b, rs.env.Image.ID(p.Slot()))
	})
}
