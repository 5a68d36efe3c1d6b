package jobs

import (
	"baton/cluster"
	"baton/cluster/job"
	"baton/internal/ordered"
	"baton/partition"
)

// The steps of a job never change, so it has none for partitions that are added while it changes the replication factor of their topic.
// Those that Baton places get the new factor. Others, whose replicas a client or another controller has chosen, are named at the end.

// NewFactor returns the replication factor that the job is giving to a topic, or 0. CreatePartitions gives it to new partitions, and itself
// checks that enough brokers are online. otherFactor uses the same rule to choose the topics, so a cancelled job names no partitions.
func (js *Jobs) NewFactor(t *cluster.Topic) int {
	if !js.carriesOut() {
		return 0
	}
	return js.run.end.newFactor(t)
}

func (je *jobEnd) newFactor(t *cluster.Topic) int {
	if je.job.State == job.Cancelling || je.job.State == job.Ended {
		return 0
	}
	if steps := je.steps.byTopic[t.Name]; len(steps) == 0 || !je.steps.all[steps[0]].SameTopic(t.Created) {
		return 0
	}
	return je.job.Factor()
}

// otherFactor returns the partitions that lack the new factor of their topic, or nil. endIfFinished stores them in the result, and the job
// then does not count as complete.
func (je *jobEnd) otherFactor() (others *job.OtherFactor) {
	if je.job.Factor() == 0 {
		return nil
	}
	for _, name := range ordered.Keys(je.steps.byTopic) {
		t := je.env.Image.Topic(name)
		if t == nil || t.Deleting || je.newFactor(t) == 0 {
			continue
		}
		for i := range t.Partitions {
			if p := &t.Partitions[i]; len(p.Assignment.TargetReplicas()) != je.job.Factor() {
				others = others.With(partition.ID{Topic: name, Number: p.Number}.String())
			}
		}
	}
	return others
}
