package planner

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"baton/cluster"
	"baton/epoch"
	"baton/partition"
)

// removedTopics is the topics whose znodes were removed without a topic deletion.
type removedTopics struct {
	base
	removed map[string]*removedTopic
	// lastStates are the last known states of partitions whose topic exists again, until the states are written.
	lastStates     map[partition.ID]*cluster.Partition
	lastStateCount map[string]int             // number of partitions in lastStates, by topic
	superseded     map[string]cluster.TopicID // ids of topics that CreateTopics has created in place of removed ones, as saved for the next controller
}

func (rt *removedTopics) reset(m *Machine) {
	*rt = removedTopics{base: base{m}, removed: map[string]*removedTopic{}, lastStates: map[partition.ID]*cluster.Partition{}, lastStateCount: map[string]int{},
		superseded: map[string]cluster.TopicID{}}
}

func (rt *removedTopics) forgetTopic(name string) {
	if rt.m.image.Topic(name) != nil {
		delete(rt.lastStateCount, name)
		delete(rt.superseded, name)
	}
}

func (rt *removedTopics) forgetPartition(id partition.ID, _ *cluster.Partition) {
	delete(rt.lastStates, id)
}

// deleteSaved deletes what is saved of a topic for the next controller, because the topic was deleted.
func (rt *removedTopics) deleteSaved(name string) {
	if rt.lastStateCount[name] > 0 || !rt.superseded[name].IsZero() {
		rt.saveRemoved(RemovedTopic{Name: name})
	}
}

// of returns a removed topic, nil if there is none of that name.
func (rt *removedTopics) of(name string) *removedTopic { return rt.removed[name] }

func (rt *removedTopics) names() []string { return sortedKeys(rt.removed) }

func (rt *removedTopics) forget(name string) { delete(rt.removed, name) }

// hasLastState reports whether the last known state of a partition still has to be written, because its topic was removed and exists again.
func (rt *removedTopics) hasLastState(id partition.ID) bool { return rt.lastStates[id] != nil }

// successor returns the id of the topic that CreateTopics has created in place of a removed one, zero if there is none.
func (rt *removedTopics) successor(name string) cluster.TopicID { return rt.superseded[name] }

// RemovedTopic describes a topic whose znode was removed without a topic deletion. It is saved under /baton/removed for the next Baton.
type RemovedTopic struct {
	Name string
	ID   cluster.TopicID
	Zxid int64 // when it was saved
	// Partitions have their last known states. There are none if SupersededBy is set: then CreateTopics has created a topic with that id since,
	// and brokers may delete logs with other ids.
	Partitions   []RemovedPartition
	SupersededBy cluster.TopicID
}

// RemovedPartition is one partition of a RemovedTopic.
type RemovedPartition struct {
	PartitionRead
	State   *partition.State // nil if the partition had no state
	Lapsed  []int32          // members of the ISR whose brokers had restarted since it was written
	Removed []int32          // brokers that still had to delete their replica after a reassignment
}

// SaveRemovedTopic writes /baton/removed/<name>, or deletes it if there is nothing to save.
type SaveRemovedTopic struct{ RemovedTopic }

func (SaveRemovedTopic) write() {}

// RestoreState writes the state of a partition whose topic was removed from ZooKeeper and exists again. Brokers ignore a znode version below the
// one that they know, so the znode is written until its version is at least Least. If New is set, the znode must not exist. Otherwise the write
// replaces the znode of version State.PartitionEpoch. If ZooKeeper has another version, the result is a Conflict with the state found.
type RestoreState struct {
	ID    partition.ID
	State partition.State
	New   bool
	Least int32
}

func (RestoreState) write() {}

// A topic's znode can disappear without a topic deletion, if an operator or a tool removes it. Brokers do not notice this. They keep the logs,
// and leaders continue to serve them. So this controller keeps the topic's id, assignment and states. They decide what happens when the topic
// exists again:
//
//   - If CreateTopics creates it, the old logs are deleted before brokers host the new topic, as after a topic deletion.
//   - Otherwise the old topic continues: the znode was restored, or a broker or a Baton has created the topic automatically. The topic gets its
//     old id and assignment. Its partitions continue with a leader epoch and a znode version that brokers accept.

