package reassign

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/partition"
)

// A change of one partition's assignment writes the znode of the whole topic, so the reassignments of a large topic share writes. Otherwise
// their cost would grow with the square of its partitions.
const (
	// pacedFrom is the number of partitions from which on a topic's reassignments wait for each other.
	pacedFrom = 1000
	// pacedPerMillisecond sets the least time between two checks. It grows with the topic, so that they take the same part of the time for
	// each size: the reassignments of 20,000 partitions are checked once a second.
	pacedPerMillisecond = 20
)

// topicPace is when the reassignments of a large topic are checked again. It never decides whether they can start or end.
type topicPace struct {
	until api.Millis
	// requested and moving are the partitions whose reassignments had to wait or were in progress at the last check. If the next step of all
	// of them is possible, they are ready and do not wait.
	requested, moving, ready cluster.Slots
}

// setPace sets when the reassignments of a large topic are checked again, and notes the partitions that wait for it. It is called when all
// of them were checked. parts is the assignment that results.
func (rs *Reassignments) setPace(t *cluster.Topic, parts []api.PartitionRead) {
	if len(t.Partitions) < pacedFrom {
		return
	}
	pace := &topicPace{until: rs.env.Now + api.Millis(len(parts)/pacedPerMillisecond)}
	for i := range parts {
		if parts[i].Assignment.Reassigning() {
			pace.moving.Add(t.Partitions[i].Slot())
		}
	}
	for _, it := range rs.requests[t.Name] {
		if p := t.Partition(it.ID.Number); p != nil {
			pace.requested.Add(p.Slot())
		}
	}
	for number := range rs.legacy.topics[t.Name] {
		if p := t.Partition(number); p != nil && !pace.moving.Has(p.Slot()) {
			pace.requested.Add(p.Slot())
		}
	}
	pace.moving.RemoveAll(&pace.requested)
	rs.pace[t.Name] = pace
}

// dropPace has the topic's reassignments checked at once, because there are new requests.
func (rs *Reassignments) dropPace(topic string) { delete(rs.pace, topic) }

// isDue reports whether the reassignments of a topic have to be checked, after some of its partitions were decided. A large topic waits for
// its pace, unless all its reassignments are ready. It is then put into delayed, because nothing else would have it checked again.
func (rs *Reassignments) isDue(topic string, decided []kernel.PendingPartition) bool {
	pace, due := rs.pace[topic], len(rs.requests[topic])+len(rs.legacy.topics[topic]) > 0
	for _, d := range decided {
		if due && pace == nil {
			return true
		}
		if d.Slot == kernel.NoSlot {
			continue
		}
		_, p := rs.env.Image.At(d.Slot)
		due = due || p.Assignment.Reassigning() || targetHasGaps(p)
		if pace != nil && (pace.moving.Has(d.Slot) && rs.canEnd(d.ID, p) || pace.requested.Has(d.Slot) && rs.canReassign(p)) {
			pace.ready.Add(d.Slot)
		}
	}
	if due && pace != nil && rs.env.Now < pace.until && pace.ready.Len() < pace.moving.Len()+pace.requested.Len() {
		rs.delayed[topic] = struct{}{}
		return false
	}
	return due
}

// canEnd reports whether a reassignment is complete, so that the topic znode can name the target only.
func (rs *Reassignments) canEnd(id partition.ID, p *cluster.Partition) bool {
	return p.Assignment.Reassigning() && rs.env.Scheduler.ChangeOf(p) == nil && rs.env.Scheduler.NeededEpoch(id) == "" &&
		p.Assignment.TargetReached(p.State.LeaderAndISR) && rs.env.Image.HasLeader(p) && rs.removalsDone(id, p)
}
