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

// awaitsLoad reports whether steps wait for the answer of a broker. One that the job does without may be unable to give it. It is false
// until pollLoad has asked. If an awaited broker keeps failing, waitsForLoad stops the steps that are no repairs.
func (js *Jobs) awaitsLoad(id int32) bool {
	x := js.disks.byBroker[id]
	return js.env.Image.Broker(id) != nil && x != nil && (x.failure == "" || !js.excused(id))
}

// LogDirsRead takes a broker's answer to DescribeLogDirs, from which the space on its disks and the states of its moves follow. A failure
// is only kept: when it has lasted loadMissingFor, waitsForLoad reports it, and stops the steps that are no repairs.
func (js *Jobs) LogDirsRead(e api.LogDirsRead) {
	if !js.disks.keepAnswer(e) {
		return
	}
	js.disks.byBroker[e.Broker].behind = js.catchingUp(e.Broker, e.Load)
	js.observeMoves(e.Broker, e.Load)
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

// catchingUp returns by how much each directory of a broker grows until its replicas are in sync and its future logs complete, without the
// copies of the job. It is computed once for each answer, and reservedOn adds it. The future logs of the job's own moves have to count,
// because diskMoves.reserved leaves them out.
func (js *Jobs) catchingUp(broker int32, load *job.Load) (out []job.Reserved) {
	byDir := map[string]int64{}
	for id, l := range load.Logs {
		if l.Future {
			byDir[l.FutureDir] += max(l.Size-l.FutureSize, 0)
		}
		if l.Size >= l.Largest || js.run != nil && js.run.byID[id] != nil && !slices.Contains(js.run.byID[id].Before, broker) {
			continue
		}
		if p := js.env.Image.Partition(id); p != nil && slices.Contains(p.Assignment.Replicas, broker) && !p.State.ISR.Has(broker) {
			byDir[l.Dir] += l.Largest - l.Size
		}
	}
	for _, dir := range ordered.Keys(byDir) {
		out = append(out, job.Reserved{Dir: dir, Bytes: byDir[dir]})
	}
	return out
}

// keepSpace counts the copies of a step that is no longer active, until an answer of their brokers shows them, and the logs that it has
// deleted, unless the next answer will show that they are missing. releaseChange calls it for each change that had started, also if that
// was taken back.
func (js *Jobs) keepSpace(a *activeChange) {
	for _, c := range a.copies {
		if x := js.disks.byBroker[c.broker]; x != nil && a.size > 0 {
			x.arrived = append(x.arrived, arrivedCopy{a.ID(), job.Reserved{Dir: c.dir, Bytes: a.size}, js.env.Now})
		}
	}
	p := js.env.Image.Partition(a.ID())
	for _, id := range a.Before {
		if js.env.Image.Broker(id) != nil && p != nil && !slices.Contains(p.Assignment.Replicas, id) && !js.disks.hasShown(id, a.ID()) {
			js.deletedUnseen(id, a.size)
		}
	}
}

// deletedUnseen counts a deleted log that no answer has shown. Its directory is unknown, so it counts on each disk. At load, it is called
// for each replica that the job has ever removed.
func (js *Jobs) deletedUnseen(broker int32, bytes int64) {
	until := js.env.Now + freedAfter
	logs := slices.DeleteFunc(js.run.unseen[broker], func(d deletedLogs) bool { return d.until <= js.env.Now })
	if len(logs) == 0 || logs[len(logs)-1].until != until {
		logs = append(logs, deletedLogs{until: until})
	}
	logs[len(logs)-1].Bytes += bytes
	js.run.unseen[broker] = logs
}

// reservedOn returns the space on a broker that is taken, and that its last answer does not show. Copies count with their full size, from
// the phase preparing on. It needs an answer from pollLoad. Only starts use it; tooFull does not. prepareMove relies on it to include the
// move that asks.
func (js *Jobs) reservedOn(broker int32) []job.Reserved {
	x, r := js.disks.byBroker[broker], js.run
	out := append(js.disks.undeleted(x.deleted), x.behind...)
	for _, c := range x.arrived {
		out = append(out, x.notShown(c.id, c.Reserved))
	}
	for _, k := range js.kinds() {
		out = append(out, k.reserved(broker)...)
	}
	if !x.load.ReportsFree {
		out = append(out, js.disks.undeleted(r.unseen[broker])...)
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

// reserved returns the space that active copies will take on a broker beyond its last answer. It includes halted changes, unlike
// countChange, because they continue without another check of the space.
func (k reassignments) reserved(broker int32) (out []job.Reserved) {
	for _, a := range k.run.changes {
		for _, c := range a.copies {
			if c.broker == broker {
				out = append(out, k.disks.byBroker[broker].notShown(a.ID(), job.Reserved{Dir: c.dir, Bytes: a.size}))
			}
		}
	}
	return out
}

// tooFull reports whether the disk of a running copy has passed the limit. endIfDiskIsFull then takes the copy back. Reserved space does
// not count, and nothing is taken back without a recent answer. run.unseen must not count either, because after a failover it has all logs
// that the job has ever deleted. What counts here has to count in reservedOn, or the copy starts again at once.
func (dr *diskReports) tooFull(c *activeCopy) bool {
	l := dr.pollLoad(c.broker, sizesEvery)
	return l != nil && c.dir != "" && l.TooFull(c.dir, dr.undeleted(dr.byBroker[c.broker].deleted))
}

// chooseDir finds the directory of a new replica, or returns why it fits nowhere. passed is what earlier steps need of the broker's space.
// A broker would take the directory with the fewest logs, however full it is. It only sets c.dir and c.choosing, because hasOtherReceiver
// also calls it for a change that does not start. startCopy sends the request.
func (js *Jobs) chooseDir(a *activeChange, c *activeCopy, passed int64) blocker {
	l := js.disks.pollLoad(c.broker, sizesEvery)
	if l == nil {
		return blockedForNow
	}
	x, wanted := js.disks.byBroker[c.broker], a.LogDir(c.broker)
	if wanted != "" && !l.HasDir(wanted) {
		return blocker{job.WaitReceiver, c.broker, "has no working log directory " + wanted, true, ""}
	}
	leftover, continues := l.Logs[a.ID()] // blockedByLogs lets no other log pass; the replica stays in its directory
	refuses := js.env.Now < x.refusedUntil && !continues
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
	reserved := js.reservedOn(c.broker)
	switch {
	case !fits(reserved):
		return js.noSpace(&a.activeStep, c.broker, refuses && l.HasChoice())
	case passed > 0 && !fits(append(reserved, job.Reserved{Bytes: passed})):
		return blockedForNow
	}
	return blocker{}
}

// noSpace returns the blocker of a copy or move that does not fit. It needs an operator only when nothing has run for as long as freed
// space takes. why is empty if another step has reported that in this round, and diskMoves.try relies on it. Steps overtake only after a
// wait of the kind WaitSpace.
func (js *Jobs) noSpace(a *activeStep, broker int32, refuses bool) blocker {
	r := js.run
	block := blocker{kind: job.WaitSpace, broker: broker, lasts: !r.mayFreeSpace() && js.env.Now-r.lanes.activeAt > freedAfter}
	if r.hasReported(block.kind) {
		return block // another step gives the text
	}
	block.why = fmt.Sprintf("has no disk that stays below %d %% with %s more", job.StartBelow, units.Size(a.size))
	if refuses {
		block.why = fmt.Sprintf("has a disk that would pass %d %% with %s more, and lets Baton choose none (%s)", job.StartBelow,
			units.Size(a.size), js.disks.byBroker[broker].refusal)
	}
	return block
}

// sendDir sends AlterReplicaLogDirs before the replica exists. The broker remembers the directory, and prepare waits for DirChosen.
func (js *Jobs) sendDir(a *activeChange, c *activeCopy) {
	js.env.Plan.LogDirs = append(js.env.Plan.LogDirs, api.LogDirsRequest{Broker: *js.env.Image.Broker(c.broker), ID: a.ID(), Dir: c.dir})
}

// DirChosen follows an answer to AlterReplicaLogDirs, for a move or for a new replica. It lets a change go on. After an error the step
// waits again, and for chooseAgainAfter new replicas have to fit on each disk of the broker. prepare waits without a limit, so each answer
// that matches has to clear choosing or release the change.
func (js *Jobs) DirChosen(e api.DirChosen) {
	if !js.carriesOut() {
		return
	}
	js.moveAnswered(e)
	if js.run.byID[e.ID] == nil {
		return
	}
	a := js.run.byID[e.ID]
	i := slices.IndexFunc(a.copies, func(c *activeCopy) bool { return c.choosing && c.broker == e.Broker && c.dir == e.Dir })
	switch {
	case i < 0:
	case e.Err == "" || a.phase != preparing:
		a.copies[i].choosing = false
	default:
		x := js.disks.byBroker[e.Broker]
		if x.refusal != e.Err {
			js.note("job %s: broker %d chooses the log directories of its new replicas itself: %s", js.job.Command, e.Broker, e.Err)
		}
		x.refusal, x.refusedUntil = e.Err, js.env.Now+chooseAgainAfter
		js.releaseChange(a)
	}
}
