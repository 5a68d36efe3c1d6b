package topics

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/partition"
)

// PartitionEpoch converts the version of a state znode.
func PartitionEpoch(version int32) epoch.Partition { return epoch.Partition(version) }

// ignoreDuplicateID ignores a topic that has the id of another one, as after copying a znode. Leaders name partitions by topic id, so their
// requests would change the ISRs of the other topic. The topic counts as one that cannot be parsed, until one of the two is repaired or
// deleted.
func (tz *TopicZnodes) ignoreDuplicateID(t api.TopicRead, other *cluster.Topic) {
	tz.duplicateIDs[t.Name] = t
	tz.env.SetBadTopic(t.Name, "duplicate topic id: topic "+other.Name+" has it too")
}

// AddIgnored adds a topic that was ignored because of its id. The other topic with that id was deleted. If the partitions have states in
// ZooKeeper, creating the first ones finds them.
func (tz *TopicZnodes) AddIgnored(id cluster.TopicID) {
	for _, name := range ordered.Keys(tz.duplicateIDs) {
		if t := tz.duplicateIDs[name]; t.ID == id {
			tz.ApplyTopicZnode(t, nil)
			return // other topics with the same id wait for this one
		}
	}
}

// ApplyTopicZnode updates the image with one topic znode. If the znode cannot be parsed, the image keeps its last content. states has the
// states that were read with it, and may be nil. Reads can be late or repeated, so a version that is not newer changes no assignment. A
// topic never loses its id or a partition by a foreign write: the image keeps them, and the znode is completed later.
func (tz *TopicZnodes) ApplyTopicZnode(t api.TopicRead, states *stateIndex) {
	delete(tz.duplicateIDs, t.Name)
	tz.env.Jobs.TopicChanged(t.Name)
	if t.Bad != "" {
		tz.env.SetBadTopic(t.Name, t.Bad)
		return
	}
	// First settle which topic this is: the one in the image, a new one of its name, or a removed one that continues.
	old := tz.env.Image.Topic(t.Name)
	adopted := tz.env.AdoptionChangesID(t)
	if old != nil && !adopted && replaces(t, old) {
		tz.env.ForgetTopic(t.Name) // the topic was deleted and created again between two reads
		old = nil
	}
	if old == nil && tz.env.TopicDeletions.WasDeleted(t) {
		return // the read is older than the deletion
	}
	found, removed := t, tz.env.RemovedTopics.Of(t.Name)
	if removed != nil && tz.env.RemovedTopics.continuedElsewhere(t, removed, states) {
		tz.env.RemovedTopics.forget(t.Name)
		tz.env.saveRemoved(api.RemovedTopic{Name: t.Name})
		removed = nil
	}
	// Then make t what the znode should contain; found stays what it does contain. Only an adoption or a rejection allows another id.
	otherID := old != nil && !t.ID.IsZero() && t.ID != old.ID && (adopted || tz.env.TopicIDConflicts.rejected(t.Name))
	switch {
	case old != nil && !old.Deleting && old.Version < t.Version:
		t = completed(t, old)
		if otherID {
			t.ID = found.ID
		}
	case removed != nil && tz.env.TopicWrites.IsCreating(t.Name):
		tz.earlyReads[t.Name] = t // the result of our write decides whether it is our topic
		return
	case removed != nil:
		t = removed.continuedZnode(t)
	}
	if other := tz.env.Image.TopicByID(t.ID); other != nil && other.Name != t.Name {
		tz.ignoreDuplicateID(found, other)
		return
	}
	delete(tz.env.BadTopics, t.Name)
	if removed != nil {
		tz.env.RemovedTopics.continueTopic(t.Name)
	}
	if old != nil && old.Created == 0 {
		old.Created = t.Created
	}
	if old != nil && old.Deleting {
		tz.env.TopicDeletions.UpdateDeleting(old, t)
		return
	}
	if old != nil && old.Version >= t.Version {
		return
	}
	// Only now does the image get the topic, and the areas learn of it afterwards.
	topic := cluster.Topic{Name: t.Name, ID: t.ID, Version: t.Version, Created: t.Created, Zxid: t.Zxid, Wanted: t.Wanted}
	if old != nil && t.Created == 0 {
		topic.Created = old.Created
	}
	topic.Partitions = make([]cluster.Partition, 0, len(t.Partitions))
	for _, pr := range t.Partitions {
		topic.Partitions = append(topic.Partitions, tz.buildPartition(t.Name, pr, old, states))
	}
	tz.env.TopicWrites.Completed(t.Name)
	if !sameAssignment(found, t) {
		tz.env.TopicWrites.NeedsCompletion(t.Name)
	}
	topic.Held = tz.suspensionReason(&topic)
	tz.noteWanted(&topic)
	tz.env.Image.PutTopic(topic)
	if otherID {
		tz.env.TopicIDConflicts.acceptID(tz.env.Image.Topic(t.Name))
	}
	if old == nil && removed == nil && !slices.ContainsFunc(topic.Partitions, func(p cluster.Partition) bool { return p.Known }) {
		tz.env.TopicIDConflicts.NoteNew(t.Name)
	}
	// A claim reports the total only.
	if _, claims := tz.env.Event.(api.Claimed); !claims && (old == nil || len(old.Partitions) != len(topic.Partitions)) {
		tz.env.Note(api.Note{Kind: api.NoteTopic, Broker: -1, Partition: partition.ID{Topic: t.Name, Number: -1},
			Text: fmt.Sprintf("topic %s has %d partitions", t.Name, len(topic.Partitions)), About: &news.About{What: news.Partitions}})
	}
	tz.afterTopicZnode(tz.env.Image.Topic(t.Name), old, t.FreshID)
}

