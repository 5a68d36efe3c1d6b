package balance

import (
	"maps"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/isr"
	"baton/partition"
)

// A proposal starts from the replicas that exist. A complete copy of the open job is one of them, and an unfinished one is not. The replica
// that a complete copy replaces is a spare (see job.KeepsSpares): it counts for no broker, and can take the place of a lost one without a
// copy. The job of the proposal ends each inherited change where its own step begins, whatever has happened since.

// deletedLog is the log of an unfinished copy, or of another replica that is out of sync and is being removed.
type deletedLog struct {
	broker int32
	dir    int
	size   int64
}

// existing returns a snapshot without the reassignments and throttles of its job, and without spares. It does not change d. The figures of
// the disks still include the logs that it returns. A partition keeps its reassignment if the brokers in emptied have only its spare,
// because no step could remove that.
func existing(d *snapshot.Document, emptied isr.Set) (_ *snapshot.Document, deleted []deletedLog) {
	out := *d
	out.Brokers, out.Topics = slices.Clone(d.Brokers), slices.Clone(d.Topics)
	j := job.Job{Head: job.Head{State: job.Ended}}
	if d.Job != nil {
		j.Head = d.Job.Head
	}
	if d.OpenJob() != nil {
		out.Job = nil
	}
	for i := range out.Topics {
		t := &out.Topics[i]
		if slices.ContainsFunc(t.Partitions, func(p snapshot.Partition) bool { return p.Reassigning() }) {
			t.Partitions = slices.Clone(t.Partitions)
		}
		for k := range t.Partitions {
			p := &t.Partitions[k]
			if p.Step != nil {
				j.Steps = append(j.Steps, *stepOf(t, p))
			}
			if replicas := existingReplicas(d, t, p); replicas != nil && (!emptied.Any(isr.Set(p.ISR).Has) || emptied.Any(replicas.Has)) {
				deleted = append(deleted, keepOnly(p, replicas)...)
			}
		}
	}
	if j.NeedsController() {
		removeThrottles(&out, j.WithOlderRates(d.ThrottleConfigs()).Throttles())
	}
	return &out, deleted
}

func stepOf(t *snapshot.Topic, p *snapshot.Partition) *job.Step {
	return &job.Step{Topic: t.Name, Partition: p.Number, Before: p.Step.Before, After: p.Step.After}
}

// existingReplicas returns the replicas from which a step starts in a partition that is being reassigned, or nil if none can.
func existingReplicas(d *snapshot.Document, t *snapshot.Topic, p *snapshot.Partition) isr.Set {
	if !p.Reassigning() {
		return nil
	}
	switch a, c := assignmentOf(p), d.ConditionOf(t, p); {
	case c.Leader == isr.NoLeader:
	case job.KeepsSpares(a, c.InSync), p.Step.Open() && isr.Set(p.Adding).SubsetOf(c.InSync):
		return a.TargetReplicas()
	case p.Step.Runs():
		return d.Job.ChangeOf(stepOf(t, p), a).Before
	}
	return nil
}

func assignmentOf(p *snapshot.Partition) *partition.Assignment {
	return &partition.Assignment{Replicas: p.Replicas, Adding: p.Adding, Removing: p.Removing}
}

func removeThrottles(d *snapshot.Document, throttles []job.Throttle) {
	for _, own := range throttles {
		if t := d.Topic(own.Topic); t != nil {
			t.Throttles = withoutThrottle(t.Throttles, own)
		} else if b := d.Broker(own.Broker); b != nil && own.Topic == "" {
			b.Throttles = withoutThrottle(b.Throttles, own)
		}
	}
}

// keepOnly leaves a partition with some of its replicas. The spares stay in its ISR, and it returns the logs of the others.
func keepOnly(p *snapshot.Partition, replicas isr.Set) (deleted []deletedLog) {
	old, inSync := *p, isr.Set(p.ISR).Filter(func(id int32) bool { return !slices.Contains(p.Offline, id) })
	spares := inSync.Filter(func(id int32) bool { return !replicas.Has(id) && !replicas.SubsetOf(inSync) })
	p.Replicas, p.Adding, p.Removing = replicas, nil, nil
	p.Sizes, p.Dirs = make([]int64, len(replicas)), make([]int32, len(replicas))
	for i, id := range old.Replicas {
		if at := slices.Index(replicas, id); at >= 0 {
			p.Sizes[at], p.Dirs[at] = old.Size(i), int32(old.Dir(i))
		} else if old.Size(i) > 0 && !spares.Has(id) {
			deleted = append(deleted, deletedLog{id, old.Dir(i), old.Size(i)})
		}
	}
	p.ISR, p.Offline = slices.Concat(replicas.Filter(isr.Set(old.ISR).Has), spares), replicas.Filter(isr.Set(old.Offline).Has)
	if !replicas.Has(p.Leader) && len(p.ISR) > 0 {
		p.Leader = p.ISR[0]
	}
	if spares.Has(p.Leader) { // only a spare has the size of a copy
		p.Sizes[0] = copySize(&old)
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

// hasSpareOn reports whether a broker has a complete log of the partition, although that counts as none of its replicas.
func (p *part) hasSpareOn(id int32) bool {
	return slices.Contains(p.info.ISR, id) && !slices.Contains(p.info.Replicas, id)
}
