package jobs

import (
	"maps"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/controller/planner/internal/reassign"
	"baton/internal/ordered"
	"baton/internal/waits"
	"baton/partition"
)

// A broker may have a log of a step's partition that belongs to no replica. There are two kinds:
//
//   - An unknown log was there before the step, and has records. The job never deletes it. The new replica continues it, or the step waits
//     for an operator; job.Leftover decides that.
//   - Any other log is empty, or was dropped from the assignment. The job has it deleted, and does not end before that.

// jobLeftovers is what a run knows about the logs of its partitions that belong to no replica. A step that ends early drops replicas from
// the topic's znode before their logs are deleted. From then on, only the steps may record where these logs are.
type jobLeftovers struct {
	env   *Env
	job   *storedJob
	disks *diskReports
	steps *jobSteps

	// unchecked has, by broker, the steps of which the last controller may have left a log there. diskMoves.load adds brokers without
	// steps, which have to be asked all the same.
	unchecked map[int32][]int
	deleting  map[int]api.Millis // by step: since when its logs are being deleted; a hand-back waits for them
	unknown   map[int32]unknownLogs
}

// unknownLogs is the unknown logs that one registration of a broker has reported, without those that a copy has begun with.
type unknownLogs struct {
	registration int
	ids          map[partition.ID]bool
}

// protectLeftovers lets the next claim tell the job from one in a backup of ZooKeeper (kernel/history_backups.go). Such a job may have got
// further than its topics' znodes say, so a log that they do not name may be the only copy. It is called in each tick, also without a job,
// which ends the doubt.
func (sj *storedJob) protectLeftovers() {
	open := sj.Job != nil && sj.NeedsController()
	if open {
		sj.env.BrokerHistory.KeepFresh()
	}
	if sj.watched && !(open && sj.mayBeFromBackup()) {
		sj.env.BrokerHistory.EndJobDoubt()
	}
}

// mayBeFromBackup reports whether the job, or one that it has replaced, may have come from a backup. All logs are unknown to it then.
func (sj *storedJob) mayBeFromBackup() bool {
	return sj.inherits() && sj.env.BrokerHistory.JobFromBackup()
}

// findUnknownLogs looks for logs with records that a receiver has before its steps, and that no order deletes. A dropped copy has its
// order in /baton/brokers, also after a failover. Only the first answer counts, because a later one may show a copy of the job whose
// deletion has just ended.
func (lo *jobLeftovers) findUnknownLogs(broker int32, load *job.Load) map[partition.ID]bool {
	byBroker, registration := lo.unknown, lo.env.Outbox.Registration(broker)
	if byBroker[broker].registration == registration {
		return byBroker[broker].ids
	}
	ids := map[partition.ID]bool{}
	for _, steps := range [][]job.Step{lo.steps.all, lo.job.Inherited.AllChanges()} {
		for i := range steps {
			id := steps[i].ID()
			if load.Logs[id].Size == 0 || !slices.Contains(steps[i].After, broker) {
				continue
			}
			if p := lo.env.Image.Partition(id); p != nil && !slices.Contains(p.Assignment.Replicas, broker) && !p.IsVisibleOn(broker) &&
				!slices.Contains(lo.env.Reassignments.Removing(id), broker) && !lo.env.Outbox.HasOrphan(broker, id) {
				ids[id] = true
			}
		}
	}
	byBroker[broker] = unknownLogs{registration, ids}
	return ids
}

// isUnknownLog reports whether a log in the last answer of a broker is an unknown one. That ends when its deletion is ordered, as by
// `discard-logs`.
func (lo *jobLeftovers) isUnknownLog(broker int32, id partition.ID, load *job.Load) bool {
	found := lo.findUnknownLogs(broker, load)[id] || lo.env.Reassignments.KeepsLog(id, broker) || lo.env.UnknownLogs.Has(broker, id)
	return lo.job.mayBeFromBackup() || found && !lo.env.Outbox.HasOrphan(broker, id)
}

// leftoverOn describes an unknown log for the rule that proposals share, apart from its directory.
func (lo *jobLeftovers) leftoverOn(broker int32, id partition.ID) job.Leftover {
	return job.Leftover{HasTopicID: !lo.env.Image.Topic(id.Topic).ID.IsZero(), BrokersCheck: lo.env.Settings.ChecksTopicIDs(),
		Rejected: lo.env.UnknownLogs.Rejects(broker, id), MayBeRestored: lo.env.UnknownLogs.IsRestored() || lo.job.mayBeFromBackup()}
}

// blockedByFoundLog returns what a log in the last answer of a receiver means for a change, and has it deleted unless it is unknown.
// Without a recent answer, nothing is found.
func (lo *jobLeftovers) blockedByFoundLog(a *activeChange, broker int32) blocker {
	if lo.deleteLeftover(a.index, broker) {
		return blockedByLeftover(broker)
	}
	log, found := lo.disks.pollLog(broker, a.ID(), sizesEvery)
	if !found {
		return blocker{}
	}
	l := lo.leftoverOn(broker, a.ID())
	l.InOtherDir = a.LogDir(broker) != "" && a.LogDir(broker) != log.Dir
	return blockedByUnknownLog(broker, a.Topic, l)
}

