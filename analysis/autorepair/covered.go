package autorepair

import (
	"slices"
	"time"

	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
)

// This file says what the open job covers, and whether a proposal does more than that job.

// longestStandstill is when a job takes back a copy that does not grow.
const longestStandstill = 15 * time.Minute

// isHeldUp reports whether a step has stood still for too long. A running copy gets the delay, because another one would begin at zero.
func (c *Decision) isHeldUp(s *snapshot.PartitionStep) bool {
	patience := Pause(c.Delay)
	if s.Runs() {
		patience = min(c.Delay, longestStandstill)
	}
	return s.Open() && s.HeldUp != nil && time.Duration(s.HeldUp.Seconds)*time.Second >= patience
}

func (c *Decision) findStuck() {
	c.stuck = map[int32]bool{}
	for _, p := range c.doc.AllPartitions() {
		if c.isHeldUp(p.Step) && p.Step.HeldUp.Receiver >= 0 {
			c.stuck[p.Step.HeldUp.Receiver] = true
		}
	}
}

// isHalted reports whether the job as a whole stands still for steps that restore no redundancy, and a new job might not.
func isHalted(j *job.Progress) bool {
	return slices.ContainsFunc(j.Waits, func(w job.Wait) bool {
		// A new job does not wait for the brokers that are offline at its start. The other waits would return.
		return w.Kind == job.WaitBroker || !j.Automatic() && (w.Kind == job.WaitMinISR || w.Kind == job.WaitLoad || w.Kind == job.WaitCalm)
	})
}

// mayGoOn reports whether the job as a whole lets the open step of a partition go on.
func (c *Decision) mayGoOn(t *snapshot.Topic, p *snapshot.Partition) bool {
	j := c.doc.OpenJob()
	if j == nil || j.State != job.Running || !p.Step.Open() || c.outrunsJob(p) {
		return false
	}
	return !isHalted(j) || (&job.Step{Before: p.Step.Before, After: p.Step.After}).Repairs(c.conditionForJob(t, p))
}

// conditionForJob returns a partition as the open job sees it. To that job, a broker that hangs or keeps crashing only lags, unless the
// job was started for it.
func (c *Decision) conditionForJob(t *snapshot.Topic, p *snapshot.Partition) job.Condition {
	cond := c.doc.ConditionOf(t, p)
	cond.Offline = cond.Offline.Filter(func(id int32) bool {
		return !slices.Contains(c.failing, id) || slices.Contains(p.FailedDirs, id) || job.GivesUpOn(&c.doc.Job.Head, id)
	})
	return cond
}

// covers reports whether an advancing step removes the replica on a broker. One that waits behind a stuck copy does not advance.
func (c *Decision) covers(t *snapshot.Topic, p *snapshot.Partition, broker int32) bool {
	if !p.Step.Removes(broker) || !c.mayGoOn(t, p) || c.isHeldUp(p.Step) {
		return false
	}
	return p.Step.Runs() || !slices.ContainsFunc(p.Step.After, func(id int32) bool { return c.stuck[id] && p.Step.Adds(id) })
}

// uncovered has the failures with a lost replica that no step covers. The value says whether such a replica has waited for the delay.
func (c *Decision) uncovered() map[job.Failure]bool {
	open := map[job.Failure]bool{}
	for t, p := range c.doc.AllPartitions() {
		for _, id := range p.Offline {
			r := replicaOf(c.doc, id, t.Name, p)
			if _, lost := c.since[r]; lost && !c.covers(t, p, id) {
				open[r.Failure] = open[r.Failure] || c.hasWaited(r, p)
			}
		}
	}
	return open
}

// coveredDisks returns the disks from which an advancing step takes a replica. If that is not enough, they are due again after that step.
func (c *Decision) coveredDisks(steps []job.StepStatus) map[balance.DiskID]bool {
	covered := map[balance.DiskID]bool{}
	for i := range steps {
		s := &steps[i]
		_, p := c.doc.StateOf(&s.Step)
		if p == nil {
			continue
		}
		for _, id := range givers(s.Before, s.After, s.Move) {
			if s.Kind() == job.MovesLog && c.moveAdvances(s) || s.Kind() == job.Reassigns && c.covers(c.doc.Topic(s.Topic), p, id) {
				covered[diskOf(c.doc, p, id)] = true
			}
		}
	}
	return covered
}

func (c *Decision) moveAdvances(s *job.StepStatus) bool {
	j, b := c.doc.OpenJob(), c.doc.Broker(s.Move.Broker)
	switch {
	case j == nil || j.State != job.Running || isHalted(j) || b == nil:
		return false
	case s.State == job.StepRunning:
		f := b.FutureOf(s.ID())
		return f == nil || !f.Stopped
	}
	return s.State == job.StepWaiting && !slices.ContainsFunc(j.Waits, func(w job.Wait) bool {
		return w.Kind.ConcernsSteps() && slices.Contains(w.Brokers, b.ID) && time.Duration(w.Seconds)*time.Second >= Pause(c.Delay)
	})
}

// diskOf returns the disk with the replica of a broker. It has no path if that is unknown.
func diskOf(d *snapshot.Document, p *snapshot.Partition, broker int32) balance.DiskID {
	b, i := d.Broker(broker), slices.Index(p.Replicas, broker)
	if b != nil && i >= 0 && p.Size(i) != snapshot.UnknownSize {
		for _, disk := range b.Disks() {
			if slices.Contains(disk.Dirs, p.Dir(i)) {
				return balance.DiskID{Broker: broker, Path: b.LogDirs[disk.Dirs[0]].Path}
			}
		}
	}
	return balance.DiskID{Broker: broker}
}

// gains returns the failures for which a proposal does more than the open job, whose steps are given if a disk is due.
func (c *Decision) gains(proposal *balance.Proposal, steps []job.StepStatus) map[job.Failure]bool {
	gains, covered := map[job.Failure]bool{}, c.coveredDisks(steps)
	for i := range proposal.Steps {
		s := &proposal.Steps[i]
		t := c.doc.Topic(s.Topic)
		p := t.Partition(s.Partition)
		for _, f := range c.failuresOf(s) {
			isOpen := f.Full && !covered[diskOf(c.doc, p, f.Broker)] || !f.Full && c.isDue(f.Broker, s.Topic, p) && !c.covers(t, p, f.Broker)
			if !gains[f] && isOpen && !c.repeats(s, steps) {
				gains[f] = true
			}
		}
	}
	return gains
}

// repeats reports whether a step would be held up like the one that the open job has for it.
func (c *Decision) repeats(s *balance.Step, steps []job.StepStatus) bool {
	t, j := c.doc.Topic(s.Topic), c.doc.OpenJob()
	if s.Kind() == job.MovesLog {
		return j != nil && j.State == job.Running && !isHalted(j) && slices.ContainsFunc(steps, func(old job.StepStatus) bool {
			return old.State == job.StepWaiting && old.Kind() == job.MovesLog && *old.Move == *s.Move && old.Topic == s.Topic &&
				old.Partition == s.Partition
		})
	}
	p := t.Partition(s.Partition)
	// The step of an operator may be held up by its other changes, or by the options of its job.
	return s.Repeats(p.Step) && c.mayGoOn(t, p) &&
		(j.Automatic() || p.Step.HeldUp == nil || p.Step.Runs() && slices.Contains(s.After, p.Step.HeldUp.Receiver))
}
