package planner

import (
	"fmt"

	"baton/cluster"
	"baton/epoch"
	"baton/partition"
)

// stateRestores is the partitions whose state in ZooKeeper may be older than the one that brokers know, or missing. That happens if a topic
// was removed and exists again, if a state znode was removed by hand, and if ZooKeeper was restored from an older copy. Brokers ignore a
// leader epoch or a znode version below those that they know, so such a partition continues from its last known state.
type stateRestores struct {
	base
	lastStates     map[partition.ID]*cluster.Partition // the last known states, until ZooKeeper has states that brokers accept
	lastStateCount map[string]int                      // the number of partitions in lastStates, by topic
}

// RestoreState writes the state of a partition of which brokers know a newer state than ZooKeeper has. Brokers ignore a znode version
// below the one that they know, so the znode is written until its version is at least Least. If New is set, the znode must not exist.
// Otherwise the write replaces the znode of version State.PartitionEpoch. If ZooKeeper has another version, the result is a Conflict with
// the state found.
type RestoreState struct {
	ID    partition.ID
	State partition.State
	New   bool
	Least int32
}

func (RestoreState) write() {}

func (re *stateRestores) reset(m *Machine) {
	*re = stateRestores{base: base{m}, lastStates: map[partition.ID]*cluster.Partition{}, lastStateCount: map[string]int{}}
}

func (re *stateRestores) forgetTopic(name string) {
	if re.m.image.Topic(name) != nil {
		delete(re.lastStateCount, name)
	}
}

func (re *stateRestores) forgetPartition(id partition.ID, _ *cluster.Partition) {
	delete(re.lastStates, id)
}

// lastState returns the last known state of a partition if it still has to be written, and nil otherwise.
func (re *stateRestores) lastState(id partition.ID) *cluster.Partition { return re.lastStates[id] }

// hasLastState reports whether the last known state of a partition still has to be written.
func (re *stateRestores) hasLastState(id partition.ID) bool { return re.lastStates[id] != nil }

// restoresTopic reports whether the last known state of any partition of a topic still has to be written.
func (re *stateRestores) restoresTopic(name string) bool { return re.lastStateCount[name] > 0 }

// noZnode stands for the version of a state znode that does not exist.
const noZnode epoch.Partition = -1

// restoreLastState gives a partition its last known state, if the state in ZooKeeper is older or missing. That one may come from a backup,
// or from a controller that did not know the old state. The next state is then decided from the last known one, and written by a
// RestoreState. restoreLastState reports whether that is so.
func (re *stateRestores) restoreLastState(id partition.ID, p *cluster.Partition) bool {
	last := re.lastStates[id]
	if last == nil || p.StateError() != "" || re.m.scheduler.changeOf(p) != nil || re.m.topicWrites.isIncomplete(id.Topic) {
		return false
	}
	found := p.State
	if !p.Known {
		found.PartitionEpoch = noZnode
	}
	switch {
	case p.Known && found.LeaderEpoch >= last.State.LeaderEpoch && found.PartitionEpoch >= last.State.PartitionEpoch:
		re.stateRestored(id) // the znode was never removed, or another controller has continued the partition
		return false
	case !p.Known || found.LeaderEpoch <= last.State.LeaderEpoch:
		p.Known, p.State, p.Seen, p.Decided = true, last.State, last.Seen, last.Decided
		p.State.PartitionEpoch = found.PartitionEpoch
		p.SetRestartedMembers(last.RestartedMembers())
		re.m.image.IndexVisibleReplicas(p)
	}
	re.m.scheduler.needEpoch(id, partition.Refence)
	return true
}

// Errors that a partition is reported with if its state znode was removed, or removed and created again.
const (
	stateRemoved  = "the znode was removed"
	stateReplaced = "its version decreased"
)

// rewritesRemovedState reports whether a state znode that was removed or replaced is written again. That happens only if a second
// read finds the same: an operator who removes a topic by hand removes its states first, and the topic soon after.
func (re *stateRestores) rewritesRemovedState(s StateRead, p *cluster.Partition) bool {
	if re.lastStates[s.ID] == nil {
		if !p.Known || !p.StateLost() {
			return false
		}
		last := *p
		last.SetStateError("")
		re.keepLastState(s.ID, &last)
		p.SetStateError("")
		re.m.note(Note{Kind: NoteAlarm, Broker: -1, Partition: s.ID,
			Text: fmt.Sprintf("the state of %v was removed from ZooKeeper by hand and is written again", s.ID)})
	}
	p.State.PartitionEpoch = noZnode
	if s.Exists {
		p.State.PartitionEpoch = s.State.PartitionEpoch
	}
	re.m.scheduler.recheck(s.ID)
	return true
}

// stateWrite returns the write of a change.
func (re *stateRestores) stateWrite(c *change, p *cluster.Partition) WriteBody {
	switch last := re.lastStates[c.ID]; {
	case last != nil:
		return RestoreState{ID: c.ID, State: c.To, New: c.To.PartitionEpoch == noZnode, Least: int32(last.State.PartitionEpoch) + 1}
	case !p.Known:
		return CreateState{ID: c.ID, State: c.To}
	}
	return SetState{ID: c.ID, State: c.To}
}

// keepLastState keeps the last known state of a partition until it is written.
func (re *stateRestores) keepLastState(id partition.ID, last *cluster.Partition) {
	if re.lastStates[id] == nil {
		re.lastStateCount[id.Topic]++
	}
	re.lastStates[id] = last
}

// stateRestored forgets the last known state of a partition, because ZooKeeper has a state that brokers accept.
func (re *stateRestores) stateRestored(id partition.ID) {
	if re.lastStates[id] == nil {
		return
	}
	delete(re.lastStates, id)
	re.lastStateCount[id.Topic]--
	if re.lastStateCount[id.Topic] == 0 {
		delete(re.lastStateCount, id.Topic)
		re.m.saveRemoved(RemovedTopic{Name: id.Topic})
	}
}
