package jobs

import (
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/isr"
	"baton/partition"
)

// A broker that keeps crashing is in sync for a moment after each start. If a change ended in that moment, it would delete a complete copy,
// and the repair of that broker would have to copy it back. So a broker that returns during a job counts for the end of a change only when
// it has run for steadyAfter. KeepsOldReplicas applies that to the ordinary end, and job.Condition.Unsteady to an early one.

// isUnsteady reports whether a broker has just returned. A cancellation and a hand-back do not wait for it. The start of an inherited job
// is unknown, so any return counts then.
func (st *jobSteps) isUnsteady(broker int32) bool {
	return st.env.hasJustReturned(broker) && st.job.State != job.Ended && !st.job.endsAllSteps() &&
		(st.job.inherits() || st.env.BrokerHistory.ReturnedAt(broker) > st.begun)
}

func (env *Env) hasJustReturned(broker int32) bool {
	return env.Now-env.BrokerHistory.ReturnedAt(broker) < steadyAfter
}

// hasUnsteadyTarget counts any return while the steps are expected.
func (js *Jobs) hasUnsteadyTarget(p *cluster.Partition) bool {
	target := isr.Set(p.Assignment.TargetReplicas())
	if js.run == nil {
		return js.expected && target.Any(js.env.hasJustReturned)
	}
	return target.Any(js.run.steps.isUnsteady)
}

// KeepsOldReplicas reports whether the ISR must not shrink to the target of a reassignment yet. The partition is decided again when it may.
func (js *Jobs) KeepsOldReplicas(id partition.ID, p *cluster.Partition) bool {
	if !js.hasUnsteadyTarget(p) || !js.expected && !js.hasOpenStep(id) {
		return false
	}
	js.unsteady.Add(p.Slot())
	return true
}

// hasOpenStep reports whether the job reassigns a partition, or has yet to. A step that has not started counts, because its partition may
// have spares. A move between disks does not.
func (js *Jobs) hasOpenStep(id partition.ID) bool {
	return js.run != nil && (js.run.active.byID[id] != nil || slices.ContainsFunc(js.run.steps.byTopic[id.Topic], func(i int32) bool {
		return js.run.steps.all[i].Partition == id.Number && js.run.steps.all[i].Kind() != job.MovesLog && !js.run.steps.final(int(i))
	}))
}

// recheckUnsteady has the partitions decided again whose target brokers have all run for long enough. It is called in each tick, because no
// event marks the end of that wait.
func (js *Jobs) recheckUnsteady() {
	if js.unsteady.Len() == 0 {
		return
	}
	for _, slot := range slices.Collect(js.unsteady.All()) {
		if _, p := js.env.Image.At(slot); !js.hasUnsteadyTarget(p) {
			js.unsteady.Remove(slot)
			js.env.Scheduler.Recheck(js.env.Image.ID(slot))
		}
	}
}

// unsteadyReplica returns the replica for which a change waits although its target is in sync.
func (x runningChange) unsteadyReplica() (broker int32, waits bool) {
	i := slices.IndexFunc(x.After, x.cond.Unsteady.Has)
	if i < 0 || !x.Arrived(x.cond.InSync) || !isr.Set(x.p.Assignment.Removing).Any(x.cond.InSync.Has) {
		return -1, false
	}
	return x.After[i], true
}
