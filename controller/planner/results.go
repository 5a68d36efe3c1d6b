package planner

import (
	"fmt"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/elections"
	"baton/controller/planner/internal/insync"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/topics"
	"baton/isr"
	"baton/partition"
	"baton/partition/unclean"
)

// stateCommitted processes the result of a state write. Only an applied write changes the image to the new state. After a conflict, the
// partition is decided again from the state that was found, and after a failure, with a pause. Requests that have waited for the write are
// woken last, so that they see its result.
func (m *Machine) stateCommitted(c *kernel.Change, r api.Result) {
	if !m.ctx.Scheduler.Finish(c) {
		return // the topic was deleted, and perhaps created again, meanwhile
	}
	_, p := m.ctx.Image.At(c.Slot)
	if f := r.Found; r.Outcome == api.Conflict && f.Exists && f.Bad == "" && f.State.PartitionEpoch > c.To.PartitionEpoch &&
		f.State.ControllerEpoch == m.ctx.Fence.Epoch && f.State.SameContent(c.To.LeaderAndISR) {
		// The version is that of our own write, whose reply was lost. As another controller's write, it would count as decided with the
		// registrations known now.
		r.Outcome, r.Version = api.Applied, int32(f.State.PartitionEpoch)
	}
	m.ctx.DecisionRecord.RecordResult(c, r)
	alter := insync.RequestOf(c)
	if r.Outcome != api.Applied && alter == nil {
		m.ctx.Scheduler.KeepTrigger(c.ID, c.Trigger)
	}
	switch r.Outcome {
	case api.Applied:
		m.stateApplied(c, p, r)
	case api.Conflict:
		m.ctx.Note(api.Note{Kind: api.NoteConflict, Partition: c.ID, Broker: -1,
			Text: fmt.Sprintf("%v: state write conflicted: expected version %d, found %d", c.ID, c.To.PartitionEpoch, r.Found.State.PartitionEpoch)})
		m.applyReadState(p, *r.Found)
		m.ctx.Scheduler.Conflicted(c.ID)
		if alter != nil {
			m.isrChanges.WriteConflicted(alter)
		}
	case api.Failed:
		if r.Gone {
			// The topic was deleted by something else, perhaps before the result of its creation arrived. Then no read of the topic list has
			// contained it.
			m.forgetTopic(c.ID.Topic)
			return
		}
		m.ctx.Scheduler.RetryLater(c.ID)
		m.ctx.Note(api.Note{Kind: api.NoteWriteFailed, Partition: c.ID, Broker: -1,
			Text: fmt.Sprintf("%v: state write failed: %s", c.ID, r.Reason)})
		if alter != nil {
			m.isrChanges.WriteFailed(alter)
		}
		if c.Missed {
			m.ctx.StateReads.ReadStates([]partition.ID{c.ID})
		}
	}
	if r.Outcome != api.Applied || !m.stillCurrent(c, p) {
		m.ctx.Scheduler.RecheckFirst(c.ID)
	}
	m.isrChanges.WakeWaiting(c.ID)
	m.topicDeletions.Recheck(c.ID.Topic)
}

// stillCurrent reports whether a written state needs no second decision, because nothing has changed since it was decided. This holds for
// most writes. After a broker failure there are many of them, and deciding them again would double the work.
func (m *Machine) stillCurrent(c *kernel.Change, p *cluster.Partition) bool {
	switch c.Strategy {
	case partition.Shrink, partition.OfflineElection, partition.Stalled, partition.ControlledShutdown, partition.PreferredElection:
	default:
		return false
	}
	return c.RegistrationCount == m.ctx.Image.RegistrationCount() && c.From.Leader != isr.NoLeader && c.To.Leader != isr.NoLeader &&
		!p.Assignment.Reassigning() && m.isSettled(c.ID) && !m.stalls.Involve(p) && !m.doubts.Involve(p)
}

// isSettled reports whether no area has anything pending for a partition that could lead to another decision.
func (m *Machine) isSettled(id partition.ID) bool {
	return m.ctx.Scheduler.IsSettled(id) && !m.leaderElections.Involves(id) && !m.uncleanRecovery.Involves(id) &&
		!m.reassignments.HasRemovals(id) && !m.drains.IsReleased(id)
}

// stateApplied handles a state that ZooKeeper has acknowledged. Its phases keep the rule "ZooKeeper first, then memory, then brokers": each
// one reads what those before it have changed.
func (m *Machine) stateApplied(c *kernel.Change, p *cluster.Partition, r api.Result) {
	before := beforeWrite{isNew: !p.Known, assignment: p.VisibleAssignment(), leaderRestarted: m.ctx.Image.Restarted(p, c.From.Leader)}
	m.putWrittenState(c, p, r)
	m.queueWrittenState(c, p, before)
	m.followWrittenState(c, p, before)
	m.reportWrittenState(c, p)
}

// beforeWrite is what the image no longer shows of a partition when it has the written state.
type beforeWrite struct {
	isNew, leaderRestarted bool
	assignment             *partition.Assignment // as brokers saw it
}

// putWrittenState changes the image. The calls above ApplyTo have to stay there: NoteLeader dates a leader's failure by the old state.
func (m *Machine) putWrittenState(c *kernel.Change, p *cluster.Partition, r api.Result) {
	m.ctx.Scheduler.Applied(c.ID)
	m.stateRewrites.StateRewritten(c.ID)
	m.leaderless.NoteLeader(c.ID, c.From.Leader, c.To.Leader)
	if !c.From.ISR.Equal(c.To.ISR) {
		p.ISRSince = kernel.SecondsOf(m.ctx.Now)
		m.stuckISRs.ISRChanged(c.From.ISR, c.To.ISR)
		if len(c.To.ISR) < len(p.Assignment.Replicas) {
			m.ctx.BrokerHistory.ISRShrunk()
		}
	}
	kernel.DatedState{State: c.To, Decided: c.RegistrationCount}.ApplyTo(p)
	p.SetStateError("")
	p.State.PartitionEpoch = topics.PartitionEpoch(r.Version)
	p.FollowNeverInSync()
	m.ctx.Image.IndexVisibleReplicas(p)
}

