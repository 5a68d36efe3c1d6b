package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/partition"
	"baton/planner/internal/outbox"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ConfirmMarker checks that both a topic and its marker under /admin/delete_topics exist. If not, the result is a Conflict. It changes nothing.
type ConfirmMarker struct{ Topic string }

func (ConfirmMarker) write() {}

// DropMarker deletes a marker, if it exists. Without Known the topic must not exist, otherwise the result is a Conflict; a configuration that
// remains from the topic is deleted too. With Known the topic exists.
type DropMarker struct {
	Topic string
	Known bool
}

func (DropMarker) write() {}

// DeleteTopic deletes some of a topic's znodes: first those of partitions and their states, and after all of these, in one transaction, the topic's,
// its configuration and its marker. The Result has More while znodes remain. If the topic znode has another version, the result is a Conflict. If it
// does not exist, that is no error.
type DeleteTopic struct {
	Name    string
	Version int32
}

func (DeleteTopic) write() {}

// deletion is a topic that is marked for deletion under /admin/delete_topics. These are its steps:
//
//  1. The marker is confirmed.
//  2. The brokers are sent UpdateMetadata, so that they remove the topic from their metadata.
//  3. The live brokers are sent StopReplica, so that they delete their replicas.
//  4. When no replica remains, the znodes are deleted, the marker last.
//
// advanceDeletion derives the next step from the znodes and replicas that remain. So a deletion that another controller has started is resumed like
// any other.
type deletion struct {
	name string
	// confirmed: the marker and the topic existed at the same time. A list of markers alone may be older than the topic.
	confirmed bool
	write     uint64 // the number of the deletion's write in progress, 0 if there is none
	// markedAgain: a list of markers that was read during the write has the marker. The list may be older than the write, or the marker newer.
	markedAgain bool
	retryAt     Millis // when the deletion continues after a failed write
	// remaining are the replicas that may still have a log.
	remaining map[replica]removalState
	// id and created identify the topic that is being deleted.
	id      cluster.TopicID
	created int64
	// replicasDeletedAt is when no replica remained, 0 before.
	replicasDeletedAt Millis
	// keepUntil is the earliest time at which the topic's znodes are deleted; see keepAfterReply.
	keepUntil Millis
	// waitsFor describes what delays the deletion, such as an offline broker, empty if nothing does.
	waitsFor string
	// inLine: only its znodes are left, and it waits until those of other topics are deleted.
	inLine bool
}

type replica struct {
	id     partition.ID
	broker int32
}

// removalState is the state of a request to a broker to delete a replica.
type removalState struct {
	epoch   epoch.Broker // the broker epoch that the request was sent to, 0: none was sent
	code    int16        // the error code of the response
	retryAt Millis       // when the request is repeated after an error
}

func (td *topicDeletions) recheck(name string) {
	if len(td.deletions) > 0 {
		td.toAdvance[name] = struct{}{}
	}
}

// recheckAll queues all deletions, so that they are advanced before the step ends.
func (td *topicDeletions) recheckAll() {
	for name := range td.deletions {
		td.recheck(name)
	}
}

// removedByBroker queues the deletions that only wait until brokers have removed their topics from the metadata.
func (td *topicDeletions) removedByBroker(topics []string) {
	for _, name := range topics {
		if d := td.deletions[name]; d != nil && len(d.remaining) == 0 {
			td.recheck(name)
		}
	}
}

// setMarkers replaces the list of markers, and returns the topics that are marked or unmarked by that, sorted. If brokers have already been
// sent a deletion, it continues without its marker, as with Kafka's controller.
func (td *topicDeletions) setMarkers(names []string) (changed []string) {
	td.deleting = make(map[string]bool, len(names))
	for _, name := range names { // the list comes again after each deleted topic, so known deletions are not advanced
		td.deleting[name] = true
		if d := td.deletions[name]; d != nil {
			d.markedAgain = d.write != 0
		} else {
			td.queueDeletion(name)
			changed = append(changed, name)
		}
	}
	for name, d := range td.deletions {
		if td.deleting[name] || d.write != 0 {
			continue
		}
		if t := td.m.image.Topic(name); t == nil || !t.Deleting {
			delete(td.deletions, name)
			changed = append(changed, name)
		}
	}
	slices.Sort(changed)
	return changed
}

