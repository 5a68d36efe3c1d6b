package kernel

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/ordered"
)

// TopicWrites is the writes of topic znodes: those in flight, at most one for each topic, and those that are needed.
type TopicWrites struct {
	base
	// rewriting has the Seq of the SetTopic in flight for each topic, so that a later topic of the same name does not take its result.
	rewriting        map[string]uint64
	topicRetry       map[string]api.Millis // when a topic's znode may be written again
	outdatedVersions map[string]int32      // by topic: the version that was outdated when a write used it
	creating         map[string]bool       // topics whose znodes are being created, and that were not deleted since
	// newIDs has ids for topics without one. incomplete has the topics whose znodes lack ids, replicas or partitions that the image has. Both
	// have only topics of the image.
	newIDs     map[string]cluster.TopicID
	incomplete map[string]bool
}

func (tw *TopicWrites) Reset(ctx *Context) {
	*tw = TopicWrites{
		base:             base{ctx: ctx},
		rewriting:        map[string]uint64{},
		topicRetry:       map[string]api.Millis{},
		outdatedVersions: map[string]int32{},
		creating:         map[string]bool{},
		newIDs:           map[string]cluster.TopicID{},
		incomplete:       map[string]bool{},
	}
}

// ForgetTopic drops the writes of a deleted topic, so that their results do not change a later topic of the same name.
func (tw *TopicWrites) ForgetTopic(name string) {
	delete(tw.rewriting, name)
	delete(tw.topicRetry, name)
	delete(tw.outdatedVersions, name)
	tw.Completed(name)
	if tw.ctx.Image.Topic(name) != nil { // otherwise an earlier topic of that name was deleted
		delete(tw.creating, name)
	}
}

// Writing reports whether a topic's znode is being written.
func (tw *TopicWrites) Writing(name string) bool { return tw.rewriting[name] != 0 }

// BeingWritten returns the topics whose znodes are being written. The caller must not change the result.
func (tw *TopicWrites) BeingWritten() map[string]uint64 { return tw.rewriting }

// Start notes that a write of a topic's znode is in flight.
func (tw *TopicWrites) Start(name string, seq uint64) { tw.rewriting[name] = seq }

// Finish reports whether the write was still in flight. If not, the topic was deleted meanwhile, and perhaps created again.
func (tw *TopicWrites) Finish(name string, seq uint64) bool {
	if tw.rewriting[name] != seq {
		return false
	}
	delete(tw.rewriting, name)
	return true
}

// Outdated notes that a write has failed because the znode is newer than version.
func (tw *TopicWrites) Outdated(name string, version int32) { tw.outdatedVersions[name] = version }

// RetryLater delays the next write of a topic's znode, because the last one has failed.
func (tw *TopicWrites) RetryLater(name string) {
	tw.topicRetry[name] = tw.ctx.Now + tw.ctx.Settings.RetryAfter
}

// Delayed reports whether a topic's znode cannot be written yet, because a write has failed or the newest version was not read yet.
func (tw *TopicWrites) Delayed(t *cluster.Topic) bool {
	return tw.topicRetry[t.Name] > tw.ctx.Now || tw.isOutdated(t)
}

// Rewrite writes a topic znode if it still has the version that the image has. wanted: see cluster.Topic. then is called with the result.
func (tw *TopicWrites) Rewrite(t *cluster.Topic, parts []api.PartitionRead, wanted int, then func(api.Result)) {
	id := t.ID
	if id.IsZero() { // any write gives the topic its missing id
		id = tw.NewID(t.Name)
	}
	body := api.SetTopic{Name: t.Name, Version: t.Version, ID: id, Partitions: parts, Wanted: wanted}
	w := tw.ctx.NewWrite(body, PendingWrite{Topic: &body, Then: then})
	tw.ctx.Plan.Writes = append(tw.ctx.Plan.Writes, w)
	tw.Start(t.Name, w.Seq)
}

// StartCreating notes that a topic's znodes are being created.
func (tw *TopicWrites) StartCreating(name string) { tw.creating[name] = true }

