package autorepair

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"baton/internal/base/phrase"
	"baton/internal/capacity/balance"
	"baton/internal/model/job"
	"baton/snapshot"
)

const (
	// Who stands for the operator in the job and in the journal.
	Who = "automatic repair"
	// maxSizesAge is far below that of other proposals, because the brokers are asked just before.
	maxSizesAge = time.Minute
	// maxNamed limits the failures in the reason of a job.
	maxNamed = 5
)

// Pending returns the failures whose repair is due or announced.
func (c *Decision) Pending() (out []job.Failure) {
	for _, o := range c.Outlooks {
		if o.WhyNot == "" && !o.Running {
			out = append(out, o.Failure)
		}
	}
	return out
}

func (c *Decision) isDue(broker int32, topic string, number int32) bool {
	r := replicaOf(c.doc, broker, topic, number)
	since, lost := c.since[r]
	return lost && slices.Contains(c.Due, r.Failure) && c.doc.Taken.Sub(since) >= c.delay
}

// Propose needs a decision on a complete snapshot. It returns the plan for the replicas that are due, if there is one, and the reason for
// each failure that gets no step. If nothing is due yet, the reasons foretell what will happen.
func (c *Decision) Propose() (plan *balance.Plan, whyNot map[job.Failure]string) {
	d, failures, foretells := c.doc, c.Due, len(c.Due) == 0
	if foretells {
		failures = c.Pending()
	}
	whyNot, covered := map[job.Failure]string{}, map[int32]bool{}
	for _, f := range failures {
		if covered[f.Broker] = !lacksRack(d, f.Broker); !covered[f.Broker] {
			whyNot[f] = "its rack is unknown"
		}
	}
	o := balance.Options{Repair: true, Due: func(broker int32, topic string, number int32) bool {
		return covered[broker] && (foretells || c.isDue(broker, topic, number))
	}}
	p, err := c.propose(o)
	for _, f := range failures {
		if err != nil {
			whyNot[f] = err.Error()
		} else if why := cmp.Or(whyNot[f], whyNoStep(d, p, f.Broker)); why != "" {
			whyNot[f] = why
		}
	}
	if err != nil || foretells || len(p.Steps) == 0 {
		return nil, whyNot
	}
	return new(p.Plan(d, o, "repair")), whyNot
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
	p.Steps = slices.DeleteFunc(p.Steps, func(s balance.Step) bool {
		return !slices.ContainsFunc(s.Before, func(b int32) bool { return removes(s, b) })
	})
	p.Steps = p.Steps[:min(len(p.Steps), job.MaxSteps)]
	return p, nil
}

func removes(s balance.Step, broker int32) bool {
	return slices.Contains(s.Before, broker) && !slices.Contains(s.After, broker)
}

// lacksRack reports whether the cluster has racks, and no Baton has seen that of an offline broker. Any step might make them less even.
func lacksRack(d *snapshot.Document, id int32) bool {
	return slices.ContainsFunc(d.Away, func(a snapshot.Away) bool { return a.ID == id && a.Rack == "" }) &&
		slices.ContainsFunc(d.Brokers, func(b snapshot.Broker) bool { return b.Rack != nil && *b.Rack != "" })
}

// whyNoStep returns why a proposal replaces no replica of a broker, or "" if it does.
func whyNoStep(d *snapshot.Document, p *balance.Proposal, broker int32) string {
	if slices.ContainsFunc(p.Steps, func(s balance.Step) bool { return removes(s, broker) }) {
		return ""
	}
	const none = "none of its replicas can be replaced"
	for _, s := range p.Skipped {
		if slices.Contains(d.Topic(s.Topic).Partition(s.Partition).Offline, broker) {
			return fmt.Sprintf("%s (%s-%d: %s)", none, s.Topic, s.Partition, s.Why)
		}
	}
	return none
}

// ErrOutdated says that the cluster has changed during the search for a proposal.
var ErrOutdated = errors.New("the cluster has changed during the proposal")

// Job checks a plan against this decision, which is newer. It returns the job without its id and time.
func (c *Decision) Job(plan *balance.Plan) (job.Job, error) {
	replaced := map[int32]bool{}
	for i := range plan.Steps {
		s := &plan.Steps[i]
		for _, b := range s.Removed() {
			if replaced[b] = true; !c.isDue(b, s.Topic, s.Partition) || s.Created == 0 {
				return job.Job{}, ErrOutdated
			}
		}
	}
	j, err := plan.Check(c.doc)
	if err != nil {
		return job.Job{}, err
	}
	var reasons []string
	for _, o := range c.Outlooks {
		if replaced[o.Broker] {
			j.Failures = append(j.Failures, o.Failure)
			reasons = append(reasons, fmt.Sprintf("%v has been offline since %s", o.Failure, moment(o.Since)))
		}
	}
	j.Who, j.Why = Who, phrase.Some(reasons, maxNamed, len(reasons))+", longer than repair.auto.delay.ms"
	return j, nil
}