func (td *topicDeletions) queueDeletion(name string) {
	td.deleting[name] = true
	d := td.deletions[name]
	if d == nil {
		d = &deletion{name: name}
		td.deletions[name] = d
	}
	d.markedAgain = d.write != 0
	td.recheck(name)
}

// queued reports whether a topic is marked for deletion. Its partitions get no new leaders. Its reassignments end with it, as with Kafka's
// controller, so that the deletion does not wait until logs have been copied.
func (td *topicDeletions) queued(t *cluster.Topic) bool {
	return t.Deleting || td.deletions[t.Name] != nil && td.m.settings.DeleteTopics
}

// advanceDeletions advances the deletions for which something may have changed. It yields each topic whose deletion starts, before that continues.
func (td *topicDeletions) advanceDeletions(yield func(*cluster.Topic) bool) {
	for len(td.toAdvance) > 0 || td.callNext() {
		names := ordered.Keys(td.toAdvance)
		td.toAdvance = map[string]struct{}{} // a map that was large stays slow
		for _, name := range names {
			d, t := td.deletions[name], td.m.image.Topic(name)
			if d == nil || d.inLine {
				continue
			}
			td.timed[name] = struct{}{}
			if !td.advanceDeletion(d, t) {
				continue
			}
			t.Deleting, t.Held = true, beingDeleted
			if !yield(t) {
				return
			}
			td.startDeletion(d, t)
		}
	}
}

// callNext queues the first deletion in line if no znodes are being deleted, and reports whether it has done so.
func (td *topicDeletions) callNext() bool {
	for td.cleaning == nil && len(td.line) > 0 {
		d := td.line[0]
		td.line[0], td.line, d.inLine = nil, td.line[1:], false
		if td.deletions[d.name] == d {
			td.recheck(d.name)
			return true
		}
	}
	return false
}

// advanceDeletion takes the next step of a deletion, if it can be taken now. It reports whether that is to start it.
func (td *topicDeletions) advanceDeletion(d *deletion, t *cluster.Topic) (start bool) {
	switch {
	case d.write != 0 || d.retryAt > td.m.now:
	case td.m.badTopics[d.name] != "":
		// The replicas are unknown, or may have changed.
		td.waitFor(d, "its znode is unreadable")
	case t == nil:
		td.dropMarker(d, false)
	case t.Deleting:
		td.removeReplicas(d, t)
	case !td.m.settings.DeleteTopics:
		td.m.note(topicNote(d.name, "topic %s is not deleted: delete.topic.enable is false", d.name))
		td.dropMarker(d, true)
	case td.m.topicWrites.writing(d.name):
		// This may start a reassignment. The deletion is checked again after the write.
	case !d.confirmed:
		td.confirmMarker(d)
	default:
		return true
	}
	return false
}

func topicNote(topic, format string, args ...any) Note {
	return Note{Kind: NoteTopic, Broker: -1, Partition: partition.ID{Topic: topic, Number: -1}, Text: fmt.Sprintf(format, args...)}
}

// waitFor sets the reason why a deletion waits, and notes it if it is a new one.
func (td *topicDeletions) waitFor(d *deletion, why string) {
	if d.waitsFor != why && why != "" {
		td.m.note(topicNote(d.name, "deletion of topic %s waits: %s", d.name, why))
	}
	d.waitsFor = why
}