// buildPartition builds a partition of the image from its new assignment and its state, which is from the old image or was read. A state in
// the image wins, because the read may be older than this controller's last write.
func (tz *TopicZnodes) buildPartition(topic string, pr api.PartitionRead, old *cluster.Topic, states *stateIndex) cluster.Partition {
	id := partition.ID{Topic: topic, Number: pr.Number}
	p := cluster.Partition{Number: pr.Number}
	if old != nil {
		if q := old.Partition(pr.Number); q != nil {
			p = *q
		}
	}
	p.Assignment = tz.env.Image.InternAssignment(pr.Assignment)
	if s := states.Of(id); s != nil && !p.Known {
		switch {
		case s.Bad != "":
			p.SetStateError(s.Bad)
			tz.env.NoteBadZnode(kernel.StatePath(id), s.Bad)
		case s.Exists && !tz.env.NewerState(&p, s):
			tz.env.Image.ApplyReadState(&p, s.State, s.Zxid)
			p.ISRSince = kernel.SecondsOf(tz.env.Now - s.Age)
			p.SetStateError("")
		}
	}
	return p
}

// replaces reports whether a topic znode belongs to another topic than the one in the image. The czxid decides if both have one. The image
// has none for a topic that this controller has created, until it is read. Then the ids decide, or another content of the same version.
func replaces(t api.TopicRead, old *cluster.Topic) bool {
	switch {
	case old.Created != 0 && t.Created != 0:
		return t.Created > old.Created
	case t.Created != 0 && t.Version == old.Version && !sameAssignment(t, api.TopicRead{ID: old.ID, Partitions: kernel.Assignments(old)}):
		return true
	}
	return !old.ID.IsZero() && !t.ID.IsZero() && old.ID != t.ID
}

