package deletion

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/outbox"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// deletion is a topic that is marked for deletion under /admin/delete_topics. These are its steps:
//
//  1. The marker is confirmed.
//  2. The brokers are sent UpdateMetadata, so that they remove the topic from their metadata.
//  3. The live brokers are sent StopReplica, so that they delete their replicas.
//  4. When no replica remains but those in failed directories, what brokers have yet to do is stored (kernel/history_deletions.go).
//  5. The znodes are deleted, the marker last.
//
// advanceDeletion derives the next step from the znodes and replicas that remain. So a deletion that another controller has started is
// resumed like any other.
type deletion struct {
	name string
	// confirmed: the marker and the topic existed at the same time. A list of markers alone may be older than the topic.
	confirmed bool
	write     uint64 // the number of the deletion's write in progress, 0 if there is none
	// markedAgain: a list of markers that was read during the write has the marker. The list may be older than the write, or the marker newer.
	markedAgain bool
	retryAt     api.Millis // when the deletion continues after a failed write
	// remaining are the replicas that may still have a log.
	remaining map[Replica]removalState
	// id and created identify the topic that is being deleted.
	id      cluster.TopicID
	created int64
	// replicasDeletedAt is when no replica remained, 0 before.
	replicasDeletedAt api.Millis
	orders            ordersState
	// keepUntil is the earliest time at which the topic's znodes are deleted; see keepAfterReply.
	keepUntil api.Millis
	// waitsFor describes what delays the deletion, such as an offline broker, empty if nothing does.
	waitsFor string
	// inLine: only its znodes are left, and it waits until those of other topics are deleted.
	inLine bool
	// unasked is how many of its partitions, the last ones, are left for askSome.
	unasked int
	// unanswered is at most the number of requests for the deletion of replicas whose answers are still to come.
	unanswered int
	// midway: some of its znodes are deleted, and no broker has changed since, so its partitions need not be looked at again.
	midway bool
	// turn is its part of TopicDeletions.cleaning while its znodes are being deleted, and 0 otherwise.
	turn int
}

// ordersState says whether ZooKeeper has what brokers have yet to do for a deletion.
type ordersState int

const (
	unstored ordersState = iota // also if there is nothing to store
	storing                     // the topic's znodes have to stay until the write has ended
	stored
)

// Replica is a partition on one broker.
type Replica struct {
	ID     partition.ID
	Broker int32
}

// removalState is the state of a request to a broker to delete a replica.
type removalState struct {
	epoch   epoch.Broker // the broker epoch that the request was sent to, 0: none was sent
	code    int16        // the error code of the response
	retryAt api.Millis   // when the request is repeated after an error
}

// Recheck has the deletion of a topic advanced before the step ends, or in a later one if there are many.
func (td *TopicDeletions) Recheck(name string) {
	if len(td.deletions) > 0 {
		td.toAdvance[name] = struct{}{}
	}
}

// RecheckAll queues all deletions, as Recheck does.
func (td *TopicDeletions) RecheckAll() {
	for name, d := range td.deletions {
		d.midway = false
		td.Recheck(name)
	}
}

// Marked returns the topics that have a marker, sorted.
func (td *TopicDeletions) Marked() []string { return ordered.Keys(td.deletions) }

// RemovedByBroker queues the deletions that only wait until brokers have removed their topics from the metadata.
func (td *TopicDeletions) RemovedByBroker(topics []string) {
	for _, name := range topics {
		if d := td.deletions[name]; d != nil && len(d.remaining) == 0 {
			td.Recheck(name)
		}
	}
}

// SetMarkers replaces the list of markers, and returns the topics that gain or lose their marker, sorted. If brokers have already been
// sent a deletion, it continues without its marker, as with Kafka's controller.
func (td *TopicDeletions) SetMarkers(names []string) (changed []string) {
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
		if t := td.env.Image.Topic(name); t == nil || !t.Deleting {
			delete(td.deletions, name)
			changed = append(changed, name)
		}
	}
	slices.Sort(changed)
	return changed
}