// forWrite starts a write of a deletion. It calls then with the result, unless the deletion has ended or was replaced in the meantime.
func (td *topicDeletions) forWrite(d *deletion, body WriteBody, then func(Result)) {
	d.write = td.m.write(body, func(r Result) {
		d.write = 0
		if td.cleaning == d {
			td.cleaning = nil
		}
		if td.deletions[d.name] != d {
			return
		}
		if r.Outcome != Applied {
			d.retryAt = td.m.now + td.m.settings.RetryAfter
		}
		then(r)
		td.recheck(d.name)
	})
}

// dropMarker deletes a marker that has no effect: the topic does not exist or, if known is set, delete.topic.enable is false.
func (td *topicDeletions) dropMarker(d *deletion, known bool) {
	td.forWrite(d, DropMarker{Topic: d.name, Known: known}, func(r Result) {
		if r.Outcome == Applied { // otherwise the topic exists, and a TopicsChanged event follows
			delete(td.deletions, d.name)
			delete(td.deleting, d.name)
			if d.markedAgain {
				td.queueDeletion(d.name)
			}
			td.change = deletionChange{topic: d.name} // a topic of that name may have been read during the write
		}
	})
}

func (td *topicDeletions) confirmMarker(d *deletion) {
	td.forWrite(d, ConfirmMarker{Topic: d.name}, func(r Result) {
		switch r.Outcome {
		case Applied:
			d.confirmed, d.retryAt = true, 0
		case Conflict: // the marker or the topic was deleted; an event follows, after which a marker without a topic is deleted
			delete(td.deletions, d.name)
			td.markerRemoved(d.name)
			td.change = deletionChange{topic: d.name}
		case Failed:
			td.m.writeFailed(d.name, "cannot confirm the deletion marker of topic "+d.name, r)
		}
	})
}

// startDeletion lists the replicas to delete.
func (td *topicDeletions) startDeletion(d *deletion, t *cluster.Topic) {
	d.waitsFor, d.remaining = "", map[replica]removalState{}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		id := partition.ID{Topic: t.Name, Number: p.Number}
		for _, b := range p.Assignment.Replicas {
			if !td.m.image.IsBaton(b) {
				d.remaining[replica{id, b}] = removalState{}
			}
		}
	}
	td.m.note(topicNote(t.Name, "topic %s is being deleted: %d replicas", t.Name, len(d.remaining)))
	td.recheck(d.name)
}

// removeReplicas sends StopReplica to the live brokers that have not been sent it yet, and deletes the znodes when no replica remains. Offline
// brokers keep their logs until they are online again. The deletion waits for that, unless they are forgotten.
func (td *topicDeletions) removeReplicas(d *deletion, t *cluster.Topic) {
	offline := map[int32]bool{}
	forgotten, refused, first := 0, 0, ""
	for i := range t.Partitions {
		id := partition.ID{Topic: t.Name, Number: t.Partitions[i].Number}
		for _, b := range t.Partitions[i].Assignment.Replicas {
			r := replica{id, b}
			asked, open := d.remaining[r]
			online := td.m.outbox.Registered(b)
			switch {
			case !open:
			case !online && td.m.brokerHistory.neverHosted(&t.Partitions[i], b):
				delete(d.remaining, r)
			case td.m.image.Forgotten(b): // it is still asked if it returns before the znodes are deleted
				forgotten++
			case !online:
				offline[b] = true
			case asked.epoch != td.m.image.Broker(b).Epoch || asked.code != 0 && asked.retryAt <= td.m.now:
				td.requestRemoval(d, r, td.m.image.Broker(b).Epoch)
			case asked.code != 0:
				refused++
				if refused == 1 {
					first = fmt.Sprintf("broker %d with %s for %v", b, kerr.TypedErrorForCode(asked.code).Message, id)
				}
			}
		}
	}
	var why []string
	if len(offline) > 0 {
		why = append(why, fmt.Sprintf("brokers %v are offline", ordered.Keys(offline)))
	}
	if refused > 0 {
		why = append(why, fmt.Sprintf("brokers failed to delete %d replicas, first: %s", refused, first))
	}
	td.waitFor(d, strings.Join(why, "; "))
	if len(d.remaining) > forgotten {
		if refused == 0 {
			delete(td.timed, d.name) // it waits for brokers to answer or to register
		}
		return
	}
	if d.replicasDeletedAt == 0 {
		d.replicasDeletedAt = td.m.now
	}
	// Without the znodes, another controller does not know that brokers still have to be sent the deletion. A broker that does not respond delays
	// it for at most ToldWait.
	if td.m.outbox.DeletionDelivered(t) || td.m.now-d.replicasDeletedAt >= td.m.settings.ToldWait {
		td.deleteZnodes(d, t)
	}
}

