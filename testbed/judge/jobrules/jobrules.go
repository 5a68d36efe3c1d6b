// Package jobrules has the invariants of jobs that both simulations check. It shares no code with the product.
//
//  1. A job adds one replica at a time, and ends that change without a surplus. No in-sync replica leaves while the partition would have
//     fewer than its factor (Change.Check).
//  2. `job cancel` ends the job, whatever stays dead (Watch.Check). It leaves no copy running, unless that cancellation is stored.
//  3. A job that cannot advance says so, and shows no time left (Watch.Check).
//
// Besides, no failure elsewhere stops a step that replaces a lost replica (Step.Repairs).
package jobrules

import (
	"fmt"
	"slices"
	"time"
)

// Step is the replicas of a partition that the operator has seen, and those that the operator has approved.
type Step struct{ Before, After []int32 }

// Receivers returns the brokers that get a new replica.
func (s Step) Receivers() []int32 { return without(s.After, s.Before) }

// Covers reports whether the step names all of these brokers.
func (s Step) Covers(brokers []int32) bool {
	return len(without(without(brokers, s.Before), s.After)) == 0
}

// Repairs reports whether the step gives more working replicas to a partition that has lost one, and all its receivers can take them.
func (s Step) Repairs(lost, unable func(broker int32) bool) bool {
	removesWorking := len(slices.DeleteFunc(without(s.Before, s.After), lost))
	return slices.ContainsFunc(s.Before, lost) && len(s.Receivers()) > removesWorking && !slices.ContainsFunc(s.Receivers(), unable)
}

// Assignment is a partition in its topic's znode.
type Assignment struct{ Replicas, Adding, Removing []int32 }

// Runs reports whether the partition is being reassigned.
func (a Assignment) Runs() bool { return len(a.Adding)+len(a.Removing) > 0 }

// Target returns the replicas that remain after the reassignment.
func (a Assignment) Target() []int32 { return without(a.Replicas, a.Removing) }

// KeepsSpares reports whether a reassignment copies nothing, and only keeps old replicas because one of its target is not in sync.
func (a Assignment) KeepsSpares(isr []int32) bool {
	return a.Runs() && len(a.Adding) == 0 && len(without(a.Target(), isr)) > 0
}

// Base returns the replicas from which a step goes on.
func (a Assignment) Base() []int32 {
	if len(a.Adding) == 0 {
		return a.Target()
	}
	return without(a.Replicas, a.Adding)
}

// State is a partition's state znode.
type State struct {
	HasLeader bool
	ISR       []int32
}

// Change is a job's write of an assignment.
type Change struct {
	Step
	From, To Assignment
}

// Check judges a change that was decided in a state.
func (c Change) Check(s State) error {
	target := c.To.Target()
	var fault string
	switch {
	case !c.Covers(target) || !c.Covers(without(c.To.Replicas, c.From.Replicas)):
		fault = "names another broker"
	case len(target) < min(len(c.Before), len(c.After)):
		fault = "lowers the replication factor"
	case len(c.To.Adding) > 1:
		fault = "adds several replicas at once"
	case len(target) > max(len(c.Before), len(c.After)):
		fault = "leaves a surplus replica"
	case !s.HasLeader && len(without(c.From.Replicas, c.To.Replicas)) > 0:
		fault = "removes a replica of an offline partition"
	case len(target) == len(c.Before) && len(without(target, c.Before)) == 0 && !slices.Equal(target, c.Before) &&
		!slices.Equal(target, c.After):
		fault = "loses the order of the old replicas"
	default:
		return c.CheckFactor(s)
	}
	return c.describe(fault, s)
}

// CheckFactor is the part of Check that holds for each write that Baton has chosen, also without a step.
func (c Change) CheckFactor(s State) error {
	inSync := func(replicas []int32) int { return len(s.ISR) - len(without(s.ISR, replicas)) }
	if kept, factor := inSync(c.To.Replicas), max(len(c.To.Target()), len(c.After)); kept < min(inSync(c.From.Replicas), factor) {
		return c.describe(fmt.Sprintf("removes an in-sync replica, although only %d of %d stay", kept, factor), s)
	}
	return nil
}

// Obeys reports whether the write is what Kafka's controller makes of a request for a target, or for a cancellation if that is nil.
func (c Change) Obeys(target []int32) bool {
	origin := without(c.From.Replicas, c.From.Adding)
	if target == nil {
		target = origin
	}
	return slices.Equal(c.To.Target(), target) && len(without(origin, c.To.Replicas)) == 0
}

func (c Change) describe(fault string, s State) error {
	return fmt.Errorf("the step from %v to %v %s: %+v becomes %+v with the ISR %v", c.Before, c.After, fault, c.From, c.To, s.ISR)
}

const (
	// CancelTime is how long a cancellation may take. It includes a failover, and the wait for a broker that does not delete its replica.
	CancelTime = time.Minute
	// NoticeTime is how long a job may stand still without saying so: a session time-out, and two rounds of DescribeLogDirs.
	NoticeTime = 30 * time.Second
)

// Sample is a job that has not ended, at one moment.
type Sample struct {
	At time.Duration
	// Work describes the assignments and the sizes of the copies, as ZooKeeper and the brokers have them. It changes when the job advances.
	Work       string
	Cancelling bool
	// The active Baton reports these.
	NamesWait, ShowsTimeLeft bool
}

// Watch follows one job while the only faults are brokers and disks that stay dead. Its zero value is ready.
type Watch struct {
	resumesBy           time.Duration // after a wait has ended
	last                *Sample
	advanced, cancelled time.Duration
}

// resumeTime is how long a job needs after a wait to set its throttles, start a copy and measure it.
const resumeTime = 15 * time.Second

// Check judges the next sample, and returns for how long the job has not advanced.
func (w *Watch) Check(s Sample) (still time.Duration, err error) {
	if w.last == nil || s.Work != w.last.Work {
		w.advanced = s.At
	}
	if w.last == nil || !w.last.Cancelling {
		w.cancelled = s.At
	}
	if w.last != nil && w.last.NamesWait && (!s.NamesWait || s.ShowsTimeLeft && !w.last.ShowsTimeLeft) { // one of several may end
		w.resumesBy = s.At + resumeTime
	}
	w.last = &s
	switch still = s.At - w.advanced; {
	case s.Cancelling && s.At-w.cancelled > CancelTime:
		err = fmt.Errorf("the job has not ended %v after `job cancel`", CancelTime)
	case s.At < w.resumesBy:
		still = 0
	case s.Cancelling || still < NoticeTime:
	case !s.NamesWait:
		err = fmt.Errorf("the job has not advanced for %v, and names no wait", still)
	case s.ShowsTimeLeft:
		err = fmt.Errorf("the job has not advanced for %v, and shows a time left", still)
	}
	return still, err
}

func without(list, excluded []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(list), func(id int32) bool { return slices.Contains(excluded, id) })
}
