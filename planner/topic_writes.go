package planner

import (
	"cmp"
	"fmt"
	"slices"

	"baton/cluster"
	"baton/partition"
)

// topicWrites is the writes of topic znodes.
type topicWrites struct {
	base
	// rewriting has the Seq of the SetTopic in flight for each topic, so that a later topic of the same name does not take its result.
	rewriting        map[string]uint64
	topicRetry       map[string]Millis // when a topic's znode may be written again
	outdatedVersions map[string]int32  // by topic: the version that was outdated when a write used it
}

func (tw *topicWrites) reset(m *Machine) {
	*tw = topicWrites{base: base{m}, rewriting: map[string]uint64{}, topicRetry: map[string]Millis{}, outdatedVersions: map[string]int32{}}
}

func (tw *topicWrites) forgetTopic(name string) {
	delete(tw.rewriting, name)
	delete(tw.topicRetry, name)
	delete(tw.outdatedVersions, name)
}

// writing reports whether a topic's znode is being written.
func (tw *topicWrites) writing(name string) bool { return tw.rewriting[name] != 0 }

// beingWritten returns the topics for which that is so. The caller must not change the result.
func (tw *topicWrites) beingWritten() map[string]uint64 { return tw.rewriting }

// start notes that a write of a topic's znode is in flight.
func (tw *topicWrites) start(name string, seq uint64) { tw.rewriting[name] = seq }

// finish reports whether the write was still in flight. If not, the topic was deleted meanwhile, and perhaps created again.
func (tw *topicWrites) finish(name string, seq uint64) bool {
	if tw.rewriting[name] != seq {
		return false
	}
	delete(tw.rewriting, name)
	return true
}

// outdated notes that a write has failed because the znode is newer than version.
func (tw *topicWrites) outdated(name string, version int32) { tw.outdatedVersions[name] = version }

func (tw *topicWrites) retryLater(name string) {
	tw.topicRetry[name] = tw.m.now + tw.m.settings.RetryAfter
}

// delayed reports whether a topic's znode cannot be written yet, because a write has failed or the newest version was not read yet.
func (tw *topicWrites) delayed(t *cluster.Topic) bool {
	return tw.topicRetry[t.Name] > tw.m.now || tw.isOutdated(t)
}

// SetTopic writes a topic znode (JSON version 3) if it still has this Version. Otherwise the result is a Conflict without the content. The watch on
// the znode then delivers it.
type SetTopic struct {
	Name       string
	Version    int32
	ID         cluster.TopicID
	Partitions []PartitionRead
	Wanted     int // see cluster.Topic
}

func (SetTopic) write() {}

// rewriteTopic writes a topic znode if it still has the version that the image has. then is called with the result.
func (tw *topicWrites) rewriteTopic(t *cluster.Topic, id cluster.TopicID, parts []PartitionRead, then func(Result)) {
	tw.rewriteTopicWanting(t, id, parts, t.Wanted, then)
}

// rewriteTopicWanting is rewriteTopic, and also changes how many replicas the partitions should have.
func (tw *topicWrites) rewriteTopicWanting(t *cluster.Topic, id cluster.TopicID, parts []PartitionRead, wanted int, then func(Result)) {
	name, version := t.Name, t.Version
	var seq uint64
	seq = tw.m.write(SetTopic{Name: name, Version: version, ID: id, Partitions: parts, Wanted: wanted}, func(r Result) {
		if !tw.finish(name, seq) {
			then(Result{Outcome: Failed, Reason: "the topic was deleted"}) // a topic of that name may exist again
			return
		}
		if t := tw.m.image.Topic(name); t != nil && t.Version <= version {
			tw.topicRewritten(t, id, parts, wanted, r)
		}
		then(r)
		tw.topicSettled(name)
	})
	tw.start(name, seq)
}

// topicSettled checks everything that has waited for a write of a topic's znode.
func (tw *topicWrites) topicSettled(name string) {
	tw.m.scheduler.recheckTopic(name)
	tw.m.topicDeletions.recheck(name)
	if t := tw.m.image.Topic(name); t != nil {
		for i := range t.Partitions {
			tw.m.isrChanges.wakeWaiting(partition.ID{Topic: name, Number: t.Partitions[i].Number})
		}
	}
}

func (tw *topicWrites) topicRewritten(t *cluster.Topic, id cluster.TopicID, parts []PartitionRead, wanted int, r Result) {
	if r.Outcome != Applied {
		// The watch on the topic delivers the current znode. The registration of a broker also leads to another write.
		tw.m.note(Note{Kind: NoteWriteFailed, Broker: -1, Partition: partition.ID{Topic: t.Name, Number: -1},
			Text: fmt.Sprintf("cannot write the znode of topic %s: %s", t.Name, cmp.Or(r.Reason, "its version has changed"))})
		return
	}
	if t.Deleting {
		t.Version = r.Version
		return
	}
	next := *t
	next.ID, next.Version, next.Wanted = id, r.Version, wanted
	next.Partitions = slices.Clone(t.Partitions)
	for _, pr := range parts {
		p := next.Partition(pr.Number)
		if p != nil && !p.Assignment.Equal(&pr.Assignment) {
			before := *p
			p.Assignment = tw.m.image.InternAssignment(pr.Assignment)
			tw.m.reassignments.assignmentChanged(partition.ID{Topic: t.Name, Number: pr.Number}, &before, p)
		}
	}
	tw.m.topicZnodes.rewritten(t.Name)
	tw.m.topicZnodes.noteWanted(&next)
	named := t.ID != next.ID
	tw.m.image.PutTopic(next)
	tw.m.topicZnodes.updateHeld(tw.m.image.Topic(t.Name))
	for i := range next.Partitions {
		p := &next.Partitions[i]
		pid := partition.ID{Topic: t.Name, Number: p.Number}
		if named && p.Known {
			tw.m.queueLeadership(pid, p) // brokers add the id to logs without one, even if the leader epoch is the same
		}
	}
}

// writesTopicOn reports whether a topic znode is being written and the broker hosts replicas of that topic.
func (tw *topicWrites) writesTopicOn(broker int32) bool {
	hosted := tw.m.image.HostedBy(broker)
	for name := range tw.rewriting {
		if t := tw.m.image.Topic(name); t != nil && slices.ContainsFunc(t.Partitions, func(p cluster.Partition) bool { return hosted.Has(p.Slot()) }) {
			return true
		}
	}
	return false
}

// isOutdated reports whether a write has failed because of a newer znode that was not read yet.
func (tw *topicWrites) isOutdated(t *cluster.Topic) bool {
	v, ok := tw.outdatedVersions[t.Name]
	if ok && t.Version > v {
		delete(tw.outdatedVersions, t.Name)
		ok = false
	}
	return ok
}
