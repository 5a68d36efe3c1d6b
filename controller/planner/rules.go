package planner

import (
	"slices"

	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/logs"
	"baton/isr"
	"baton/partition"
)

// inOrder are the rules that decide a partition's next state, in order of precedence. The first one that applies ends the decision: it
// writes a state, waits, or finds that there is nothing to do. Usually that is the second one.
var inOrder = [...]func(*rules, *question) (applies bool){
	// Can the partition be decided?
	(*rules).continueLastState, // its state znode was removed by hand: it continues from the last known state
	(*rules).keepHealthy,       // all in-sync replicas are alive, and nothing is pending
	(*rules).keepUnchangeable,  // it does not exist, its state is unreadable, or its topic is suspended
	(*rules).awaitWrite,        // its state or its topic's znode is being written, or a write has just failed
	(*rules).awaitTopicRepair,  // it is assigned to a Baton, or its topic has no id yet
	(*rules).awaitUnknownLogs,  // ZooKeeper was restored, and a broker outside of its assignment may have its records
	(*rules).writeFirstState,   // it is new
	(*rules).awaitMinISR,       // a suspect is in sync, and min.insync.replicas has to be read
	// Does it need a leader, or a smaller ISR?
	(*rules).findCleanState,    // never applies: it finds the state that follows from the reassignment and the ISR alone
	(*rules).leaveContradicted, // brokers know a later state than ZooKeeper, so its leader and its ISR prove nothing
	(*rules).electByLogs,       // all in-sync replicas have restarted or are forgotten: the logs are compared first
	(*rules).electUnclean,      // only replicas outside the ISR are online: a request or unclean.recovery.strategy may allow one
	(*rules).awaitUnthrottled,  // nothing has failed, and a reassignment of a job is complete, but its new replicas may still be throttled
	(*rules).askBeforeShrink,   // never applies: it withholds the end of a reassignment until the replicas that stay have answered
	(*rules).electFromISR,      // a reassignment is complete, or a member of the ISR is offline, restarted, suspected or shutting down
	(*rules).removeStalled,     // a member of the ISR is stalled, and is drained or replaced
	(*rules).removeDoubtful,    // writes wait for a follower that is silent or stalled
	// Is a change wanted?
	(*rules).electRequested,     // by a client, an operator or the auto leader rebalance
	(*rules).leaveDrainedBroker, // its leader is drained, and it is this partition's turn
	(*rules).awaitAnswers,       // the end of its reassignment waits for answers, and will raise the leader epoch anyway
	(*rules).raiseLeaderEpoch,   // its assignment has changed, or a replica ignores the epoch that it has
	(*rules).keepState,          // nothing changes, so replicas that it does not need any more can be deleted
}

// rules decides the states of partitions. It keeps nothing from one decision to the next.
type rules struct {
	base
	// These exist only so that a decision allocates nothing. status is about the partition of current.
	current question
	status  func(int32) partition.ReplicaStatus
}

func (r *rules) Reset(m *Machine) {
	*r = rules{base: baseOf(m), status: func(b int32) partition.ReplicaStatus { return m.shutdowns.Status(r.current.p, b) }}
}

// question is a partition that is being decided.
type question struct {
	id partition.ID
	t  *cluster.Topic
	p  *cluster.Partition // the partition, nil if it does not exist
	// awaitMinISR sets in, and findCleanState sets clean. The rules before them must not read these.
	in          partition.Input
	clean       kernel.NextState // what follows from the reassignment and the ISR alone
	asks        bool             // the replicas that its reassignment keeps are being asked
	uncleanRule string           // whether a replica outside the ISR may lead, and which setting says so; empty if none is online
}

// decide compares the state of a partition with the state that it should have, and writes the latter if they differ. It can be called at
// any time outside of a decision.
func (r *rules) decide(id partition.ID) {
	t := r.ctx.Image.Topic(id.Topic)
	r.current = question{id: id, t: t, p: t.Partition(id.Number)}
	for _, applies := range &inOrder {
		if applies(r, &r.current) {
			return
		}
	}
}

