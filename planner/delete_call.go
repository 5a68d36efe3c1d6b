package planner

import (
	"slices"

	"baton/cluster"

	"github.com/twmb/franz-go/pkg/kerr"
)

// DeleteTopics is a request to delete topics (API key 20, versions 0–6).
type DeleteTopics struct {
	Caller  Caller
	Topics  []TopicToDelete
	Timeout Millis
}

func (DeleteTopics) call() {}

// TopicToDelete is one topic to delete: by ID, or by Name where ID is zero.
type TopicToDelete struct {
	Name string
	ID   cluster.TopicID
}

// DoomedTopic is the old name of TopicToDelete.
//
// Deprecated: use TopicToDelete.
type DoomedTopic = TopicToDelete

// DeleteTopicsReply has one entry for each topic of the request, in the same order.
type DeleteTopicsReply struct {
	Topics   []DeletedTopic
	Throttle Millis // how long the client has to pause for its mutation quota
}

func (DeleteTopicsReply) reply() {}

// DeletedTopic is the result for one topic. Name is empty if no topic has the requested ID. ID is zero if the request has the name.
type DeletedTopic struct {
	Name string
	ID   cluster.TopicID
	Err  *kerr.Error
}

// MarkTopic creates the deletion marker of a topic, if it does not exist yet. If the topic does not exist, the result is a Conflict.
type MarkTopic struct{ Topic string }

func (MarkTopic) write() {}

// deleteCall is a DeleteTopics request in progress. It is answered when each of its topics has failed or is no longer in the brokers' metadata. At
// the deadline the other topics get REQUEST_TIMED_OUT.
type deleteCall struct {
	itemsCall
	mutations
	reply         DeleteTopicsReply
	marked        map[int]bool // topics that have a deletion marker, by index
	unmarked      map[int]bool // marked topics whose marker was removed before the deletion started
	deletingSince map[int]Millis
}

// deleteTopics marks topics for deletion. It makes the same checks as Kafka's controller, in the same order. Several requests can wait for one topic.
func (td *topicDeletions) deleteTopics(token uint64, c DeleteTopics) {
	call := &deleteCall{itemsCall: td.m.itemsCall(token, c.Timeout), mutations: mutations{caller: c.Caller}, marked: map[int]bool{}, unmarked: map[int]bool{}, deletingSince: map[int]Millis{}}
	charged := map[string]*refusal{} // a topic that the request has twice counts once for the quota
	call.reply.Topics = make([]DeletedTopic, len(c.Topics))
	for i, want := range c.Topics {
		r := &call.reply.Topics[i]
		r.Name, r.ID = want.Name, want.ID
		if !td.m.settings.DeleteTopics {
			r.Err = kerr.TopicDeletionDisabled
			continue
		}
		t := td.m.image.Topic(want.Name)
		if !want.ID.IsZero() {
			t = td.m.image.TopicByID(want.ID)
			if t == nil {
				r.Err = kerr.UnknownTopicID
				continue
			}
			r.Name = t.Name
		}
		if t == nil || t.Deleting {
			r.Err = kerr.UnknownTopicOrPartition // brokers do not have it in their metadata any more, either
			continue
		}
		if _, ok := charged[t.Name]; !ok {
			charged[t.Name] = td.m.mutationQuotas.charge(&call.mutations, len(t.Partitions))
		}
		if err := charged[t.Name]; err != nil {
			r.Err = err.code
			continue
		}
		call.pending[i] = true
		td.m.write(MarkTopic{Topic: t.Name}, func(w Result) { td.topicMarked(call, i, w) })
	}
	td.deletes = append(td.deletes, call)
}

func (td *topicDeletions) topicMarked(call *deleteCall, i int, w Result) {
	r := &call.reply.Topics[i]
	switch w.Outcome {
	case Applied:
		call.marked[i] = true
		td.queueDeletion(r.Name)
		td.change = deletionChange{topic: r.Name}
		return
	case Conflict:
		r.Err = kerr.UnknownTopicOrPartition
	case Failed:
		r.Err = kerr.UnknownServerError
		td.m.writeFailed(r.Name, "cannot mark topic "+r.Name+" for deletion", w)
	}
	delete(call.pending, i)
}

// markerRemoved notes that a topic stays, because its marker was removed by hand. As with Kafka's controller, the requests time out.
func (td *topicDeletions) markerRemoved(name string) {
	for _, c := range td.deletes {
		for i := range c.marked {
			c.unmarked[i] = c.unmarked[i] || c.reply.Topics[i].Name == name
		}
	}
}

func (td *topicDeletions) answerCalls() {
	td.deletes = slices.DeleteFunc(td.deletes, func(c *deleteCall) bool {
		if !c.finished(td.m.now, func(i int) bool { return c.marked[i] && td.removedFromMetadata(c, i) }) {
			return false
		}
		for i := range c.pending {
			c.reply.Topics[i].Err = kerr.RequestTimedOut
		}
		for i := range c.marked {
			if d := td.deletions[c.reply.Topics[i].Name]; d != nil {
				d.keepUntil = td.m.now + keepAfterReply
			}
		}
		c.reply.Throttle = c.throttle(td.m.now)
		td.m.reply(c.token, c.reply)
		return true
	})
}

// removedFromMetadata reports whether the connected brokers have removed the topic from their metadata. Kafka's controller answers at this moment,
// too. Brokers that do not respond delay the answer for at most ToldWait. Logs and znodes are deleted later.
func (td *topicDeletions) removedFromMetadata(c *deleteCall, i int) bool {
	name := c.reply.Topics[i].Name
	t := td.m.image.Topic(name)
	if td.deletions[name] != nil && (t == nil || !t.Deleting) || t != nil && c.unmarked[i] {
		return false
	}
	if t == nil || !t.Deleting {
		return true // its znodes are deleted, which has waited for the same
	}
	if _, seen := c.deletingSince[i]; !seen {
		c.deletingSince[i] = td.m.now
	}
	return td.m.outbox.DeletionDelivered(t) || td.m.now-c.deletingSince[i] >= td.m.settings.ToldWait
}

// deletesSoon reports whether a topic is marked for deletion, and nothing is known to delay it.
func (td *topicDeletions) deletesSoon(name string) bool {
	d := td.deletions[name]
	return d != nil && d.waitsFor == ""
}
