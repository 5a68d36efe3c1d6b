package planner

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"baton/cluster"
	"baton/controller/planner/internal/elections"
	"baton/controller/planner/internal/insync"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/restore"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
)

// write proposes a new state, with the reasons for the journal. It first completes what a rule has chosen: the ISR, and the leader epoch
// after a restore. The loss and the outage are computed last, from the finished change, because ZooKeeper records them before the state.
// An election that gives up records begins an era.
func (r *rules) write(q *question, out kernel.NextState) {
	m, in := r.m, q.in
	if out.Next.Leader == isr.NoLeader && q.p.State.Leader != isr.NoLeader {
		// A leader that has not learned of a shrink has kept the removed replicas in sync.
		out.Next.ISR = m.ctx.Outbox.Leaders.LastKnownISR(q.p)
	}
	out.Next.ISR = r.withoutUnreadable(q.p, out.Next)
	if m.ctx.Settings.LeadersWriteISR {
		m.ctx.Outbox.StopFollowers(q.p)
	}
	if out.Why == partition.Unclean {
		out.Request = m.leaderElections.FirstUnclean(q.id).AsRequest()
	}
	// Clients and offline replicas may know leader epochs that no log shows. But if a measured broker has kept running, its epoch is the
	// newest one, unless an offline replica still leads. That one should reject the state, so that its log is compared.
	if out.Next.Leader != isr.NoLeader && m.ctx.UnknownLogs.IsOutdated(q.p) && !out.LostVersion {
		out.Above = m.restoreFindings.Above(out.Next.LeaderEpoch - 1)
		out.Next.LeaderEpoch = out.Above + 1
	}
	c := m.ctx.NewChange(q.id, q.p, out.Why, out.Next)
	c.Above, c.Request, c.To.LostRecords = out.Above, out.Request, out.Lost
	if out.LostVersion {
		c.MinVersion = c.From.PartitionEpoch + restore.VersionsAhead(c.To.LeaderEpoch-c.From.LeaderEpoch, 0)
	}
	if damaged := out.Damaged; len(damaged) > 0 {
		c.To.Damaged = new(damaged)
	}
	named := elections.Of(c).Candidate()
	if named != nil {
		in.Chosen = &named.ID
	}
	c.Replicas = m.ctx.DecisionRecord.Consider(in, out.Next)
	if out.Next.Leader == isr.NoLeader || out.Why == partition.Unclean {
		c.Unclean = m.leaderElections.UncleanRule(q.id, cmp.Or(out.UncleanRule, q.uncleanRule))
	}
	if out.Next.Leader != isr.NoLeader {
		m.logComparisons.RecordComparison(c, in.Replicas)
	}
	if out.Why == partition.Unclean && c.Request == nil && in.Chosen != nil {
		m.uncleanRecovery.RecordMeasurement(c)
	} else if out.Why == partition.Unclean && named != nil {
		m.logComparisons.RecordShownLogs(c, q.p, named.Measured)
	}
	c.Loss = m.logComparisons.LossOf(c)
	if c.To.Leader != isr.NoLeader && (out.Why == partition.Unclean || c.Loss != nil && c.Loss.Records > 0) {
		out.Skip = epoch.Leader(election.NextEra(int32(c.To.LeaderEpoch))) - c.To.LeaderEpoch
	}
	c.Skipped = min(out.Skip, max(0, math.MaxInt32-election.EraLength-c.To.LeaderEpoch))
	c.To.LeaderEpoch += c.Skipped
	c.Outage = m.logComparisons.OutageOf(c, q.p)
	r.propose(c)
}

// withoutUnreadable returns the ISR of a new state without the followers whose registrations cannot be read. They may have restarted, which
// that state would hide, and they cannot be sent its leader epoch.
func (r *rules) withoutUnreadable(p *cluster.Partition, next isr.LeaderAndISR) isr.Set {
	leaves := func(b int32) bool { return b != next.Leader && r.ctx.Image.ReplicaStatus(p, b) == partition.Unreadable }
	if next.Leader == isr.NoLeader || !next.ISR.Any(leaves) {
		return next.ISR
	}
	return next.ISR.Filter(func(b int32) bool { return !leaves(b) })
}

