package autorepair

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/cluster/disk"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/partition"
)

const (
	// Who stands for the operator in the job and in the journal.
	Who = "automatic repair"
	// maxSizesAge is far below that of other proposals, because the brokers are asked just before.
	maxSizesAge = time.Minute
	// maxNamed limits the failures in the reason of a job.
	maxNamed = 5
)

// Pending returns the failures that are due, and the lost replicas whose repair is announced.
func (c *Decision) Pending() (out []job.Failure) {
	for _, o := range c.Outlooks {
		if o.In(c.Due) || o.WhyNot == "" && !o.Running && !o.Full {
			out = append(out, o.Failure)
		}
	}
	return out
}

// NeedsSteps reports whether Propose needs the steps of the last job. A snapshot does not show its waiting moves between disks.
func (c *Decision) NeedsSteps() bool {
	return slices.ContainsFunc(c.Due, func(f job.Failure) bool { return f.Full })
}

// isDue reports whether a lost replica has to be replaced now.
func (c *Decision) isDue(broker int32, topic string, p *snapshot.Partition) bool {
	r := replicaOf(c.doc, broker, topic, p)
	return r.In(c.Due) && c.hasWaited(r, p)
}

// isWanted is isDue, or reports that the running job is replacing the lost replica. The next one must not do less.
func (c *Decision) isWanted(broker int32, topic string, p *snapshot.Partition) bool {
	j := c.doc.OpenJob()
	_, lost := c.since[replicaOf(c.doc, broker, topic, p)]
	return c.isDue(broker, topic, p) && !lacksRack(c.doc, broker) ||
		j != nil && j.State == job.Running && p.Step.Removes(broker) && lost
}

// isDiskDue reports whether two measurements have found a disk nearly full, and nothing forbids its relief.
func (c *Decision) isDiskDue(id balance.DiskID) bool {
	since, full := c.fullSince[id]
	return full && c.doc.Load.Taken.After(since) && fullDiskOf(c.doc.Broker(id.Broker)).In(c.Due)
}

// Propose needs a decision on a complete snapshot, and the steps of its job if NeedsSteps says so. It returns the plan if that does more
// than the open job, and the reason for each failure for which it does not. If nothing is due yet, the reasons foretell what will happen.
func (c *Decision) Propose(steps []job.StepStatus) (plan *balance.Plan, whyNot map[job.Failure]string) {
	d, failures, foretells := c.doc, c.Due, len(c.Due) == 0
	if foretells {
		failures = c.Pending()
	}
	c.noteReliefs(d.Job, steps, d.Taken)
	o := c.options()
	if foretells {
		o.Due = func(broker int32, topic string, number int32) bool {
			return replicaOf(d, broker, topic, d.Topic(topic).Partition(number)).In(failures)
		}
	}
	p, err := c.propose(o)
	gains, whyNot := map[job.Failure]bool{}, map[job.Failure]string{}
	if err == nil && !foretells {
		gains = c.gains(p, steps)
	}
	for _, f := range failures {
		switch {
		case gains[f]:
		case err != nil:
			whyNot[f] = balance.Brief(err)
		case lacksRack(d, f.Broker):
			whyNot[f] = "its rack is unknown"
		case !slices.ContainsFunc(p.Steps, func(s balance.Step) bool { return slices.Contains(c.failuresOf(&s), f) }):
			whyNot[f] = c.whyNoStep(p, f)
		case !foretells && d.OpenJob() != nil:
			whyNot[f] = d.Job.Name() + " does all that is possible"
		}
	}
	if len(gains) == 0 {
		return nil, whyNot
	}
	o.Rate = c.rateFor(p.Steps)
	plan = c.withApprovedSteps(p.Plan(d, o, "repair"))
	// An operator who has slept through two repairs still has to learn of the job that the first one has replaced.
	if j := d.Job; j != nil && j.Automatic() && j.Result != nil && d.Taken.Sub(time.UnixMilli(j.Result.Ended)) < day {
		plan.Replaces = j.Replaces
	}
	return plan, whyNot
}

