package job

import (
	"fmt"
	"slices"
)

// Failure is a broker that is offline, or that has a failed log directory.
type Failure struct {
	Broker int32 `json:"broker"`
	// Epoch is the broker epoch under which a log directory has failed; absent: the broker is offline.
	Epoch int64 `json:"brokerEpoch,omitempty"`
}

// OfDisk reports whether the broker is online.
func (f Failure) OfDisk() bool { return f.Epoch != 0 }

// In reports whether a list has the failure. A directory that still fails after a restart is the same failure.
func (f Failure) In(list []Failure) bool {
	return slices.ContainsFunc(list, func(other Failure) bool { return other.Broker == f.Broker && other.OfDisk() == f.OfDisk() })
}

func (f Failure) String() string {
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

// Withdraw cancels a running automatic repair, so that another one can follow.
func (h *Head) Withdraw(by Change) {
	if h.Automatic() && h.State == Running {
		h.State, h.Changed = Cancelling, &by
	}
}
