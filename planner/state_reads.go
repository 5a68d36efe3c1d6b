package planner

import (
	"baton/cluster"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// stateReads reads partition states from ZooKeeper again.
type stateReads struct {
	base
	work *workTable[stateRead]
}

func (sr *stateReads) reset(m *Machine) {
	*sr = stateReads{base: base{m}, work: newWorkTable[stateRead](&m.work)}
}

func (sr *stateReads) reading(id partition.ID) bool { return sr.work.of(id).open > 0 }

// stateRead is the reads of one partition's state.
type stateRead struct {
	open  int             // reads without a result yet
	since epoch.Partition // the known version when the first of them started
}

func (r stateRead) empty() bool { return r.open == 0 }

// readStates reads states from ZooKeeper. All reads of one step are sent together.
func (sr *stateReads) readStates(ids []partition.ID) {
	if len(ids) == 0 {
		return
	}
	for _, id := range ids {
		r := sr.work.add(id)
		if r.open == 0 {
			r.since = sr.m.image.Partition(id).State.PartitionEpoch
		}
		r.open++
	}
	if last := len(sr.m.plan.Reads) - 1; last >= 0 && len(sr.m.plan.Reads[last].States) > 0 {
		sr.m.plan.Reads[last].States = append(sr.m.plan.Reads[last].States, ids...)
		return
	}
	sr.m.plan.Reads = append(sr.m.plan.Reads, Read{States: ids})
}

// replicasStop is replicaStops for all replicas of a broker.
func (sr *stateReads) replicasStop(broker int32) {
	if !sr.m.settings.LeadersWriteISR {
		return
	}
	for slot := range sr.m.image.HostedBy(broker).All() {
		t, p := sr.m.image.At(slot)
		sr.replicaStops(broker, partition.ID{Topic: t.Name, Number: p.Number})
	}
}

// replicaStops reads the state of a partition again if a replica that stops fetching may be in its ISR, although the image says that it is
// not. Below inter-broker protocol 2.7-IV2, leaders add replicas themselves and notify the controller up to 7 s later. They even add a
// broker that a controlled shutdown has just removed, when they handle its last fetch. Writes with acks=all would wait for the replica
// until the notification comes. Kafka's controller reads the states of all replicas that go offline. If the image has the replica in the
// ISR, the write that removes it finds any newer state.
func (sr *stateReads) replicaStops(broker int32, id partition.ID) {
	p := sr.m.image.Partition(id)
	if sr.m.settings.LeadersWriteISR && p.Known && p.State.Leader != isr.NoLeader && !p.State.ISR.Has(broker) {
		sr.readStates([]partition.ID{id})
	}
}

// readDone ends one of the reads, and reports whether its result is older than a state that this controller has written since the read started.
func (sr *stateReads) readDone(p *cluster.Partition, s StateRead) (overtaken bool) {
	r := sr.work.of(s.ID)
	if r.open == 0 {
		return false
	}
	r.open--
	return p != nil && p.Known && s.Exists && s.Bad == "" && s.State.PartitionEpoch >= r.since && s.State.PartitionEpoch < p.State.PartitionEpoch
}

// rereadUnparsable reads states again that could not be parsed. An operator may have repaired them.
func (sr *stateReads) rereadUnparsable() {
	var ids []partition.ID
	sr.m.image.Each(func(t *cluster.Topic, p *cluster.Partition) {
		id := partition.ID{Topic: t.Name, Number: p.Number}
		if p.StateError() != "" && !sr.reading(id) { // no second read while ZooKeeper does not answer
			ids = append(ids, id)
		}
	})
	sr.readStates(ids)
}
