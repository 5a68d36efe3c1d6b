package jobs

import (
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
)

// storedJob is the job as /baton/job has it, and the only way to change its head.
type storedJob struct {
	*job.Job // nil if there is none; it is replaced, and never changed

	env        *Env
	unreadable api.Bad // while it is set, no step starts and the head is not written; setPace and Progress report it
	watched    bool    // the head has been read under this claim
	origin     origin
	head       headWriter

	// sent is the job's OwnRates in the last write of its head, which may replace the version sentOver.
	sent      job.Rates
	sentMoves job.Rates // its OwnMoveRates
	sentOver  int32
}

// origin says how a run came by its job.
type origin int

const (
	newJob       origin = iota // it was approved under this claim, and follows no open job
	replacingJob               // it was approved under this claim, and takes over what another job has begun
	continuedJob               // it is older than the claim, or has had a run under it before
)

// noteUnreadable keeps whether the job can be read. An unreadable head is reported with Baton's other znodes, so only unreadable steps are
// reported here.
func (sj *storedJob) noteUnreadable(e api.JobChanged) {
	var bad []api.Bad
	sj.unreadable = e.Bad
	if e.BadSteps {
		bad = []api.Bad{e.Bad}
	}
	sj.env.SetUnreadable(kernel.ScopeJob, bad)
}

// noteOrigin notes the origin of the job that will get the next run. same says that it is the same job. next may be nil.
func (sj *storedJob) noteOrigin(next *job.Job, same bool) {
	sj.sent = nil
	switch {
	case same || !sj.watched:
		sj.origin = continuedJob
	case next != nil && next.Inherited != nil:
		sj.origin = replacingJob
	default:
		sj.origin = newJob
	}
	if !sj.watched && next != nil && next.NeedsController() {
		sj.env.BrokerHistory.DoubtJob() // the claim has read the job only if a step was running
	}
}

// set takes over the job in ZooKeeper, or nil. The brokers that it empties are marked in the image, so that they get no new partitions.
func (sj *storedJob) set(next *job.Job) {
	sj.Job = next
	if next == nil || next.State == job.Cancelling {
		sj.env.Image.SetBeingEmptied(nil)
	} else {
		sj.env.Image.SetBeingEmptied(next.Leaving)
	}
}

// noteRead is called after the job of a JobChanged has been followed. Until then, noteOrigin tells by watched whether the job is older than
// the claim.
func (sj *storedJob) noteRead(version int32) {
	sj.head.read(version)
	sj.watched = true
}

// inherits reports whether the job may have throttles and leftover logs from before this run.
func (sj *storedJob) inherits() bool { return sj.origin != newJob }

// saveHead writes the head if it may, and reports whether it has sent the write. An unreadable job is never overwritten. The job changes
// only when the watch delivers the head, like the changes of operators. So callers repeat the call in each round until it shows their
// change.
func (sj *storedJob) saveHead(h job.Head) (sent bool) {
	return sj.unreadable.Reason == "" && sj.head.write(h)
}

// asked describes who has ordered the job, for the journal's entries of its reassignments and elections. The journal groups them by Cause.
func (sj *storedJob) asked() api.Asked {
	return api.Asked{Cause: "job " + sj.Command, Who: sj.Who, Why: sj.Why, ByJob: true}
}

// endsAllSteps reports whether the job is being cancelled or handed back. mayStart is false then, and moves between disks are given up.
func (sj *storedJob) endsAllSteps() bool { return sj.State == job.Cancelling || sj.TakeBack }

// excused reports whether the job goes on without a broker. Otherwise a dead one could never be replaced.
func (sj *storedJob) excused(broker int32) bool {
	return slices.Contains(sj.Leaving, broker) || slices.Contains(sj.Offline, broker) || sj.env.Image.Forgotten(broker)
}

// dropStoppedBrokers lets a broker that a finished job has emptied get partitions again after its next start. It is called in each round
// without an open job, and replace removes the mark when the new head arrives.
func (sj *storedJob) dropStoppedBrokers() {
	if sj.Job == nil || sj.State != job.Ended {
		return
	}
	if stopped := func(b int32) bool { return sj.env.Image.Broker(b) == nil }; slices.ContainsFunc(sj.Leaving, stopped) {
		h := sj.Head
		h.Leaving = slices.DeleteFunc(slices.Clone(h.Leaving), stopped)
		sj.saveHead(h)
	}
}

// headWriter writes the head of the job to /baton/job, one write at a time. Operators change the head too, so each write demands the
// version that was read last.
type headWriter struct {
	env       *Env
	version   int32
	last      job.Head // the last head that was sent to ZooKeeper
	writing   bool
	notBefore api.Millis
	failure   string // why the last write has failed; a conflict is no failure
}

// read notes the version that the watch has delivered. The next write may follow at once.
func (w *headWriter) read(version int32) { w.version, w.notBefore = version, 0 }

// write sends a head, and reports whether it has. It does not during another write, nor in the pause after one, in which the watch
// delivers the new version. It must keep no head for later, because that could undo what an operator has changed meanwhile.
func (w *headWriter) write(h job.Head) (sent bool) {
	if w.writing || w.env.Now < w.notBefore {
		return false
	}
	w.writing, w.last = true, h
	w.env.Write(api.SaveJob{Head: h, Version: w.version}, func(r api.Result) {
		failure := ""
		if r.Outcome == api.Failed {
			failure = r.Reason
			if failure != w.failure {
				w.env.WriteFailed("", "cannot write the job", r)
			}
		}
		w.writing, w.notBefore, w.failure = false, w.env.Now+jobRetryAfter, failure
	})
	return true
}
