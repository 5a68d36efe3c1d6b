package verdict

import (
	"fmt"
	"slices"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/cluster/restart"
	"baton/internal/phrase"
	"baton/internal/topiclist"
	"baton/isr"
	"baton/partition"
)

// While the step of a rolling restart is in time, its brokers are a cause of their own, whose step is to wait. The headline still says
// what clients see, but harm that the operator has accepted is not critical. Otherwise these brokers are judged like any other.

const rollingRestart = "rolling-restart"

// restartStep is what a scan knows of that step.
type restartStep struct {
	*restart.Progress // nil: no run is unfinished

	accepted   topiclist.Set
	down       []int32 // its brokers that would otherwise be in scan.down
	unexpected bool    // it does harm that the operator has not accepted
}

// lacksRestarting reports whether a partition lacks one of the needed replicas because of the step.
func (s *scan) lacksRestarting(p *snapshot.Partition, h partition.Health, needed []int32) bool {
	return slices.ContainsFunc(needed, func(id int32) bool {
		return s.restart.Restarts(id) && (s.isDown(id) || !slices.Contains(p.ISR, id) || h.Offline && len(p.Replicas) == 1)
	})
}

// noteRestartHarm counts a partition of the step. A consent does not cover the failure of another replica.
func (s *scan) noteRestartHarm(t *snapshot.Topic, p *snapshot.Partition, h partition.Health) {
	fails := func(id int32) bool {
		return !s.restart.Restarts(id) && !isr.Set(p.ISR).Has(id) && !isr.Set(p.Adding).Has(id)
	}
	accepted := s.f.Restart.Activity.SingleReplica && len(p.Replicas) == 1 || s.restart.accepted.Has(t.Name)
	if !accepted || slices.ContainsFunc(p.Replicas, fails) {
		s.restart.unexpected = s.restart.unexpected || h.Offline || h.UnderMinISR
		return
	}
	if h.Offline {
		s.restart.AcceptedOffline++
	}
	if h.UnderMinISR {
		s.restart.AcceptedUnderMinISR++
	}
}

func (s *scan) restartingBrokers(c *Cause) {
	ids := s.restart.Step()
	c.Title = upper(someBrokers(ids)) + verb(len(ids), " is", " are") + " being restarted"
	c.Steps = []explain.Action{awaitRestart(ids...)}
	if c.Since = s.restart.StepSince; !c.Since.IsZero() {
		c.Steps[0].Then = "it has been restarting " + someBrokers(ids) + " since " + clock(c.Since) + ", and is in time"
	}
	if down := s.restart.down; len(down) > 0 {
		c.Details = append(c.Details, fmt.Sprintf("A broker is late if it has not registered %.0f minutes after its stop.",
			restart.RegistersWithin.Minutes()))
		c.Steps = append(c.Steps, explain.Action{Do: "If that takes longer than usual, read the log of " + s.place(down[0])})
	}
	c.planned = !s.addWaitingWrites(c, s.restart.down) && !s.restart.unexpected
	if c.planned && c.Impact == ClientErrors {
		c.Details = append(c.Details, "The operator of the rolling restart, "+s.restart.Who+", has accepted that.")
	}
}

func awaitRestart(ids ...int32) explain.Action {
	return explain.Action{Do: "Wait for the rolling restart", Then: "it is restarting " + someBrokers(ids) + ", and is in time"}
}

// readLateLog puts a step before the start of a broker for which a run waits in vain.
func (f *Facts) readLateLog(c *Cause) {
	late := func(g Gain) bool { t := f.Restart.Target(g.Broker); return t != nil && t.Phase == restart.Started }
	if !c.restarts || len(c.Start) == 0 || !late(c.Start[0]) || !f.Restart.Runs() || !f.Restart.Activity.Late {
		return
	}
	since := ""
	if at := f.Restart.Activity.Since; !at.IsZero() {
		since = " since " + clock(at)
	}
	c.Steps = slices.Insert(c.Steps, 0,
		explain.Action{Do: "Read in the log of " + f.place(c.Start[0].Broker) + " why it has not started",
			Then: "the rolling restart has waited for it" + since + ", and goes on to the next broker once it is in sync"},
		explain.Action{Do: "If the command of the rolling restart has done that, stop the run", Command: phrase.Command(restart.Stop),
			Then: "it then touches no other broker"})
}

// lookForCommand puts a step before the start of a broker that the command of an interrupted run may still be restarting.
func (f *Facts) lookForCommand(c *Cause) {
	var ids []int32
	for _, next := range c.Start {
		if f.Restart.CommandMayRun(next.Broker) {
			ids = append(ids, next.Broker)
		}
	}
	if len(ids) == 0 || !c.restarts {
		return
	}
	at := 0
	if ids[0] != c.Start[0].Broker { // that one has failed by itself
		at = 1
	}
	slices.Sort(ids)
	c.Steps = slices.Insert(c.Steps, at, explain.Action{
		Do:   "Check whether the command of the rolling restart still runs for " + someBrokers(ids),
		Then: "it outlives `baton restart` on the operator's host. If it runs, wait for it. Otherwise take the next step"})
}

// stoppedRestart lasts until an operator decides, because the brokers may differ, and no other run can begin.
func (f *Facts) stoppedRestart(p *restart.Progress) []Cause {
	if p == nil || p.State != restart.Stopped {
		return nil
	}
	do, then := "Correct the cause, and continue the rolling restart", "it needs its command and its flags again"
	if !f.Restart.Stopped {
		do = "If its process has ended, continue the rolling restart"
		then += ". A process that still runs continues by itself once it reaches its Baton or ZooKeeper again"
	}
	return []Cause{{Kind: "restart-stopped", Impact: Unnoticed, Since: p.Updated,
		Title: fmt.Sprintf("A rolling restart has stopped after %d of %s", len(p.Done), phrase.Count(p.Total, "broker")),
		Details: []string{sentence(p.Activity),
			fmt.Sprintf("It was begun by %s, and has not finished %s.", p.Who, someBrokers(slices.Concat(p.Restarting, p.Waiting)))},
		Steps: slices.Concat(
			step(do, then, phrase.Command(restart.Resume)),
			step("Or give it up", "the other brokers are not restarted", phrase.Command("restart --abandon")))}}
}

// excusePlanned lowers a severity that only accepted harm has raised.
func (r *Report) excusePlanned(causes []Cause) {
	if len(causes) == 0 || !r.Sees() {
		return
	}
	r.Planned = !slices.ContainsFunc(causes, func(c Cause) bool { return !c.planned })
	if !slices.ContainsFunc(causes, func(c Cause) bool { return !c.planned && c.Impact.Severity() == Critical }) && r.Severity == Critical {
		r.Severity = Warning
	}
}
