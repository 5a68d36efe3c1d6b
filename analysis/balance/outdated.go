package balance

import (
	"fmt"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/phrase"
)

// The cluster changes while an operator reads a proposal. What has happened to one partition costs only its own steps, as in a running job.
// Otherwise no job would ever start where applications keep deleting topics. What has happened to a broker concerns the choice of all
// steps, so Plan.Check refuses the whole plan then.

// withoutOutdated returns the plan without the steps whose partitions are no longer as the operator has seen them, and describes these.
func (p *Plan) withoutOutdated(d *snapshot.Document) (_ *Plan, dropped *job.Dropped) {
	rest := *p
	rest.Steps = make([]job.Step, 0, len(p.Steps))
	for i := range p.Steps {
		s := &p.Steps[i]
		if t := d.Topic(s.Topic); t == nil || t.Marked || t.Deleting {
			dropped = dropped.WithDeleted(fmt.Sprintf("topic %s was deleted", phrase.Shorten(s.Topic, maxTopicName)))
		} else if why := whyOutdated(d, s); why != "" {
			dropped = dropped.WithChanged(fmt.Sprintf("%v %s", s.ID(), why))
		} else {
			rest.Steps = append(rest.Steps, *s)
		}
	}
	return &rest, dropped
}

// maxTopicName is Kafka's limit. A plan that comes over HTTP may have any name.
const maxTopicName = 249

// whyOutdated continues a sentence about the partition of a step whose topic exists, or returns "".
func whyOutdated(d *snapshot.Document, s *job.Step) string {
	switch state, now := d.StateOf(s); {
	case now == nil:
		return "does not exist any more, or its topic was recreated"
	case s.Kind() == job.Reassigns:
		if !slices.Equal(now.Replicas, s.Before) {
			return fmt.Sprintf("has the replicas %s, and not %s any more", phrase.IDs(now.Replicas), phrase.IDs(s.Before))
		}
		if state != job.StepWaiting {
			return "is being reassigned, or has changed in another way"
		}
	case state != job.StepWaiting:
		return fmt.Sprintf("has left %q on broker %d, or is leaving it", phrase.Shorten(s.Move.From, maxTopicName), s.Move.Broker)
	case now.Leader < 0:
		return "has no leader"
	case now.Reassigning():
		return "is being reassigned"
	}
	return ""
}
