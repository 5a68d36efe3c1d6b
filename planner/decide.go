package planner

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// change is a partition state that is being written, with the decision for the journal.
type change struct {
	Decision
	slot              int32
	decidedAt         Millis // when it was decided
	registrationCount int64  // the image's when it was decided
	alter             *alterItem
	election          *election // the requested election that it belongs to, or nil
	strategySource    string    // the setting by which a measured replica becomes the leader, or empty
	// missed: a newer version was read during the write.
	missed bool
	above  epoch.Leader // see outcome
}

func (m *Machine) newChange(id partition.ID, p *cluster.Partition, why partition.Strategy, next isr.LeaderAndISR) *change {
	c := m.decisionRecord.newChange()
	c.slot, c.registrationCount = p.Slot(), m.image.RegistrationCount()
	c.ID, c.Strategy, c.From, c.To = id, why, p.State, partition.State{LeaderAndISR: next, ControllerEpoch: m.fence.Epoch}
	return c
}

// maxConflicts is how many conflicts in a row are followed by a new decision at once. After that the partition waits for RetryAfter, so that two
// writers do not overwrite each other in a tight loop.
const maxConflicts = 5

// outcome is the state that a partition should have. If it is not settled, the decision has to wait.
type outcome struct {
	next        isr.LeaderAndISR
	why         partition.Strategy // Keep: the state stays as it is
	lost        bool               // the ISR has lost records
	settled     bool
	uncleanRule string       // whether a replica outside the ISR may lead, and which setting says so
	election    *election    // the requested election that it belongs to, or nil
	above       epoch.Leader // records have this leader epoch, although the state's is lower
}

// decide compares the state of a partition with the state that it should have, and writes the latter if they differ. It can be called at any time:
// usually there is nothing to do.
func (m *Machine) decide(id partition.ID) {
	t := m.image.Topic(id.Topic)
	p := t.Partition(id.Number)
	if !m.decidable(id, t, p) {
		return
	}
	m.leaderElections.dropOutdated(id, p)
	in := partition.Input{
		Replicas: p.VisibleAssignment().Replicas, Current: p.State.LeaderAndISR,
		Standing:       func(b int32) partition.Standing { return m.image.Standing(p, b) },
		MarkRecovering: m.settings.LeaderRecovery, AllowUnclean: m.leaderElections.wantsUnclean(id), Chosen: m.leaderElections.chosen(id), Drained: m.drains.of(),
	}
	if !m.suspicions.input(&in, id, p) {
		m.scheduler.postpone(id, p)
		return
	}
	switch out := m.nextState(id, p, &in); {
	case !out.settled:
		m.scheduler.postpone(id, p)
	case out.why == partition.Keep:
		m.reassignments.removeReplicas(id, p)
		m.scheduler.dropTrigger(id)
	default:
		m.propose(m.explain(id, p, in, out))
	}
}

// decidable reports whether a partition needs a decision that can be made now.
func (m *Machine) decidable(id partition.ID, t *cluster.Topic, p *cluster.Partition) bool {
	if p != nil && (m.removedTopics.restoreLastState(id, p) || m.healthy(id, t, p)) {
		return false
	}
	switch {
	case p == nil || p.StateError() != "" || t.Held != "":
		m.leaderElections.refuseElections(id)
		m.uncleanRecovery.forgetRecovery(id)
		m.scheduler.dropTrigger(id)
	case m.scheduler.changeOf(p) != nil || m.topicWrites.writing(id.Topic) || m.scheduler.delayed(id):
		m.scheduler.postpone(id, p)
	case m.containsBaton(p.Assignment.Replicas): // waits until the assignment has been repaired, for which a broker has to be online
	case !p.Known && m.topicZnodes.unfinished(id.Topic): // brokers would create its logs without the topic id; tick tries again
	case !p.Known:
		m.initialise(id, p)
	default:
		return true
	}
	return false
}

