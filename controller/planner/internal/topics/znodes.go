package topics

import (
	"cmp"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/kernel"
	"baton/partition"
)

// TopicZnodes keeps the topics in the image equal to their znodes, and repairs znodes that lack something.
type TopicZnodes struct {
	base
	duplicateIDs map[string]api.TopicRead // topics that are ignored because another topic has the same id; each is in Context.BadTopics
	short        map[string]bool          // the topics of the image whose Wanted is above 0: their missing replicas are added later
	copyAlarms   map[string]bool          // the short topics with an alarm that a copy would stop their writes
	earlyReads   map[string]api.TopicRead // removed topics that were read before the result of our CreateTopic arrived
}

func (tz *TopicZnodes) Reset(env *Env) {
	*tz = TopicZnodes{base: base{env: env}, duplicateIDs: map[string]api.TopicRead{}, short: map[string]bool{},
		earlyReads: map[string]api.TopicRead{}}
	tz.copyAlarms = map[string]bool{}
}

func (tz *TopicZnodes) Tick() { tz.RepairAll() }

func (tz *TopicZnodes) ForgetTopic(name string) {
	delete(tz.duplicateIDs, name)
	delete(tz.earlyReads, name)
	delete(tz.short, name)
	delete(tz.copyAlarms, name)
}

// TopicCommitted handles the result of TopicWrites.Rewrite. then is called when the image has the result, and before anything that has
// waited for it.
func (tz *TopicZnodes) TopicCommitted(w *api.SetTopic, r api.Result, then func(api.Result)) {
	if !tz.env.TopicWrites.Finish(w.Name, r.Seq) {
		then(api.Result{Outcome: api.Failed, Reason: "the topic was deleted"}) // a topic of that name may exist again
		return
	}
	switch t := tz.env.Image.Topic(w.Name); {
	case t == nil || t.Version > w.Version: // a newer znode was read meanwhile
	case r.Outcome != api.Applied:
		// The watch on the topic delivers the current znode. The registration of a broker also leads to another write.
		tz.env.WriteFailed(t.Name, "cannot write the znode of topic "+t.Name, api.Result{Reason: cmp.Or(r.Reason, "its version has changed")})
	case t.Deleting:
		t.Version = r.Version
	default:
		tz.topicRewritten(t, w, r.Version)
	}
	then(r)
	tz.TopicSettled(w.Name)
}

// topicRewritten puts a topic znode that this controller has written into the image. Reassignments compare each partition with the one
// before, so they are told while the image still has that one. Held stays: it depends on nothing in the znode.
func (tz *TopicZnodes) topicRewritten(t *cluster.Topic, w *api.SetTopic, version int32) {
	next, getsID := *t, t.ID != w.ID
	next.ID, next.Version, next.Wanted = w.ID, version, w.Wanted
	next.Partitions = slices.Clone(t.Partitions)
	for _, pr := range w.Partitions {
		p := next.Partition(pr.Number)
		if p != nil && !p.Assignment.Equal(&pr.Assignment) {
			before := *p
			p.Assignment = tz.env.Image.InternAssignment(pr.Assignment)
			tz.env.Reassignments.AssignmentChanged(partition.ID{Topic: t.Name, Number: pr.Number}, &before, p)
		}
	}
	tz.env.TopicWrites.Completed(t.Name)
	tz.noteWanted(&next)
	tz.env.Image.PutTopic(next)
	tz.env.Jobs.TopicChanged(t.Name)
	for i := range next.Partitions {
		if p := &next.Partitions[i]; getsID && p.Known {
			// Brokers add the id to logs without one, even if the leader epoch is the same.
			tz.env.Reassignments.QueueLeadership(partition.ID{Topic: t.Name, Number: p.Number}, p)
		}
	}
}

// TopicSettled checks everything that has waited for a write of a topic's znode.
func (tz *TopicZnodes) TopicSettled(name string) {
	tz.env.Scheduler.RecheckTopic(name)
	tz.env.TopicDeletions.Recheck(name)
	if t := tz.env.Image.Topic(name); t != nil {
		for i := range t.Partitions {
			tz.env.WakeISRChanges(partition.ID{Topic: name, Number: t.Partitions[i].Number})
		}
	}
}

// DeletionChanged follows a write of a topic's deletion. It forgets a topic whose znodes are deleted, and otherwise suspends or resumes it.
func (tz *TopicZnodes) DeletionChanged(c deletion.Change) {
	if t := tz.env.Image.Topic(c.Topic); c.Done && t != nil && t.Deleting {
		tz.env.ForgetTopic(c.Topic)
	} else {
		tz.UpdateSuspension(t) // after a deletion, a new topic of the same name may exist already, and had to wait for it
	}
	if c.Done {
		tz.env.Note(kernel.TopicNote(c.Topic, "topic %s is deleted", c.Topic))
	}
}

func (tz *TopicZnodes) Verify(v *kernel.Violations) {
	for name := range tz.duplicateIDs {
		v.Require(tz.env.BadTopics[name] != "", "a topic with a duplicate id is not reported")
	}
	for _, t := range tz.env.Image.Topics() {
		v.Require(tz.short[t.Name] == (t.Wanted > 0), "a topic lacks replicas unnoticed, or the other way round")
		v.Require(!t.Deleting || t.Held == deletion.BeingDeleted, "a topic that is being deleted is not suspended")
	}
}
