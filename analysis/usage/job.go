package usage

import (
	"baton/analysis/snapshot"
	"baton/cluster/job"
)

// Target is the load that a broker will have when the job has ended.
type Target struct {
	Bytes    int64 `json:"bytes"`
	BytesIn  int64 `json:"bytesIn"`
	Replicas int   `json:"replicas"`
	Leaders  int   `json:"leaders"`
}

// addTargets adds where each broker will be after the job.
func (r *Report) addTargets(d *snapshot.Document) {
	if j := d.OpenJob(); j == nil || j.State == job.Cancelling {
		return
	}
	targets := map[int32]*Target{}
	for i := range r.Brokers {
		r.Brokers[i].AfterJob = &Target{}
		targets[r.Brokers[i].ID] = r.Brokers[i].AfterJob
	}
	for _, p := range d.AllPartitions() {
		replicas, leader := p.Replicas, p.Leader
		if p.Step.Open() && len(p.Step.After) > 0 {
			replicas, leader = p.Step.After, p.Step.After[0]
		}
		for _, id := range replicas {
			t, size := targets[id], p.SizeOn(id)
			if t == nil {
				continue
			}
			if p.Step.Adds(id) {
				size = sizeOf(p)
			}
			t.Bytes, t.BytesIn, t.Replicas = t.Bytes+max(size, 0), t.BytesIn+p.RecentBytesIn, t.Replicas+1
			if id == leader {
				t.Leaders++
			}
		}
	}
}

// jobReceivers returns the brokers on which the job may have set a rate.
func jobReceivers(d *snapshot.Document) map[int32]bool {
	receivers := map[int32]bool{}
	if j := d.OpenJob(); j == nil || j.KeepThrottles {
		return receivers
	}
	for _, p := range d.AllPartitions() {
		for _, id := range receiversOf(p) {
			receivers[id] = true
		}
	}
	return receivers
}

// onlyJobRates reports whether the job has set all throttles of a broker.
func onlyJobRates(d *snapshot.Document, b *snapshot.Broker, receives bool) bool {
	if d.OpenJob() == nil {
		return false
	}
	n := 0
	for _, own := range []job.Throttle{d.Job.RateOn(b.ID), d.Job.MoveRateOn(b.ID)} {
		if value := b.Throttles[own.Key()]; value != "" && !own.IsForeign(value) && (receives || own.Moves) {
			n++
		}
	}
	return n == len(b.Throttles)
}

func receiversOf(p *snapshot.Partition) []int32 {
	if p.Step == nil {
		return nil
	}
	return (&job.Step{Before: p.Step.Before, After: p.Step.After}).Receivers()
}

// onlyJobThrottles reports whether all throttled replicas of a topic are new replicas of the job.
func onlyJobThrottles(d *snapshot.Document, t *snapshot.Topic) bool {
	if j := d.OpenJob(); j == nil || j.KeepThrottles || !onlyKey(t.Throttles, job.ReplicasKey) {
		return false
	}
	own := job.Throttle{Topic: t.Name}
	for i := range t.Partitions {
		for _, id := range receiversOf(&t.Partitions[i]) {
			own.Own = append(own.Own, job.Replica{Partition: t.Partitions[i].Number, Broker: id})
		}
	}
	return own.Apply(t.Throttles[job.ReplicasKey]) == ""
}

func onlyKey(settings map[string]string, key string) bool {
	return len(settings) == 1 && settings[key] != ""
}