// wait ends a decision that cannot be made now. The awaited event requeues the partition.
func (r *rules) wait(q *question) bool {
	r.ctx.Scheduler.Postpone(q.id, q.p)
	return true
}

// writeIfChanged ends a decision if a rule has found another state. A planned change waits if its portion is full.
func (r *rules) writeIfChanged(q *question, out kernel.NextState) bool {
	switch {
	case out.Why == partition.Keep:
		return false
	case !r.m.leaderElections.SkipsPortions(q.id) && r.ctx.Pace.Delays(q.p, out.Why):
		return r.wait(q)
	}
	r.write(q, out)
	return true
}

// writeByChoice writes a change that no failure forces, once its leader has answered and is known to have the oldest records. Until then it
// reports false, so the rules that follow apply.
func (r *rules) writeByChoice(q *question, out kernel.NextState) bool {
	return out.Why != partition.Keep && r.ctx.Successors.MayLead(q.p, out.Next.Leader) && r.writeIfChanged(q, out)
}

// continueLastState gives a partition its last known state if ZooKeeper has an older one or none. It writes a state without a leader at
// once, because the election may take a while. Other states are written by the rules that follow.
func (r *rules) continueLastState(q *question) bool {
	m, p := r.m, q.p
	if p == nil || !m.stateRewrites.HasLastState(q.id) {
		return false
	}
	was := p.VisibleAssignment()
	if !m.stateRewrites.ContinueLastState(q.id, p) {
		return false
	}
	m.reassignments.RemoveDeparted(q.id, was, p) // an outdated ISR may have made a former replica the leader
	if p.State.Leader != isr.NoLeader || q.t.Held != "" || r.isWritten(q) {
		return false
	}
	next := p.State.LeaderAndISR
	next.LeaderEpoch++
	r.propose(r.leaderless(q, partition.Refence, next))
	return true
}

// leaderless returns a change that no election has decided.
func (r *rules) leaderless(q *question, why partition.Strategy, next isr.LeaderAndISR) *kernel.Change {
	in := partition.Input{Replicas: q.p.VisibleAssignment().Replicas, Current: q.p.State.LeaderAndISR, Standing: r.status}
	c := r.ctx.NewChange(q.id, q.p, why, next)
	c.Replicas = r.ctx.DecisionRecord.Consider(in, next)
	return c
}

// keepHealthy only saves the other checks. After a claim it applies to nearly all partitions. It must never apply to a partition that a
// later rule would change, so a new rule may need a condition here.
func (r *rules) keepHealthy(q *question) bool {
	m, p := r.m, q.p
	if p == nil || !p.Known || p.StateError() != "" || q.t.Held != "" || p.State.Leader == isr.NoLeader || p.Assignment.Reassigning() {
		return false
	}
	return p.State.ISR.Has(p.State.Leader) && p.State.ISR.SubsetOf(p.Assignment.Replicas) &&
		!p.State.ISR.Any(func(b int32) bool {
			return m.ctx.Image.ReplicaStatus(p, b) != partition.Alive || m.ctx.Image.IsBaton(b)
		}) && !m.suspicions.Involve(p) &&
		!m.stalls.Involve(p) && !m.doubts.Involve(p) && !m.ctx.Outbox.Holds(p.Slot()) &&
		m.isSettled(q.id) && !m.ctx.Scheduler.Busy(q.id, p) && !m.ctx.TopicWrites.Writing(q.t.Name) && !m.logComparisons.Involves(q.id)
}

// keepUnchangeable applies to a partition whose state must not be written. It ends the elections that wait for it, which could never
// succeed.
func (r *rules) keepUnchangeable(q *question) bool {
	if q.p != nil && q.p.StateError() == "" && q.t.Held == "" {
		return false
	}
	r.m.leaderElections.RefuseElections(q.id)
	r.m.uncleanRecovery.ForgetRecovery(q.id)
	r.ctx.Scheduler.DropTrigger(q.id)
	return true
}

