package topics

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
)

// RemovedTopics is the topics whose znodes were removed without a topic deletion.
type RemovedTopics struct {
	base
	removed map[string]*removedTopic
	// stateless are the topics whose states are unknown, because a Baton without the role has seen the removal, or there are too many. They do
	// not continue by themselves, and their adoption compares the logs.
	stateless map[string]statelessTopic
	lists     map[int32]*removedLogs // see removed_logs.go
}

type statelessTopic struct {
	id      cluster.TopicID
	brokers isr.Set
}

func (rt *RemovedTopics) Reset(env *Env) {
	*rt = RemovedTopics{base: base{env: env}, removed: map[string]*removedTopic{}, stateless: map[string]statelessTopic{},
		lists: map[int32]*removedLogs{}}
}

// DeleteSaved deletes what is saved of a topic for the next controller, because the topic was deleted.
func (rt *RemovedTopics) DeleteSaved(name string) {
	if rt.env.StateRewrites.RewritesTopic(name) {
		rt.env.saveRemoved(api.RemovedTopic{Name: name})
	}
}

// Of returns a removed topic, nil if there is none of that name.
func (rt *RemovedTopics) Of(name string) *removedTopic { return rt.removed[name] }

// Names returns the sorted names of all removed topics, also of the stateless ones.
func (rt *RemovedTopics) Names() []string {
	names := append(ordered.Keys(rt.removed), slices.DeleteFunc(ordered.Keys(rt.stateless), rt.exists)...)
	slices.Sort(names)
	return names
}

func (rt *RemovedTopics) exists(name string) bool {
	return rt.env.Image.Topic(name) != nil || rt.env.BadTopics[name] != ""
}

// IDOf returns the last id of a topic, and whether that is a removed one.
func (rt *RemovedTopics) IDOf(name string) (_ cluster.TopicID, removed bool) {
	if r := rt.removed[name]; r != nil {
		return r.id, true
	}
	if t, isStateless := rt.stateless[name]; isStateless && !rt.exists(name) {
		return t.id, true
	}
	return cluster.TopicID{}, false
}

func (rt *RemovedTopics) keepStateless(t api.RemovedTopic) {
	kept := statelessTopic{id: t.ID}
	for _, p := range t.Partitions {
		kept.brokers = kernel.Union(kept.brokers, p.Assignment.Replicas)
	}
	rt.stateless[t.Name] = kept
}

func (rt *RemovedTopics) forget(name string) { delete(rt.removed, name) }

// A topic's znode can disappear without a topic deletion, if an operator or a tool removes it. Brokers do not notice this. They keep the
// logs, and leaders continue to serve them. So this controller keeps the topic's id, assignment and states. They decide what happens when
// the topic exists again:
//
//   - If CreateTopics creates it, it is a new topic, which the brokers with the old logs reject (id_conflicts.go).
//   - Otherwise the old topic continues: the znode was put back, or a broker or a Baton has created the topic automatically. The topic
//     gets its old id and assignment. Its partitions continue with a leader epoch and a znode version that brokers accept.

// maxRemoved limits the number of partitions whose states are kept of removed topics.
const maxRemoved = 100_000

// removedTopic is a topic whose znode was removed without a topic deletion.
type removedTopic struct {
	id         cluster.TopicID
	partitions []cluster.Partition // the partitions with their last known states, sorted by number
	// removing are the brokers that still had to delete a replica after a reassignment.
	removing map[partition.ID][]int32
}