// blockedByUnknownLog returns why a step waits for an operator's decision about an unknown log. It blocks nothing if the new replica
// continues the log.
func blockedByUnknownLog(broker int32, topic string, l job.Leftover) blocker {
	if l.WhyItWaits() == "" {
		return blocker{}
	}
	return blocker{job.WaitPartition, broker, "has a log of this partition, which may be the only copy of its records. The step does not " +
		"continue it, because " + l.WhyItWaits(), true, advise("if these records are not needed, run `baton discard-logs %s`", topic)}
}

// continueUnknownLogs is called before a change is requested. Each log that a receiver still has by then is one that it continues. It may
// be another topic's, so it is protected from deletion until the broker has accepted the partition.
func (lo *jobLeftovers) continueUnknownLogs(a *activeChange) {
	for _, c := range a.copies {
		if lo.disks.hasShown(c.broker, a.ID()) && !lo.env.Reassignments.KeepsLog(a.ID(), c.broker) {
			lo.env.Reassignments.KeepUntilAccepted(a.ID(), c.broker)
			lo.env.note("job %s: the new replica of %v on broker %d continues a leftover log", lo.job.Command, a.ID(), c.broker)
		}
		delete(lo.unknown[c.broker].ids, a.ID())
	}
}

// suspectUnknownLogs is called for a change that another controller has started. A copy without a record may have begun with an
// unknown log.
func (lo *jobLeftovers) suspectUnknownLogs(a *activeChange) {
	for _, c := range a.copies {
		if lo.env.Settings.ChecksTopicIDs() && !lo.env.Reassignments.IsOwnCopy(a.ID(), c.broker) {
			lo.env.Reassignments.KeepUntilAccepted(a.ID(), c.broker)
		}
	}
}

// suspect notes the brokers of an inherited step that have no replica of its partition. It is called only at load, and deleteLeftovers asks
// these brokers.
func (lo *jobLeftovers) suspect(i int, s *job.Step, p *cluster.Partition) {
	for _, brokers := range [][]int32{s.Before, s.After} {
		for _, b := range brokers {
			if !slices.Contains(p.Assignment.Replicas, b) {
				lo.unchecked[b] = append(lo.unchecked[b], i)
			}
		}
	}
}

// askBroker has deleteLeftovers ask a broker for its logs, even if no step is suspected there.
func (lo *jobLeftovers) askBroker(broker int32) {
	if _, listed := lo.unchecked[broker]; !listed {
		lo.unchecked[broker] = nil
	}
}

// awaitDeletion makes the job's end wait while the logs of a step are being deleted.
func (lo *jobLeftovers) awaitDeletion(i int) { lo.deleting[i] = lo.env.Now }

// suspectInherited notes the brokers that may have a leftover log from a change of the job that this one has replaced. deleteLeftovers asks
// these brokers.
func (lo *jobLeftovers) suspectInherited() {
	if !lo.job.inherits() {
		return
	}
	for _, change := range lo.job.Inherited.AllChanges() {
		p, steps := lo.env.Image.Partition(change.ID()), lo.steps.byTopic[change.Topic]
		if n := slices.IndexFunc(steps, func(i int32) bool { return lo.steps.all[i].Partition == change.Partition }); n >= 0 && p != nil {
			lo.suspect(int(steps[n]), &change, p)
		}
	}
}

// deleteLeftovers looks for the suspected logs, and reports whether the job's end has to wait. It never waits for an offline broker. It is
// called in each round. A broker stays unchecked until it answers; until then, wantMoveRates keeps its rate for moves.
func (lo *jobLeftovers) deleteLeftovers() (pending bool) {
	for _, b := range ordered.Keys(lo.unchecked) {
		if lo.disks.pollLoad(b, idleSizesEvery) == nil {
			pending = pending || lo.disks.isAsked(b) && lo.env.Now-lo.steps.begun < waits.BrokerAnswerMS
			continue
		}
		for _, i := range lo.unchecked[b] {
			lo.deleteLeftover(i, b)
		}
		delete(lo.unchecked, b)
	}
	maps.DeleteFunc(lo.deleting, func(i int, since api.Millis) bool {
		id := lo.steps.all[i].ID()
		p := lo.env.Image.Partition(id)
		online := func(b int32) bool { return lo.env.Image.Broker(b) != nil && !lo.env.Image.Suspected(b) }
		return p == nil || !lo.env.Image.HasLeader(p) || lo.env.Now-since >= reassign.RemovalWait ||
			p.State.ISR.SubsetOf(p.Assignment.Replicas) && !slices.ContainsFunc(lo.env.Reassignments.Removing(id), online)
	})
	return pending || len(lo.deleting) > 0
}

// deleteLeftover reports whether the last answer of a broker has a log of a step's partition that is not unknown, and has it deleted.
// Reassignments.DeleteLeftover spares a replica's log, and any log while the partition has no leader. The deletion is requested once for
// each answer. It has to report such a log even if it does not delete it, because the copy would start otherwise.
func (lo *jobLeftovers) deleteLeftover(i int, broker int32) bool {
	id, load := lo.steps.all[i].ID(), lo.disks.pollLoad(broker, sizesEvery)
	if load == nil || lo.isUnknownLog(broker, id, load) || !lo.disks.hasShown(broker, id) {
		return false
	}
	if state, p := lo.steps.stateOf(&lo.steps.all[i]); state != job.StepSkipped && p != nil && p.Known && lo.disks.markCleared(broker, id) {
		lo.awaitDeletion(i)
		lo.env.Reassignments.DeleteLeftover(id, p, broker)
	}
	return true
}
