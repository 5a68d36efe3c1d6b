package deletion

import (
	"slices"

	"baton/controller/api"
	"baton/controller/planner/internal/kernel"

	"github.com/twmb/franz-go/pkg/kerr"
)

// deleteCall is a DeleteTopics request in progress. It is answered when each of its topics has failed or is no longer in the brokers'
// metadata. At the deadline the other topics get REQUEST_TIMED_OUT.
type deleteCall struct {
	kernel.ItemsCall
	kernel.Mutations
	reply         api.DeleteTopicsReply
	markers       map[int]markerState // by the index of the topic; unmarked topics have no entry
	deletingSince map[int]api.Millis
}

// markerState is what has become of the deletion marker that a call writes for a topic.
type markerState int

const (
	unmarked markerState = iota // the write has not succeeded, or not yet
	marked
	withdrawn // it was removed by hand before the deletion started
)

// DeleteTopics marks topics for deletion. It makes the same checks as Kafka's controller, in the same order. Several requests can wait for
// one topic.
func (td *TopicDeletions) DeleteTopics(token uint64, c api.DeleteTopics) {
	call := &deleteCall{ItemsCall: td.env.ItemsCall(token, c.Timeout), Mutations: kernel.Mutations{Caller: c.Caller},
		markers: map[int]markerState{}, deletingSince: map[int]api.Millis{}}
	charged := map[string]*kernel.Rejection{} // a topic that the request has twice counts once for the quota
	call.reply.Topics = make([]api.DeletedTopic, len(c.Topics))
	for i, want := range c.Topics {
		r := &call.reply.Topics[i]
		r.Name, r.ID = want.Name, want.ID
		if !td.env.Settings.DeleteTopics {
			r.Err = kerr.TopicDeletionDisabled
			continue
		}
		t := td.env.Image.Topic(want.Name)
		if !want.ID.IsZero() {
			t = td.env.Image.TopicByID(want.ID)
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
			charged[t.Name] = td.env.MutationQuotas.Charge(&call.Mutations, len(t.Partitions))
		}
		if err := charged[t.Name]; err != nil {
			r.Err = err.Code
			continue
		}
		call.Pending[i] = true
		td.env.Write(api.MarkTopic{Topic: t.Name}, func(w api.Result) { td.topicMarked(call, i, w) })
	}
	td.deletes = append(td.deletes, call)
}

// topicMarked handles the result of writing the marker of a call's topic. After a success the topic stays pending, until the brokers have
// removed it from their metadata.
func (td *TopicDeletions) topicMarked(call *deleteCall, i int, w api.Result) {
	r := &call.reply.Topics[i]
	switch w.Outcome {
	case api.Applied:
		call.markers[i] = marked
		td.queueDeletion(r.Name)
		td.change = Change{Topic: r.Name}
		return
	case api.Conflict:
		r.Err = kerr.UnknownTopicOrPartition
	case api.Failed:
		r.Err = kerr.UnknownServerError
		td.env.WriteFailed(r.Name, "cannot mark topic "+r.Name+" for deletion", w)
	}
	delete(call.Pending, i)
}

// markerRemoved notes that a topic stays, because its marker was removed by hand. As with Kafka's controller, the requests time out.
func (td *TopicDeletions) markerRemoved(name string) {
	for _, c := range td.deletes {
		for i := range c.markers {
			if c.reply.Topics[i].Name == name {
				c.markers[i] = withdrawn
			}
		}
	}
}

// AnswerCalls answers the DeleteTopics calls whose topics have all failed or left the brokers' metadata, or whose deadline has passed. The
// deletions go on after a time-out. The znodes stay for keepAfterReply after the answer.
func (td *TopicDeletions) AnswerCalls() {
	td.deletes = slices.DeleteFunc(td.deletes, func(c *deleteCall) bool {
		if !c.Finished(td.env.Now, func(i int) bool { return c.markers[i] != unmarked && td.removedFromMetadata(c, i) }) {
			return false
		}
		for i := range c.Pending {
			c.reply.Topics[i].Err = kerr.RequestTimedOut
		}
		for i := range c.markers {
			if d := td.deletions[c.reply.Topics[i].Name]; d != nil {
				d.keepUntil = td.env.Now + keepAfterReply
			}
		}
		c.reply.Throttle = c.Throttle(td.env.Now)
		td.env.Reply(c.Token, c.reply)
		return true
	})
}

// removedFromMetadata reports whether the connected brokers have removed the topic from their metadata. Kafka's controller answers at this
// moment, too. Brokers that do not respond delay the answer for at most ToldWait. Logs and znodes are deleted later.
func (td *TopicDeletions) removedFromMetadata(c *deleteCall, i int) bool {
	name := c.reply.Topics[i].Name
	t := td.env.Image.Topic(name)
	if td.deletions[name] != nil && (t == nil || !t.Deleting) || t != nil && c.markers[i] == withdrawn {
		return false
	}
	if t == nil || !t.Deleting {
		return true // its znodes are deleted, which has waited for the same
	}
	if _, seen := c.deletingSince[i]; !seen {
		c.deletingSince[i] = td.env.Now
	}
	return td.env.Outbox.DeletionDelivered(t) || td.env.Now >= min(c.HurryAt, c.deletingSince[i]+td.env.Settings.ToldWait)
}

// DeletesSoon reports whether a topic is marked for deletion, and nothing is known to delay it.
func (td *TopicDeletions) DeletesSoon(name string) bool {
	d := td.deletions[name]
	return d != nil && d.waitsFor == ""
}
