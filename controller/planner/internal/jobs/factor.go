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
// checks that enough brokers are online. otherFactor uses it to choose the topics, so a cancelled job names no partitions.
func (js *Jobs) NewFactor(t *cluster.Topic) int {
	if !js.carriesOut() || js.job.State == job.Cancelling || js.job.State == job.Ended {
		return 0
	}
	if steps := js.run.byTopic[t.Name]; len(steps) == 0 || !js.run.steps[steps[0]].SameTopic(t.Created) {
		return 0
	}
	return js.job.Factor()
}

// otherFactor returns the partitions that lack the new factor of their topic, or nil. endIfFinished stores them in the result, and the job
// then does not count as complete.
func (js *Jobs) otherFactor() (others *job.OtherFactor) {
	if js.job.Factor() == 0 {
		return nil
	}
	for _, name := range ordered.Keys(js.run.byTopic) {
		t := js.env.Image.Topic(name)
		if t == nil || t.Deleting || js.NewFactor(t) == 0 {
			continue
		}
		for i := range t.Partitions {
			if p := &t.Partitions[i]; len(p.Assignment.TargetReplicas()) != js.job.Factor() {
				others = others.With(partition.ID{Topic: name, Number: p.Number}.String())
			}
		}
	}
	return others
}