// nextState returns the state that a partition should have now.
func (m *Machine) nextState(id partition.ID, p *cluster.Partition, in *partition.Input) outcome {
	out := outcome{settled: true}
	out.next, out.why = partition.AdvanceReassignment(p.Assignment, *in)
	if out.why == partition.Keep || p.State.Leader == isr.NoLeader { // an offline partition needs a leader before its reassignment continues
		out.next, out.why = partition.Elect(*in)
	}
	if keepsSuspect := out.next.ISR.Any(m.suspicions.has); keepsSuspect {
		m.logComparisons.pauseComparison(id, p) // a suspect may have the only complete log
	} else if m.logComparisons.comparesLogs(p, *in, out.next, out.why) {
		if out = m.logComparisons.electByLogs(id, p, *in); !out.settled {
			m.leaderElections.refusePreferred(id)
			return out
		}
	} else if out.next.Leader == isr.NoLeader && m.hasLiveOutsider(p) {
		m.logComparisons.pauseComparison(id, p)
		s, from, known := m.uncleanRecovery.strategyOf(id.Topic)
		if !known {
			return outcome{} // waits until the topic's configuration has been read
		}
		out.uncleanRule = m.uncleanRecovery.allowElection(in, id, p, s, from)
		if out.next, out.why = partition.Elect(*in); out.why == partition.Keep && s.Measures() {
			m.uncleanRecovery.awaitMeasurement(id, p, s, from)
		}
	} else if out.next.Leader == isr.NoLeader || p.State.Leader != isr.NoLeader {
		m.uncleanRecovery.forgetRecovery(id)
		m.logComparisons.pauseComparison(id, p)
	}
	out.election = m.leaderElections.uncleanElection(id, out.why)
	if out.why == partition.Keep {
		out.next, out.why, out.election = m.leaderElections.elect(id, *in)
	}
	if out.why == partition.Keep {
		out.next, out.why = m.drains.moveLeader(id, *in)
	}
	if because := m.neededEpochs.reason(id); out.why == partition.Keep && because != "" && !m.suspicions.hideRestart(p) {
		out.next.LeaderEpoch++
		out.why = because
	}
	if out.why != partition.Keep && out.next.Leader == isr.NoLeader && p.State.Leader != isr.NoLeader {
		out.next.ISR = m.outbox.LastKnownISR(p)
	}
	return out
}

// explain builds the change to a new state, with the reasons for the journal.
func (m *Machine) explain(id partition.ID, p *cluster.Partition, in partition.Input, out outcome) *change {
	c := m.newChange(id, p, out.why, out.next)
	c.above = out.above
	c.election, c.To.LostRecords = out.election, out.lost
	named := out.election != nil && out.election.named != nil
	if named {
		in.Chosen = &out.election.named.ID
	}
	c.Replicas = m.decisionRecord.consider(in, out.next)
	if out.next.Leader == isr.NoLeader || out.why == partition.Unclean {
		c.Unclean = m.decisionRecord.uncleanRule(id, out.uncleanRule)
	}
	if cmp := m.logComparisons.comparison(id); cmp != nil && out.next.Leader != isr.NoLeader {
		m.logComparisons.recordComparison(c, cmp, in.Replicas)
	}
	if r := m.uncleanRecovery.of(id); out.why == partition.Unclean && out.election == nil && r != nil {
		c.Measured, c.strategySource = r.live, r.source
	} else if out.why == partition.Unclean && named {
		c.Measured = out.election.named.Measured
	}
	return c
}

// healthy reports whether the leader and all in-sync replicas are alive and in the assignment, and nothing is pending for the partition. Nothing has
// to be decided then. After a claim this is the case for nearly all partitions, and saves the other checks.
func (m *Machine) healthy(id partition.ID, t *cluster.Topic, p *cluster.Partition) bool {
	if !p.Known || p.StateError() != "" || t.Held != "" || p.State.Leader == isr.NoLeader || p.Assignment.Reassigning() {
		return false
	}
	return p.State.ISR.Has(p.State.Leader) && p.State.ISR.SubsetOf(p.Assignment.Replicas) &&
		!p.State.ISR.Any(func(b int32) bool { return m.image.Standing(p, b) != partition.Alive || m.image.IsBaton(b) }) && !m.suspicions.involve(p) &&
		m.settled(id) && !m.scheduler.busy(id, p) && !m.topicWrites.writing(t.Name) && !m.logComparisons.involves(id, p)
}