// KeepRemoved keeps a topic whose znode was removed. A topic without any partition state has no logs, and is not kept. It raises an alarm,
// and saves the topic for the next Baton. Above maxRemoved, only the id and the assignment are kept. The brokers' lists of logs are
// dropped, because they do not cover this topic, and would seem to prove that it has no logs.
func (rt *RemovedTopics) KeepRemoved(t *cluster.Topic) {
	if !slices.ContainsFunc(t.Partitions, func(p cluster.Partition) bool {
		return p.Known || rt.env.StateRewrites.HasLastState(partition.ID{Topic: t.Name, Number: p.Number})
	}) {
		return
	}
	kept := len(t.Partitions)
	for _, r := range rt.removed {
		kept += len(r.partitions)
	}
	clear(rt.lists)
	delete(rt.stateless, t.Name)
	rt.env.Note(api.Note{Kind: api.NoteAlarm, Broker: -1, Partition: partition.ID{Topic: t.Name, Number: -1}, Removed: true,
		Text: fmt.Sprintf("topic %s was removed from ZooKeeper without a deletion; brokers keep its logs", t.Name)})
	if kept > maxRemoved {
		saved := api.RemovedTopic{Name: t.Name, ID: t.ID}
		for _, p := range kernel.Assignments(t) {
			saved.Partitions = append(saved.Partitions, api.RemovedPartition{PartitionRead: p})
		}
		rt.keepStateless(saved)
		rt.env.saveRemoved(saved)
		return
	}
	r := &removedTopic{id: t.ID, partitions: slices.Clone(t.Partitions), removing: map[partition.ID][]int32{}}
	for i := range r.partitions {
		p := &r.partitions[i]
		id := partition.ID{Topic: t.Name, Number: p.Number}
		if last := rt.env.StateRewrites.lastState(id); last != nil && !p.Known { // the topic was removed again before the state was written
			kernel.DatedStateOf(last).ApplyTo(p)
		} else if last != nil {
			p.State.PartitionEpoch = max(p.State.PartitionEpoch, last.State.PartitionEpoch)
		}
		if brokers := rt.env.Reassignments.Removing(id); len(brokers) > 0 {
			r.removing[id] = brokers
		}
	}
	rt.removed[t.Name] = r
	rt.env.saveRemoved(rt.describeRemoved(t.Name, r))
}

// KeepUnread keeps a topic whose znode was removed before it could be read. Its assignment is unknown, so any broker may have its logs.
func (rt *RemovedTopics) KeepUnread(name string) {
	brokers := kernel.Union(rt.env.Image.OfflineHosts(), rt.env.BrokersOfRestore())
	for _, b := range rt.env.Image.Brokers() {
		brokers = kernel.Union(brokers, isr.Set{b.ID})
	}
	if _, isStateless := rt.stateless[name]; isStateless || rt.removed[name] != nil || len(brokers) == 0 {
		return
	}
	saved := api.RemovedTopic{Name: name, Partitions: make([]api.RemovedPartition, 1)}
	saved.Partitions[0].Assignment.Replicas = brokers
	clear(rt.lists)
	rt.keepStateless(saved)
	rt.env.saveRemoved(saved)
}

// continuesIn reports whether a creation continues the topic. Brokers cannot tell a log without an id from a new one, and would truncate it
// to that of an empty leader.
func (r *removedTopic) continuesIn(c api.CreateTopics) bool { return c.Automatic || r.id.IsZero() }

// Assignments returns the last known assignment.
func (r *removedTopic) Assignments() []api.PartitionRead {
	return kernel.Assignments(&cluster.Topic{Partitions: r.partitions})
}

// continuedZnode returns the intended content of a topic znode that exists again: the old id and assignment, and partitions that were added
// since.
func (r *removedTopic) continuedZnode(t api.TopicRead) api.TopicRead {
	if !r.id.IsZero() {
		t.ID = r.id
	}
	t.Partitions = WithMissing(r.Assignments(), t.Partitions)
	return t
}

// continueTopic starts to rewrite the last known states of a topic that exists again. Brokers still know their leader epochs and versions,
// and would ignore states that begin at 0.
func (rt *RemovedTopics) continueTopic(name string) {
	r := rt.removed[name]
	delete(rt.removed, name)
	for i := range r.partitions {
		if p := &r.partitions[i]; p.Known {
			rt.env.StateRewrites.KeepLastState(partition.ID{Topic: name, Number: p.Number}, p)
		}
	}
	rt.env.Note(kernel.TopicNote(name, "topic %s exists in ZooKeeper again: it continues with its old id and logs", name))
}

// WithMissing returns parts, and those of others whose numbers are not in parts. The result is a sorted copy.
func WithMissing(parts, others []api.PartitionRead) []api.PartitionRead {
	out, have := slices.Clone(parts), make(map[int32]struct{}, len(parts))
	for i := range parts {
		have[parts[i].Number] = struct{}{}
	}
	for _, p := range others {
		if _, ok := have[p.Number]; !ok {
			out = append(out, p)
		}
	}
	slices.SortFunc(out, func(a, b api.PartitionRead) int { return cmp.Compare(a.Number, b.Number) })
	return out
}

