package planner

import (
	"slices"

	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
)

// settle ends each step. The event has only changed the image and marked partitions as pending; settle turns that into writes, replies and
// requests. The order of its phases is behaviour, and the comment of each says what it needs from those before it.
func (m *Machine) settle() {
	m.releasePlannedChanges()
	decided := m.decidePending()
	m.followDecisions(decided)
	m.advanceDeletions()
	m.answerCalls()
	m.finishPlan()
	m.sendRequests()
}

// releasePlannedChanges marks the partitions as pending whose election or portion is due. It comes first, so that this step decides them.
// The rebalance requests elections, so it precedes their activation.
func (m *Machine) releasePlannedChanges() {
	m.leaderElections.RebalanceStep()
	m.leaderElections.ActivateElections()
	m.ctx.Pace.NextPortion()
}

// decidePending applies the rules to as many pending partitions as one step may take, and returns them. A partition that a later phase
// marks as pending waits for the next step.
func (m *Machine) decidePending() []kernel.PendingPartition {
	pending := m.ctx.Scheduler.TakePending()
	if len(pending) > 0 {
		m.ctx.Outbox.Changed() // brokers may be sent the states that waited for a decision
	}
	if _, claims := m.ctx.Event.(api.Claimed); !claims { // a claim decides few of the partitions that it looks at
		m.ctx.Plan.Decisions, m.ctx.Plan.Writes = slices.Grow(m.ctx.Plan.Decisions, len(pending)), slices.Grow(m.ctx.Plan.Writes, len(pending))
	}
	for _, d := range pending {
		m.rules.decide(d.ID)
	}
	m.ctx.Scheduler.ForgetDeferred() // only now, because the decisions have read these triggers
	return pending
}

// followDecisions does once what many decisions have asked for: one measurement for each broker, one note for all waits, and one write for
// each topic. It needs all decisions of the step, because it depends on which states are being written.
func (m *Machine) followDecisions(decided []kernel.PendingPartition) {
	m.logComparisons.MeasureLogs()
	m.logComparisons.NoteAwaited()
	m.registrations.Save()
	m.reassignments.ReassignTopics(decided)
	if !m.ctx.Scheduler.IsSliced() { // last, because freshly read settings serve all decisions that have waited for them
		m.ctx.TopicConfigs.EndStep()
	}
}

// advanceDeletions takes the next step of each topic deletion. A deletion waits for the writes of its topic, so the phases before it have
// to have started theirs.
func (m *Machine) advanceDeletions() {
	m.ctx.Outbox.Flush() // before deletions drop pending updates, and before calls wait for them
	for t := range m.topicDeletions.AdvanceDeletions {
		m.deletionStarted(t)
	}
}

// answerCalls lets each area answer the calls whose outcome is known. That depends on the decisions and deletions of this step, and on the
// flushed outbox. An area may also start writes here, or mark partitions as pending.
func (m *Machine) answerCalls() {
	for _, a := range m.areas {
		a.AnswerCalls()
	}
}

// finishPlan asks for another step if work is left, and appends the writes that only shrink an ISR, which are the least urgent. It has to
// follow each phase that proposes a state, or such a write would miss the plan.
func (m *Machine) finishPlan() {
	m.ctx.Plan.Again, m.ctx.Plan.Undecided = m.ctx.Plan.Again || m.ctx.Scheduler.CanDecideMore(), m.ctx.Scheduler.Undecided()
	m.suspicions.ReportReplaced()
	m.leaderElections.RequestNextStep()
	m.ctx.Plan.Writes = m.ctx.Scheduler.AppendShrinks(m.ctx.Plan.Writes)
}

// sendRequests adds the next request for each broker to the plan. It comes last, because the outbox delays states that are being written or
// still pending, and has to know all of them.
func (m *Machine) sendRequests() {
	pr := m.ctx.Scheduler.Progress()
	pr.WritingTopics, pr.ShutdownWaits, pr.LastSeq = m.ctx.TopicWrites.BeingWritten(), m.shutdowns.AnyWaits(), m.ctx.Seq
	pr.Portion = m.ctx.Pace.Unwritten()
	requests, facts := m.ctx.Outbox.Next(pr)
	m.ctx.Plan.Requests = requests
	m.ctx.Seq += uint64(len(requests))
	m.brokerResponses.apply(facts)
}