// awaitWrite keeps a partition at one write at a time, because each decision needs the acknowledged version and assignment.
func (r *rules) awaitWrite(q *question) bool { return r.isWritten(q) && r.wait(q) }

// isWritten reports whether the partition's state or its topic's znode is being written, or a failed write has its pause.
func (r *rules) isWritten(q *question) bool {
	return r.ctx.Scheduler.ChangeOf(q.p) != nil || r.ctx.TopicWrites.Writing(q.id.Topic) || r.ctx.Scheduler.Delayed(q.id)
}

// awaitTopicRepair applies until a topic's znode has its id and names no Baton. Brokers would otherwise create logs without the topic id.
// The repair needs an online broker, and each tick tries it again.
func (r *rules) awaitTopicRepair(q *question) bool {
	return r.ctx.ContainsBaton(q.p.Assignment.Replicas) || !q.p.Known && r.ctx.TopicWrites.Unfinished(q.id.Topic)
}

// awaitUnknownLogs applies while a restore or an adoption holds a partition. It takes the leader away, so that clients and operators see
// that the partition is offline. The ISR stays for the election that follows.
func (r *rules) awaitUnknownLogs(q *question) bool {
	if !r.m.restore.Holds(q.t, q.p) {
		return false
	}
	r.m.leaderElections.RefuseElections(q.id)
	if !q.p.Known || q.p.State.Leader == isr.NoLeader {
		return r.wait(q)
	}
	next := q.p.State.LeaderAndISR
	next.Leader, next.LeaderEpoch = isr.NoLeader, next.LeaderEpoch+1
	c := r.leaderless(q, partition.Leaderless, next)
	if r.m.logCommands.ReplacesEmptyLeader(q.id) { // otherwise the next Baton would elect it again, because it still runs
		c.To.Damaged = new(next.ISR)
	}
	r.propose(c)
	return true
}

// writeFirstState gives a new partition its first leader and ISR. One without a live replica gets no state until the broker of one
// registers.
func (r *rules) writeFirstState(q *question) bool {
	m, p := r.m, q.p
	if p.Known {
		return false
	}
	in := partition.Input{Replicas: p.Assignment.Replicas, Current: isr.LeaderAndISR{Leader: isr.NoLeader}, Drained: m.ctx.Image.ElectedLast(),
		Standing: m.suspicions.InitialStatus(p.Assignment.Replicas, r.status)}
	if first, ok := initialState(m.ctx.Image, m.drains.InitialOrder(in.Replicas), in.Standing); ok {
		c := m.ctx.NewChange(q.id, p, partition.Initial, first)
		c.From, c.Replicas = partition.State{LeaderAndISR: in.Current}, m.ctx.DecisionRecord.Consider(in, first)
		r.propose(c)
	}
	return true
}

// initialState leaves brokers that may not replicate out of the first ISR, unless only they are online: writes with acks=all would wait
// for them. If they work, they join it at once.
func initialState(im *cluster.Image, replicas []int32, status func(int32) partition.ReplicaStatus) (isr.LeaderAndISR, bool) {
	if first, ok := partition.InitialState(replicas, func(b int32) partition.ReplicaStatus {
		if !im.BrokerState(b).May(brokerstate.Start) {
			return partition.Offline
		}
		return status(b)
	}); ok {
		return first, true
	}
	return partition.InitialState(replicas, status)
}

// awaitMinISR sets q.in for the rules that follow. It applies while min.insync.replicas is being read, which limits whether a suspect may
// leave the ISR.
func (r *rules) awaitMinISR(q *question) bool {
	m, p := r.m, q.p
	m.leaderElections.DropOutdated(q.id, p)
	q.in = partition.Input{
		Replicas: p.VisibleAssignment().Replicas, Current: p.State.LeaderAndISR, Standing: r.status,
		MarkRecovering: m.ctx.Settings.LeaderRecovery,
		AllowUnclean:   m.leaderElections.WantsUnclean(q.id), Chosen: m.leaderElections.Chosen(q.id), Drained: m.ctx.Image.ElectedLast(),
		Gaps: p.Gaps(),
	}
	if !m.suspicions.Input(&q.in, q.id, p) {
		return r.wait(q)
	}
	return false
}

