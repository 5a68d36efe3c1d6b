package coresim

import (
	"fmt"
	"slices"
	"time"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/jobrules"
)

// This file applies the invariants of package jobrules. It uses the types of package job only as data.

const (
	// patience is longer than a job waits for an offline receiver.
	patience api.Millis = 16 * 60_000
	// longestJob is more than all copies need at the lowest rate.
	longestJob api.Millis = 60 * 60_000
)

// steps yields the reassignments of the last job, also inherited ones, whose topics still exist, and are not marked for deletion.
func (j *jobs) steps(yield func(partition.ID, jobrules.Step) bool) {
	if j.zk.job == nil {
		return
	}
	steps := slices.Clip(j.zk.job.Steps)
	for _, change := range j.zk.job.Inherited.AllChanges() {
		if !slices.ContainsFunc(steps, func(s job.Step) bool { return s.ID() == change.ID() && s.Kind() == job.Reassigns }) {
			steps = append(steps, change)
		}
	}
	for _, s := range steps {
		if t := j.zk.topics[s.Topic]; t != nil && t.czxid == s.Created && !j.zk.deleting[s.Topic] && s.Kind() == job.Reassigns &&
			!yield(partition.ID{Topic: s.Topic, Number: s.Partition}, jobrules.Step{Before: s.Before, After: s.After}) {
			return
		}
	}
}

func (j *jobs) isApproved(id partition.ID) bool {
	return slices.ContainsFunc(j.zk.job.Steps, func(s job.Step) bool { return s.ID() == id && s.Kind() == job.Reassigns })
}

func (j *jobs) isForeign(id partition.ID) bool { return exemption.OtherToolReassigns.If(j.foreign[id]) }

func (j *jobs) assignmentOf(id partition.ID) jobrules.Assignment {
	return jobrules.Assignment(j.zk.topics[id.Topic].parts[id.Number])
}

func (j *jobs) stateOf(id partition.ID) jobrules.State { return ruleState(j.was(id)) }

func ruleState(s partition.State) jobrules.State {
	return jobrules.State{HasLeader: s.Leader != isr.NoLeader, ISR: s.ISR}
}

// checkAssignments judges a write of a topic's znode when it is decided.
func (j *jobs) checkAssignments(b *baton, w api.SetTopic) {
	if t := j.zk.topics[w.Name]; t == nil || t.version != w.Version || int32(b.fence.Epoch) != j.zk.epoch {
		return // it will not be applied
	}
	for id, step := range j.steps {
		if id.Topic != w.Name {
			continue
		}
		c := jobrules.Change{Step: step, From: j.assignmentOf(id), To: jobrules.Assignment(w.Partitions[id.Number].Assignment)}
		target := c.To.Target()
		if step.Covers(target) {
			j.asked(id, target)
		}
		if slices.Equal(c.From.Replicas, c.To.Replicas) && slices.Equal(c.From.Adding, c.To.Adding) && slices.Equal(c.From.Target(), target) {
			continue
		}
		state := j.decidedOn(b, id)
		j.noteDropped(id, c, state)
		if err := c.Check(state); err != nil && !j.isForeign(id) {
			j.failf(judge.A, "%v: %v", id, err)
		}
		switch {
		case c.To.KeepsSpares(state.ISR):
			j.mark("job-keeps-spares")
		case c.To.Runs() || j.foreign[id]:
		case slices.Equal(target, step.After):
			j.mark("job-step-done")
		case slices.Equal(target, step.Before):
			j.mark("job-step-taken-back")
		default:
			j.mark("job-step-partly-done")
		}
	}
	j.checkFactors(b, w)
	j.noteEndsWithoutDead(w)
}

// checkFactors judges all partitions of a write, whichever tool has begun their reassignments.
func (j *jobs) checkFactors(b *baton, w api.SetTopic) {
	for _, p := range w.Partitions[:min(len(w.Partitions), len(j.zk.topics[w.Name].parts))] {
		id := partition.ID{Topic: w.Name, Number: p.Number}
		c := jobrules.Change{From: j.assignmentOf(id), To: jobrules.Assignment(p.Assignment)}
		if j.zk.states[id] == nil || !c.From.Runs() || slices.ContainsFunc(j.requested[id], c.Obeys) {
			continue
		}
		if err := c.CheckFactor(j.decidedOn(b, id)); err != nil {
			j.failf(judge.A, "%v: %v", id, err)
		}
	}
}