// settled reports whether no area has anything pending for a partition.
func (m *Machine) settled(id partition.ID) bool {
	for _, s := range m.settlers {
		if !s.settled(id) {
			return false
		}
	}
	return true
}

// initialise writes the first state of a new partition. Without a live replica it stays without a state until the broker of one registers.
func (m *Machine) initialise(id partition.ID, p *cluster.Partition) {
	in := partition.Input{Replicas: p.Assignment.Replicas, Current: isr.LeaderAndISR{Leader: isr.NoLeader}, Drained: m.drains.of(),
		Standing: func(b int32) partition.Standing { return m.image.Standing(p, b) }}
	in.Standing = m.suspicions.initialStanding(in.Replicas, in.Standing)
	first, ok := partition.InitialState(m.drains.initialOrder(in.Replicas), in.Standing)
	if !ok {
		return
	}
	c := m.newChange(id, p, partition.Initial, first)
	c.From = partition.State{LeaderAndISR: in.Current}
	c.Replicas = m.decisionRecord.consider(in, first)
	m.propose(c)
}

// hasLiveOutsider reports whether a replica outside the ISR is live, so that an unclean election is possible. Only then the topic's configuration
// matters.
func (m *Machine) hasLiveOutsider(p *cluster.Partition) bool {
	for _, b := range p.VisibleAssignment().Replicas {
		if !p.State.ISR.Has(b) && m.image.EligibleForISR(p, b) {
			return true
		}
	}
	return false
}

// propose writes a change. If the change breaks an invariant, this Baton resigns, because it does not understand the cluster. Changes that only
// shrink an ISR are written last: a partition without a leader is more urgent.
func (m *Machine) propose(c *change) {
	_, p := m.image.At(c.slot)
	if why := brokenInvariant(p, c); why != "" {
		m.plan.Resign = fmt.Sprintf("invalid decision for %v: %s: %v -> %v", c.ID, why, c.From, c.To)
		return
	}
	m.scheduler.start(c)
	m.outbox.Changed()
	w := m.newWrite(m.removedTopics.stateWrite(c, p), func(r Result) { m.stateCommitted(c, r) })
	w.Class = c.class()
	if c.Strategy == partition.Shrink {
		m.scheduler.writeLast(w)
	} else {
		m.plan.Writes = append(m.plan.Writes, w)
	}
	m.decisionRecord.decided(c, !p.Known)
}

// movesLeader reports whether the partition gets another leader.
func (c *change) movesLeader() bool {
	return c.To.Leader != c.From.Leader && c.To.Leader != isr.NoLeader
}

func (c *change) class() Class {
	switch {
	case c.alter != nil:
		return ISR
	case c.election != nil:
		return Bulk
	}
	switch c.Strategy {
	case partition.Shrink, partition.OfflineElection, partition.ControlledShutdown, partition.Unclean, partition.LogsCompared, partition.Leaderless, partition.Refence:
		return Offline
	}
	return Bulk
}

// brokenInvariant describes the invariant that a change would break, empty if there is none.
func brokenInvariant(p *cluster.Partition, c *change) string {
	n := c.To
	outsider := c.Strategy == partition.Unclean || c.Strategy == partition.LogsCompared
	// A partition that loses its leader may get the ISR that the last leader knew; see Outbox.LastKnownISR.
	restored := c.Strategy == partition.Leaderless && n.ISR.Distinct()
	switch {
	case len(n.ISR) == 0:
		return "the ISR is empty"
	case n.Leader != isr.NoLeader && !n.ISR.Has(n.Leader):
		return "the leader is not in the ISR"
	case !outsider && p.Known && n.ISR.Any(func(id int32) bool { return !p.State.ISR.Has(id) && !slices.Contains(p.Assignment.Replicas, id) }):
		return "the ISR has a broker that is not a replica"
	case !outsider && !restored && c.alter == nil && p.Known && !n.ISR.SubsetOf(p.State.ISR):
		return "a clean election adds a replica to the ISR"
	case c.alter == nil && p.Known && n.LeaderEpoch != max(p.State.LeaderEpoch, c.above)+1:
		return "the leader epoch does not grow by one"
	case p.Known && n.PartitionEpoch != p.State.PartitionEpoch:
		return "the decision is not based on the acknowledged version"
	}
	return ""
}