// findCleanState never applies. It sets q.clean for the rules that follow: the end of the reassignment if that is due and allowed, and
// otherwise the result of an election from the ISR. A reassignment must not move the leader to a replica that may lack its oldest records.
func (r *rules) findCleanState(q *question) bool {
	m, p := r.m, q.p
	q.clean.Next, q.clean.Why = partition.AdvanceReassignment(p.Assignment, q.in)
	if to := q.clean.Next.Leader; to != p.State.Leader && p.Gaps().Has(to) || m.ctx.Image.HasLeader(p) && m.ctx.LogStarts.Awaits(p, to) {
		q.clean.Why = partition.Keep // the reassignment waits, or the job takes its step back; the election after a failure does not wait
	}
	if m.ctx.UnknownLogs.HasOldOrder(q.id.Topic) {
		q.clean.Why = partition.Keep // it is from a backup
	}
	// An offline partition needs a leader before its reassignment continues.
	if q.clean.Why == partition.Keep || p.State.Leader == isr.NoLeader {
		q.clean.Next, q.clean.Why = partition.Elect(q.in)
	}
	return false
}

// keepsSuspect reports whether a suspect stays in the ISR. It may have the only complete log, so no unclean election passes it over.
func (r *rules) keepsSuspect(q *question) bool { return q.clean.Next.ISR.Any(r.ctx.Image.Suspected) }

// returnsOnline reports whether an offline partition gets an in-sync replica as its leader.
func (q *question) returnsOnline() bool {
	return q.p.State.Leader == isr.NoLeader && q.clean.Next.Leader != isr.NoLeader
}

// comparesWithoutSuspects reports whether a partition is offline, and the logs of in-sync replicas that are not suspected can be compared.
// The comparison awaits a suspect like an offline replica, so the wait ends even if its session does not.
func (r *rules) comparesWithoutSuspects(q *question) bool {
	lc, in := &r.m.logComparisons, q.in
	if q.p.State.Leader != isr.NoLeader {
		return false
	}
	in.AllowUnclean, in.Current.ISR = false, in.Current.ISR.Filter(func(b int32) bool { return !r.ctx.Image.Suspected(b) })
	next, why := partition.Elect(in)
	return next.Leader != isr.NoLeader && lc.ComparesLogs(q.p, next, why) || lc.HasDamagedOnline(q.p)
}

// leaveContradicted takes the leader away if brokers know a later state than ZooKeeper. The comparison of logs then elects the next one.
func (r *rules) leaveContradicted(q *question) bool {
	if q.p.State.Leader == isr.NoLeader || !r.m.logComparisons.IsContradicted(q.id) {
		return false
	}
	out := logs.WithoutLeader(q.p)
	// A leader that writes its ISR itself must not find the version that it expects, or it would overwrite this state.
	out.LostVersion = r.ctx.Settings.LeadersWriteISR
	return r.writeIfChanged(q, out)
}

// electByLogs applies if the next leader may have lost records, or if all in-sync replicas are forgotten. It writes what the comparison of
// logs decides, or waits for it. It has to precede electFromISR, which would elect such a replica unseen, and make the others truncate
// their logs. If it does not apply, it pauses a running comparison, and keeps q.clean from electing a suspect whose log would need one.
func (r *rules) electByLogs(q *question) bool {
	lc, suspect := &r.m.logComparisons, r.keepsSuspect(q)
	if q.clean.Next.Leader == isr.NoLeader && lc.ReplacesForgotten(q.id, q.p) {
		r.m.uncleanRecovery.ForgetRecovery(q.id)
	} else if suspect && !r.comparesWithoutSuspects(q) || !suspect && !lc.ComparesLogs(q.p, q.clean.Next, q.clean.Why) {
		if suspect || !q.returnsOnline() {
			lc.PauseComparison(q.id, q.p)
		}
		next, why := q.clean.Next, q.clean.Why
		if why == partition.OfflineElection && r.ctx.Image.Suspected(next.Leader) && lc.ComparesLogs(q.p, next, why) {
			q.clean.Next, q.clean.Why = q.in.Current, partition.Keep // a suspect that shuts down may have lost records like any other
		}
		return false
	}
	out := lc.ElectByLogs(q.id, q.p, q.in, r.m.jobs.UnfinishedCopies(q.p))
	if !out.Settled {
		r.m.leaderElections.RefusePreferred(q.id)
		return r.wait(q)
	}
	return r.writeIfChanged(q, out)
}