// maxRemoved limits the number of partitions that are kept of removed topics.
const maxRemoved = 100_000

// removedTopic is a topic whose znode was removed without a topic deletion.
type removedTopic struct {
	id         cluster.TopicID
	partitions []cluster.Partition // with their last known states, sorted by number
	// removing are the brokers that still had to delete a replica after a reassignment.
	removing map[partition.ID][]int32
}

// keepRemoved keeps a topic whose znode was removed. A topic without any partition state has no logs, and is not kept.
func (rt *removedTopics) keepRemoved(t *cluster.Topic) {
	if !slices.ContainsFunc(t.Partitions, func(p cluster.Partition) bool {
		return p.Known || rt.lastStates[partition.ID{Topic: t.Name, Number: p.Number}] != nil
	}) {
		return
	}
	kept := len(t.Partitions)
	for _, r := range rt.removed {
		kept += len(r.partitions)
	}
	if kept > maxRemoved {
		rt.m.note(topicNote(t.Name, "topic %s was removed from ZooKeeper without a deletion; its id is not kept, because removed topics have more than %d partitions", t.Name, maxRemoved))
		return
	}
	r := &removedTopic{id: t.ID, partitions: slices.Clone(t.Partitions), removing: map[partition.ID][]int32{}}
	for i := range r.partitions {
		p := &r.partitions[i]
		id := partition.ID{Topic: t.Name, Number: p.Number}
		if last := rt.lastStates[id]; last != nil && !p.Known { // the topic was removed again before the state was written
			p.Known, p.State, p.Seen, p.Decided = true, last.State, last.Seen, last.Decided
			p.SetRestartedMembers(last.RestartedMembers())
		} else if last != nil {
			p.State.PartitionEpoch = max(p.State.PartitionEpoch, last.State.PartitionEpoch)
		}
		if brokers := rt.m.reassignments.removing(id); len(brokers) > 0 {
			r.removing[id] = brokers
		}
	}
	rt.removed[t.Name] = r
	rt.saveRemoved(rt.describeRemoved(t.Name, r))
	rt.m.note(Note{Kind: NoteAlarm, Broker: -1, Partition: partition.ID{Topic: t.Name, Number: -1},
		Text: fmt.Sprintf("topic %s was removed from ZooKeeper without a deletion; brokers keep its logs", t.Name)})
}

func (r *removedTopic) topicID() cluster.TopicID { return r.id }

// assignments returns the last known assignment.
func (r *removedTopic) assignments() []PartitionRead {
	return assignments(&cluster.Topic{Partitions: r.partitions})
}

// restored returns the intended content of a topic znode that exists again: the old id and assignment, and partitions that were added since.
func (r *removedTopic) restored(t TopicRead) TopicRead {
	if !r.id.IsZero() {
		t.ID = r.id
	}
	t.Partitions = withMissing(r.assignments(), t.Partitions)
	return t
}

// continueTopic starts to restore the last known states of a topic that exists again.
func (rt *removedTopics) continueTopic(name string) {
	r := rt.removed[name]
	delete(rt.removed, name)
	for i := range r.partitions {
		if p := &r.partitions[i]; p.Known {
			rt.keepLastState(partition.ID{Topic: name, Number: p.Number}, p)
		}
	}
	rt.m.note(topicNote(name, "topic %s exists in ZooKeeper again: it continues with its old id and logs", name))
}

// withMissing returns parts, and those of others whose numbers are not in parts.
func withMissing(parts, others []PartitionRead) []PartitionRead {
	out, have := slices.Clone(parts), make(map[int32]struct{}, len(parts))
	for i := range parts {
		have[parts[i].Number] = struct{}{}
	}
	for _, p := range others {
		if _, ok := have[p.Number]; !ok {
			out = append(out, p)
		}
	}
	slices.SortFunc(out, func(a, b PartitionRead) int { return cmp.Compare(a.Number, b.Number) })
	return out
}

