package jobs

import (
	"maps"
	"slices"

	"baton/cluster"
	"baton/internal/base/ordered"
	"baton/internal/model/job"
	"baton/internal/model/waits"
	"baton/partition"
	"baton/planner/internal/api"
	"baton/planner/internal/reassign"
)

// jobLeftovers is the logs of a job's partitions that belong to no replica. A step that ends early drops replicas from the topic's znode
// before their logs are deleted. After that only the steps record where these may be, so the job does not end before they are deleted.
type jobLeftovers struct {
	// unchecked has, by broker, the steps of which the last controller may have left a log there. diskMoves.load adds brokers without
	// steps, which have to be asked all the same.
	unchecked map[int32][]int
	deleting  map[int]api.Millis // by step, also from releaseChange: since when its logs are being deleted; a hand-back waits for them
	searched  map[int32]int      // by broker: the registration whose logs findUnordered has seen
	unordered bool               // it has found one
}

// protectLeftovers lets the next claim tell the job from one in a backup of ZooKeeper (kernel/history_backups.go). Such a job may have got
// further than its topics' znodes say, so a log that they do not name may be the only copy. It is called in each tick, also without a job,
// which ends the doubt.
func (js *Jobs) protectLeftovers() {
	open := js.job != nil && js.job.NeedsController()
	if open {
		js.env.BrokerHistory.KeepFresh()
	}
	if js.watched && !(open && js.keepsLeftovers()) {
		js.env.BrokerHistory.EndJobDoubt()
	}
}

// keepsLeftovers reports whether a log that the job finds may not be its own, because the job may have come from a backup, or a receiver
// had a log before its step. It then deletes none of them, and a step whose receiver has one waits for an operator.
func (js *Jobs) keepsLeftovers() bool {
	return (js.inherited || js.run != nil && js.run.leftovers.unordered) && js.env.BrokerHistory.JobFromBackup()
}

// findUnordered looks for logs with records that a receiver has before its steps, and that no order deletes. A dropped copy has its
// order in /baton/brokers, also after a failover.
func (js *Jobs) findUnordered(broker int32, load *job.Load) {
	l, registration := &js.run.leftovers, js.env.Outbox.Registration(broker)
	if l.searched[broker] == registration {
		return
	}
	l.searched[broker] = registration
	for i := range js.run.steps {
		id := js.run.steps[i].ID()
		if load.Logs[id].Size == 0 || !slices.Contains(js.run.steps[i].After, broker) {
			continue
		}
		if p := js.env.Image.Partition(id); p != nil && !slices.Contains(p.Assignment.Replicas, broker) && !p.IsVisibleOn(broker) &&
			!slices.Contains(js.env.Reassignments.Removing(id), broker) && !js.env.Outbox.HasOrphan(broker, id) {
			l.unordered = true
			js.env.BrokerHistory.DoubtJobsLogs()
			return
		}
	}
}

// blockedByFoundLog returns the blocker of a step whose receiver has a log already. deleteLeftover has just been called for that log.
func (js *Jobs) blockedByFoundLog(broker int32, topic string) blocker {
	if !js.keepsLeftovers() {
		return blockedByLeftover(broker)
	}
	return blocker{kind: job.WaitPartition, broker: broker, lasts: true,
		why: "has a log of this partition, which may be the only copy of its records. If they are not needed, run `controller discard-logs " +
			topic + "`"}
}

// suspect notes the brokers of an inherited step that have no replica of its partition. It is called only at load, and deleteLeftovers asks
// these brokers.
func (l *jobLeftovers) suspect(i int, s *job.Step, p *cluster.Partition) {
	for _, brokers := range [][]int32{s.Before, s.After} {
		for _, b := range brokers {
			if !slices.Contains(p.Assignment.Replicas, b) {
				l.unchecked[b] = append(l.unchecked[b], i)
			}
		}
	}
}

// suspectInherited is suspect for the changes of a job that this one has replaced.
func (js *Jobs) suspectInherited() {
	r := js.run
	for _, change := range js.job.Inherited.AllChanges() {
		p, steps := js.env.Image.Partition(change.ID()), r.byTopic[change.Topic]
		if n := slices.IndexFunc(steps, func(i int32) bool { return r.steps[i].Partition == change.Partition }); n >= 0 && p != nil {
			r.leftovers.suspect(int(steps[n]), &change, p)
		}
	}
}

// deleteLeftovers looks for the suspected logs, and reports whether the job's end has to wait. It never waits for an offline broker. It is
// called in each round. A broker stays unchecked until it answers; until then, wantMoveRates keeps its rate for moves.
func (js *Jobs) deleteLeftovers() (pending bool) {
	l := &js.run.leftovers
	for _, b := range ordered.Keys(l.unchecked) {
		if js.pollLoad(b, idleSizesEvery) == nil {
			pending = pending || js.isAsked(b) && js.env.Now-js.run.begun < waits.BrokerAnswerMS
			continue
		}
		for _, i := range l.unchecked[b] {
			js.deleteLeftover(i, b)
		}
		delete(l.unchecked, b)
	}
	maps.DeleteFunc(l.deleting, func(i int, since api.Millis) bool {
		id := js.run.steps[i].ID()
		p := js.env.Image.Partition(id)
		online := func(b int32) bool { return js.env.Image.Broker(b) != nil && !js.env.Image.Suspected(b) }
		return p == nil || !js.env.Image.HasLeader(p) || js.env.Now-since >= reassign.RemovalWait ||
			p.State.ISR.SubsetOf(p.Assignment.Replicas) && !slices.ContainsFunc(js.env.Reassignments.Removing(id), online)
	})
	return pending || len(l.deleting) > 0
}

// deleteLeftover reports whether the last answer of a broker has a log of a step's partition, and has it deleted unless it is a replica's.
// A new replica must not continue it: it may belong to an earlier topic of this name, and brokers without topic ids would not notice.
// Reassignments.DeleteLeftover spares a replica's log, and any log while the partition has no leader. The deletion is requested once for
// each answer. Without a recent answer, nothing is found. It has to report a log that it does not delete, too, because blockedByLogs would
// start the copy otherwise.
func (js *Jobs) deleteLeftover(i int, broker int32) (found bool) {
	id := js.run.steps[i].ID()
	if load := js.pollLoad(broker, sizesEvery); load != nil {
		js.findUnordered(broker, load)
		_, found = load.Logs[id]
	}
	if !found || js.keepsLeftovers() {
		return found
	}
	x := js.disks[broker]
	if state, p := js.stateOf(&js.run.steps[i]); state != job.StepSkipped && p != nil && p.Known && !x.cleared[id] {
		if x.cleared == nil {
			x.cleared = map[partition.ID]bool{}
		}
		x.cleared[id], js.run.leftovers.deleting[i] = true, js.env.Now
		js.env.Reassignments.DeleteLeftover(id, p, broker)
	}
	return true
}