// queueDeletion notes that a topic has a marker, and has its deletion advanced.
func (td *TopicDeletions) queueDeletion(name string) {
	td.deleting[name] = true
	d := td.deletions[name]
	if d == nil {
		d = &deletion{name: name}
		td.deletions[name] = d
	}
	d.markedAgain = d.write != 0
	td.Recheck(name)
}

// Queued reports whether a topic is marked for deletion. Its partitions get no new leaders. Its reassignments end with it, as with Kafka's
// controller, so that the deletion does not wait until logs have been copied.
func (td *TopicDeletions) Queued(t *cluster.Topic) bool {
	return t.Deleting || td.deletions[t.Name] != nil && td.env.Settings.DeleteTopics
}

// AdvanceDeletions advances the deletions for which something may have changed. It yields each topic whose deletion starts, before that
// continues. The caller ends all other work on the topic there, so the yield has to precede startDeletion. The names are sorted, so that
// equal events give equal plans. What one step has left is continued only by steps that have nothing else to do.
func (td *TopicDeletions) AdvanceDeletions(yield func(*cluster.Topic) bool) {
	room := td.env.PartitionsOfStep()
	if _, continues := td.env.Event.(api.Continue); len(td.advancing) > 0 && !continues {
		room = 0
	}
	for td.nextToAdvance() {
		if room <= 0 {
			td.env.Plan.Again = true
			return
		}
		name := td.advancing[0]
		td.advancing = td.advancing[1:]
		d, t := td.deletions[name], td.env.Image.Topic(name)
		if d == nil || d.inLine {
			continue
		}
		if room--; t != nil && d.write == 0 && !d.midway {
			room -= len(t.Partitions)
		}
		td.timed[name] = struct{}{}
		if !td.advanceDeletion(d, t) {
			continue
		}
		t.Deleting, t.Held = true, BeingDeleted
		if !yield(t) {
			return
		}
		td.startDeletion(d, t)
	}
}

// nextToAdvance reports whether advancing has a name, after it has filled it if necessary.
func (td *TopicDeletions) nextToAdvance() bool {
	if len(td.advancing) == 0 && (len(td.toAdvance) > 0 || td.callNext()) {
		td.advancing, td.toAdvance = ordered.Keys(td.toAdvance), map[string]struct{}{} // a map that was large stays slow
	}
	return len(td.advancing) > 0
}

// callNext queues the first deletion in line if there is room for its znodes, and reports whether it has done so.
func (td *TopicDeletions) callNext() bool {
	for td.cleaning < cleanAtOnce && len(td.line) > 0 {
		d := td.line[0]
		td.line[0], td.line, d.inLine = nil, td.line[1:], false
		if td.deletions[d.name] == d {
			td.Recheck(d.name)
			return true
		}
	}
	return false
}

// advanceDeletion takes the next step of a deletion, if it can be taken now. It reports true if the caller has to start the deletion, which
// cannot be undone. So each reason not to delete precedes that, and none of them but an unreadable znode stops a deletion that has started.
// t is nil if the image lacks the topic.
func (td *TopicDeletions) advanceDeletion(d *deletion, t *cluster.Topic) (start bool) {
	switch {
	case d.write != 0 || d.retryAt > td.env.Now:
	case td.env.BadTopics[d.name] != "":
		// The replicas are unknown, or may have changed.
		td.waitFor(d, "its znode is unreadable")
	case t == nil:
		td.dropMarker(d, false)
	case t.Deleting && d.midway:
		td.deleteZnodes(d, t)
	case t.Deleting && d.unasked > 0:
		td.askSome(d, t)
	case t.Deleting:
		td.removeReplicas(d, t)
	case td.env.BrokerSettings.Incomplete():
		td.waitFor(d, "brokers have not reported their settings yet")
	case !td.env.Settings.DeleteTopics:
		td.env.Note(kernel.TopicNote(d.name, "topic %s is not deleted: delete.topic.enable is false", d.name))
		td.dropMarker(d, true)
	case td.env.UnknownLogs.ForbidDeletion(d.name):
		td.waitFor(d, "ZooKeeper was restored, and its logs may belong to another topic of this name")
	case td.env.TopicWrites.Writing(d.name):
		// This may start a reassignment. The deletion is checked again after the write.
	case !d.confirmed:
		td.confirmMarker(d)
	default:
		return true
	}
	return false
}

