package balance

import (
	"maps"
	"slices"

	"baton/internal/model/job"
	"baton/isr"
	"baton/partition"
	"baton/snapshot"
)

// deletedLog is the log of a replica that a cancellation removes.
type deletedLog struct {
	broker int32
	dir    int
	size   int64
}

// afterCancel returns a snapshot with an open job as `job cancel` would leave it. The steps of the next job begin there. It does not
// change d. The figures of the disks still include the logs that it returns.
func afterCancel(d *snapshot.Document) (_ *snapshot.Document, deleted []deletedLog) {
	out := *d
	out.Job, out.Brokers, out.Topics = nil, slices.Clone(d.Brokers), slices.Clone(d.Topics)
	j := job.Job{Head: d.Job.Head}
	for i := range out.Topics {
		t := &out.Topics[i]
		t.Partitions = slices.Clone(t.Partitions)
		for k := range t.Partitions {
			p := &t.Partitions[k]
			if p.Step == nil {
				continue
			}
			s := job.Step{Topic: t.Name, Partition: p.Number, Before: p.Step.Before, After: p.Step.After}
			j.Steps = append(j.Steps, s)
			if !p.Step.Runs() {
				continue
			}
			running := j.ChangeOf(&s, &partition.Assignment{Replicas: p.Replicas, Adding: p.Adding, Removing: p.Removing})
			if replicas := s.EndOf(running, d.ConditionOf(t, p)); replicas != nil {
				deleted = append(deleted, keepOnly(p, replicas)...)
			}
		}
	}
	for _, own := range j.WithOlderRates(d.ThrottleConfigs()).Throttles() {
		if t := out.Topic(own.Topic); t != nil {
			t.Throttles = withoutThrottle(t.Throttles, own)
		} else if b := out.Broker(own.Broker); b != nil && own.Topic == "" {
			b.Throttles = withoutThrottle(b.Throttles, own)
		}
	}
	return &out, deleted
}

// keepOnly ends the reassignment of a partition with some of its replicas, and returns the logs of the others.
func keepOnly(p *snapshot.Partition, replicas isr.Set) (deleted []deletedLog) {
	old := *p
	p.Replicas, p.Adding, p.Removing = replicas, nil, nil
	p.Sizes, p.Dirs = make([]int64, len(replicas)), make([]int32, len(replicas))
	for i, id := range old.Replicas {
		if at := slices.Index(replicas, id); at >= 0 {
			p.Sizes[at], p.Dirs[at] = old.Size(i), int32(old.Dir(i))
		} else if old.Size(i) > 0 {
			deleted = append(deleted, deletedLog{id, old.Dir(i), old.Size(i)})
		}
	}
	p.ISR, p.Offline = replicas.Filter(isr.Set(old.ISR).Has), replicas.Filter(isr.Set(old.Offline).Has)
	if p.Leader >= 0 && !replicas.Has(p.Leader) && len(p.ISR) > 0 {
		p.Leader = p.ISR[0]
	}
	return deleted
}

func withoutThrottle(settings map[string]string, own job.Throttle) map[string]string {
	settings = maps.Clone(settings)
	if rest := own.Apply(settings[own.Key()]); rest != "" {
		settings[own.Key()] = rest
	} else {
		delete(settings, own.Key())
	}
	return settings
}

// release takes deleted logs off the disks.
func (m *model) release(deleted []deletedLog) {
	for _, l := range deleted {
		if b := m.broker(l.broker); b != nil {
			b.disks[b.diskWith(l.dir)].discount(l.size)
		}
	}
}

// withoutJob is afterCancel for any snapshot.
func withoutJob(d *snapshot.Document) *snapshot.Document {
	if d.OpenJob() != nil {
		d, _ = afterCancel(d)
	}
	return d
}
