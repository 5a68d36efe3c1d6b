package jobs

import (
	"cmp"
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/waits"
)

// An automatic repair runs like any other job. But no operator has approved its steps, so those that have lost their reason are skipped.
// Only such a job has Head.Failures. A round calls skipReturned before it orders the steps, and followOverruling before it starts any.

const (
	steadyAfter       api.Millis = waits.SteadyMS
	checkReturnsEvery api.Millis = 5_000
)

// comeback is the registration of a broker whose replicas an automatic repair replaces.
type comeback struct {
	epoch     int64      // 0: the broker is offline or suspected
	at        api.Millis // since when this run knows it
	restarted bool       // it is newer than the job
	relapsed  bool       // an earlier one that was newer than the job has ended
}

// automaticRun is what a run knows about an automatic repair.
type automaticRun struct {
	brokers   map[job.Failure]comeback
	checkedAt api.Millis // when skipReturned last looked at all steps
	overruled bool       // an operator has cancelled a step with another tool, and the head does not show that yet
	declined  bool       // no further step starts for that reason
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

// skipReturned follows the registrations of the failed brokers, and skips the waiting steps of those that work again. A broker has to keep
// one registration for steadyAfter, so that one that keeps crashing is still replaced. The search looks at all steps, so it runs only once
// in checkReturnsEvery.
func (js *Jobs) skipReturned() {
	a, anySteady := &js.run.automatic, false
	if a.brokers == nil {
		a.brokers = map[job.Failure]comeback{}
	}
	for _, f := range js.job.Failures {
		c, now := a.brokers[f], int64(0)
		if b := js.env.Image.Broker(f.Broker); b != nil && !js.env.Image.Suspected(b.ID) {
			now = int64(b.Epoch)
		}
		if now != c.epoch {
			c = comeback{epoch: now, at: js.env.Now, restarted: now != 0 && now != cmp.Or(f.Epoch, f.Registration),
				relapsed: c.relapsed || c.restarted}
			a.brokers[f] = c
		}
		anySteady = anySteady || js.isSteady(c)
	}
	if anySteady && js.env.Now-a.checkedAt >= checkReturnsEvery {
		a.checkedAt = js.env.Now
		js.skipUnwanted()
	}
}

func (js *Jobs) isSteady(c comeback) bool { return c.epoch != 0 && js.env.Now-c.at >= steadyAfter }

// returned returns a broker whose replica a step would remove although it may work again, and its registration. If it does not catch up
// after all, the next automatic repair replaces it. p may be nil.
func (js *Jobs) returned(s *job.Step, p *cluster.Partition) (broker int32, c comeback, found bool) {
	for _, f := range js.job.Failures {
		if p == nil || !slices.Contains(s.Removed(), f.Broker) || slices.Contains(p.FailedDirBrokers(), f.Broker) {
			continue
		}
		if c := js.run.automatic.brokers[f]; c.restarted || c.epoch != 0 && !f.OfDisk() && p.State.ISR.Has(f.Broker) {
			return f.Broker, c, true
		}
	}
	return 0, comeback{}, false
}

// awaitsSkip reports whether a step does not start, because it will be skipped if its broker stays online. A broker gets that chance once.
func (js *Jobs) awaitsSkip(s *job.Step, p *cluster.Partition) bool {
	_, c, found := js.returned(s, p)
	return found && !c.relapsed
}

// isLost reports whether an automatic repair counts a replica as offline, even if its broker is registered.
func (js *Jobs) isLost(p *cluster.Partition, broker int32) bool {
	return js.job != nil && js.job.State != job.Ended && job.GivesUpOn(&js.job.Head, broker) &&
		!p.State.ISR.Has(broker) && !slices.Contains(p.Assignment.Adding, broker)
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
	switch broker, c, found := js.returned(js.restOf(i)); {
	case r.automatic.declined:
		js.skip(i, "the partition belongs to an automatic repair that another tool has cancelled")
	case found && js.isSteady(c):
		js.skip(i, fmt.Sprintf("broker %d has returned", broker))
	}
}
