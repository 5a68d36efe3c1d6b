package jobs

import (
	"fmt"
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/internal/units"
	"baton/partition"
)

// This file decides whether a copy fits, by what brokers have answered (disk_reports.go). An answer is always somewhat old, so reservedOn
// adds what it does not show. A copy starts if its disk stays below job.StartBelow, and is taken back above job.TakeBackAbove.

// chooseAgainAfter is how long a broker that has refused AlterReplicaLogDirs chooses the directories itself.
const chooseAgainAfter api.Millis = 60_000

// diskSpace decides whether a copy fits, and on which disk.
type diskSpace struct {
	env    *Env
	disks  *diskReports
	waits  *jobWaits
	lanes  *lanes
	steps  *jobSteps
	active *activeSteps

	// unseen has the logs that brokers have deleted for the job, perhaps a moment ago, and that no answer of theirs has shown.
	// After a claim these are all that the job has ever deleted, so they may delay a start, but must not end a copy.
	unseen map[int32][]deletedLogs
}

// LogDirsRead takes a broker's answer to DescribeLogDirs, from which the space on its disks and the states of its moves follow. A failure
// is only kept: when it has lasted loadMissingFor, waitsForLoad reports it, and stops the steps that are no repairs.
func (js *Jobs) LogDirsRead(e api.LogDirsRead) {
	if !js.disks.keepAnswer(e) {
		return
	}
	js.disks.noteCatchingUp(e.Broker, js.activeChangeOf)
	if js.carriesOut() && len(js.run.moves.of[e.Broker]) > 0 {
		js.run.refreshSteps()
		js.run.moves.observeMoves(e.Broker, e.Load)
	}
}

// LogDirFailed keeps steps from starting with the space that a broker has reported before one of its directories failed.
func (js *Jobs) LogDirFailed(broker int32) { js.disks.outdate(broker) }

// hasLostDir reports whether the directory that was chosen for a copy has failed since. The broker would take another one, however full.
// Without a recent answer, it counts as failed. Only prepare asks; for a running copy, endIfReceiverIsLost does. chooseDir has to refuse
// the same, or the change is chosen and released in each round.
func (dr *diskReports) hasLostDir(a *activeChange) bool {
	return slices.ContainsFunc(a.copies, func(c *activeCopy) bool {
		l := dr.pollLoad(c.broker, sizesEvery)
		return l == nil || c.dir != "" && !l.HasDir(c.dir)
	})
}

// noteCatchingUp finds by how much each directory of a broker grows until its replicas are in sync and its future logs complete, without
// the copies of the job. It is called once for each answer, and reservedOn adds the result. The future logs of the job's own moves have to
// count, because reservedByActive leaves them out.
func (dr *diskReports) noteCatchingUp(broker int32, activeChangeOf func(partition.ID) *activeChange) {
	x, byDir := dr.byBroker[broker], map[string]int64{}
	for id, l := range x.load.Logs {
		if l.Future {
			byDir[l.FutureDir] += max(l.Size-l.FutureSize, 0)
		}
		if l.Size >= l.Largest {
			continue
		}
		if a := activeChangeOf(id); a != nil && !slices.Contains(a.Before, broker) {
			continue
		}
		if p := dr.env.Image.Partition(id); p != nil && slices.Contains(p.Assignment.Replicas, broker) && !p.State.ISR.Has(broker) {
			byDir[l.Dir] += l.Largest - l.Size
		}
	}
	x.behind = nil
	for _, dir := range ordered.Keys(byDir) {
		x.behind = append(x.behind, job.Reserved{Dir: dir, Bytes: byDir[dir]})
	}
}

// keepSpace counts the copies of a step that is no longer active, until an answer of their brokers shows them, and the logs that it has
// deleted, unless the next answer will show that they are missing. changeEnds.release calls it for each change that had started, also if
// that was taken back.
func (ds *diskSpace) keepSpace(a *activeChange) {
	for _, c := range a.copies {
		ds.disks.noteArrived(c.broker, a.ID(), job.Reserved{Dir: c.dir, Bytes: a.size})
	}
	p := ds.env.Image.Partition(a.ID())
	for _, id := range a.Before {
		if ds.env.Image.Broker(id) != nil && p != nil && !slices.Contains(p.Assignment.Replicas, id) && !ds.disks.hasShown(id, a.ID()) {
			ds.deletedUnseen(id, a.size)
		}
	}
}

// deletedUnseen counts a deleted log that no answer has shown. Its directory is unknown, so it counts on each disk. At load, it is called
// for each replica that the job has ever removed.
func (ds *diskSpace) deletedUnseen(broker int32, bytes int64) {
	until := ds.env.Now + freedAfter
	logs := slices.DeleteFunc(ds.unseen[broker], func(d deletedLogs) bool { return d.until <= ds.env.Now })
	if len(logs) == 0 || logs[len(logs)-1].until != until {
		logs = append(logs, deletedLogs{until: until})
	}
	logs[len(logs)-1].Bytes += bytes
	ds.unseen[broker] = logs
}

// reservedOn returns the space on a broker that is taken, and that its last answer does not show. Copies count with their full size, from
// the phase preparing on. It needs an answer from pollLoad. Only starts use it; tooFull does not. prepareMove relies on it to include the
// move that asks.
func (ds *diskSpace) reservedOn(broker int32) []job.Reserved {
	x := ds.disks.byBroker[broker]
	out := append(ds.disks.undeleted(x.deleted), x.behind...)
	for _, c := range x.arrived {
		out = append(out, x.notShown(c.id, c.Reserved))
	}
	out = append(out, ds.reservedByActive(broker)...)
	if !x.load.ReportsFree {
		out = append(out, ds.disks.undeleted(ds.unseen[broker])...)
	}
	return out
}

