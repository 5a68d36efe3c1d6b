package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"baton/admin"
	"baton/cluster/job"
	"baton/internal/waits"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/jobrules"
	"baton/testbed/judge/zkhistory"
)

// After the faults, a job has to end, or to say that it waits (package jobrules). The simulation has to know a cause for that: disks that
// are nearly full, another tool's throttle, or a broker or disk that stays dead. The operator then cancels the job, and that has to end it.
// A job that was not cancelled has done each step, unless another tool has changed the partition.

const (
	// jobTime is how long a job may take in a healthy cluster, and patientTime if the operator does not end its waits. Such a job waits
	// for two calm minutes, and may be slow for some more. Any job waits for the brokers that have just returned.
	jobTime     = within + 50*time.Second + waits.SteadyMS*time.Millisecond
	patientTime = 7 * time.Minute
	// namedTime is how long an impatient operator watches a wait before cancelling the job.
	namedTime = 6 * time.Second
)

// The names of some counts. The name of a job's command is one, too.
const (
	seenJobEnd       = "job that has finished"
	seenCancellation = "job that was cancelled"
	seenNamedWait    = "job that had to name a wait"
	seenHandBack     = "job with a hand-back"
	seenDeath        = "broker or disk that has failed for good during a job"
)

// finish waits for the end of the jobs, and checks their results.
func (j *jobs) finish(ctx context.Context) error {
	if j.stop != nil {
		for end := time.Now().Add(2 * commandTime); j.history.Job() == nil && time.Now().Before(end); time.Sleep(time.Second) {
			j.restartAll(ctx) // the faults may have prevented its start
		}
		j.stop()
		<-j.done
	}
	defer j.repairAll()
	if !j.failsForGood || !j.isOpen() {
		if err := j.watch(ctx); err != nil || !j.failsForGood {
			return err
		}
	}
	return j.failDuringJob(ctx)
}

// watch follows the current job to its end.
func (j *jobs) watch(ctx context.Context) error {
	limit := jobTime
	if j.patient {
		limit = patientTime
	}
	var w jobrules.Watch
	for begun := time.Now(); ; time.Sleep(time.Second) {
		j.restartAll(ctx)
		stored := j.history.Job()
		if err := j.broken(); err != nil || stored == nil || stored.ID == j.previous {
			return err
		}
		if stored.Ended() {
			return j.checkResult(stored)
		}
		p := j.progress(ctx)
		s := jobrules.Sample{At: time.Since(begun), Work: j.work(stored), Cancelling: stored.State == string(job.Cancelling),
			NamesWait: p == nil || len(p.Waits) > 0, ShowsTimeLeft: p != nil && p.SecondsLeft != nil}
		still, err := w.Check(s)
		if err != nil && s.Cancelling {
			return judge.B.Errorf("%s: %+v", judge.WithoutClass(err.Error()), p)
		} else if err != nil {
			j.noteLate(fmt.Errorf("%w: %+v", err, p))
		}
		switch {
		case s.Cancelling:
		case (still >= namedTime || s.At > limit) && s.NamesWait && !s.ShowsTimeLeft && j.hasCause(stored, p):
			j.count(seenNamedWait, 1)
			j.change(ctx, admin.CancelJob, 0)
		case s.At > limit:
			return judge.B.Errorf("the job has not ended %v after the faults: %+v", limit, p)
		case stored.State == string(job.Paused), !j.patient && waitsFor(p, job.WaitCalm, job.WaitSlowed):
			j.change(ctx, admin.ResumeJob, 0)
		}
	}
}

// newestRecords is how many records a copy can lack that has caught up.
const newestRecords = 10

// work describes how far the steps are. A command and a failover count as progress, because a job needs time to follow them.
func (j *jobs) work(stored *zkhistory.Job) string {
	text := fmt.Append(nil, stored.State, j.history.Role().Epoch)
	for _, s := range stored.Steps {
		p, _ := j.history.Partition(s.ID())
		text = fmt.Append(text, p.Replicas, p.Removing, p.State.ISR)
		copying := p.Adding
		if s.Move != nil {
			copying = []int32{s.Move.Broker}
		}
		for _, broker := range copying {
			for _, space := range j.brokers[broker-1].b.Space() {
				text = fmt.Append(text, space.Used/growth, " ")
			}
			// Records hardly count for the simulated size of a log, but large ones take long to copy under a throttle.
			if end := j.machine(broker).b.LogEnd(p.ID); p.Led() && end+newestRecords < j.machine(p.State.Leader).b.LogEnd(p.ID) {
				text = fmt.Append(text, end, " ")
			}
		}
	}
	return string(text)
}

// progress returns nil if no active Baton reports it.
func (j *jobs) progress(ctx context.Context) *job.Progress {
	n := j.activeNode()
	if n == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, commandTime)
	defer cancel()
	p, _ := n.Job(ctx)
	return p
}

func waitsFor(p *job.Progress, kinds ...job.WaitKind) bool {
	return p != nil && slices.ContainsFunc(p.Waits, func(w job.Wait) bool { return slices.Contains(kinds, w.Kind) })
}

// hasCause reports whether a running job has a reason to stand still. A dead broker or disk is none for a step that has yet to repair.
func (j *jobs) hasCause(stored *zkhistory.Job, progress *job.Progress) bool {
	switch {
	case progress == nil || progress.State != job.Running || waitsFor(progress, job.WaitCalm):
		return false
	case j.room != nil && waitsFor(progress, job.WaitSpace), (j.keepThrottles || j.configured) && waitsFor(progress, job.WaitThrottle):
		return true
	}
	return slices.ContainsFunc(j.brokers, j.isBroken) && !slices.ContainsFunc(stored.Steps, func(s zkhistory.JobStep) bool {
		p, _ := j.history.Partition(s.ID())
		lost := func(broker int32) bool { return j.hasLost(j.brokers[broker-1], p.ID) }
		unable := func(broker int32) bool { return j.isBroken(j.brokers[broker-1]) }
		has := slices.DeleteFunc(slices.Clone(p.Replicas), func(b int32) bool { return slices.Contains(p.Adding, b) })
		return p.Led() && (len(p.Adding) > 0 || slices.Equal(p.Replicas, s.Before)) &&
			jobrules.Step{Before: has, After: s.After}.Repairs(lost, unable) && !j.maySkip(s)
	})
}

// maySkip reports whether the topic of a step was deleted, or another tool has changed its partition.
func (j *jobs) maySkip(s zkhistory.JobStep) bool {
	return j.history.Topic(s.Topic) != s.Created || j.history.MarkedForDeletion(s.Topic) ||
		exemption.OtherToolReassigns.If(j.history.ChangedByOtherTool(s.ID()))
}

func (j *jobs) checkResult(stored *zkhistory.Job) (err error) {
	if j.count(jobNames[j.command], 1); j.handedBack.Load() {
		j.count(seenHandBack, 1)
	}
	if j.count("step of a job", stored.Result.Done); stored.Result.Cancelled {
		j.count(seenCancellation, 1)
		return nil
	}
	j.count(seenJobEnd, 1)
	for _, s := range stored.Steps {
		p, _ := j.history.Partition(s.ID())
		if !slices.Equal(p.Replicas, s.After) && !j.maySkip(s) &&
			!exemption.ReceiverForgotten.If(slices.ContainsFunc(s.After, j.forgetting.wasForgotten)) {
			err = errors.Join(err, judge.C.Errorf("the job has ended, but %v has the replicas %v, and not %v", p.ID, p.Replicas, s.After))
		}
	}
	return err
}
