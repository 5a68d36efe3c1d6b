package kernel

import (
	"fmt"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// StateReads reads partition states from ZooKeeper again.
type StateReads struct {
	base
	work *WorkTable[stateRead]
}

func (sr *StateReads) Reset(ctx *Context) {
	*sr = StateReads{base: base{ctx: ctx}, work: NewWorkTable[stateRead](&ctx.Work)}
}

// Reading reports whether a read of a partition's state is in flight.
func (sr *StateReads) Reading(id partition.ID) bool { return sr.work.Of(id).open > 0 }

// stateRead is the reads of one partition's state.
type stateRead struct {
	open  int             // reads without a result yet
	since epoch.Partition // the known version when the first of them started
}

func (r stateRead) Empty() bool { return r.open == 0 }

// ReadStates reads states from ZooKeeper. All reads of one step are sent together. Each call needs its own ReadDone, which tells by the
// version that is noted here whether a write has overtaken the read.
func (sr *StateReads) ReadStates(ids []partition.ID) {
	if len(ids) == 0 {
		return
	}
	for _, id := range ids {
		r := sr.work.Add(id)
		if r.open == 0 {
			r.since = sr.ctx.Image.Partition(id).State.PartitionEpoch
		}
		r.open++
	}
	if last := len(sr.ctx.Plan.Reads) - 1; last >= 0 && len(sr.ctx.Plan.Reads[last].States) > 0 {
		sr.ctx.Plan.Reads[last].States = append(sr.ctx.Plan.Reads[last].States, ids...)
		return
	}
	sr.ctx.Plan.Reads = append(sr.ctx.Plan.Reads, api.Read{States: ids})
}

// ReplicasStop reads the states again whose leaders may have added a stopping broker to the ISR themselves; see ReplicaStops.
func (sr *StateReads) ReplicasStop(broker int32) {
	if !sr.ctx.Settings.LeadersWriteISR {
		return
	}
	for slot := range sr.ctx.Image.HostedBy(broker).All() {
		t, p := sr.ctx.Image.At(slot)
		sr.ReplicaStops(broker, partition.ID{Topic: t.Name, Number: p.Number})
	}
}

// ReplicaStops reads the state of a partition again if a replica that stops fetching may be in its ISR, although the image says that it is
// not. Below inter-broker protocol 2.7-IV2, leaders add replicas themselves and notify the controller up to 7 s later. They even add a
// broker that a controlled shutdown has just removed, when they handle its last fetch. Writes with acks=all would wait for the replica
// until the notification comes. Kafka's controller reads the states of all replicas that go offline. If the image has the replica in the
// ISR, the write that removes it finds any newer state.
func (sr *StateReads) ReplicaStops(broker int32, id partition.ID) {
	p := sr.ctx.Image.Partition(id)
	if sr.ctx.Settings.LeadersWriteISR && p.Known && p.State.Leader != isr.NoLeader && !p.State.ISR.Has(broker) {
		sr.ReadStates([]partition.ID{id})
	}
}

// ReadDone ends one of the reads, and reports whether its result is older than a state that this controller has written since the read
// started.
func (sr *StateReads) ReadDone(p *cluster.Partition, s api.StateRead) (overtaken bool) {
	r := sr.work.Of(s.ID)
	if r.open == 0 {
		return false
	}
	r.open--
	return p != nil && p.Known && s.Exists && s.Bad == "" && s.State.PartitionEpoch >= r.since &&
		s.State.PartitionEpoch < p.State.PartitionEpoch
}

// RereadUnparsable reads states again that could not be parsed. An operator may have repaired them.
func (sr *StateReads) RereadUnparsable() {
	var ids []partition.ID
	sr.ctx.Image.Each(func(t *cluster.Topic, p *cluster.Partition) {
		id := partition.ID{Topic: t.Name, Number: p.Number}
		if p.StateError() != "" && !sr.Reading(id) { // no second read while ZooKeeper does not answer
			ids = append(ids, id)
		}
	})
	sr.ReadStates(ids)
}

// NewerState handles a state that has a higher controller epoch than this Baton's, and reports whether it has. This does not prove that
// there is a newer controller, so Baton checks /controller_epoch and claims the role again with a higher epoch. Until then the partition
// does not change. If the epoch is above epoch.MaxController, no claim can exceed it, and the partition never changes.
func (ctx *Context) NewerState(p *cluster.Partition, s *api.StateRead) bool {
	e := s.State.ControllerEpoch
	if e <= ctx.Fence.Epoch {
		return false
	}
	why := fmt.Sprintf("it was written by controller epoch %d, ours is %d", e, ctx.Fence.Epoch)
	if e > epoch.MaxController {
		why = fmt.Sprintf("it has controller epoch %d, which is too close to the largest value (%d) to claim above it", e,
			epoch.Controller(1<<31-1))
	} else {
		ctx.Plan.Reclaim, ctx.Plan.Above = true, max(ctx.Plan.Above, e)
	}
	if p.StateError() != why {
		p.SetStateError(why)
		ctx.NoteBadZnode(StatePath(s.ID), why)
	}
	return true
}
