package jobs

import (
	"slices"

	"baton/cluster/job"
)

// jobEnd writes the result of a job, and finds what it leaves to the next one.
type jobEnd struct {
	env       *Env
	job       *storedJob
	throttles *jobThrottles
	waits     *jobWaits
	steps     *jobSteps
	active    *activeSteps
	automatic *automaticRun
	leaders   *jobLeaders
	reasons   *endRules
}

// endIfFinished ends the job only when its throttles are known to be removed, because no Baton looks for them afterwards. A cancellation
// leaves steps waiting, and stores those that it cannot end. So a job without waiting steps need not be complete. It only writes the head,
// in each round until headChanged sees the end. Without an active Baton, zkstore/job_end.go ends a cancelled job.
func (je *jobEnd) endIfFinished() {
	h := je.job.Head
	cancelled := h.State == job.Cancelling
	if je.steps.counts.Waiting > 0 && !cancelled || je.leaders.pending() > 0 {
		return
	}
	stored, mayEnd := je.cancellationsToStore()
	if !mayEnd {
		return
	}
	if je.automatic.overruled {
		h.Decline()
	}
	h.Result = &job.Result{Cancelled: cancelled, Done: je.steps.counts.Done, Skipped: je.steps.counts.Skipped, OtherFactor: je.otherFactor()}
	for i := range je.steps.approved {
		if s := &je.steps.all[i]; je.steps.states[i] != job.StepDone {
			if p := je.env.Image.Partition(s.ID()); p != nil {
				h.Result.HalfDone = h.Result.HalfDone.With(s, h.StateOf(s, je.env.Image.Topic(s.Topic).Created, p.Assignment), p.Assignment)
			}
		}
	}
	h.State, h.TakeBack, h.Inherited = job.Ended, h.TakeBack && stored != nil, stored
	if cancelled {
		h.Leaving = nil
	}
	for _, b := range h.Leaving { // brokers create some topics themselves, and may have placed them there
		for slot := range je.env.Image.HostedBy(b).All() {
			if t, p := je.env.Image.At(slot); !t.Deleting && slices.Contains(p.Assignment.Replicas, b) {
				h.Result.Remaining++
			}
		}
	}
	je.job.saveHead(h)
	if je.job.head.failure != "" {
		je.waits.reportWait(job.WaitWrite, true, nil, "the end of the job cannot be written: %s", je.job.head.failure)
	}
}