// discardRemoved has brokers delete the logs of a removed topic, because CreateTopics has created a new one of that name. Offline brokers delete
// them when they register.
func (rt *removedTopics) discardRemoved(name string, topicID cluster.TopicID) {
	r := rt.removed[name]
	if r == nil {
		return
	}
	delete(rt.removed, name)
	saved := RemovedTopic{Name: name}
	for i := range r.partitions {
		p := &r.partitions[i]
		id := partition.ID{Topic: name, Number: p.Number}
		rt.m.outbox.QueueDeletion(id) // the new topic may have fewer partitions
		brokers := slices.Concat(p.Assignment.Replicas, p.State.ISR, r.removing[id])
		slices.Sort(brokers)
		for _, b := range slices.Compact(brokers) {
			if !rt.m.image.IsBaton(b) {
				rt.m.outbox.DeleteOrphan(b, id)
				if !rt.m.outbox.Registered(b) {
					saved.SupersededBy = topicID // if the broker registers under the next Baton, that one has to know it
				}
			}
		}
	}
	rt.superseded[name] = saved.SupersededBy
	rt.saveRemoved(saved)
	rt.m.note(topicNote(name, "topic %s was removed from ZooKeeper without a deletion, and is created again: brokers delete its old logs", name))
}

// noZnode stands for the version of a state znode that does not exist.
const noZnode epoch.Partition = -1

// restoreLastState gives a partition whose topic exists again its last known state, if the state in ZooKeeper is older or missing. That one may come
// from a backup, or from a controller that did not know the old state. Brokers ignore a leader epoch or a znode version below those that they
// know. So the next state is decided from the last known one, and written by a RestoreState. restoreLastState reports whether that is so.
func (rt *removedTopics) restoreLastState(id partition.ID, p *cluster.Partition) bool {
	last := rt.lastStates[id]
	if last == nil || p.StateError() != "" || rt.m.scheduler.changeOf(p) != nil || rt.m.topicWrites.isIncomplete(id.Topic) {
		return false
	}
	found := p.State
	if !p.Known {
		found.PartitionEpoch = noZnode
	}
	switch {
	case p.Known && found.LeaderEpoch >= last.State.LeaderEpoch && found.PartitionEpoch >= last.State.PartitionEpoch:
		rt.stateRestored(id) // the znode was never removed, or another controller has continued the partition
		return false
	case !p.Known || found.LeaderEpoch <= last.State.LeaderEpoch:
		p.Known, p.State, p.Seen, p.Decided = true, last.State, last.Seen, last.Decided
		p.State.PartitionEpoch = found.PartitionEpoch
		p.SetRestartedMembers(last.RestartedMembers())
		rt.m.image.IndexVisibleReplicas(p)
	}
	rt.m.scheduler.needEpoch(id, partition.Refence)
	return true
}

// Errors that a partition is reported with if its state znode was removed, or removed and created again.
const (
	stateRemoved  = "the znode was removed"
	stateReplaced = "its version decreased"
)

// rewritesRemovedState reports whether a state znode that was removed or replaced is written again. That happens only if a second read finds the
// same: an operator who removes a topic by hand removes its states first, and the topic soon after.
func (rt *removedTopics) rewritesRemovedState(s StateRead, p *cluster.Partition) bool {
	if rt.lastStates[s.ID] == nil {
		if !p.Known || p.StateError() != stateRemoved && !strings.HasPrefix(p.StateError(), stateReplaced) {
			return false
		}
		last := *p
		last.SetStateError("")
		rt.keepLastState(s.ID, &last)
		p.SetStateError("")
		rt.m.note(Note{Kind: NoteAlarm, Broker: -1, Partition: s.ID, Text: fmt.Sprintf("the state of %v was removed from ZooKeeper by hand and is written again", s.ID)})
	}
	p.State.PartitionEpoch = noZnode
	if s.Exists {
		p.State.PartitionEpoch = s.State.PartitionEpoch
	}
	rt.m.scheduler.recheck(s.ID)
	return true
}