// waitFor sets the reason why a deletion waits, and notes it if it is a new one.
func (td *TopicDeletions) waitFor(d *deletion, why string) {
	if d.waitsFor != why && why != "" {
		td.env.Note(kernel.TopicNote(d.name, "deletion of topic %s waits: %s", d.name, why))
	}
	d.waitsFor = why
}

// forWrite starts a write of a deletion. It calls then with the result, unless the deletion has ended or was replaced in the meantime.
func (td *TopicDeletions) forWrite(d *deletion, body api.WriteBody, then func(api.Result)) {
	d.write = td.env.Write(body, func(r api.Result) {
		td.cleaning -= d.turn
		d.write, d.turn = 0, 0
		if td.deletions[d.name] != d {
			return
		}
		if r.Outcome != api.Applied {
			d.retryAt = td.env.Now + td.env.Settings.RetryAfter
		}
		then(r)
		td.Recheck(d.name)
	})
}

// dropMarker deletes a marker that has no effect: the topic does not exist or, if topicExists is set, delete.topic.enable is false.
func (td *TopicDeletions) dropMarker(d *deletion, topicExists bool) {
	td.forWrite(d, api.DropMarker{Topic: d.name, Known: topicExists}, func(r api.Result) {
		if r.Outcome == api.Applied { // otherwise the topic exists, and a TopicsChanged event follows
			delete(td.deletions, d.name)
			delete(td.deleting, d.name)
			if d.markedAgain {
				td.queueDeletion(d.name)
			}
			td.change = Change{Topic: d.name} // a topic of that name may have been read during the write
		}
	})
}

// Cancel deletes the marker of a deletion that has not started, unless a write is in flight.
func (td *TopicDeletions) Cancel(name string) {
	if d := td.deletions[name]; d.write == 0 {
		td.dropMarker(d, true)
	}
}

// confirmMarker has ZooKeeper confirm that the marker and the topic exist at the same time. Without that, an old list of markers could
// delete a new topic of the same name.
func (td *TopicDeletions) confirmMarker(d *deletion) {
	td.forWrite(d, api.ConfirmMarker{Topic: d.name}, func(r api.Result) {
		switch r.Outcome {
		case api.Applied:
			d.confirmed, d.retryAt = true, 0
		case api.Conflict: // the marker or the topic was deleted; an event follows, after which a marker without a topic is deleted
			delete(td.deletions, d.name)
			if d.markedAgain {
				td.queueDeletion(d.name)
				return
			}
			td.markerRemoved(d.name)
			td.change = Change{Topic: d.name}
		case api.Failed:
			td.env.WriteFailed(d.name, "cannot confirm the deletion marker of topic "+d.name, r)
		}
	})
}

// startDeletion lists the replicas that have to be deleted before the topic's znodes. Those assigned to a Baton are left out, because it
// has no logs, and would never answer. The next advanceDeletion sends the requests.
func (td *TopicDeletions) startDeletion(d *deletion, t *cluster.Topic) {
	d.waitsFor, d.remaining = "", make(map[Replica]removalState, 3*len(t.Partitions))
	for i := range t.Partitions {
		p := &t.Partitions[i]
		id := partition.ID{Topic: t.Name, Number: p.Number}
		for _, b := range p.Assignment.Replicas {
			if !td.env.Image.IsBaton(b) {
				d.remaining[Replica{id, b}] = removalState{}
			}
		}
	}
	if len(t.Partitions) > td.env.PartitionsOfStep() {
		d.unasked = len(t.Partitions)
	}
	td.env.Note(kernel.TopicNote(t.Name, "topic %s is being deleted: %d replicas", t.Name, len(d.remaining)))
	td.Recheck(d.name)
}