// Drop forgets a removed topic, and removes the partitions from the brokers' metadata that a new one does not have. The logs stay,
// except those that a reassignment had removed.
func (rt *RemovedTopics) Drop(name string, newPartitions int) {
	if _, isStateless := rt.stateless[name]; isStateless {
		delete(rt.stateless, name)
		rt.env.saveRemoved(api.RemovedTopic{Name: name})
	}
	r := rt.removed[name]
	if r == nil {
		return
	}
	delete(rt.removed, name)
	rt.env.Outbox.EndDoubts() // QueueDeletion would carry out such an order
	for i := newPartitions; i < len(r.partitions); i++ {
		rt.env.Outbox.QueueDeletion(partition.ID{Topic: name, Number: r.partitions[i].Number})
	}
	for _, id := range ordered.KeysFunc(r.removing, partition.Compare) {
		for _, b := range r.removing[id] {
			rt.env.Outbox.DeleteOrphan(b, id)
		}
	}
	rt.env.saveRemoved(api.RemovedTopic{Name: name})
}

// saveRemoved writes what the next Baton has to know about a removed topic. With nothing but a name, it deletes what was saved.
func (env *Env) saveRemoved(t api.RemovedTopic) {
	env.Write(api.SaveRemovedTopic{RemovedTopic: t}, func(r api.Result) {
		if r.Outcome == api.Failed {
			env.WriteFailed(t.Name, "cannot save removed topic "+t.Name, r)
		}
	})
}

// describeRemoved returns what the next Baton has to know about a removed topic.
func (rt *RemovedTopics) describeRemoved(name string, r *removedTopic) api.RemovedTopic {
	out := api.RemovedTopic{Name: name, ID: r.id, Partitions: make([]api.RemovedPartition, len(r.partitions))}
	for i, read := range r.Assignments() {
		p := &r.partitions[i]
		out.Partitions[i] = api.RemovedPartition{PartitionRead: read, Removed: r.removing[partition.ID{Topic: name, Number: p.Number}]}
		if p.Known {
			out.Partitions[i].State = &p.State
			out.Partitions[i].Lapsed = p.State.ISR.Filter(func(b int32) bool { return rt.env.Image.Restarted(p, b) })
		}
	}
	return out
}

// LoadRemoved loads, at a claim, the removed topics that earlier Batons have saved. It has to precede the topics' znodes. A broker that has
// registered since a topic was saved counts as restarted.
func (rt *RemovedTopics) LoadRemoved(topics []api.RemovedTopic) {
	for _, t := range topics {
		if !t.SupersededBy.IsZero() {
			rt.env.saveRemoved(api.RemovedTopic{Name: t.Name})
			continue
		}
		if !slices.ContainsFunc(t.Partitions, func(p api.RemovedPartition) bool { return p.State != nil }) {
			rt.keepStateless(t)
			continue
		}
		r := &removedTopic{id: t.ID, removing: map[partition.ID][]int32{}}
		for _, pr := range t.Partitions {
			p := cluster.Partition{Number: pr.Number, Assignment: rt.env.Image.InternAssignment(pr.Assignment)}
			if pr.State != nil {
				kernel.DatedState{State: *pr.State, Seen: t.Zxid, Decided: math.MaxInt64, Restarted: pr.Lapsed}.ApplyTo(&p)
			}
			r.partitions = append(r.partitions, p)
			r.removing[partition.ID{Topic: t.Name, Number: pr.Number}] = pr.Removed
		}
		rt.removed[t.Name] = r
	}
}

// continuedElsewhere reports whether a topic that a claim finds is not the removed one of that name: it has another id and partition
// states, so another controller has created it.
func (rt *RemovedTopics) continuedElsewhere(t api.TopicRead, r *removedTopic, states *stateIndex) bool {
	if _, claims := rt.env.Event.(api.Claimed); !claims || t.ID.IsZero() || t.ID == r.id {
		return false
	}
	return slices.ContainsFunc(t.Partitions, func(p api.PartitionRead) bool {
		s := states.Of(partition.ID{Topic: t.Name, Number: p.Number})
		return s != nil && s.Exists
	})
}