// stateWrite returns the write of a change.
func (rt *removedTopics) stateWrite(c *change, p *cluster.Partition) WriteBody {
	switch last := rt.lastStates[c.ID]; {
	case last != nil:
		return RestoreState{ID: c.ID, State: c.To, New: c.To.PartitionEpoch == noZnode, Least: int32(last.State.PartitionEpoch) + 1}
	case !p.Known:
		return CreateState{ID: c.ID, State: c.To}
	}
	return SetState{ID: c.ID, State: c.To}
}

// keepLastState keeps the last known state of a partition until it is written.
func (rt *removedTopics) keepLastState(id partition.ID, last *cluster.Partition) {
	if rt.lastStates[id] == nil {
		rt.lastStateCount[id.Topic]++
	}
	rt.lastStates[id] = last
}

// stateRestored forgets the last known state of a partition, because ZooKeeper has a state that brokers accept.
func (rt *removedTopics) stateRestored(id partition.ID) {
	if rt.lastStates[id] == nil {
		return
	}
	delete(rt.lastStates, id)
	if rt.lastStateCount[id.Topic]--; rt.lastStateCount[id.Topic] == 0 {
		delete(rt.lastStateCount, id.Topic)
		rt.saveRemoved(RemovedTopic{Name: id.Topic})
	}
}

func (rt *removedTopics) saveRemoved(t RemovedTopic) {
	rt.m.write(SaveRemovedTopic{t}, func(r Result) {
		if r.Outcome == Failed {
			rt.m.writeFailed(t.Name, "cannot save removed topic "+t.Name, r)
		}
	})
}

// describeRemoved returns what the next Baton has to know about a removed topic.
func (rt *removedTopics) describeRemoved(name string, r *removedTopic) RemovedTopic {
	out := RemovedTopic{Name: name, ID: r.id, Partitions: make([]RemovedPartition, len(r.partitions))}
	for i, read := range r.assignments() {
		p := &r.partitions[i]
		out.Partitions[i] = RemovedPartition{PartitionRead: read, Removed: r.removing[partition.ID{Topic: name, Number: p.Number}]}
		if p.Known {
			out.Partitions[i].State = &p.State
			out.Partitions[i].Lapsed = p.State.ISR.Filter(func(b int32) bool { return rt.m.image.Standing(p, b) == partition.Restarted })
		}
	}
	return out
}

// loadRemoved loads, at a claim, the removed topics that earlier Batons have saved.
func (rt *removedTopics) loadRemoved(topics []RemovedTopic) {
	for _, t := range topics {
		if !t.SupersededBy.IsZero() {
			rt.superseded[t.Name] = t.SupersededBy
			continue
		}
		r := &removedTopic{id: t.ID, removing: map[partition.ID][]int32{}}
		for _, pr := range t.Partitions {
			p := cluster.Partition{Number: pr.Number, Assignment: rt.m.image.InternAssignment(pr.Assignment)}
			if pr.State != nil {
				p.Known, p.State, p.Seen, p.Decided = true, *pr.State, t.Zxid, math.MaxInt64
				p.SetRestartedMembers(pr.Lapsed)
			}
			r.partitions = append(r.partitions, p)
			r.removing[partition.ID{Topic: t.Name, Number: pr.Number}] = pr.Removed
		}
		rt.removed[t.Name] = r
	}
}

// continuedElsewhere reports whether a topic that a claim finds is not the removed one of that name: it has another id and partition states, so
// another controller has created it.
func (rt *removedTopics) continuedElsewhere(t TopicRead, r *removedTopic, states *stateIndex) bool {
	if _, claims := rt.m.event.(Claimed); !claims || t.ID.IsZero() || t.ID == r.id {
		return false
	}
	return slices.ContainsFunc(t.Partitions, func(p PartitionRead) bool {
		s := states.of(partition.ID{Topic: t.Name, Number: p.Number})
		return s != nil && s.Exists
	})
}