// electUnclean elects a replica outside the ISR if no in-sync one can lead, and the topic's strategy allows it. That can lose records, so
// it never passes over a suspect, and elects an unfinished copy only if a measurement has chosen it. A strategy that compares logs starts
// its measurement here, and the partition stays offline meanwhile.
func (r *rules) electUnclean(q *question) bool {
	m, p := r.m, q.p
	if r.keepsSuspect(q) || q.returnsOnline() {
		return false
	}
	copies := m.jobs.UnfinishedCopies(p) // a requested election has its leader already
	online := func(b int32) bool { return !p.State.ISR.Has(b) && !copies.Has(b) && m.ctx.Image.EligibleForISR(p, b) }
	if q.clean.Next.Leader != isr.NoLeader || !slices.ContainsFunc(q.in.Replicas, online) {
		m.uncleanRecovery.ForgetRecovery(q.id)
		return false
	}
	s, source, hasSettings := m.ctx.TopicConfigs.StrategyOf(q.id.Topic)
	if !hasSettings {
		return r.wait(q) // for the topic's configuration
	}
	q.uncleanRule = m.uncleanRecovery.AllowElection(&q.in, q.id, p, copies, s, source)
	in := q.in
	if in.Chosen == nil && len(copies) > 0 { // otherwise a measurement has shown that no online replica has more records
		in.Replicas = isr.Set(in.Replicas).Filter(func(b int32) bool { return !copies.Has(b) })
	}
	q.clean.Next, q.clean.Why = partition.Elect(in)
	if q.clean.Why == partition.Keep && s.Measures() {
		m.uncleanRecovery.AwaitMeasurement(q.id, p, s, source)
	}
	return r.writeIfChanged(q, q.clean)
}

// awaitUnthrottled delays the new leader epoch with which a step of a job ends; see jobs.EndAwaitsUnthrottling. A step that only adds
// replicas changes nothing else. If the partition may need an election or a smaller ISR anyway, nothing waits.
func (r *rules) awaitUnthrottled(q *question) bool {
	m := r.m
	if !q.p.Assignment.Reassigning() || q.clean.Why != partition.Reassign && m.ctx.Scheduler.NeededEpoch(q.id) != partition.Reassign {
		return false
	}
	if !m.jobs.EndAwaitsUnthrottling(q.id, q.p) || m.leaderElections.IsRequested(q.id) || m.drains.IsReleased(q.id) || m.stalls.Involve(q.p) {
		return false
	}
	_, why := partition.Elect(q.in)
	return why == partition.Keep && r.wait(q)
}

// askBeforeShrink is the last check of a reassignment's end, so the write follows the last answer at once. Meanwhile the rules that follow
// decide as if the target were not in sync yet.
func (r *rules) askBeforeShrink(q *question) bool {
	if q.clean.Why != partition.Reassign || len(q.p.Assignment.Removing) == 0 {
		return false
	}
	forced, why := partition.Elect(q.in)
	leavesByChoice := func(b int32) bool { return forced.ISR.Has(b) && !q.clean.Next.ISR.Has(b) }
	switch {
	case !slices.ContainsFunc(q.p.Assignment.Removing, leavesByChoice):
	case r.m.jobs.KeepsOldReplicas(q.id, q.p):
		q.clean.Next, q.clean.Why = forced, why
	case !r.m.reassignments.MayShrinkTo(q.id, q.p, q.clean.Next):
		q.clean.Next, q.clean.Why, q.asks = forced, why, true
	}
	return false
}