// noteRequest is called when another tool asks for a reassignment, or for a cancellation. j may be nil.
func (j *jobs) noteRequest(r api.Reassignment) {
	if j != nil {
		j.requested[r.ID] = append(j.requested[r.ID], r.Replicas)
	}
}

// noteEndsWithoutDead accepts that another tool's reassignment ends without a dead broker of its target, and keeps old replicas for it.
func (j *jobs) noteEndsWithoutDead(w api.SetTopic) {
	for _, p := range w.Partitions[:min(len(w.Partitions), len(j.zk.topics[w.Name].parts))] {
		id := partition.ID{Topic: w.Name, Number: p.Number}
		from, to := j.assignmentOf(id), jobrules.Assignment(p.Assignment)
		lost := func(b int32) bool { return b < firstBaton && j.broker(b).hasLost(id) }
		if target := isr.Set(from.Target()); from.Runs() && !to.Runs() && target.SubsetOf(to.Replicas) && target.Any(lost) && j.isForeign(id) {
			j.asked(id, to.Replicas)
			j.dropped[id] = []*process{}
		}
	}
}

// decidedOn returns the version of a state that a Baton has read, or the current one if it has had the time to read that.
func (j *jobs) decidedOn(b *baton, id partition.ID) jobrules.State {
	n := j.zk.states[id]
	if j.healed && j.now-max(n.at, j.p.chaos) > 1_500 {
		return ruleState(n.state)
	}
	return ruleState(n.history[int32(b.mach.View().Image.Partition(id).State.PartitionEpoch)])
}

// noteDropped remembers the running brokers that lose a replica when a step ends early.
func (j *jobs) noteDropped(id partition.ID, c jobrules.Change, s jobrules.State) {
	if delete(j.dropped, id); isr.Set(c.From.Replicas).SubsetOf(c.To.Replicas) ||
		slices.Equal(c.From.Target(), c.To.Replicas) && isr.Set(c.To.Replicas).SubsetOf(s.ISR) {
		return
	}
	j.dropped[id] = []*process{}
	for _, b := range j.brokers {
		if b.proc != nil && slices.Contains(c.From.Replicas, b.id) && !slices.Contains(c.To.Replicas, b.id) {
			j.dropped[id] = append(j.dropped[id], b.proc)
		}
	}
}

// checkContinued is called when a broker opens a log that it has already. A job's copy never continues that of a deleted topic.
func (j *jobs) checkContinued(b *broker, id partition.ID) {
	if j.copiesOntoOlderLog(b, id) {
		j.failf(judge.A, "%v: the copy to broker %d continues the log of a deleted topic", id, b.id)
	}
}

// copiesOntoOlderLog reports whether the receiver of a job's copy has the log of a deleted topic. j may be nil.
func (j *jobs) copiesOntoOlderLog(b *broker, id partition.ID) bool {
	if j == nil || b.logs[id] == nil {
		return false
	}
	for stepID := range j.steps {
		if stepID == id {
			return j.isJoining(b.id, id) && b.logs[id].czxid != j.zk.topics[id.Topic].czxid && !j.isForeign(id)
		}
	}
	return false
}

// checkResult is called when the job ends.
func (j *jobs) checkResult(h *job.Head) {
	if h.Result.Cancelled {
		j.mark("job-cancelled")
	} else {
		j.mark("job-finished")
	}
	j.checkIdle("has ended", h)
}

