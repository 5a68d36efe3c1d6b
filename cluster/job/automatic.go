package job

import (
	"fmt"
	"slices"
)

// Failure is a broker that is offline, keeps crashing or hangs, or that has a failed log directory or a nearly full disk.
type Failure struct {
	Broker int32 `json:"broker"`
	// Epoch is the broker epoch under which its disk has failed or is full; absent: the broker itself has failed.
	Epoch int64 `json:"brokerEpoch,omitempty"`
	// Full: a disk is nearly full, and its replicas work.
	Full bool `json:"fullDisk,omitempty"`
	// Registration is the broker epoch of a broker that has failed itself, and was registered when the job began.
	Registration int64 `json:"registration,omitempty"`
}

// OfDisk reports whether only a disk of the broker is affected.
func (f Failure) OfDisk() bool { return f.Epoch != 0 }

// In reports whether a list has the failure. A directory that still fails after a restart is the same failure.
func (f Failure) In(list []Failure) bool {
	return slices.ContainsFunc(list, func(other Failure) bool {
		return other.Broker == f.Broker && other.OfDisk() == f.OfDisk() && other.Full == f.Full
	})
}

// GivesUpOn reports whether a job is an automatic repair of a whole broker. It then counts that broker's replicas outside the ISR as
// offline, even while the broker is registered. The planner and automatic repair have to agree on that.
func GivesUpOn(h *Head, broker int32) bool { return Failure{Broker: broker}.In(h.Failures) }

func (f Failure) String() string {
	if f.Full {
		return fmt.Sprint("the full disk of broker ", f.Broker)
	}
	if f.OfDisk() {
		return fmt.Sprint("the failed log directory of broker ", f.Broker)
	}
	return fmt.Sprint("broker ", f.Broker)
}

// Automatic reports whether automatic repair has started the job.
func (h *Head) Automatic() bool { return len(h.Failures) > 0 }

// Decline keeps automatic repair from beginning for the failures that this job repairs.
func (h *Head) Decline() {
	for _, f := range slices.Concat(h.Failures, h.Repairs) {
		if !f.In(h.Declined) {
			h.Declined = append(slices.Clip(h.Declined), f)
		}
	}
}

// KeepPause declines the failures of a paused job that this one replaces. They must not be repaired when that job is gone.
func (h *Head) KeepPause(replaced Head) {
	if replaced.State == Paused {
		replaced.Decline()
		h.Declined = replaced.Declined
	}
}

// IsFor reports whether the job repairs a failure, whoever has started it.
func (h *Head) IsFor(f Failure) bool { return f.In(h.Failures) || f.In(h.Repairs) }

// KeepMoves adds the running moves between disks of the job that this one replaces. A broker cannot cancel a move, so it would go on
// without a throttle. A replica that this job moves or removes itself is left out.
func (j *Job) KeepMoves(replaced []StepStatus) {
	for _, old := range replaced {
		if old.Kind() != MovesLog || old.State != StepRunning || len(j.Steps) == MaxSteps {
			continue
		}
		changes := func(s Step) bool {
			return s.ID() == old.ID() && (!slices.Contains(s.After, old.Move.Broker) || s.Kind() == MovesLog && s.Move.Broker == old.Move.Broker)
		}
		if !slices.ContainsFunc(j.Steps, changes) {
			j.Steps, j.KeptMoves = append(j.Steps, old.Step), j.KeptMoves+1
		}
	}
	j.Head.Steps, j.DiskMoves = len(j.Steps), CountDiskMoves(j.Steps)
}