// propose writes a change. If the change breaks an invariant, this Baton resigns, because it does not understand the cluster. Changes that
// only shrink an ISR are written last: a partition without a leader is more urgent. Each state write passes through here, and the image
// changes only when ZooKeeper has acknowledged it.
func (r *rules) propose(c *kernel.Change) {
	m := r.m
	_, p := m.ctx.Image.At(c.Slot)
	if why := brokenInvariant(p, c); why != "" {
		m.ctx.Plan.Resign = fmt.Sprintf("invalid decision for %v: %s: %v -> %v", c.ID, why, c.From, c.To)
		return
	}
	m.stuckISRs.RaiseVersion(c)
	m.ctx.Scheduler.Start(c)
	m.passedOver.StateProposed(c)
	m.ctx.Outbox.Changed()
	w := m.ctx.NewWrite(m.stateRewrites.StateWrite(c, p), kernel.PendingWrite{Change: c})
	w.Class, w.Loss, w.Outage = c.Class(), c.Loss, c.Outage
	if c.Strategy == partition.Shrink {
		m.ctx.Scheduler.WriteLast(w)
	} else {
		m.ctx.Plan.Writes = append(m.ctx.Plan.Writes, w)
	}
	c.Seq, c.New, c.Trigger, c.DecidedAt = w.Seq, !p.Known, m.ctx.Scheduler.TakeTrigger(c.ID, c.Slot), m.ctx.Now
	switch {
	case elections.Of(c) != nil:
		c.Asked = elections.Of(c).AskedBy()
	case c.Strategy == partition.Drained:
		c.Asked = m.drains.Asker(c.From.Leader)
	case c.Strategy == partition.Stalled:
		c.Asked = m.drains.StallAsker(c.From.LeaderAndISR, c.To.LeaderAndISR)
	case c.Strategy == partition.Reassign:
		c.Asked = m.jobs.Asker(c.ID)
	case c.Strategy == partition.SecondEpoch:
		c.Asked = m.ctx.Scheduler.EpochAsker(c.ID)
	case c.From.Leader == isr.NoLeader && c.MovesLeader():
		c.Asked = m.forgottenBrokers.Asker(c.ID, p)
	}
	m.ctx.Plan.Decisions = append(m.ctx.Plan.Decisions, &c.Decision)
}

// brokenInvariant describes the invariant that a change would break, empty if there is none. It is the last guard against a faulty rule:
// only a leader, an unclean election or a comparison of logs may add a replica to the ISR, and each change by the controller raises the
// leader epoch.
func brokenInvariant(p *cluster.Partition, c *kernel.Change) string {
	n := c.To
	byLeader := insync.RequestOf(c) != nil
	outsider := c.Strategy == partition.Unclean || c.Strategy == partition.LogsCompared
	// A partition that loses its leader may get the ISR that the last leader knew; see Outbox.Leaders.LastKnownISR.
	lastKnownISR := c.Strategy == partition.Leaderless && n.ISR.Distinct()
	switch {
	case len(n.ISR) == 0:
		return "the ISR is empty"
	case n.Leader != isr.NoLeader && !n.ISR.Has(n.Leader):
		return "the leader is not in the ISR"
	case !outsider && p.Known && n.ISR.Any(func(id int32) bool { return !p.State.ISR.Has(id) && !slices.Contains(p.Assignment.Replicas, id) }):
		return "the ISR has a broker that is not a replica"
	case !outsider && !lastKnownISR && !byLeader && p.Known && !n.ISR.SubsetOf(p.State.ISR):
		return "a clean election adds a replica to the ISR"
	case !byLeader && p.Known && n.LeaderEpoch != max(p.State.LeaderEpoch, c.Above)+1+c.Skipped:
		return "the leader epoch does not grow by one"
	case p.Known && n.PartitionEpoch != p.State.PartitionEpoch:
		return "the decision is not based on the acknowledged version"
	}
	return ""
}