// FinishCreating reports whether the topic still exists: it may have been read, and deleted again, before the result has arrived.
func (tw *TopicWrites) FinishCreating(name string) bool {
	exists := tw.creating[name]
	delete(tw.creating, name)
	return exists
}

func (tw *TopicWrites) IsCreating(name string) bool { return tw.creating[name] }

func (tw *TopicWrites) BeingCreated() iter.Seq[string] { return maps.Keys(tw.creating) }

// NeedsID notes that a topic without an id gets one when its znode is written.
func (tw *TopicWrites) NeedsID(name string, fresh cluster.TopicID) { tw.newIDs[name] = fresh }

// NewID returns the id that a topic gets with the next write of its znode, zero if it has one.
func (tw *TopicWrites) NewID(name string) cluster.TopicID { return tw.newIDs[name] }

// NeedsCompletion notes that a topic's znode lacks something that the image has.
func (tw *TopicWrites) NeedsCompletion(name string) { tw.incomplete[name] = true }

func (tw *TopicWrites) IsIncomplete(name string) bool { return tw.incomplete[name] }

// Unfinished reports whether a topic's znode has to be written before brokers may create logs for the topic.
func (tw *TopicWrites) Unfinished(name string) bool {
	return !tw.newIDs[name].IsZero() || tw.incomplete[name]
}

// UnfinishedTopics returns the topics whose znodes lack an id, replicas or partitions. One may appear twice.
func (tw *TopicWrites) UnfinishedTopics() []string {
	return append(ordered.Keys(tw.newIDs), ordered.Keys(tw.incomplete)...)
}

// Completed notes that a topic's znode lacks nothing.
func (tw *TopicWrites) Completed(name string) {
	delete(tw.newIDs, name)
	delete(tw.incomplete, name)
}

// WritesTopicOn reports whether a topic znode is being written and the broker hosts replicas of that topic.
func (tw *TopicWrites) WritesTopicOn(broker int32) bool {
	hosted := tw.ctx.Image.HostedBy(broker)
	for name := range tw.rewriting {
		if t := tw.ctx.Image.Topic(name); t != nil &&
			slices.ContainsFunc(t.Partitions, func(p cluster.Partition) bool { return hosted.Has(p.Slot()) }) {
			return true
		}
	}
	return false
}

// isOutdated reports whether a write has failed because of a newer znode that was not read yet.
func (tw *TopicWrites) isOutdated(t *cluster.Topic) bool {
	v, ok := tw.outdatedVersions[t.Name]
	if ok && t.Version > v {
		delete(tw.outdatedVersions, t.Name)
		ok = false
	}
	return ok
}

func (tw *TopicWrites) Verify(v *Violations) {
	for name, seq := range tw.rewriting {
		_, inFlight := tw.ctx.Writes.get(seq)
		v.Require(inFlight && tw.ctx.Image.Topic(name) != nil, "a topic is being written without a write, or is not in the image")
	}
	for _, name := range tw.UnfinishedTopics() {
		v.Require(tw.ctx.Image.Topic(name) != nil, "an unfinished topic is not in the image")
	}
}

// ContainsBaton reports whether an assignment names a Baton, which cannot host a replica.
func (ctx *Context) ContainsBaton(replicas []int32) bool {
	return slices.ContainsFunc(replicas, ctx.Image.IsBaton)
}

// Assignments returns the partitions of a topic as its znode has them.
func Assignments(t *cluster.Topic) []api.PartitionRead {
	out := make([]api.PartitionRead, len(t.Partitions))
	for i, p := range t.Partitions {
		out[i] = api.PartitionRead{Number: p.Number, Assignment: *p.Assignment}
	}
	return out
}

// IndexOf returns the index of a partition, -1 if there is none. parts is sorted by number.
func IndexOf(parts []api.PartitionRead, number int32) int {
	if n := int(number); n >= 0 && n < len(parts) && parts[n].Number == number {
		return n
	}
	i, ok := slices.BinarySearchFunc(parts, number, func(p api.PartitionRead, n int32) int { return cmp.Compare(p.Number, n) })
	if !ok {
		return -1
	}
	return i
}
