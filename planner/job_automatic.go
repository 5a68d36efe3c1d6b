package planner

import (
	"fmt"
	"slices"

	"baton/internal/job"
)

// No operator attends to an automatic repair. So it skips the steps that have lost their reason, and those that would wait for hardware.
// The job then ends, and the next proposal has what is still needed.

// automaticRun is what a run knows about an automatic repair.
type automaticRun struct {
	returned  []int32 // the brokers of its failures that have registered again, even if they are offline by now
	overruled bool    // an operator has cancelled a step with another tool
}

// skipReturned skips the waiting steps of brokers that have returned. It looks at all steps once for each such broker.
func (js *jobs) skipReturned() {
	r := js.run
	for _, f := range js.job.Failures {
		if b := js.m.image.Broker(f.Broker); b == nil || int64(b.Epoch) == f.Epoch || slices.Contains(r.automatic.returned, f.Broker) {
			continue
		}
		r.automatic.returned = append(r.automatic.returned, f.Broker)
		for i := range js.job.Steps {
			if r.states[i] == job.StepWaiting && r.byIndex[i] == nil {
				js.skipsInstead(i, js.hinderedByReturn(&js.job.Steps[i]))
			}
		}
	}
}

func (js *jobs) hinderedByReturn(s *job.Step) hindrance {
	for _, b := range js.run.automatic.returned {
		if slices.Contains(s.Removed(), b) {
			return hindrance{kind: job.WaitReceiver, broker: b, why: "has returned"}
		}
	}
	return hindrance{}
}

// skipsInstead skips a step of an automatic repair that must not wait for a hindrance, and reports whether it has.
func (js *jobs) skipsInstead(i int, h hindrance) bool {
	switch {
	case !js.job.Automatic():
		return false
	case h.kind == job.WaitReceiver || h.kind == job.WaitSpace:
		js.skip(i, fmt.Sprintf("broker %d %s", h.broker, h.why))
	case h.kind == job.WaitPartition && h.broker < 0:
		js.skip(i, "the partition "+h.why)
	default:
		return false
	}
	return true
}
