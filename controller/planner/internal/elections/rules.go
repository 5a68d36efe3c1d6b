package elections

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// notElectable returns why no election is possible, whatever the result of pending writes is. It returns nil if one may be possible.
func (le *LeaderElections) notElectable(e *election, id partition.ID) *kernel.Rejection {
	t, p := le.env.Image.Topic(id.Topic), le.env.Image.Partition(id)
	unavailable := kerr.PreferredLeaderNotAvailable
	if e.kind == api.Unclean {
		unavailable = kerr.EligibleLeadersNotAvailable
	}
	switch {
	case t != nil && le.env.TopicDeletions.Queued(t) && p != nil:
		return kernel.Refuse(kerr.InvalidTopicException, "The topic is being deleted") // Kafka's text
	case p == nil:
		return kernel.Refuse(kerr.UnknownTopicOrPartition, "The partition does not exist.") // Kafka's text
	case t.Held != "":
		return kernel.Refuse(unavailable, "No leader is elected for %v: %s.", id, t.Held)
	case le.env.Outbox.Holds(p.Slot()):
		return kernel.Refuse(unavailable, "No leader is elected for %v: another broker may have its log. See `baton status`.", id)
	case p.StateError() != "":
		return kernel.Refuse(unavailable, "No leader is elected for %v: its state is unreadable: %s.", id, p.StateError())
	case !p.Known:
		return kernel.Refuse(unavailable, "No leader is elected for %v: it has no state yet.", id)
	}
	if why := le.whyOutdated(e, p); why != "" {
		return kernel.Refuse(kerr.InvalidUpdateVersion, "No leader is elected for %v: %s.", id, why)
	}
	if e.kind == api.Preferred && len(p.Assignment.Replicas) > 0 {
		target := e.target(p.Assignment.Replicas)
		if why := le.env.Image.BrokerState(target).WhyNot(brokerstate.Lead); why != "" && p.State.Leader != target {
			if le.env.Image.BrokerState(target).Is(brokerstate.Drained | brokerstate.Demoted) {
				why += fmt.Sprintf(" until `baton undrain %d`", target)
			}
			return kernel.Refuse(kerr.PreferredLeaderNotAvailable, "No leader is elected for %v: broker %d %s.", id, target, why)
		}
		if p.Gaps().Has(target) && p.State.Leader != target {
			return kernel.Refuse(kerr.PreferredLeaderNotAvailable, "No leader is elected for %v: replica %d lacks its oldest records.", id, target)
		}
	}
	return nil
}

// whyOutdated describes what has changed since the candidate was chosen, empty if nothing has. The operator has approved a candidate by
// these facts, so it must not be elected on others. An unclean election also depends on which replicas are online.
func (le *LeaderElections) whyOutdated(e *election, p *cluster.Partition) string {
	c := e.named
	switch {
	case c == nil:
		return ""
	case !p.IsVisibleOn(c.ID):
		return fmt.Sprintf("broker %d is not one of its replicas %v", c.ID, p.VisibleAssignment().Replicas)
	case e.kind != api.Unclean:
		return kernel.VersionSince(c, p)
	}
	return le.env.ChangedSince(c, p)
}

// DropOutdated rejects the elections of a partition whose candidates were chosen by outdated facts.
func (le *LeaderElections) DropOutdated(id partition.ID, p *cluster.Partition) {
	if le.active.notPreferred == 0 {
		return
	}
	for _, e := range slices.Clone(le.work.Of(id).elections) {
		if why := le.whyOutdated(e, p); why != "" {
			le.settleActive(id, e, kernel.Refuse(kerr.InvalidUpdateVersion, "No leader is elected for %v: %s.", id, why))
		}
	}
}

// FirstUnclean returns the first active unclean election of a partition, nil if there is none.
func (le *LeaderElections) FirstUnclean(id partition.ID) *election {
	if le.active.notPreferred == 0 {
		return nil
	}
	for _, e := range le.work.Of(id).elections {
		if e.kind == api.Unclean {
			return e
		}
	}
	return nil
}

// Chosen returns the broker id of the candidate of the partition's unclean election, nil if there is none.
func (le *LeaderElections) Chosen(id partition.ID) *int32 {
	if c := le.FirstUnclean(id).Candidate(); c != nil {
		return &c.ID
	}
	return nil
}

// target returns the leader that a Preferred election elects. replicas must not be empty.
func (e *election) target(replicas []int32) int32 {
	if e.named != nil {
		return e.named.ID
	}
	return replicas[0]
}

func (le *LeaderElections) notNeeded(e *election, p *cluster.Partition) bool {
	if e.kind == api.Unclean {
		return p.State.Leader != isr.NoLeader && le.env.Image.ReplicaStatus(p, p.State.Leader) != partition.Offline
	}
	return len(p.Assignment.Replicas) > 0 && p.State.Leader == e.target(p.Assignment.Replicas)
}

// WantsUnclean reports whether an unclean election was requested for the partition.
func (le *LeaderElections) WantsUnclean(id partition.ID) bool { return le.FirstUnclean(id) != nil }

