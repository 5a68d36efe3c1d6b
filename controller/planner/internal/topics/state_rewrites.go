package topics

import (
	"fmt"
	"maps"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/partition"
)

// StateRewrites is the partitions whose state in ZooKeeper may be older than the one that brokers know, or missing. That happens if a topic
// was removed and exists again, if a state znode was removed by hand, and if ZooKeeper was restored from an older copy. Brokers ignore a
// leader epoch or a znode version below those that they know, so such a partition continues from its last known state.
type StateRewrites struct {
	base
	lastStates     map[partition.ID]*cluster.Partition // the last known states, until ZooKeeper has states that brokers accept
	lastStateCount map[string]int                      // the number of partitions in lastStates, by topic
}

func (sr *StateRewrites) Reset(env *Env) {
	*sr = StateRewrites{base: base{env: env}, lastStates: map[partition.ID]*cluster.Partition{}, lastStateCount: map[string]int{}}
}

func (sr *StateRewrites) ForgetTopic(name string) {
	if sr.env.Image.Topic(name) != nil {
		delete(sr.lastStateCount, name)
	}
}

func (sr *StateRewrites) ForgetPartition(id partition.ID, _ *cluster.Partition) {
	delete(sr.lastStates, id)
}

// lastState returns the last known state of a partition if it still has to be written, and nil otherwise.
func (sr *StateRewrites) lastState(id partition.ID) *cluster.Partition { return sr.lastStates[id] }

// HasLastState reports whether the last known state of a partition still has to be written.
func (sr *StateRewrites) HasLastState(id partition.ID) bool { return sr.lastStates[id] != nil }

// RewritesTopic reports whether the last known state of any partition of a topic still has to be written.
func (sr *StateRewrites) RewritesTopic(name string) bool { return sr.lastStateCount[name] > 0 }

// noZnode stands for the version of a state znode that does not exist.
const noZnode epoch.Partition = -1

// ContinueLastState gives a partition its last known state, if the state in ZooKeeper is older or missing. That one may come from a backup,
// or from a controller that did not know the old state. The next state is then decided from the last known one, and written by a
// RestoreState. ContinueLastState reports whether that is so. The partition keeps the version that ZooKeeper has, because the write is
// conditional on it.
func (sr *StateRewrites) ContinueLastState(id partition.ID, p *cluster.Partition) bool {
	last := sr.lastStates[id]
	if last == nil || p.StateError() != "" || sr.env.Scheduler.ChangeOf(p) != nil || sr.env.TopicWrites.IsIncomplete(id.Topic) {
		return false
	}
	found := p.State
	if !p.Known {
		found.PartitionEpoch = noZnode
	}
	switch {
	case p.Known && found.LeaderEpoch >= last.State.LeaderEpoch && found.PartitionEpoch >= last.State.PartitionEpoch:
		sr.StateRewritten(id) // the znode was never removed, or another controller has continued the partition
		return false
	case !p.Known || found.LeaderEpoch <= last.State.LeaderEpoch:
		kernel.DatedStateOf(last).ApplyTo(p)
		p.State.PartitionEpoch = found.PartitionEpoch
		sr.env.Image.IndexVisibleReplicas(p)
		sr.env.Outbox.Unwritten(p, found.Leader)
	}
	sr.env.Scheduler.NeedEpoch(id, partition.Refence)
	return true
}

// Errors that a partition is reported with if its state znode was removed, or removed and created again.
const (
	StateRemoved  = "the znode was removed"
	StateReplaced = "its version decreased"
)

// RewritesRemovedState reports whether a state znode that was removed or replaced is written again. That happens only if a second
// read finds the same: an operator who removes a topic by hand removes its states first, and the topic soon after.
func (sr *StateRewrites) RewritesRemovedState(s api.StateRead, p *cluster.Partition) bool {
	if sr.lastStates[s.ID] == nil {
		if !p.Known || !p.StateLost() {
			return false
		}
		last := *p
		last.SetStateError("")
		sr.KeepLastState(s.ID, &last)
		p.SetStateError("")
		sr.env.Note(api.Note{Kind: api.NoteAlarm, Broker: -1, Partition: s.ID,
			Text: fmt.Sprintf("the state of %v was removed from ZooKeeper by hand and is written again", s.ID)})
	}
	p.State.PartitionEpoch = noZnode
	if s.Exists {
		p.State.PartitionEpoch = s.State.PartitionEpoch
	}
	sr.env.Scheduler.Recheck(s.ID)
	return true
}

// StateWrite returns the kind of write that a change needs. If brokers know a higher version than the znode has, it also raises the
// version.
func (sr *StateRewrites) StateWrite(c *kernel.Change, p *cluster.Partition) api.WriteBody {
	switch last := sr.lastStates[c.ID]; {
	case last != nil:
		return api.RestoreState{ID: c.ID, State: c.To, New: c.To.PartitionEpoch == noZnode, Least: int32(last.State.PartitionEpoch) + 1}
	case c.MinVersion > 0:
		return api.RestoreState{ID: c.ID, State: c.To, Least: int32(c.MinVersion)}
	case !p.Known:
		return api.CreateState{ID: c.ID, State: c.To}
	}
	return api.SetState{ID: c.ID, State: c.To}
}

// KeepLastState keeps the last known state of a partition until it is written.
func (sr *StateRewrites) KeepLastState(id partition.ID, last *cluster.Partition) {
	if sr.lastStates[id] == nil {
		sr.lastStateCount[id.Topic]++
	}
	sr.lastStates[id] = last
}

// StateRewritten forgets the last known state of a partition, because ZooKeeper has a state that brokers accept.
func (sr *StateRewrites) StateRewritten(id partition.ID) {
	if sr.lastStates[id] == nil {
		return
	}
	delete(sr.lastStates, id)
	sr.env.Outbox.Written(sr.env.Image.Partition(id).Slot())
	sr.lastStateCount[id.Topic]--
	if sr.lastStateCount[id.Topic] == 0 {
		delete(sr.lastStateCount, id.Topic)
		sr.env.saveRemoved(api.RemovedTopic{Name: id.Topic})
	}
}

func (sr *StateRewrites) Verify(v *kernel.Violations) {
	counted := map[string]int{}
	for id := range sr.lastStates {
		counted[id.Topic]++
	}
	v.Require(maps.Equal(counted, sr.lastStateCount), "the last states are miscounted")
}
