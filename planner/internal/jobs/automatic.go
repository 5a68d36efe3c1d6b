package jobs

import (
	"fmt"
	"slices"

	"baton/internal/model/job"
)

// An automatic repair runs like any other job. But no operator has approved its steps, so those that have lost their reason are skipped.
// Only such a job has Head.Failures. A round calls skipReturned before it orders the steps, and followOverruling before it starts any.

// automaticRun is what a run knows about an automatic repair.
type automaticRun struct {
	returned  []int32 // the brokers of its failures that have registered again, even if they are offline by now
	overruled bool    // an operator has cancelled a step with another tool, and the head does not show that yet
	declined  bool    // no further step starts for that reason
}

// followOverruling stores at once that an operator has cancelled a step with another tool, so that the next Baton knows it, too.
// changeEnded finds that, in any job. Head.Declined then keeps automatic repair from starting again for these failures. Only an automatic
// repair also skips its other steps. endIfFinished stores it, too, in case the job ends first.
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
			js.saveHead(h)
		}
	}
}

// skipReturned skips the waiting steps of brokers that have returned. It looks at all steps once for each such broker. A failure has the
// epoch 0 if its broker was offline, so any registration counts then. After a failed or full disk, only a new one does.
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
	for i := range js.job.Steps {
		js.skipIfUnwanted(i)
	}
}

// skipIfUnwanted skips a step that has lost its reason, unless a broker may be copying for it. A running change finishes, and changeEnded
// calls this again for the rest of its step, in any job. A step that is being prepared is released by its kind's next advance. i may be a
// move between disks, or a step that js.job.Steps lacks (isApproved).
func (js *Jobs) skipIfUnwanted(i int) {
	r := js.run
	if a := r.active[i]; r.states[i] != job.StepWaiting || a != nil && r.runs(a) {
		return
	}
	rest, _ := js.restOf(i)
	returned := slices.IndexFunc(r.automatic.returned, func(b int32) bool { return slices.Contains(rest.Removed(), b) })
	switch {
	case r.automatic.declined:
		js.skip(i, "the partition belongs to an automatic repair that another tool has cancelled")
	case returned >= 0:
		js.skip(i, fmt.Sprintf("broker %d has returned", r.automatic.returned[returned]))
	}
}