// completed returns what a changed topic znode should contain. A tool that is older than the cluster does not write the id, or the replicas
// that a reassignment adds and removes. Brokers have stored the id next to their logs, and reject any other. Kafka cannot remove
// partitions, so missing ones are added again.
func completed(t api.TopicRead, old *cluster.Topic) api.TopicRead {
	if !old.ID.IsZero() {
		t.ID = old.ID
	}
	before := kernel.Assignments(old)
	if t.WithoutReassignments {
		t.Partitions = slices.Clone(t.Partitions)
		for i := range t.Partitions {
			if p := old.Partition(t.Partitions[i].Number); p != nil && p.Assignment.Reassigning() {
				t.Partitions[i].Assignment = *p.Assignment
			}
		}
	}
	t.Partitions = WithMissing(t.Partitions, before)
	return t
}

// sameAssignment reports whether two topic znodes have the same id and assignment.
func sameAssignment(a, b api.TopicRead) bool {
	return a.ID == b.ID && slices.EqualFunc(a.Partitions, b.Partitions, func(p, q api.PartitionRead) bool {
		return p.Number == q.Number && p.Assignment.Equal(&q.Assignment)
	})
}

// afterTopicZnode marks all partitions of a topic as pending. Partitions that already have a state, and replicas that the assignment has
// added, are sent to the brokers. old is the topic before the change, or nil. A topic without an id gets fresh.
func (tz *TopicZnodes) afterTopicZnode(t, old *cluster.Topic, fresh cluster.TopicID) {
	if t.ID.IsZero() && tz.env.Settings.TopicIDs {
		tz.env.TopicWrites.NeedsID(t.Name, fresh)
		tz.RepairTopic(t)
	}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		id := partition.ID{Topic: t.Name, Number: p.Number}
		tz.env.Scheduler.Recheck(id)
		var before *cluster.Partition
		if old != nil {
			before = old.Partition(p.Number)
		}
		if p.Known && (before == nil || !before.Known) {
			if _, claims := tz.env.Event.(api.Claimed); !claims { // a claim does this for all partitions
				tz.env.Outbox.StateRead(p, p.State.Leader)
			}
			tz.env.Reassignments.NeedEpochIfUnsent(id, p)
			tz.env.Reassignments.QueueLeadership(id, p)
		}
		if before != nil && before.HasState() && !before.Assignment.Equal(p.Assignment) {
			tz.env.Reassignments.AssignmentChanged(id, before, p)
		}
	}
}

// UpdateSuspension stops or resumes the elections of a topic, after its deletion was requested or has ended. t may be nil. Brokers were
// sent no leaders meanwhile, so a resumed topic is sent again.
func (tz *TopicZnodes) UpdateSuspension(t *cluster.Topic) {
	if t == nil || tz.suspensionReason(t) == t.Held {
		return
	}
	t.Held = tz.suspensionReason(t)
	if t.Held == "" {
		tz.env.Note(kernel.TopicNote(t.Name, "leaders of topic %s are elected again", t.Name))
	}
	for i := range t.Partitions {
		id := partition.ID{Topic: t.Name, Number: t.Partitions[i].Number}
		tz.env.Scheduler.Recheck(id)
		if t.Held == "" && t.Partitions[i].Known {
			tz.env.Reassignments.QueueLeadership(id, &t.Partitions[i])
		}
	}
}

// suspensionReason returns why the leaders of a topic are not elected or sent to brokers, empty if they are.
func (tz *TopicZnodes) suspensionReason(t *cluster.Topic) string {
	switch {
	case t.Deleting:
		return deletion.BeingDeleted
	case tz.env.TopicDeletions.Queued(t):
		return deletion.MarkedForDeletion
	}
	return ""
}

// ApplyEarlyRead processes a read of a topic that has overtaken the result of its creation by this controller. The read was kept back,
// because only that result shows whether a removed topic of the same name continues.
func (tz *TopicZnodes) ApplyEarlyRead(name string) {
	t, ok := tz.earlyReads[name]
	if !ok {
		return
	}
	delete(tz.earlyReads, name)
	tz.ApplyTopicZnode(t, nil)
	if topic := tz.env.Image.Topic(name); topic != nil {
		tz.RepairTopic(topic)
	}
}