// checkIdle checks that the job has left no throttle, copy or dropped log. Only a change without a leader that answers goes on: as a stored
// cancellation with its throttle, or without one after a hand-back.
func (j *jobs) checkIdle(when string, h *job.Head) {
	for _, entity := range ordered.Keys(j.zk.throttles) {
		needs := func(s job.Step) bool {
			receives := func(b int32) bool { return entity == job.BrokerEntity(b) }
			return !h.TakeBack && (entity == job.TopicEntity(s.Topic) || slices.ContainsFunc(s.After, receives))
		}
		if value := j.zk.throttles[entity]; value != "" && value != otherRate && !slices.ContainsFunc(h.Inherited.AllChanges(), needs) {
			j.failf(judge.C, "the job %s, and %s has the throttle %s", when, entity, value)
		}
	}
	for id := range j.steps {
		isKept := h.State == job.Paused || slices.ContainsFunc(h.Inherited.AllChanges(), func(s job.Step) bool { return s.ID() == id })
		if a := j.assignmentOf(id); len(a.Adding) > 0 && !j.isForeign(id) && (!isKept || j.wasAnswered(id)) {
			j.failf(judge.C, "the job %s, and its step of %v runs: %+v", when, id, a)
		}
		for _, p := range j.dropped[id] {
			if j.healed && p.alive && p.b.logs[id] != nil && !slices.Contains(j.zk.replicas(id), p.b.id) && !j.isForeign(id) &&
				!p.b.failed[id] && j.wasAnswered(id) && !j.hasForeignID(p.b, id) {
				j.failf(judge.C, "the job %s, and broker %d still has a log of %v", when, p.b.id, id)
			}
		}
	}
}

// hasForeignID reports whether a broker's log has the id of an earlier topic. No copy of the job has created it, so it stays.
func (j *jobs) hasForeignID(b *broker, id partition.ID) bool {
	return exemption.OldLogRejects.If(j.p.settings.TopicIDs && b.logs[id].czxid != j.zk.topics[id.Topic].czxid)
}

// isLed reports whether a partition has a leader that works.
func (j *jobs) isLed(id partition.ID) bool {
	n := j.zk.states[id]
	return n.state.Leader != isr.NoLeader && !j.broker(n.state.Leader).hasLost(id)
}

// wasAnswered reports whether a partition has had a leader that could answer for as long as a cancellation may take.
func (j *jobs) wasAnswered(id partition.ID) bool {
	now := timeOf(j.now)
	return !j.wasOffline(id) && j.conditions.CouldAnswer(j.was(id).Leader, now.Add(-jobrules.CancelTime), now)
}

// wasOffline reports whether a partition has had no leader since the job has stopped running, or has had an unreadable state in the first
// phase. Baton reads such a state again only now and then.
func (j *jobs) wasOffline(id partition.ID) bool {
	n := j.zk.states[id]
	for v := n.version; v >= 0; v-- {
		if st, readable := n.history[v]; readable && st.Leader == isr.NoLeader {
			return true
		}
		if zxid, readable := n.zxids[v]; readable && zxid < j.stoppedAt {
			break
		}
	}
	return !j.isLed(id) || len(n.history) <= int(n.version) && j.now < j.p.chaos+60_000
}

// endsEarly reports whether a step ends without waiting for its target. Its replicas then leave the topic's znode before they are deleted.
func (j *jobs) endsEarly(id partition.ID) bool { return j != nil && j.dropped[id] != nil }

// endsEarlyInMarkedTopic is endsEarly for a topic that is marked for deletion, which steps leaves out. Baton may not know the marker yet.
func (j *jobs) endsEarlyInMarkedTopic(id partition.ID, target isr.Set) bool {
	return j != nil && j.zk.deleting[id.Topic] && j.zk.states[id] != nil && !target.SubsetOf(j.zk.states[id].state.ISR)
}

func (b *broker) hasLost(id partition.ID) bool { return b.staysOffline || b.failed[id] }

