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

// automaticRun skips the steps of an automatic repair that have lost their reason.
type automaticRun struct {
	env    *Env
	job    *storedJob
	steps  *jobSteps
	active *activeSteps

	brokers   map[job.Failure]comeback
	checkedAt api.Millis // when skipReturned last looked at all steps
	overruled bool       // an operator has cancelled a step with another tool, and the head does not show that yet
	declined  bool       // no further step starts for that reason
}

// noteOverruled is called when another tool has cancelled a change, in any job.
func (au *automaticRun) noteOverruled() { au.overruled = true }

// followOverruling stores at once that an operator has cancelled a step with another tool, so that the next Baton knows it, too.
// changeEnded finds that, in any job. Head.Declined then keeps automatic repair from starting again for these failures. Only an automatic
// repair also skips its other steps. endIfFinished stores it, too, in case the job ends first.
func (au *automaticRun) followOverruling() {
	h := au.job.Head
	stored := slices.ContainsFunc(h.Failures, func(f job.Failure) bool { return f.In(h.Declined) })
	if !au.declined && h.Automatic() && h.State != job.Cancelling && (au.overruled || stored) {
		au.declined = true
		au.skipUnwanted()
	}
	if au.overruled {
		h.Decline()
		au.overruled = len(h.Declined) > len(au.job.Declined)
		if au.overruled {
			au.job.saveHead(h)
		}
	}
}

// skipReturned follows the registrations of the failed brokers, and skips the waiting steps of those that work again. A broker has to keep
// one registration for steadyAfter, so that one that keeps crashing is still replaced. The search looks at all steps, so it runs only once
// in checkReturnsEvery.
func (au *automaticRun) skipReturned() {
	anySteady := false
	if au.brokers == nil {
		au.brokers = map[job.Failure]comeback{}
	}
	for _, f := range au.job.Failures {
		c, now := au.brokers[f], int64(0)
		if b := au.env.Image.Broker(f.Broker); b != nil && !au.env.Image.Suspected(b.ID) {
			now = int64(b.Epoch)
		}
		if now != c.epoch {
			c = comeback{epoch: now, at: au.env.Now, restarted: now != 0 && now != cmp.Or(f.Epoch, f.Registration),
				relapsed: c.relapsed || c.restarted}
			au.brokers[f] = c
		}
		anySteady = anySteady || au.isSteady(c)
	}
	if anySteady && au.env.Now-au.checkedAt >= checkReturnsEvery {
		au.checkedAt = au.env.Now
		au.skipUnwanted()
	}
}

func (au *automaticRun) isSteady(c comeback) bool {
	return c.epoch != 0 && au.env.Now-c.at >= steadyAfter
}

// returned returns a broker whose replica a step would remove although it may work again, and its registration. If it does not catch up
// after all, the next automatic repair replaces it. p may be nil.
func (au *automaticRun) returned(s *job.Step, p *cluster.Partition) (broker int32, c comeback, found bool) {
	for _, f := range au.job.Failures {
		if p == nil || !slices.Contains(s.Removed(), f.Broker) || slices.Contains(p.FailedDirBrokers(), f.Broker) {
			continue
		}
		if c := au.brokers[f]; c.restarted || c.epoch != 0 && !f.OfDisk() && p.State.ISR.Has(f.Broker) {
			return f.Broker, c, true
		}
	}
	return 0, comeback{}, false
}

// awaitsSkip reports whether a step does not start, because it will be skipped if its broker stays online. A broker gets that chance once.
func (au *automaticRun) awaitsSkip(s *job.Step, p *cluster.Partition) bool {
	_, c, found := au.returned(s, p)
	return found && !c.relapsed
}

func (au *automaticRun) skipUnwanted() {
	for i := range au.job.Steps {
		au.skipIfUnwanted(i)
	}
}

// skipIfUnwanted skips a step that has lost its reason, unless a broker may be copying for it. A running change finishes, and changeEnded
// calls this again for the rest of its step, in any job. A step that is being prepared is released by its kind's next advance. i may be a
// move between disks, or a step that the job's own list lacks (isApproved).
func (au *automaticRun) skipIfUnwanted(i int) {
	if a := au.active.byStep[i]; au.steps.states[i] != job.StepWaiting || a != nil && au.active.runs(a) {
		return
	}
	switch broker, c, found := au.returned(au.steps.restOf(i)); {
	case au.declined:
		au.steps.skip(i, "the partition belongs to an automatic repair that another tool has cancelled")
	case found && au.isSteady(c):
		au.steps.skip(i, fmt.Sprintf("broker %d has returned", broker))
	}
}