// withApprovedSteps adds the advancing steps of the open job that replace only lost replicas, and for which the plan has none. An operator
// has allowed what automatic repair would not do, such as uneven racks. They are left out if they would have the whole plan refused.
func (c *Decision) withApprovedSteps(plan balance.Plan) *balance.Plan {
	planned, more := map[partition.ID]bool{}, plan
	for i := range plan.Steps {
		planned[plan.Steps[i].ID()] = true
	}
	for t, p := range c.doc.AllPartitions() {
		if !p.Step.Open() || planned[partition.ID{Topic: t.Name, Number: p.Number}] {
			continue
		}
		s := &job.Step{Topic: t.Name, Created: t.Created, Partition: p.Number, Before: p.Step.Before, After: p.Step.After}
		s = s.From(s.Rest(&partition.Assignment{Replicas: p.Replicas, Adding: p.Adding, Removing: p.Removing}).Before)
		needless := func(id int32) bool { return !slices.Contains(p.Offline, id) || !c.covers(t, p, id) }
		if len(s.Receivers()) > 0 && len(s.Removed()) > 0 && !slices.ContainsFunc(s.Removed(), needless) && len(more.Steps) < job.MaxSteps {
			s.LogDirs = nil
			more.Steps, more.AcceptRacks = append(more.Steps, *s), c.doc.Job.AcceptRacks
		}
	}
	if len(more.Steps) > len(plan.Steps) {
		if _, err := more.Check(c.doc); err == nil {
			return &more
		}
	}
	return &plan
}

func (c *Decision) options() balance.Options {
	o := balance.Options{Repair: true, Doubted: c.isDoubted, Failing: c.failing, Due: func(broker int32, topic string, number int32) bool {
		return c.isWanted(broker, topic, c.doc.Topic(topic).Partition(number))
	}}
	if c.NeedsSteps() {
		o.DueDisk, o.Settled = c.isDiskDue, c.isSettled
	}
	_, o.Rate = c.rates()
	return o
}

func (c *Decision) propose(o balance.Options) (*balance.Proposal, error) {
	switch d := c.doc; {
	case d.Load == nil:
		return nil, errors.New("the sizes of the logs are not measured (load.interval.ms)")
	case len(c.Due) > 0 && d.Taken.Sub(d.Load.Taken) > maxSizesAge:
		return nil, errors.New("the sizes of the logs are older than a minute")
	}
	p, err := balance.Propose(c.doc, o)
	if err != nil {
		return nil, err
	}
	// Steps that only change a preferred leader balance, and that is never automatic.
	p.Steps = slices.DeleteFunc(p.Steps, func(s balance.Step) bool { return len(givers(s.Before, s.After, s.Move)) == 0 })
	p.Steps = p.Steps[:min(len(p.Steps), job.MaxSteps)]
	return p, nil
}

// givers returns the brokers from whose disks a step takes a replica.
func givers(before, after []int32, move *job.DiskMove) []int32 {
	if job.KindOf(move) == job.MovesLog {
		return []int32{move.Broker}
	}
	return (&job.Step{Before: before, After: after}).Removed()
}

// failuresOf returns the failures that a step of a proposal repairs.
func (c *Decision) failuresOf(s *balance.Step) (out []job.Failure) {
	for _, id := range givers(s.Before, s.After, s.Move) {
		r := replicaOf(c.doc, id, s.Topic, c.doc.Topic(s.Topic).Partition(s.Partition))
		if _, lost := c.since[r]; !lost && c.doc.Broker(id) != nil {
			r.Failure = fullDiskOf(c.doc.Broker(id))
		}
		out = append(out, r.Failure)
	}
	return out
}

// lacksRack reports whether the cluster has racks, and no Baton has seen that of an offline broker. Any step might make them less even.
func lacksRack(d *snapshot.Document, id int32) bool {
	a := d.OfflineBroker(id)
	return a != nil && a.Rack == "" &&
		slices.ContainsFunc(d.Brokers, func(b snapshot.Broker) bool { return b.Rack != nil && *b.Rack != "" })
}