// deletionRequest is the tag of a request to delete a replica.
type deletionRequest struct {
	deletion *deletion
	epoch    epoch.Broker
}

func (td *topicDeletions) requestRemoval(d *deletion, r replica, e epoch.Broker) {
	d.remaining[r] = removalState{epoch: e}
	td.m.outbox.DeleteReplica(r.broker, r.id, epoch.LeaderDuringDelete, deletionRequest{d, e})
}

// replicaDeleted handles the broker's answer, unless the deletion has ended or the broker was asked again.
func (td *topicDeletions) replicaDeleted(req deletionRequest, r replica, code int16) {
	d := req.deletion
	if td.deletions[d.name] != d || d.remaining[r].epoch != req.epoch {
		return
	}
	if code == 0 {
		delete(d.remaining, r)
	} else {
		d.remaining[r] = removalState{epoch: req.epoch, code: code, retryAt: td.m.now + outbox.RemovalRetry}
	}
	td.recheck(d.name)
}

// keepAfterReply is how long the znodes of a topic stay after the DeleteTopics response. Kafka's controller takes about that long to delete logs, and
// programs rely on it: tools that write partitions into ZooKeeper themselves, some of Kafka's among them, fail if the topic znode disappears during
// their write.
const keepAfterReply Millis = 100

// deleteZnodes deletes the znodes of one topic at a time, in several writes. So the writes after the failure of a broker do not wait for the
// deletion of ten thousand partitions.
func (td *topicDeletions) deleteZnodes(d *deletion, t *cluster.Topic) {
	if td.cleaning != nil {
		d.inLine, td.line = true, append(td.line, d)
		delete(td.timed, d.name)
		return
	}
	if td.m.topicWrites.writing(t.Name) || td.m.now < d.keepUntil {
		return
	}
	for i := range t.Partitions {
		if td.m.scheduler.changeOf(&t.Partitions[i]) != nil {
			return // the deletion is checked again after the write
		}
	}
	td.cleaning, d.id, d.created = d, t.ID, t.Created
	td.forWrite(d, DeleteTopic{Name: d.name, Version: t.Version}, func(r Result) {
		switch {
		case r.Outcome == Applied && r.More:
			// forWrite queues the deletion again, for the next write.
		case r.Outcome == Applied:
			td.deletionDone(d)
		default:
			td.m.writeFailed(d.name, "cannot delete the znodes of topic "+d.name, r)
		}
	})
}

// deletedTopic is a topic that was deleted recently.
type deletedTopic struct {
	id      cluster.TopicID
	created int64
	until   Millis
}

// recentlyDeletedFor is the maximum time after which an event can still contain a topic that was read before its deletion.
const recentlyDeletedFor Millis = 60_000

// wasDeleted reports whether a topic was read before its deletion. If it got into the image, brokers would create its logs again.
func (td *topicDeletions) wasDeleted(t TopicRead) bool {
	g, ok := td.recentlyDeleted[t.Name]
	return ok && (!t.ID.IsZero() && t.ID == g.id || t.Created != 0 && t.Created <= g.created)
}