// askSome makes the first requests for a part of a large topic, which would be too long a step for removeReplicas.
func (td *TopicDeletions) askSome(d *deletion, t *cluster.Topic) {
	rest := t.Partitions[max(0, len(t.Partitions)-d.unasked):]
	part := rest[:min(len(rest), td.env.PartitionsOfStep())]
	for i := range part {
		for _, b := range part[i].Assignment.Replicas {
			r := Replica{partition.ID{Topic: t.Name, Number: part[i].Number}, b}
			if asked, open := d.remaining[r]; open && td.needsRequest(b, asked) {
				td.requestRemoval(d, r, td.env.Image.Broker(b).Epoch)
			}
		}
	}
	d.unasked = len(rest) - len(part)
	td.Recheck(d.name)
}

// needsRequest reports whether a broker has to be sent StopReplica now for a replica that it has not deleted: it has not been asked under
// this registration, or the pause after an error has ended.
func (td *TopicDeletions) needsRequest(broker int32, asked removalState) bool {
	return td.env.Outbox.Registered(broker) && !td.env.Image.Forgotten(broker) &&
		(asked.epoch != td.env.Image.Broker(broker).Epoch || asked.code != 0 && asked.retryAt <= td.env.Now)
}

// removeReplicas sends StopReplica to the live brokers that have not been sent it yet, and deletes the znodes when no replica remains.
// Offline brokers keep their logs until they are online again. The deletion waits for that, unless they are forgotten.
func (td *TopicDeletions) removeReplicas(d *deletion, t *cluster.Topic) {
	offline := map[int32]bool{}
	forgotten, refused, first := 0, 0, ""
	d.unanswered = 0
	for i := range t.Partitions {
		id := partition.ID{Topic: t.Name, Number: t.Partitions[i].Number}
		for _, b := range t.Partitions[i].Assignment.Replicas {
			r := Replica{id, b}
			asked, open := d.remaining[r]
			online := td.env.Outbox.Registered(b)
			switch {
			case !open:
			case !online && td.env.BrokerHistory.NeverHosted(&t.Partitions[i], b):
				delete(d.remaining, r)
				// A deletion that has been interrupted has removed the state, and may have left an order for a failed directory.
				if td.env.BrokerHistory.IsAssumption(&t.Partitions[i]) || td.env.Outbox.MayHaveOrphan(b, id) {
					td.env.Outbox.DeleteOrphan(b, id)
				}
			case td.env.Image.Forgotten(b): // it is still asked if it returns before the znodes are deleted
				forgotten++
			case !online:
				offline[b] = true
			case td.needsRequest(b, asked):
				td.requestRemoval(d, r, td.env.Image.Broker(b).Epoch)
				d.unanswered++
			case asked.code == 0:
				d.unanswered++
			default:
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
	td.finishDeletion(d, t)
}

// finishDeletion deletes the znodes of a topic whose replicas are no longer awaited. The znodes are the only record of the deletion, so the
// brokers first have to remove the topic from their metadata, and ZooKeeper has to have what they have yet to do.
func (td *TopicDeletions) finishDeletion(d *deletion, t *cluster.Topic) {
	if d.replicasDeletedAt == 0 {
		d.replicasDeletedAt = td.env.Now
	}
	// Without the znodes, Kafka's controller does not know that brokers still have to be sent the deletion. A broker that does not respond
	// delays it for at most ToldWait.
	if !td.env.Outbox.DeletionDelivered(t) && td.env.Now-d.replicasDeletedAt < td.env.Settings.ToldWait {
		return
	}
	whenStored := func() {
		d.orders = stored
		td.Recheck(d.name)
	}
	if d.orders == unstored && td.env.BrokerHistory.StoreDeletion(t, whenStored) {
		d.orders = storing
	}
	if d.orders != storing {
		td.deleteZnodes(d, t)
	}
}

// DeletionRequest is the tag of a request to delete a replica.
type DeletionRequest struct {
	deletion *deletion
	epoch    epoch.Broker
}

func (td *TopicDeletions) requestRemoval(d *deletion, r Replica, e epoch.Broker) {
	d.remaining[r] = removalState{epoch: e}
	td.env.Outbox.DeleteReplica(r.Broker, r.ID, epoch.LeaderDuringDelete, DeletionRequest{d, e})
}

// ReplicaDeleted handles a broker's answer to the deletion of a replica, unless the topic's deletion has ended or the broker was asked
// again. An answer counts only for the registration that was asked last. After an error the replica stays open, and is asked for again
// after a pause.
func (td *TopicDeletions) ReplicaDeleted(req DeletionRequest, r Replica, code int16) {
	d := req.deletion
	if td.deletions[d.name] != d || d.remaining[r].epoch != req.epoch {
		return
	}
	if code == 0 || code == kerr.KafkaStorageError.Code { // the outbox keeps the order until the disk works again
		delete(d.remaining, r)
		if d.unanswered--; d.unanswered > 0 { // each look at a large topic goes through all its replicas
			return
		}
	} else {
		d.remaining[r] = removalState{epoch: req.epoch, code: code, retryAt: td.env.Now + outbox.RemovalRetry}
	}
	td.Recheck(d.name)
}

// keepAfterReply is how long the znodes of a topic stay after the DeleteTopics response. Kafka's controller takes about that long to delete
// logs, and programs rely on it: tools that write partitions into ZooKeeper themselves, some of Kafka's among them, fail if the topic znode
// disappears during their write.
const keepAfterReply api.Millis = 100

// A topic joins those whose znodes are being deleted while these have less than cleanAtOnce partitions. Each topic counts as ofTopic more.
const cleanAtOnce, ofTopic = 250, 2

// deleteZnodes deletes the znodes of a few small topics or a large one at a time, in several writes. So the writes after the failure of a
// broker do not wait for the deletion of ten thousand partitions.
func (td *TopicDeletions) deleteZnodes(d *deletion, t *cluster.Topic) {
	if td.cleaning >= cleanAtOnce {
		d.inLine, td.line = true, append(td.line, d)
		delete(td.timed, d.name)
		return
	}
	if td.env.TopicWrites.Writing(t.Name) || td.env.Now < d.keepUntil {
		return
	}
	for i := 0; i < len(t.Partitions) && !d.midway; i++ {
		if td.env.Scheduler.ChangeOf(&t.Partitions[i]) != nil {
			return // the deletion is checked again after the write
		}
	}
	d.turn, d.midway, d.id, d.created = len(t.Partitions)+ofTopic, true, t.ID, t.Created
	td.cleaning += d.turn
	td.forWrite(d, api.DeleteTopic{Name: d.name, Version: t.Version, Partitions: len(t.Partitions)}, func(r api.Result) {
		d.midway = d.midway && r.Outcome == api.Applied
		switch {
		case r.Outcome == api.Applied && r.More:
			// forWrite queues the deletion again, for the next write.
		case r.Outcome == api.Applied:
			td.deletionDone(d)
		default:
			td.env.WriteFailed(d.name, "cannot delete the znodes of topic "+d.name, r)
		}
	})
}

// deletedTopic is a topic that was deleted recently.
type deletedTopic struct {
	id      cluster.TopicID
	created int64
	until   api.Millis
}

// recentlyDeletedFor is the maximum time after which an event can still contain a topic that was read before its deletion.
const recentlyDeletedFor api.Millis = 60_000

// WasDeleted reports whether a topic was read before its deletion. If it got into the image, brokers would create its logs again.
func (td *TopicDeletions) WasDeleted(t api.TopicRead) bool {
	g, ok := td.recentlyDeleted[t.Name]
	return ok && (!t.ID.IsZero() && t.ID == g.id || t.Created != 0 && t.Created <= g.created)
}

func (td *TopicDeletions) forgetRecentlyDeleted() {
	for name, g := range td.recentlyDeleted {
		if g.until <= td.env.Now {
			delete(td.recentlyDeleted, name)
		}
	}
}

// deletionDone ends a deletion whose znodes are deleted. The topic is remembered for a while, so that an older read cannot bring it back.
func (td *TopicDeletions) deletionDone(d *deletion) {
	td.recentlyDeleted[d.name] = deletedTopic{d.id, d.created, td.env.Now + recentlyDeletedFor}
	delete(td.deletions, d.name)
	delete(td.deleting, d.name)
	if d.markedAgain && !d.confirmed { // the znode's removal was seen before this result, so the marker may be that of a later topic
		td.queueDeletion(d.name)
	}
	td.change = Change{Topic: d.name, Done: true}
}

// DeleteOrphans queues the deletion of the remaining replicas of a topic whose znode an operator has deleted during the topic's deletion.
// Without the znode no deletion is left that would ask for them, and their logs would stay for ever.
func (td *TopicDeletions) DeleteOrphans(name string) {
	d := td.deletions[name]
	if d == nil {
		return
	}
	open := make([]Replica, 0, len(d.remaining))
	for r := range d.remaining {
		open = append(open, r)
	}
	slices.SortFunc(open, func(a, b Replica) int {
		return cmp.Or(partition.Compare(a.ID, b.ID), cmp.Compare(a.Broker, b.Broker))
	})
	for _, r := range open {
		td.env.Outbox.DeleteOrphan(r.Broker, r.ID)
	}
}

// topicZnodeRemoved handles a topic znode that was deleted, or replaced by another topic's. If the deletion has not done that itself, it
// ends, and a marker belongs to the new topic.
func (td *TopicDeletions) topicZnodeRemoved(name string) {
	d := td.deletions[name]
	if d != nil && d.turn > 0 { // the result of the write follows
		d.confirmed, d.midway = false, false
		return
	}
	delete(td.deletions, name)
	if td.deleting[name] {
		td.queueDeletion(name)
	}
}

// UpdateDeleting handles a change of a topic's znode while the topic is being deleted. Partitions that were added in the meantime are
// removed again, as Kafka's controller does. Other changes have no effect.
func (td *TopicDeletions) UpdateDeleting(old *cluster.Topic, t api.TopicRead) {
	if t.Version <= old.Version {
		return
	}
	old.Version = t.Version
	added := slices.ContainsFunc(t.Partitions, func(p api.PartitionRead) bool { return old.Partition(p.Number) == nil })
	if added && !td.env.TopicWrites.Writing(t.Name) && (td.deletions[t.Name] == nil || td.deletions[t.Name].turn == 0) {
		td.env.Note(kernel.TopicNote(t.Name, "topic %s is being deleted: the partitions that were added to it are removed", t.Name))
		td.env.TopicWrites.Rewrite(old, kernel.Assignments(old), old.Wanted, func(api.Result) {})
	}
	td.Recheck(t.Name)
}

// CountDeletions sets the values of Kafka's metrics about deletions, and describes each deletion for status. A topic is ineligible while
// anything delays its deletion, and a replica while its broker is offline or has failed to delete it. It changes no deletion.
func (td *TopicDeletions) CountDeletions(st *api.Stats) {
	for _, name := range ordered.Keys(td.deletions) {
		d, t := td.deletions[name], td.env.Image.Topic(name)
		if t == nil && td.env.BadTopics[name] == "" {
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
			if !td.env.Outbox.Registered(r.Broker) || asked.code != 0 {
				st.ReplicasIneligible++
			} else {
				unanswered[r.Broker] = true
			}
		}
		if len(unanswered) > 0 {
			text += fmt.Sprintf(", no response yet from brokers %v", ordered.Keys(unanswered))
		}
		st.Deleting, st.Deletions = append(st.Deleting, text), append(st.Deletions, d.progress(t))
	}
}
