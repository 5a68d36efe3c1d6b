package planner

import (
	"fmt"

	"baton/cluster"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/topics"
	"baton/partition"
)

// topicsChanged processes new, changed and deleted topics. Deletions come first, because the same event may have a new topic of the same
// name.
func (m *Machine) topicsChanged(e api.TopicsChanged) {
	for _, name := range e.Gone {
		m.forgetTopic(name)
	}
	states := topics.IndexStates(e.States)
	for _, t := range e.Topics {
		m.topicZnodes.ApplyTopicZnode(t, states)
		if topic := m.ctx.Image.Topic(t.Name); topic != nil {
			m.topicZnodes.RepairTopic(topic)
		}
	}
}

// deletionStarted ends all work on a topic's partitions, and queues the deletion for all brokers. The outbox forgets what it still had to
// send, because a state that followed the deletion would bring the partition back on its broker.
func (m *Machine) deletionStarted(t *cluster.Topic) {
	m.jobs.TopicChanged(t.Name)
	m.ctx.Outbox.DropBodies()
	m.ctx.Outbox.Forget(t)
	for i := range t.Partitions {
		id, slot := partition.ID{Topic: t.Name, Number: t.Partitions[i].Number}, t.Partitions[i].Slot()
		m.ctx.Outbox.QueueDeletion(id)
		m.logComparisons.ForgetReplicas(slot)
		m.ctx.Scheduler.ForgetFailures(id)
		m.ctx.Scheduler.EpochRaised(id)
		m.reassignments.OrphanRemovals(id)
		m.isrChanges.RefuseWaiting(id, nil)
	}
}

// forgetTopic removes a topic from the image, together with everything that brokers still had to be sent about it. A later topic of the
// same name is another one. A topic that has vanished without a deletion is remembered, and its logs stay. The areas are called while the
// image still has the topic, because they keep partitions by slots that the next topic will reuse. Elections are refused afterwards, when
// it is unknown.
func (m *Machine) forgetTopic(name string) {
	t := m.ctx.Image.Topic(name)
	if t != nil && t.Deleting {
		m.topicDeletions.DeleteOrphans(name)
		m.removedTopics.DeleteSaved(name)
	} else if t != nil {
		m.removedTopics.KeepRemoved(t)
	} else if m.ctx.BadTopics[name] != "" {
		m.removedTopics.KeepUnread(name)
	}
	delete(m.ctx.Unreadable, kernel.ScopeConfig+name)
	delete(m.ctx.BadTopics, name)
	m.ctx.Outbox.DropBodies()
	for _, a := range m.areas {
		a.ForgetTopic(name)
	}
	if t == nil {
		return
	}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		id := partition.ID{Topic: name, Number: p.Number}
		for _, a := range m.areas {
			a.ForgetPartition(id, p)
		}
	}
	m.ctx.Outbox.Forget(t)
	m.ctx.Image.RemoveTopic(name)
	for i := range t.Partitions {
		id := partition.ID{Topic: name, Number: t.Partitions[i].Number}
		m.leaderElections.RefuseElections(id)
		m.ctx.Work.DropPartition(id)
	}
	m.ctx.Note(api.Note{Kind: api.NoteTopic, Broker: -1, Deleted: true, Text: fmt.Sprintf("topic %s no longer exists", name),
		Partition: partition.ID{Topic: name, Number: -1}, About: &news.About{What: news.Deleted}})
	m.topicZnodes.AddIgnored(t.ID)
}

// workChanged queues topics that are marked for deletion, and starts the reassignments in /admin/reassign_partitions.
func (m *Machine) workChanged(e api.WorkChanged) {
	m.ctx.SetUnreadable(kernel.ScopeWork, e.Bad)
	changed := m.topicDeletions.SetMarkers(e.Deleting)
	m.reassignments.LegacyRead(e.Reassigning)
	for _, name := range changed {
		m.topicZnodes.UpdateSuspension(m.ctx.Image.Topic(name))
	}
}
