package planner

import (
	"cmp"
	"slices"

	"baton/cluster"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// AlterReassignments is an AlterPartitionReassignments request (API key 45). It names each partition once.
type AlterReassignments struct {
	Items    []Reassignment
	Timeout  Millis
	ClientID string // the id of the client that sent the request, for the journal
}

func (AlterReassignments) call() {}

// Reassignment is one partition and its target replicas. nil cancels the reassignment in progress.
type Reassignment struct {
	ID       partition.ID
	Replicas []int32
}

// AlterReassignmentsReply has one entry for each entry of the request, in the same order. Err is the top-level error, nil if none.
type AlterReassignmentsReply struct {
	Err   *kerr.Error
	Items []AlterReassignmentsItem
}

func (AlterReassignmentsReply) reply() {}

// AlterReassignmentsItem is the result for one partition. Without Err the reassignment is accepted: it is in ZooKeeper, and in progress.
type AlterReassignmentsItem struct {
	ID      partition.ID
	Err     *kerr.Error
	Message string
}

// reassignmentCall is an AlterReassignments request in progress. It is answered when each item is written or rejected, and at the deadline at
// the latest.
type reassignmentCall struct {
	token    uint64
	reply    AlterReassignmentsReply
	open     map[int]*reassignmentItem // by the index in the request
	deadline Millis
}

// reassignmentItem is a request to reassign one partition, of a client or of a job.
type reassignmentItem struct {
	Reassignment
	// before is the assignment that the partition must have. Without it, the request replaces any reassignment in progress.
	before *partition.Assignment
	// With ends, Replicas are written as a plain assignment, which waits for no replica. It reports whether they are still the right ones.
	ends func(*cluster.Partition) bool
	done func(*refusal) // gets the result, and is nil from then on
}

// reassign requests a reassignment that never replaces the work of another tool; see reassignmentItem.
func (rs *reassignments) reassign(id partition.ID, before *partition.Assignment, after []int32, ends func(*cluster.Partition) bool,
	done func(*refusal)) {
	if ends != nil && rs.m.settings.LeadersWriteISR { // the image's ISR may be a minute old, and the write does not check its version
		rs.m.stateReads.readStates([]partition.ID{id})
	}
	rs.requests[id.Topic] = append(rs.requests[id.Topic], &reassignmentItem{Reassignment{id, after}, before, ends, done})
	rs.m.scheduler.recheck(id)
}

// requestedByZnode reports whether /admin/reassign_partitions names a partition.
func (rs *reassignments) requestedByZnode(id partition.ID) bool {
	_, requested := rs.legacy.topics[id.Topic][id.Number]
	return requested
}

// unexpected returns an error if a partition is not as a request demands.
func (rs *reassignments) unexpected(it *reassignmentItem, p *cluster.Partition) *refusal {
	if it.before == nil || p == nil {
		return nil
	}
	if rs.requestedByZnode(it.ID) || !p.Assignment.Equal(it.before) {
		return refuse(kerr.ReassignmentInProgress, "its replicas have changed, or another tool has requested that")
	}
	if it.ends != nil && !it.ends(p) {
		return refuse(kerr.NotEnoughReplicas, "its in-sync replicas have changed")
	}
	return nil
}

func (rs *reassignments) alterReassignments(token uint64, c AlterReassignments) {
	call := &reassignmentCall{token: token, open: map[int]*reassignmentItem{}, deadline: rs.m.now + max(c.Timeout, rs.m.settings.ToldWait)}
	call.reply.Items = make([]AlterReassignmentsItem, len(c.Items))
	rs.calls = append(rs.calls, call)
	for i, r := range c.Items {
		call.reply.Items[i].ID = r.ID
		it := &reassignmentItem{Reassignment: r, done: func(err *refusal) {
			delete(call.open, i)
			if err != nil {
				call.reply.Items[i].Err, call.reply.Items[i].Message = err.code, err.text
			}
		}}
		call.open[i] = it
		if err := wellFormed(r); err != nil {
			it.answer(err)
			continue
		}
		rs.requests[r.ID.Topic] = append(rs.requests[r.ID.Topic], it)
		rs.dropPace(r.ID.Topic)
		rs.m.scheduler.recheck(r.ID)
	}
}

func (it *reassignmentItem) answer(err *refusal) {
	if done := it.done; done != nil { // otherwise it was answered at the deadline
		it.done = nil
		done(err)
	}
}

// wellFormed checks what does not depend on the cluster.
func wellFormed(r Reassignment) *refusal {
	switch {
	case r.Replicas == nil:
		return nil // a cancellation
	case len(r.Replicas) == 0:
		return refuse(kerr.InvalidReplicaAssignment, "Empty replica list specified in partition reassignment.")
	case !isr.Set(r.Replicas).Distinct():
		return refuse(kerr.InvalidReplicaAssignment, "Duplicate replica ids in partition reassignment replica list: %s", scalaList("ArrayBuffer", r.Replicas))
	case slices.Min(r.Replicas) < 0:
		return refuse(kerr.InvalidReplicaAssignment, "Invalid broker id in replica list: %s", scalaList("ArrayBuffer", r.Replicas))
	}
	return nil
}

// scalaList formats a list as Kafka's messages do.
func scalaList(kind string, ids []int32) string {
	return kind + "(" + phrase.IDs(ids) + ")"
}

// nextAssignment returns the assignment that a request gives to a partition, or Kafka's error, checked in Kafka's order. p is nil if the
// partition is unknown. If its topic is marked for deletion, a new target gets the same error as for an unknown partition, after its replicas
// were checked. A reassignment in progress can be cancelled until the topic is deleted.
func (rs *reassignments) nextAssignment(p *cluster.Partition, deleting bool, r Reassignment) (partition.Assignment, *refusal) {
	var now partition.Assignment
	if p != nil {
		now = *p.Assignment
	}
	if r.Replicas == nil && !now.Reassigning() {
		return now, refuse(kerr.NoReassignmentInProgress, "%s", kerr.NoReassignmentInProgress.Description)
	}
	next := now.Cancel()
	if r.Replicas != nil {
		live := rs.m.image.Receivers(cluster.Requested)
		// Checked first, because the list may have a million ids.
		origin := now.OriginReplicas()
		adding := isr.Set(r.Replicas).Filter(func(b int32) bool { return !slices.Contains(origin, b) })
		if !adding.SubsetOf(live) { // a Baton is in the brokers' list of live brokers, but it is no broker
			return now, refuse(kerr.InvalidReplicaAssignment, "Replica assignment has brokers that are not alive. Replica list: %s, live broker list: %s",
				scalaList("ArrayBuffer", adding), scalaList("Set", live))
		}
		next = now.ReassignTo(r.Replicas)
	}
	switch {
	case p == nil || deleting && r.Replicas != nil:
		return now, refuse(kerr.UnknownTopicOrPartition, "The partition does not exist.")
	case !keepsRecords(p, next) && p.State.LostRecords:
		return now, refuse(kerr.InvalidReplicaAssignment, "The in-sync replicas have lost records, and another replica may have them. Elect a leader before you remove replicas.")
	case dropsUncompared(p, next):
		return now, refuse(kerr.InvalidReplicaAssignment,
			"The partition has no leader, and its in-sync replicas may have lost records. Remove the other replicas when it has a leader.")
	case !keepsRecords(p, next):
		return now, refuse(kerr.InvalidReplicaAssignment,
			"None of the replicas %s is in sync, so the partition would lose records. Wait until one of them is, or choose a target that keeps one of %s.",
			scalaList("ArrayBuffer", next.Replicas), scalaList("ArrayBuffer", p.State.ISR))
	}
	return next, nil
}

// startReassignments puts the requested changes that are possible now into parts, and returns their requests. It answers requests that are
// rejected or change nothing.
func (rs *reassignments) startReassignments(t *cluster.Topic, parts []PartitionRead) (written []*reassignmentItem) {
	var wait []*reassignmentItem
	for _, it := range rs.requests[t.Name] {
		i, p := indexOf(parts, it.ID.Number), t.Partition(it.ID.Number)
		switch {
		case it.done == nil:
			continue
		case p != nil && (!rs.canReassign(p) || !parts[i].Assignment.Equal(p.Assignment) || it.ends != nil && rs.m.stateReads.reading(it.ID)):
			wait = append(wait, it)
			continue
		}
		next, err := rs.nextAssignment(p, rs.m.topicDeletions.queued(t), it.Reassignment)
		if it.ends != nil && p != nil {
			next, err = partition.Assignment{Replicas: it.Replicas}, nil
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

// reassignmentsWritten handles the result of writing a topic znode. After a conflict the requests are decided again, as soon as the new version
// was read.
func (rs *reassignments) reassignmentsWritten(name string, version int32, items []*reassignmentItem, r Result) {
	switch r.Outcome {
	case Applied:
		for _, it := range items {
			it.answer(nil)
		}
		return
	case Conflict:
		rs.m.topicWrites.outdated(name, version)
		rs.requests[name] = append(items, rs.requests[name]...)
		if len(rs.requests[name]) == 0 {
			delete(rs.requests, name)
		}
	case Failed:
		rs.m.topicWrites.retryLater(name)
		for _, it := range items {
			it.answer(refuse(kerr.UnknownServerError, "%s", r.Reason))
		}
	}
}

// refuseReassignments answers the requests for a topic that is unknown or marked for deletion.
func (rs *reassignments) refuseReassignments(name string) {
	for _, it := range rs.requests[name] {
		_, err := rs.nextAssignment(rs.m.image.Partition(it.ID), true, it.Reassignment)
		it.answer(err)
	}
	delete(rs.requests, name)
	for number := range rs.legacy.topics[name] {
		rs.legacy.drop(partition.ID{Topic: name, Number: number})
	}
}

// answerCalls answers the calls that have no open items or have reached their deadline.
func (rs *reassignments) answerCalls() {
	open := rs.calls[:0]
	for _, c := range rs.calls {
		if len(c.open) > 0 && rs.m.now < c.deadline {
			open = append(open, c)
			continue
		}
		for _, it := range c.open {
			it.answer(refuse(kerr.RequestTimedOut, "The reassignment was not written to ZooKeeper in time."))
		}
		rs.m.reply(c.token, c.reply)
	}
	rs.calls = open
}