// Elect handles the requested elections of a partition for which nothing else has to be decided. It returns the first one that changes the
// leader, and settles those before it. An unclean election that gets here has failed, because the planner's earlier rules would have
// carried it out. An election whose partition is being read again stays active.
func (le *LeaderElections) Elect(id partition.ID, in partition.Input) (isr.LeaderAndISR, partition.Strategy, *election) {
	p := le.env.Image.Partition(id)
	for _, e := range slices.Clone(le.work.Of(id).elections) {
		if le.notNeeded(e, p) {
			le.settleActive(id, e, &kernel.Rejection{Code: kerr.ElectionNotNeeded, Text: ""})
			continue
		}
		if e.kind == api.Preferred {
			next, why, ok := e.moveLeader(in)
			if ok && le.env.Successors.IsOverdue(next.Leader) {
				le.settleActive(id, e, kernel.Refuse(kerr.PreferredLeaderNotAvailable,
					"No leader is elected for %v: broker %d does not answer the controller.", id, next.Leader))
				continue
			}
			if ok {
				return next, why, e
			}
			if le.needsCurrentState(e, id, in) {
				continue
			}
			if e.named != nil {
				le.settleActive(id, e, kernel.Refuse(kerr.EligibleLeadersNotAvailable, "Replica %d is %v, and the ISR of %v is %v", e.named.ID,
					in.Standing(e.named.ID), id, in.Current.ISR))
				continue
			}
			// This text and the next one are Kafka's.
			le.settleActive(id, e, kernel.Refuse(kerr.PreferredLeaderNotAvailable,
				"Failed to elect leader for partition %v under strategy PreferredReplicaPartitionLeaderElectionStrategy", id))
			continue
		}
		if le.env.Suspicions.Involve(p) {
			le.settleActive(id, e, kernel.Refuse(kerr.EligibleLeadersNotAvailable,
				"No leader is elected for %v: an in-sync replica accepts no connections, but may still run and have more records. "+
					"Try again when its broker's ZooKeeper session has expired.", id))
			continue
		}
		le.settleActive(id, e, kernel.Refuse(kerr.EligibleLeadersNotAvailable,
			"Failed to elect leader for partition %v under strategy OfflinePartitionLeaderElectionStrategy(true)", id))
	}
	return in.Current, partition.Keep, nil
}

// moveLeader returns the state in which another in-sync replica leads.
func (e *election) moveLeader(in partition.Input) (isr.LeaderAndISR, partition.Strategy, bool) {
	if e.named != nil {
		next, ok := partition.TransferLeadership(in, e.named.ID)
		return next, partition.Chosen, ok
	}
	next, ok := partition.ElectPreferred(in)
	return next, partition.PreferredElection, ok
}

// needsCurrentState reads the state again, once for each election, before an election fails because of the ISR. With an inter-broker
// protocol below 2.7-IV2 leaders write the ISR themselves, and notify the controller up to 7 s later. Kafka's controller reads the state
// before each election.
func (le *LeaderElections) needsCurrentState(e *election, id partition.ID, in partition.Input) bool {
	if !le.env.Settings.LeadersWriteISR || len(in.Replicas) == 0 {
		return false
	}
	if s := in.Standing(e.target(in.Replicas)); s != partition.Alive && s != partition.Restarted {
		return false
	}
	if !e.reread[id] {
		if e.reread == nil {
			e.reread = map[partition.ID]bool{}
		}
		e.reread[id] = true
		le.env.StateReads.ReadStates([]partition.ID{id})
	}
	return le.env.StateReads.Reading(id)
}

// RefuseElections rejects the elections of a partition for which an election has become impossible.
func (le *LeaderElections) RefuseElections(id partition.ID) {
	for _, e := range slices.Clone(le.work.Of(id).elections) {
		if why := le.notElectable(e, id); why != nil {
			le.settleActive(id, e, why)
		}
	}
}

// RefusePreferred rejects the Preferred elections of a partition whose leader depends on a comparison of logs that is in progress.
func (le *LeaderElections) RefusePreferred(id partition.ID) {
	for _, e := range slices.Clone(le.work.Of(id).elections) {
		if e.kind == api.Preferred {
			le.settleActive(id, e,
				kernel.Refuse(kerr.PreferredLeaderNotAvailable, "No leader is elected for %v: the logs of its replicas are compared first.", id))
		}
	}
}

// UncleanRule describes whether a replica outside the ISR may lead, and by which request or setting. ruled is the description of the
// topic's setting, empty if no such replica is live.
func (le *LeaderElections) UncleanRule(id partition.ID, ruled string) string {
	switch c := le.FirstUnclean(id).Candidate(); {
	case c != nil && len(c.Measured) > 0:
		return fmt.Sprintf("allowed: requested with replica %d as the new leader; the loss shown was %v", c.ID, c.Loss)
	case c != nil:
		return fmt.Sprintf("allowed: requested with replica %d as the new leader", c.ID)
	case le.WantsUnclean(id):
		return "allowed: requested"
	case ruled != "":
		return ruled
	}
	return "no replica outside the ISR is live"
}

// Candidate returns the leader that an election names, nil if it names none or there is no election.
func (e *election) Candidate() *api.Candidate {
	if e == nil {
		return nil
	}
	return e.named
}

// AskedBy describes the election for the journal.
func (e *election) AskedBy() *api.Asked { return &e.asker }

func (*election) WriteClass() api.Class { return api.Bulk }

// AsRequest returns the election as the cause of a change. Without an election, it returns a nil interface, and not one that holds nil.
func (e *election) AsRequest() kernel.ChangeRequest {
	if e == nil {
		return nil
	}
	return e
}

// Of returns the requested election that a change belongs to, or nil.
func Of(c *kernel.Change) *election {
	e, _ := c.Request.(*election)
	return e
}
