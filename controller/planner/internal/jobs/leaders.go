package jobs

import (
	"fmt"

	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/rate"
	"baton/partition"
)

// This file elects the preferred leaders of finished steps, in each round after the starts. The job does not end while elections are
// pending, and startSteps starts nothing while too many are.

const (
	// jobLeadersPerSecond is the default pace of `baton drain`. Clients need some milliseconds to find each new leader.
	jobLeadersPerSecond = 100
	// maxLeadersBehind is the number of pending elections at which no further steps start.
	maxLeadersBehind = 2 * jobLeadersPerSecond
)

// jobLeaders is the finished steps whose preferred leader has yet to be elected. A reassignment keeps its leader if it can, and the auto
// leader rebalance ignores small imbalances.
type jobLeaders struct {
	env   *Env
	job   *storedJob
	steps *jobSteps

	queue    []*job.Step
	electing int
	pace     rate.Limiter[api.Millis]
	dropped  bool
}

// drop is called when the run is given up. The elections that end later get no remark.
func (jl *jobLeaders) drop() { jl.dropped = true }

func (jl *jobLeaders) pending() int { return len(jl.queue) + jl.electing }

// add is called when a reassignment's step becomes done, and at load for those that are. electLeaders checks everything again.
func (jl *jobLeaders) add(s *job.Step, p *cluster.Partition) {
	if p.State.Leader != s.After[0] {
		jl.queue = append(jl.queue, s)
	}
}

// electLeaders starts the next elections. One that is impossible or fails is reported, and the job goes on. Neither is tried again. Only a
// hand-back stops them; a pause, trouble or a cancellation, whose end waits for them, does not.
func (jl *jobLeaders) electLeaders() {
	if jl.job.TakeBack && jl.job.State == job.Paused {
		return
	}
	var steps []*job.Step
	var ids []partition.ID
	for ; len(jl.queue) > 0 && jl.pace.Allows(jl.env.Now, jobLeadersPerSecond); jl.queue = jl.queue[1:] {
		s := jl.queue[0]
		if p := jl.ledByOther(s); p == nil {
			continue
		} else if why := jl.whyNotElected(s, p); why != "" {
			jl.steps.remark(s, "is done, but its preferred leader is not elected: %s", why)
			continue
		}
		jl.pace.Take()
		steps, ids = append(steps, s), append(ids, s.ID())
	}
	if len(ids) == 0 {
		return
	}
	jl.electing += len(ids)
	jl.env.LeaderElections.ElectPreferred(ids, jl.job.asked(), func() {
		jl.electing -= len(ids)
		for _, s := range steps {
			if !jl.dropped && jl.ledByOther(s) != nil {
				jl.steps.remark(s, "is done, but the election of its preferred leader, broker %d, has failed", s.After[0])
			}
		}
	})
}

// ledByOther returns the partition of a finished step if it still has these replicas, and the first one does not lead it. It is asked
// before an election, and afterwards to see whether that has failed.
func (jl *jobLeaders) ledByOther(s *job.Step) *cluster.Partition {
	if state, p := jl.steps.stateOf(s); state == job.StepDone && p.State.Leader != s.After[0] {
		return p
	}
	return nil
}

// whyNotElected returns why the preferred leader cannot be elected, or "". At load, such a step is not queued, and so gets no remark.
// electLeaders does not try again, so even a reason that passes in a moment costs the election.
func (jl *jobLeaders) whyNotElected(s *job.Step, p *cluster.Partition) string {
	b := s.After[0]
	if why := jl.env.Image.BrokerState(b).WhyNot(brokerstate.GetLeaders); why != "" {
		return fmt.Sprintf("broker %d %s", b, why)
	}
	if !p.State.ISR.Has(b) {
		return fmt.Sprintf("broker %d is not in sync", b)
	}
	if p.Gaps().Has(b) {
		return fmt.Sprintf("broker %d lacks the oldest records", b)
	}
	return ""
}