// whyNoStep returns why a proposal has no step for a failure.
func (c *Decision) whyNoStep(p *balance.Proposal, f job.Failure) string {
	const none = "none of its replicas can be replaced"
	if why := c.doc.BrokerState(f.Broker).WhyNot(brokerstate.GetCopies); f.Full && why != "" {
		return "the broker " + why
	}
	if j := c.doc.OpenJob(); f.Full && j != nil && j.State == job.Running && j.IsFor(f) {
		return j.Name() + " does all that is possible"
	}
	if f.Full && !c.doc.Load.Taken.After(c.Outlooks[slices.IndexFunc(c.Outlooks, func(o Outlook) bool { return o.Failure == f })].Since) {
		return "a second measurement is missing"
	}
	if f.Full {
		return fmt.Sprintf("none of its replicas that may move and are worth it fits on another disk below %d %%", disk.CopyLimit)
	}
	for _, s := range p.Skipped {
		if slices.Contains(c.doc.Topic(s.Topic).Partition(s.Partition).Offline, f.Broker) {
			return fmt.Sprintf("%s (%s-%d: %s)", none, s.Topic, s.Partition, s.Why)
		}
	}
	return none
}

// ErrOutdated says that the cluster has changed during the search for a proposal.
var ErrOutdated = errors.New("the cluster has changed during the proposal")

// Job checks a plan against this decision, which is newer. It returns the job without its id and time, and without the steps that are
// outdated by now.
func (c *Decision) Job(plan *balance.Plan) (job.Job, error) {
	d, rest := c.doc, *plan
	rest.Steps = slices.DeleteFunc(slices.Clone(plan.Steps), func(s job.Step) bool {
		_, p := d.StateOf(&s)
		return p == nil || s.Created == 0 || slices.ContainsFunc(givers(s.Before, s.After, s.Move), func(id int32) bool {
			return !c.isWanted(id, s.Topic, p) && !c.isDiskDue(diskOf(d, p, id))
		})
	})
	if len(rest.Steps) == 0 {
		return job.Job{}, ErrOutdated
	}
	j, err := rest.Check(d)
	if err != nil {
		return job.Job{}, err
	}
	j.Dropped = nil // no operator has approved these steps, and the next proposal covers their partitions
	if !slices.ContainsFunc(c.Due, j.IsFor) {
		return job.Job{}, ErrOutdated
	}
	c.addReasons(&j.Head)
	for i := range j.Steps {
		c.noteRelief(&j.Head, &j.Steps[i], d.Taken)
	}
	return j, nil
}

// addReasons makes a job an automatic one.
func (c *Decision) addReasons(h *job.Head) {
	var reasons []string
	for _, o := range c.Outlooks {
		if !h.IsFor(o.Failure) || !o.Running && !o.In(c.Due) {
			continue
		}
		reason := fmt.Sprintf("%v has been offline since %s, longer than repair.auto.delay.ms", o.Failure, moment(o.Since))
		if !o.OfDisk() && slices.Contains(c.failing, o.Broker) {
			o.Registration = c.doc.Broker(o.Broker).Epoch
		}
		if away := c.doc.OfflineBroker(o.Broker); o.Registration != 0 || away != nil && away.Since.After(o.Since) {
			reason = fmt.Sprintf("%v has not stayed in sync since %s, longer than repair.auto.delay.ms", o.Failure, moment(o.Since))
		}
		if o.Full {
			reason = fmt.Sprintf("a disk of broker %d has been at least %d %% full since %s", o.Broker, disk.NearlyFull, moment(o.Since))
		}
		h.Failures, reasons = append(h.Failures, o.Failure), append(reasons, reason)
	}
	h.Offline = slices.Compact(slices.Sorted(slices.Values(slices.Concat(h.Offline, c.failing)))) // the job must not wait for them
	h.Who, h.Why = Who, phrase.Some(reasons, maxNamed, len(reasons))
}