// watch follows the job to its end. The operator ends a pause and the calm minutes after trouble, and cancels a job that stands still.
func (j *jobs) watch() {
	var w jobrules.Watch
	for begun := j.now; !j.ended && j.zk.hasOpenJob(); j.runUntil(j.now + 1_000) {
		if j.now-begun > longestJob {
			j.failf(judge.B, "the job has no end")
		}
		b, head := j.leadingBaton(), j.zk.job.Head
		if b == nil || b.mach.Job() == nil {
			continue
		}
		j.checkFullDisks(begun)
		p := b.mach.Job()
		still, err := w.Check(jobrules.Sample{At: time.Duration(j.now) * time.Millisecond, Work: j.work(),
			Cancelling: head.State == job.Cancelling, NamesWait: len(p.Waits) > 0, ShowsTimeLeft: p.SecondsLeft != nil})
		calms := slices.ContainsFunc(p.Waits, func(w job.Wait) bool { return w.Kind == job.WaitCalm || w.Kind == job.WaitSlowed })
		switch stalled := still >= jobrules.NoticeTime; {
		case err != nil:
			j.failf(judge.C, "%v: %s", err, show(p))
		case head.TakeBack && stalled:
			j.checkIdle("was handed back", &head)
			j.mark("job-handed-back")
			j.resume()
		case head.TakeBack, head.State == job.Cancelling:
		case head.State == job.Paused, calms:
			j.resume()
		case stalled && !j.awaitsReturnedBroker(begun):
			if j.checkStalled(p); !j.patient || j.now-begun > patience {
				j.patient = false
				j.mark("job-stalled")
				j.command((*job.Head).Cancel)
			}
		}
	}
}

// awaitsReturnedBroker reports whether a step may keep its old replica, because a broker of its target has just registered again. During
// the faults, Baton may have learnt that late, and an unreadable registration may have hidden a restart.
func (j *jobs) awaitsReturnedBroker(watchedSince api.Millis) bool {
	hasReturned := func(b int32) bool {
		n := j.zk.brokers[b]
		return n != nil && max(n.at, n.mendedAt) > stageSet && j.now-max(n.at, watchedSince) < waits.SteadyMS+5_000
	}
	for id := range j.steps {
		if a := j.assignmentOf(id); len(a.Removing) > 0 && slices.ContainsFunc(a.Target(), hasReturned) {
			return true
		}
	}
	return false
}

// checkFullDisks checks that no copy goes on to a disk that has been more than 90 % full for some time.
func (j *jobs) checkFullDisks(watchedSince api.Millis) {
	for id, step := range j.steps {
		for _, receiver := range step.Receivers() {
			d := j.broker(receiver).disks
			known := time.Duration(j.now-max(d.filledAt, watchedSince, j.zk.states[id].at)) * time.Millisecond
			if d.full && known > jobrules.NoticeTime && j.isJoining(receiver, id) && j.isLed(id) && !j.isForeign(id) {
				j.failf(judge.C, "%v is still being copied to the full disks of broker %d", id, receiver)
			}
		}
	}
}

// work describes how far the steps are. Commands, failovers and other rates count as progress, because a job needs time to follow them.
func (j *jobs) work() string {
	text := fmt.Append(nil, j.zk.job.Changed, j.zk.epoch, j.otherRates(), j.movesWork())
	for id, step := range j.steps {
		text = fmt.Append(text, j.assignmentOf(id), j.stateOf(id))
		for _, b := range step.Receivers() {
			if l := j.broker(b).logs[id]; l != nil {
				text = fmt.Append(text, l.missing, len(l.recs))
			}
		}
	}
	return string(text)
}

// checkStalled checks that a job has a reason to stand still, and that no repair is among the steps that wait.
func (j *jobs) checkStalled(p *job.Progress) {
	hasReason := slices.ContainsFunc(j.brokers, (*broker).isBroken) || len(j.otherRates()) > 0
	for id, step := range j.steps {
		if j.awaitsDiscard(id, step, p) {
			hasReason = true
			continue
		}
		hasReason = hasReason || j.isForeign(id)
		a := j.assignmentOf(id)
		lost := func(b int32) bool { return j.broker(b).hasLost(id) }
		wasForgotten := func(b int32) bool { return j.forgetting.under[b] != 0 }
		unable := func(b int32) bool { return j.broker(b).isBroken() }
		rest := jobrules.Step{Before: a.Base(), After: step.After}
		if j.isLed(id) && j.isApproved(id) && step.Covers(a.Target()) && rest.Repairs(lost, unable) && !j.isForeign(id) &&
			!exemption.ReceiverForgotten.If(slices.ContainsFunc(step.Receivers(), wasForgotten)) {
			j.failf(judge.B, "%v: the repair from %v to %v does not advance: %s", id, step.Before, step.After, show(p))
		}
	}
	if !hasReason {
		j.failf(judge.B, "the job does not advance in a healthy cluster: %s", show(p))
	}
}
