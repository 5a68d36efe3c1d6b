package snapshot

import (
	"slices"

	"baton/cluster/job"
	"baton/isr"
)

// ConditionOf returns what the rules for a job's steps know about a partition.
func (d *Document) ConditionOf(t *Topic, p *Partition) job.Condition {
	c := job.Condition{Leader: p.Leader, InSync: p.ISR, Gaps: p.Gaps, StrictMinISR: d.strictMinISR(p)}
	if d.Job != nil {
		c.Racks = d.Job.Racks
	}
	if c.MinISRUnreadable = t.MinISR.From == Unknown; !c.MinISRUnreadable {
		c.MinISR = int(t.MinISR.Value)
	}
	for _, id := range p.Offline {
		// A broker that shuts down still has its replicas.
		if b := d.Broker(id); b == nil || !b.Leaving || b.Suspected || slices.Contains(p.FailedDirs, id) {
			c.Offline, c.InSync = append(c.Offline, id), c.InSync.Filter(func(other int32) bool { return other != id })
		}
	}
	if p.New || p.Leader < 0 || c.Offline.Has(p.Leader) {
		c.Leader = isr.NoLeader
	}
	return c
}