// electFromISR writes q.clean, which the rules before it have found safe.
func (r *rules) electFromISR(q *question) bool { return r.writeIfChanged(q, q.clean) }

// removeStalled takes stalled brokers out of the ISR and the leadership, as far as min.insync.replicas allows. It prefers successors that
// have not been silent, because the move waits for the successor's answer.
func (r *rules) removeStalled(q *question) bool {
	if !r.m.stalls.Involve(q.p) {
		return false
	}
	in := q.in
	in.Current.ISR = r.withoutUnreadable(q.p, in.Current) // they do not count for min.insync.replicas afterwards
	in.Replicas = partition.DrainedLast(in.Replicas, r.ctx.Successors.IsSilent)
	out, hasMinISR := r.m.stalls.Without(q.id, q.p, in)
	if !hasMinISR {
		return r.wait(q)
	}
	return r.writeByChoice(q, out)
}

// removeDoubtful takes the followers out of the ISR for which writes wait. It is no planned change, because each portion of one would
// wait for the answer of the doubtful broker.
func (r *rules) removeDoubtful(q *question) bool {
	if !r.m.doubts.Involve(q.p) {
		return false
	}
	out, hasMinISR := r.m.doubts.Without(q.id, q.p)
	if !hasMinISR {
		return r.wait(q)
	}
	return r.writeIfChanged(q, out)
}

// electRequested makes an election that a client, an operator or the auto leader rebalance has asked for.
func (r *rules) electRequested(q *question) bool {
	next, why, e := r.m.leaderElections.Elect(q.id, q.in)
	return r.writeByChoice(q, kernel.NextState{Next: next, Why: why, Request: e.AsRequest()})
}

// leaveDrainedBroker moves the leadership from a drained broker to another in-sync replica.
func (r *rules) leaveDrainedBroker(q *question) bool {
	next, why := r.m.drains.MoveLeader(q.id, q.in)
	return r.writeByChoice(q, kernel.NextState{Next: next, Why: why})
}

// awaitAnswers saves a leader epoch while askBeforeShrink waits. An epoch that is needed for another reason than the reassignment is not
// delayed.
func (r *rules) awaitAnswers(q *question) bool {
	needed := r.ctx.Scheduler.NeededEpoch(q.id)
	return q.asks && (needed == "" || needed == partition.Reassign) && r.wait(q)
}

// raiseLeaderEpoch writes the same leader and ISR with a new leader epoch if an area has asked for one, because brokers ignore a state
// whose epoch they know. It writes nothing while the new state would hide the restart of an in-sync replica.
func (r *rules) raiseLeaderEpoch(q *question) bool {
	out := kernel.NextState{Next: q.in.Current, Why: r.ctx.Scheduler.NeededEpoch(q.id)}
	out.Next.LeaderEpoch++
	// A leader whose registration is unreadable keeps its ISR, and a new state would hide which members of that have restarted.
	unreadable := out.Next.Leader != isr.NoLeader && r.ctx.Image.ReplicaStatus(q.p, out.Next.Leader) == partition.Unreadable
	return out.Why != "" && !unreadable && !r.m.suspicions.HideRestart(q.p) && r.writeIfChanged(q, out)
}

// keepState is the last rule, and always applies. The state is as it should be, so the replicas that it no longer needs may be deleted.
func (r *rules) keepState(q *question) bool {
	r.m.jobs.RemoveReplicas(q.id, q.p)
	r.ctx.Scheduler.DropTrigger(q.id)
	return true
}

// ElectsByLogs reports whether the replicas' logs decide an election that would otherwise replace one leader by the next: the partition was
// offline, or the next leader has restarted since the ISR was written.
func ElectsByLogs(leader, next int32, why partition.Strategy, restarted bool) bool {
	return logs.ElectsByLogs(leader, next, why, restarted)
}
