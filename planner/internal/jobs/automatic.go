package jobs

import (
	"fmt"
	"slices"

	"baton/internal/model/job"
)

// No operator attends to an automatic repair. So it skips the steps that have lost their reason, and those that would wait for hardware.
// The job then ends, and the next proposal has what is still needed.

// automaticRun is what a run knows about an automatic repair.
type automaticRun struct {
	returned  []int32 // the brokers of its failures that have registered again, even if they are offline by now
	overruled bool    // an operator has cancelled a step with another tool, and the head does not show that yet
	declined  bool    // no further step starts for that reason
}

// followOverruling stores at once that an operator has cancelled a step with another tool, so that the next Baton knows it, too.
func (js *Jobs) followOverruling() {
	a, h := &js.run.automatic, js.job.Head
	stored := slices.ContainsFunc(h.Failures, func(f job.Failure) bool { return f.In(h.Declined) })
	if !a.declined && h.Automatic() && h.State != job.Cancelling && (a.overruled || stored) {
		a.declined = true
		js.skipUnwanted()
	}
	if a.overruled {
		h.Decline()
		a.overruled = len(h.Declined) > len(js.job.Declined)
		if a.overruled {
			js.save(h)
		}
	}
}

// skipReturned skips the waiting steps of brokers that have returned. It looks at all steps once for each such broker.
func (js *Jobs) skipReturned() {
	r := js.run
	for _, f := range js.job.Failures {
		if b := js.env.Image.Broker(f.Broker); b == nil || int64(b.Epoch) == f.Epoch || slices.Contains(r.automatic.returned, f.Broker) {
			continue
		}
		r.automatic.returned = append(r.automatic.returned, f.Broker)
		js.skipUnwanted()
	}
}

func (js *Jobs) skipUnwanted() {
	for i, state := range js.run.states {
		if state == job.StepWaiting && js.run.byIndex[i] == nil {
			js.skipsInstead(i, js.unwanted(&js.job.Steps[i]))
		}
	}
}

// unwanted returns why a step of an automatic repair has lost its reason.
func (js *Jobs) unwanted(s *job.Step) blocker {
	if js.run.automatic.declined {
		return blocker{kind: job.WaitPartition, broker: -1, why: "belongs to an automatic repair that another tool has cancelled"}
	}
	for _, b := range js.run.automatic.returned {
		if slices.Contains(s.Removed(), b) {
			return blocker{kind: job.WaitReceiver, broker: b, why: "has returned"}
		}
	}
	return blocker{}
}

// skipsInstead skips a step of an automatic repair that must not wait for a blocker, and reports whether it has.
func (js *Jobs) skipsInstead(i int, block blocker) bool {
	switch {
	case !js.job.Automatic():
		return false
	case block.kind == job.WaitReceiver || block.kind == job.WaitSpace:
		js.skip(i, fmt.Sprintf("broker %d %s", block.broker, block.why))
	case block.kind == job.WaitPartition && block.broker < 0:
		js.skip(i, "the partition "+block.why)
	default:
		return false
	}
	return true
}
