package job

import "errors"

// This file has what operators can do with a job. Each change accepts its own result, because a write is repeated after a lost reply.

// These errors say why a job cannot be paused or resumed.
var (
	ErrEnded      = errors.New("the job has ended")
	ErrCancelling = errors.New("the job is being cancelled")
)

func (h *Head) checkOpen() error {
	switch h.State {
	case Ended:
		return ErrEnded
	case Cancelling:
		return ErrCancelling
	case Running, Paused:
	}
	return nil
}

// Pause lets no further step start, and gives running copies the lowest rate.
func (h *Head) Pause(by Change) error { return h.pause(by, false) }

// PauseAfterCopies lets no further step start, and running copies end at the job's rate.
func (h *Head) PauseAfterCopies(by Change) error { return h.pause(by, true) }

func (h *Head) pause(by Change, finishCopies bool) error {
	if h.State == Running || h.State == Paused && !h.TakeBack && h.FinishCopies != finishCopies {
		h.State, h.FinishCopies, h.Changed = Paused, finishCopies, &by
	}
	return h.checkOpen()
}

// Resume continues a job, with another rate unless that is 0. For a job that is running, it ends the slow-down after trouble.
func (h *Head) Resume(by Change, rate int64) error {
	if err := h.checkOpen(); err != nil {
		return err
	}
	h.State, h.TakeBack, h.FinishCopies, h.Changed = Running, false, false, &by
	if rate > 0 {
		h.Rate = rate
	}
	return nil
}

// Cancel ends the running steps, and the job. After the end, it lets the brokers that the job has emptied get partitions again.
func (h *Head) Cancel(by Change) {
	if h.State != Ended {
		h.Decline()
	}
	switch h.State {
	case Running, Paused:
		h.State, h.TakeBack, h.FinishCopies, h.Changed = Cancelling, false, false, &by
	case Ended:
		h.Leaving = nil
	case Cancelling:
	}
}

// HandBack pauses the job and ends its running steps, because the role returns to Kafka's controller. A cancellation that has to
// wait loses its throttle, which no Baton would remove.
func (h *Head) HandBack(by Change) {
	if h.checkOpen() == nil && !h.TakeBack {
		h.State, h.TakeBack, h.FinishCopies, h.Changed = Paused, true, false, &by
	}
	h.TakeBack = h.NeedsController()
}

// Complete reports whether the job has ended with all its steps done, its brokers empty, and one replication factor in its topics.
func (h *Head) Complete() bool {
	return h.State == Ended && h.Result != nil && h.Result.Done == h.Steps && h.Result.Remaining == 0 && h.Result.OtherFactor == nil
}
