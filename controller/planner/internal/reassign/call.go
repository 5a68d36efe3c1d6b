package reassign

import (
	"cmp"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// reassignmentCall is an AlterReassignments request in progress. It is answered when each item is written or rejected, and at the deadline
// at the latest.
type reassignmentCall struct {
	token    uint64
	reply    api.AlterReassignmentsReply
	open     map[int]*reassignmentItem // by the index in the request
	deadline api.Millis
}

// reassignmentItem is a request to reassign one partition, of a client or of a job.
type reassignmentItem struct {
	api.Reassignment
	// before is the assignment that the partition must have. Without it, the request replaces any reassignment in progress.
	before *partition.Assignment
	start  *partition.Assignment   // if it is set, it is written in place of the assignment that follows from Replicas
	end    *earlyEnd               // if it is set, it takes the place of Replicas
	done   func(*kernel.Rejection) // gets the result, and is nil from then on
}

// reassign starts a reassignment of a partition that has this assignment before. So it never replaces the work of another tool.
func (rs *Reassignments) reassign(id partition.ID, before, start *partition.Assignment, done func(*kernel.Rejection)) {
	rs.request(&reassignmentItem{Reassignment: api.Reassignment{ID: id, Replicas: start.TargetReplicas()}, before: before, start: start,
		done: done})
}

func (rs *Reassignments) request(it *reassignmentItem) {
	rs.requests[it.ID.Topic] = append(rs.requests[it.ID.Topic], it)
	rs.env.Scheduler.Recheck(it.ID)
}

// RequestedByZnode reports whether /admin/reassign_partitions names a partition.
func (rs *Reassignments) RequestedByZnode(id partition.ID) bool {
	_, requested := rs.legacy.topics[id.Topic][id.Number]
	return requested
}

// unexpected refuses a request that depends on an assignment, as a job's step does, if the partition has another one now, or
// /admin/reassign_partitions names it. So a job never overwrites the reassignment of another tool.
func (rs *Reassignments) unexpected(it *reassignmentItem, p *cluster.Partition) *kernel.Rejection {
	if it.before == nil || p == nil {
		return nil
	}
	if rs.RequestedByZnode(it.ID) || !p.Assignment.Equal(it.before) {
		return kernel.Refuse(kerr.ReassignmentInProgress, "its replicas have changed, or another tool has requested that")
	}
	return nil
}

// AlterReassignments queues the items of a call for the next write of their topics' znodes, and refuses at once those that can never be
// valid. AnswerCalls replies when each item has its result.
func (rs *Reassignments) AlterReassignments(token uint64, c api.AlterReassignments) {
	call := &reassignmentCall{token: token, open: map[int]*reassignmentItem{}, deadline: rs.env.Now + max(c.Timeout, rs.env.Settings.ToldWait)}
	call.reply.Items = make([]api.AlterReassignmentsItem, len(c.Items))
	rs.calls = append(rs.calls, call)
	refused := rs.refuseBatons(c.Items)
	for i, r := range c.Items {
		call.reply.Items[i].ID = r.ID
		it := &reassignmentItem{Reassignment: r, done: func(err *kernel.Rejection) {
			delete(call.open, i)
			if err != nil {
				call.reply.Items[i].Err, call.reply.Items[i].Message = err.Code, err.Text
			}
		}}
		call.open[i] = it
		if err := cmp.Or(refused, wellFormed(r)); err != nil {
			it.answer(err)
			continue
		}
		rs.request(it)
		rs.dropPace(r.ID.Topic)
	}
}

// answer gives a request its result, once. err is nil for a success.
func (it *reassignmentItem) answer(err *kernel.Rejection) {
	if done := it.done; done != nil { // otherwise it was answered at the deadline
		it.done = nil
		done(err)
	}
}

// wellFormed checks what does not depend on the cluster. The messages are Kafka's.
func wellFormed(r api.Reassignment) *kernel.Rejection {
	switch {
	case r.Replicas == nil:
		return nil // a cancellation
	case len(r.Replicas) == 0:
		return kernel.Refuse(kerr.InvalidReplicaAssignment, "Empty replica list specified in partition reassignment.")
	case !isr.Set(r.Replicas).Distinct():
		return kernel.Refuse(kerr.InvalidReplicaAssignment, "Duplicate replica ids in partition reassignment replica list: %s",
			ScalaList("ArrayBuffer", r.Replicas))
	case slices.Min(r.Replicas) < 0:
		return kernel.Refuse(kerr.InvalidReplicaAssignment, "Invalid broker id in replica list: %s", ScalaList("ArrayBuffer", r.Replicas))
	}
	return nil
}

// ScalaList formats a list as Kafka's messages do.
func ScalaList(kind string, ids []int32) string {
	return kind + "(" + phrase.IDs(ids) + ")"
}

// nextAssignment returns the assignment that a request gives to a partition, or Kafka's error, checked in Kafka's order. p is nil if the
// partition is unknown. If its topic is marked for deletion, a new target gets the same error as for an unknown partition, after its
// replicas were checked. A reassignment in progress can be cancelled until the topic is deleted.
func (rs *Reassignments) nextAssignment(p *cluster.Partition, deleting bool, r api.Reassignment) (partition.Assignment, *kernel.Rejection) {
	var now partition.Assignment
	if p != nil {
		now = *p.Assignment
	}
	if r.Replicas == nil && !now.Reassigning() {
		return now, kernel.Refuse(kerr.NoReassignmentInProgress, "%s", kerr.NoReassignmentInProgress.Description)
	}
	next := now.Cancel()
	if r.Replicas != nil {
		live := rs.env.Image.Receivers(cluster.Requested)
		// Checked first, because the list may have a million ids.
		origin := now.OriginReplicas()
		adding := isr.Set(r.Replicas).Filter(func(b int32) bool { return !slices.Contains(origin, b) })
		if !adding.SubsetOf(live) {
			return now, kernel.Refuse(kerr.InvalidReplicaAssignment,
				"Replica assignment has brokers that are not alive. Replica list: %s, live broker list: %s",
				ScalaList("ArrayBuffer", adding), ScalaList("Set", live))
		}
		next = now.ReassignTo(r.Replicas)
	}
	switch {
	case p == nil || deleting && r.Replicas != nil:
		return now, kernel.Refuse(kerr.UnknownTopicOrPartition, "The partition does not exist.")
	case rs.risksUnknownLog(p, next):
		return now, kernel.Refuse(kerr.InvalidReplicaAssignment,
			"A broker may have a log of the partition that ZooKeeper does not know. Adopt or discard that log first.")
	}
	if err := rs.riskOf(p, next).rejection(p, next); err != nil {
		return now, err
	}
	return next, nil
}

// startReassignments puts the requested changes that are possible now into parts, and returns their requests. It answers requests that are
// rejected or change nothing. parts is the next content of the topic's znode. A partition changes only once in each write, so a request
// waits if parts has a change for it already. A request that waits is not refused yet, because its error may rest on a state that is about
// to change.
func (rs *Reassignments) startReassignments(t *cluster.Topic, parts []api.PartitionRead) (written []*reassignmentItem) {
	var wait []*reassignmentItem
	for _, it := range rs.requests[t.Name] {
		i, p := kernel.IndexOf(parts, it.ID.Number), t.Partition(it.ID.Number)
		if it.done == nil {
			continue
		}
		next, err := rs.nextAssignment(p, rs.env.TopicDeletions.Queued(t), it.Reassignment)
		ready := p == nil || rs.canReassign(p)
		if it.start != nil {
			next = *it.start
		}
		if it.end != nil && p != nil {
			next, ready = rs.earlyAssignment(it, p)
			err = nil
		}
		if !ready || p != nil && !parts[i].Assignment.Equal(p.Assignment) {
			wait = append(wait, it)
			continue
		}
		err = cmp.Or(rs.unexpected(it, p), err)
		if err != nil {
			it.answer(err)
			continue
		}
		rs.legacy.supersede(it.ID)
		if next.Equal(p.Assignment) {
			it.answer(nil)
			continue
		}
		parts[i].Assignment = next
		written = append(written, it)
	}
	rs.requests[t.Name] = wait
	if len(wait) == 0 {
		delete(rs.requests, t.Name)
	}
	return written
}

// reassignmentsWritten handles the result of writing a topic znode. After a conflict the requests are decided again, as soon as the new
// version was read.
func (rs *Reassignments) reassignmentsWritten(name string, version int32, items []*reassignmentItem, r api.Result) {
	switch r.Outcome {
	case api.Applied:
		for _, it := range items {
			it.answer(nil)
		}
		return
	case api.Conflict:
		rs.env.TopicWrites.Outdated(name, version)
		rs.requests[name] = append(items, rs.requests[name]...)
		if len(rs.requests[name]) == 0 {
			delete(rs.requests, name)
		}
	case api.Failed:
		rs.env.TopicWrites.RetryLater(name)
		for _, it := range items {
			it.answer(kernel.Refuse(kerr.UnknownServerError, "%s", r.Reason))
		}
	}
}

// refuseReassignments answers the requests for a topic that is unknown or marked for deletion.
func (rs *Reassignments) refuseReassignments(name string) {
	for _, it := range rs.requests[name] {
		_, err := rs.nextAssignment(rs.env.Image.Partition(it.ID), true, it.Reassignment)
		it.answer(err)
	}
	delete(rs.requests, name)
	for number := range rs.legacy.topics[name] {
		rs.legacy.drop(partition.ID{Topic: name, Number: number})
	}
}

// AnswerCalls answers the calls that have no open items or have reached their deadline. It also uses the end of the step to record
// the copies that begin.
func (rs *Reassignments) AnswerCalls() {
	rs.recordStarts()
	open := rs.calls[:0]
	for _, c := range rs.calls {
		if len(c.open) > 0 && rs.env.Now < c.deadline {
			open = append(open, c)
			continue
		}
		for _, it := range c.open {
			it.answer(kernel.Refuse(kerr.RequestTimedOut, "The reassignment was not written to ZooKeeper in time."))
		}
		rs.env.Reply(c.token, c.reply)
	}
	rs.calls = open
}
