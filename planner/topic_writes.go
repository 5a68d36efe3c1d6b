package planner

import (
	"iter"
	"maps"
	"slices"

	"baton/cluster"
	"baton/internal/ordered"
)

// topicWrites is the writes of topic znodes: those in flight, at most one for each topic, and those that are needed.
type topicWrites struct {
	base
	// rewriting has the Seq of the SetTopic in flight for each topic, so that a later topic of the same name does not take its result.
	rewriting        map[string]uint64
	topicRetry       map[string]Millis // when a topic's znode may be written again
	outdatedVersions map[string]int32  // by topic: the version that was outdated when a write used it
	creating         map[string]bool   // topics whose znodes are being created, and that were not deleted since
	// newIDs has ids for topics without one. incomplete has the topics whose znodes lack ids, replicas or partitions that the image has. Both have only
	// topics of the image.
	newIDs     map[string]cluster.TopicID
	incomplete map[string]bool
}

func (tw *topicWrites) reset(m *Machine) {
	*tw = topicWrites{base: base{m}, rewriting: map[string]uint64{}, topicRetry: map[string]Millis{}, outdatedVersions: map[string]int32{},
		creating: map[string]bool{}, newIDs: map[string]cluster.TopicID{}, incomplete: map[string]bool{}}
}

func (tw *topicWrites) forgetTopic(name string) {
	delete(tw.rewriting, name)
	delete(tw.topicRetry, name)
	delete(tw.outdatedVersions, name)
	tw.completed(name)
	if tw.m.image.Topic(name) != nil { // otherwise an earlier topic of that name was deleted
		delete(tw.creating, name)
	}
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
	Wanted     int // the intended replication factor if the topic was created with fewer replicas, else 0
}

func (SetTopic) write() {}

// rewrite writes a topic znode if it still has the version that the image has. wanted: see cluster.Topic. then is called with the result.
func (tw *topicWrites) rewrite(t *cluster.Topic, parts []PartitionRead, wanted int, then func(Result)) {
	id := t.ID
	if id.IsZero() { // any write gives the topic its missing id
		id = tw.newID(t.Name)
	}
	body := SetTopic{Name: t.Name, Version: t.Version, ID: id, Partitions: parts, Wanted: wanted}
	w := tw.m.newWrite(body, pendingWrite{topic: &body, then: then})
	tw.m.plan.Writes = append(tw.m.plan.Writes, w)
	tw.start(t.Name, w.Seq)
}

// startCreating notes that a topic's znodes are being created.
func (tw *topicWrites) startCreating(name string) { tw.creating[name] = true }

// finishCreating reports whether the topic still exists: it may have been read, and deleted again, before the result has arrived.
func (tw *topicWrites) finishCreating(name string) bool {
	exists := tw.creating[name]
	delete(tw.creating, name)
	return exists
}

func (tw *topicWrites) isCreating(name string) bool { return tw.creating[name] }

func (tw *topicWrites) beingCreated() iter.Seq[string] { return maps.Keys(tw.creating) }

// needsID notes that a topic without an id gets one when its znode is written.
func (tw *topicWrites) needsID(name string, fresh cluster.TopicID) { tw.newIDs[name] = fresh }

// newID returns that id, zero if the topic has one.
func (tw *topicWrites) newID(name string) cluster.TopicID { return tw.newIDs[name] }

// needsCompletion notes that a topic's znode lacks something that the image has.
func (tw *topicWrites) needsCompletion(name string) { tw.incomplete[name] = true }

func (tw *topicWrites) isIncomplete(name string) bool { return tw.incomplete[name] }

// unfinished reports whether a topic's znode has to be written before brokers may create logs for the topic.
func (tw *topicWrites) unfinished(name string) bool {
	return !tw.newIDs[name].IsZero() || tw.incomplete[name]
}

// unfinishedTopics returns these topics. One may appear twice.
func (tw *topicWrites) unfinishedTopics() []string {
	return append(ordered.Keys(tw.newIDs), ordered.Keys(tw.incomplete)...)
}

// completed notes that a topic's znode lacks nothing.
func (tw *topicWrites) completed(name string) {
	delete(tw.newIDs, name)
	delete(tw.incomplete, name)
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