// notShown returns the part of a whole copy that the last answer does not show.
func (x *brokerDisks) notShown(id partition.ID, whole job.Reserved) job.Reserved {
	if l, ok := x.load.Logs[id]; ok {
		return job.Reserved{Dir: l.Dir, Bytes: max(whole.Bytes-l.Size, 0)}
	}
	return whole
}

// reservedByActive returns the space that active steps will take on a broker beyond its last answer. It includes halted changes, unlike
// countChange, because they continue without another check of the space. It leaves out the moves whose future logs an answer has shown,
// because noteCatchingUp counts them. It has to include a move that is being prepared, because prepareMove adds no size of its own.
func (ds *diskSpace) reservedByActive(broker int32) (out []job.Reserved) {
	for _, a := range ds.active.changes {
		for _, c := range a.copies {
			if c.broker == broker {
				out = append(out, ds.disks.byBroker[broker].notShown(a.ID(), job.Reserved{Dir: c.dir, Bytes: a.size}))
			}
		}
	}
	for _, a := range ds.active.moves {
		if a.Move.Broker == broker && ds.steps.states[a.index] == job.StepWaiting {
			out = append(out, job.Reserved{Dir: a.Move.To, Bytes: a.size})
		}
	}
	return out
}

// tooFull reports whether the disk of a running copy has passed the limit. endIfDiskIsFull then takes the copy back. Reserved space does
// not count, and nothing is taken back without a recent answer. diskSpace.unseen must not count either, because after a failover it has all
// logs that the job has ever deleted. What counts here has to count in reservedOn, or the copy starts again at once.
func (dr *diskReports) tooFull(c *activeCopy) bool {
	l := dr.pollLoad(c.broker, sizesEvery)
	return l != nil && c.dir != "" && l.TooFull(c.dir, dr.undeleted(dr.byBroker[c.broker].deleted))
}

// chooseDir finds the directory of a new replica, or returns why it fits nowhere. passed is what earlier steps need of the broker's space.
// A broker would take the directory with the fewest logs, however full it is. It only sets c.dir and c.choosing, because hasOtherReceiver
// also calls it for a change that does not start. startCopy sends the request.
func (ds *diskSpace) chooseDir(a *activeChange, c *activeCopy, passed int64) blocker {
	l := ds.disks.pollLoad(c.broker, sizesEvery)
	if l == nil {
		return blockedForNow
	}
	x, wanted := ds.disks.byBroker[c.broker], a.LogDir(c.broker)
	if wanted != "" && !l.HasDir(wanted) {
		return blocker{job.WaitReceiver, c.broker, "has no working log directory " + wanted, true, ""}
	}
	leftover, continues := l.Logs[a.ID()] // blockedByLogs lets no other log pass; the replica stays in its directory
	refuses := ds.env.Now < x.refusedUntil && !continues
	// A broker remembers an earlier choice, and tries no other directory if that one has failed. So even its last one has to be chosen.
	c.choosing = (l.HasChoice() || l.HasFailedDir) && !refuses && !continues
	if wanted != "" && refuses {
		return blocker{job.WaitReceiver, c.broker, "refuses to use the log directory " + wanted + ": " + x.refusal, true, ""}
	}
	fits := func(reserved []job.Reserved) (ok bool) {
		switch {
		case continues:
			c.dir = leftover.Dir
		case c.choosing && wanted == "":
			c.dir, ok = l.Emptiest(a.size, reserved)
			return ok
		case c.choosing:
			c.dir = wanted
		}
		return l.Fits(c.dir, max(a.size-leftover.Size, 0), reserved)
	}
	reserved := ds.reservedOn(c.broker)
	switch {
	case !fits(reserved):
		return ds.noSpace(&a.activeStep, c.broker, refuses && l.HasChoice())
	case passed > 0 && !fits(append(reserved, job.Reserved{Bytes: passed})):
		return blockedForNow
	}
	return blocker{}
}

// noSpace returns the blocker of a copy or move that does not fit. It needs an operator only when nothing has run for as long as freed
// space takes. why is empty if another step has reported that in this round, and diskMoves.try relies on it. Steps overtake only after a
// wait of the kind WaitSpace.
func (ds *diskSpace) noSpace(a *activeStep, broker int32, refuses bool) blocker {
	block := blocker{kind: job.WaitSpace, broker: broker, lasts: !ds.active.mayFreeSpace() && ds.lanes.isAllFreed(ds.env.Now)}
	if ds.waits.hasReported(block.kind) {
		return block // another step gives the text
	}
	block.why = fmt.Sprintf("has no disk that stays below %d %% with %s more", job.StartBelow, units.Size(a.size))
	if refuses {
		block.why = fmt.Sprintf("has a disk that would pass %d %% with %s more, and lets Baton choose none (%s)", job.StartBelow,
			units.Size(a.size), ds.disks.byBroker[broker].refusal)
	}
	return block
}

// DirChosen follows an answer to AlterReplicaLogDirs, for a move or for a new replica.
func (js *Jobs) DirChosen(e api.DirChosen) {
	if js.carriesOut() {
		js.run.moves.moveAnswered(e)
		js.run.starts.dirChosen(e)
	}
}