// queueWrittenState notes which brokers have to be sent the state that the image now has. A replica that only its place in the old ISR
// has kept is deleted. A leader's own change keeps the leader epoch, so it needs a new one if brokers see another assignment now.
func (m *Machine) queueWrittenState(c *kernel.Change, p *cluster.Partition, before beforeWrite) {
	m.reassignments.RemoveDeparted(c.ID, before.assignment, p)
	switch {
	case insync.RequestOf(c) != nil:
		m.reassignments.NeedEpochIfChanged(c.ID, before.assignment, p)
		m.ctx.Outbox.QueueISRChange(p)
	case before.isNew:
		m.ctx.BrokerHistory.FirstState(p)
		m.ctx.Outbox.QueueFirstState(p)
	default:
		m.ctx.Outbox.QueueDecision(c.ID, p, c.From, m.reassignments.DeletedBy(c.ID))
		if before.leaderRestarted {
			m.ctx.Outbox.Leaders.RestartedLeaderReplaced(p, c.From.Leader)
		}
	}
}

// followWrittenState informs the areas that follow a partition's state. They read the new one from the image, and may withhold or remove
// what has just been queued. Each change but a leader's own has raised the leader epoch.
func (m *Machine) followWrittenState(c *kernel.Change, p *cluster.Partition, before beforeWrite) {
	byLeader := insync.RequestOf(c) != nil
	if !byLeader {
		m.ctx.Scheduler.EpochRaised(c.ID)
		m.isrChanges.NewEpoch(p)
		m.logComparisons.NewEpoch(c, p)
	}
	m.jobs.ISRChanged(p, c.From.ISR, byLeader)
	m.jobs.MarkReturned(before.assignment, p)
	if !byLeader && len(p.Assignment.Removing) > 0 { // the next decision may be an election, which does not look at removed replicas
		m.jobs.RemoveReplicas(c.ID, p)
	}
	if p.State.Leader != isr.NoLeader {
		m.restoreFindings.Elected(p)
	}
	m.passedOver.StateApplied(c, p)
	m.forgottenBrokers.StateApplied(c)
	m.stalls.StateApplied(p, c.From.ISR)
	m.doubts.StateApplied(p, c.From.ISR)
	m.newerEpochs.StateApplied(c)
}

// reportWrittenState notes the change for the journal, and completes the election, the drain or the AlterPartition that has asked for it.
func (m *Machine) reportWrittenState(c *kernel.Change, p *cluster.Partition) {
	alter, elected := insync.RequestOf(c), elections.Of(c)
	kind, reason := api.NoteElection, string(c.Strategy)
	if alter != nil {
		kind = api.NoteISRChange
	}
	switch {
	case elected != nil:
		reason = elected.ChangeReason(c.Strategy)
		m.leaderElections.Elected(c)
	case c.Strategy == partition.Drained:
		m.ctx.Scheduler.NeedSecondEpoch(c)
	case c.StrategySource != "":
		reason += fmt.Sprintf(" (%s: %s)", c.StrategySource, unclean.DescribeLogs(c.Measured))
	}
	m.ctx.Note(api.Note{Kind: kind, Partition: c.ID, Broker: p.State.Leader, Strategy: c.Strategy, From: c.From, To: p.State, Reason: reason,
		Decision: &c.Decision})
	m.gaps.StateApplied(c, p)
	if alter != nil {
		m.isrChanges.WriteApplied(alter, p.State.LeaderAndISR)
	}
}

// stateRefreshed handles a state that was read again. The image takes it only if no write of this controller can be newer, because the
// image must never go back. Requests that have waited for the read are woken in either case.
func (m *Machine) stateRefreshed(s api.StateRead) {
	asked, p := m.ctx.StateReads.Reading(s.ID), m.ctx.Image.Partition(s.ID)
	overtaken := m.ctx.StateReads.ReadDone(p, s)
	if p == nil || !p.Known && !asked {
		return // the read was for a deleted topic of the same name
	}
	if c := m.ctx.Scheduler.ChangeOf(p); c != nil { // the result of the write is newer, if it is applied
		c.Missed = c.Missed || s.State.PartitionEpoch > p.State.PartitionEpoch
	} else if !overtaken && !m.ctx.Image.Topic(s.ID.Topic).Deleting {
		m.applyReadState(p, s)
		m.ctx.Scheduler.Recheck(s.ID)
	} else if m.leaderElections.Involves(s.ID) {
		m.ctx.Scheduler.Recheck(s.ID) // an election may have waited for this read
	}
	m.isrChanges.WakeWaiting(s.ID)
}

// committed handles the result of a write. Only from here do the changes of this controller reach the image.
func (m *Machine) committed(r api.Result) {
	w, ok := m.ctx.Writes.Take(r.Seq)
	if !ok {
		return // from before the claim
	}
	if w.Change != nil {
		m.stateCommitted(w.Change, r)
		return
	}
	m.ctx.Outbox.DropBodies() // the write may have changed anything
	if w.Topic != nil {
		m.topicZnodes.TopicCommitted(w.Topic, r, w.Then)
		return
	}
	w.Then(r)
	if c, ok := m.topicDeletions.TakeChange(); ok {
		m.topicZnodes.DeletionChanged(c)
	}
}