func (td *topicDeletions) forgetRecentlyDeleted() {
	for name, g := range td.recentlyDeleted {
		if g.until <= td.m.now {
			delete(td.recentlyDeleted, name)
		}
	}
}

func (td *topicDeletions) deletionDone(d *deletion) {
	td.recentlyDeleted[d.name] = deletedTopic{d.id, d.created, td.m.now + recentlyDeletedFor}
	delete(td.deletions, d.name)
	delete(td.deleting, d.name)
	td.change = deletionChange{topic: d.name, done: true}
}

// deleteOrphans queues the deletion of the remaining replicas of a topic whose znode an operator has deleted during the topic's deletion.
func (td *topicDeletions) deleteOrphans(name string) {
	d := td.deletions[name]
	if d == nil {
		return
	}
	open := make([]replica, 0, len(d.remaining))
	for r := range d.remaining {
		open = append(open, r)
	}
	slices.SortFunc(open, func(a, b replica) int {
		return cmp.Or(partition.Compare(a.id, b.id), cmp.Compare(a.broker, b.broker))
	})
	for _, r := range open {
		td.m.outbox.DeleteOrphan(r.broker, r.id)
	}
}

// topicZnodeRemoved handles a topic znode that was deleted, or replaced by another topic's. If the deletion has not done that itself, it ends, and a
// marker belongs to the new topic.
func (td *topicDeletions) topicZnodeRemoved(name string) {
	d := td.deletions[name]
	if d != nil && td.cleaning == d { // the result of the write follows
		d.confirmed = false
		return
	}
	delete(td.deletions, name)
	if td.deleting[name] {
		td.queueDeletion(name)
	}
}

// updateDeleting handles a change of a topic's znode while the topic is being deleted. Partitions that were added in the meantime are removed
// again, as Kafka's controller does. Other changes have no effect.
func (td *topicDeletions) updateDeleting(old *cluster.Topic, t TopicRead) {
	if t.Version <= old.Version {
		return
	}
	old.Version = t.Version
	added := slices.ContainsFunc(t.Partitions, func(p PartitionRead) bool { return old.Partition(p.Number) == nil })
	if added && !td.m.topicWrites.writing(t.Name) && td.cleaning != td.deletions[t.Name] {
		td.m.note(topicNote(t.Name, "topic %s is being deleted: the partitions that were added to it are removed", t.Name))
		td.m.topicWrites.rewrite(old, assignments(old), old.Wanted, func(Result) {})
	}
	td.recheck(t.Name)
}

// countDeletions sets the values of Kafka's metrics about deletions, and describes each deletion for status.
func (td *topicDeletions) countDeletions(st *Stats) {
	for _, name := range ordered.Keys(td.deletions) {
		d, t := td.deletions[name], td.m.image.Topic(name)
		if t == nil && td.m.badTopics[name] == "" {
			continue // a marker without a topic
		}
		st.TopicsToDelete++
		text := name + ": marked for deletion"
		if t != nil && t.Deleting {
			text = fmt.Sprintf("%s: being deleted, %d replicas left", name, len(d.remaining))
			st.ReplicasToDelete += len(d.remaining)
		} else if t != nil {
			for i := range t.Partitions {
				st.ReplicasToDelete += len(t.Partitions[i].Assignment.Replicas)
			}
		}
		if d.waitsFor != "" {
			st.TopicsIneligible++
			text += ", waits: " + d.waitsFor
		}
		unanswered := map[int32]bool{}
		for r, asked := range d.remaining {
			if !td.m.outbox.Registered(r.broker) || asked.code != 0 {
				st.ReplicasIneligible++
			} else {
				unanswered[r.broker] = true
			}
		}
		if len(unanswered) > 0 {
			text += fmt.Sprintf(", no response yet from brokers %v", ordered.Keys(unanswered))
		}
		st.Deleting, st.Deletions = append(st.Deleting, text), append(st.Deletions, d.progress(t))
	}
}
