package insync

import (
	"fmt"
	"strings"

	"baton/cluster"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// alterCall is an AlterPartition request in progress. It is answered when all its items have a result.
type alterCall struct {
	token   uint64
	broker  int32
	asked   api.Asked
	version int16
	open    int
	shrinks bool // the request removes a replica from an ISR
	reply   api.AlterPartitionReply
	refused refusals
}

// refusals collects the rejected items of a request for a single note, because a request can contain any number of partitions.
type refusals struct {
	reason string // of the first one
	first  partition.ID
	texts  []string // the descriptions of the first few rejected items
	codes  map[string]int
	count  int
}

// refusalsNoted is the number of rejected items that a note describes.
const refusalsNoted = 5

// alterItem is one partition of an AlterPartition request.
type alterItem struct {
	call  *alterCall
	index int
	id    partition.ID
	req   isr.AlterRequest
	reads int // how often the state was read again for the item
	// registrationCount is the image's RegistrationCount when the request arrived.
	registrationCount int64
	// unproven are the replicas that the request adds although the leader may not know of their restart.
	unproven isr.Set
	delayed  bool // the answer to the item was delayed; see unproven_replicas.go
}

func (*alterItem) WriteClass() api.Class { return api.ISR }

// RequestOf returns the leader's request that a change answers, or nil.
func RequestOf(c *kernel.Change) *alterItem {
	it, _ := c.Request.(*alterItem)
	return it
}

// AlterPartition begins a leader's request to change ISRs. The reply has all its items in their order, and follows the last result. All
// items are prepared before the first is decided, because a shrink in any of them forbids delaying the reply.
func (ic *ISRChanges) AlterPartition(token uint64, c api.AlterPartition) {
	if ic.env.StaleEpoch(c.Broker, c.BrokerEpoch) {
		ic.env.Reply(token, api.AlterPartitionReply{Err: kerr.StaleBrokerEpoch})
		return
	}
	ic.env.StuckISRs.reported(c.Broker)
	call := &alterCall{token: token, broker: c.Broker, version: c.Version, open: len(c.Items),
		asked: api.Asked{Cause: fmt.Sprintf("AlterPartition of broker %d", c.Broker)}}
	call.reply.Items = make([]api.AlterItemReply, len(c.Items))
	items := make([]*alterItem, len(c.Items))
	for i, it := range c.Items {
		name := it.Topic
		if c.Version >= 2 {
			if t := ic.env.Image.TopicByID(it.TopicID); t != nil {
				name = t.Name
			}
		}
		call.reply.Items[i] = api.AlterItemReply{Topic: name, TopicID: it.TopicID, Number: it.Number}
		req := it.Request
		req.Sender = c.Broker
		item := &alterItem{call: call, index: i, id: partition.ID{Topic: name, Number: it.Number}, req: req,
			registrationCount: ic.env.Image.RegistrationCount()}
		p := ic.env.Image.Partition(item.id)
		item.unproven = ic.unprovenAmong(p, item)
		call.shrinks = call.shrinks || p != nil && !p.State.ISR.SubsetOf(req.ISR)
		items[i] = item
	}
	for _, item := range items {
		ic.decidePending(item.id)
		ic.alter(item)
	}
	if len(c.Items) == 0 {
		ic.finishAlter(call)
	}
}

// decidePending makes the partition's pending decision now, because the controller's own decisions come before a leader's request.
func (ic *ISRChanges) decidePending(id partition.ID) {
	if p := ic.env.Image.Partition(id); p != nil && ic.env.Scheduler.Take(p.Slot()) {
		ic.env.Decide(id)
	}
}

// alter decides about one item. If the partition is being written or read, the item waits for the result. Each path has to answer the item,
// keep it for later or propose its write, and only one of these. A leader may get only error codes from which it recovers by itself, and no
// replica joins whose restart the leader may have missed (unproven_replicas.go).
func (ic *ISRChanges) alter(it *alterItem) {
	p := ic.env.Image.Partition(it.id)
	if p == nil && ic.env.BadTopics[it.id.Topic] == "" || p != nil && ic.env.Image.Topic(it.id.Topic).Deleting {
		// The topic does not exist, is being deleted, or was not read yet. The leader cannot rely on any state.
		ic.answerAlter(it, kerr.OperationNotAttempted, isr.LeaderAndISR{})
		return
	}
	if p == nil || !p.Known || p.StateError() != "" {
		// An earlier controller may have written the requested ISR already. After OPERATION_NOT_ATTEMPTED the leader would return to its older
		// ISR, and acknowledge records without a replica that is in the ISR in ZooKeeper. After UNKNOWN_SERVER_ERROR it keeps the requested ISR
		// and repeats the request at once, so the response waits for the next tick.
		ic.unread = append(ic.unread, it)
		return
	}
	if ic.env.Scheduler.ChangeOf(p) != nil || ic.env.StateReads.Reading(it.id) || ic.env.TopicWrites.Writing(it.id.Topic) {
		ic.wait(it)
		return
	}
	unproven := false
	next, verdict := isr.Alter(p.State.LeaderAndISR, p.VisibleAssignment().Replicas, it.req, func(b int32) bool {
		early := !ic.proven(p, it, b)
		unproven = unproven || early
		return !early && ic.mayBeMember(p, b)
	})
	// Leaders up to Kafka 3.1 never withdraw a rejected request, so they need a new leader epoch instead.
	if it.call.version == 0 && (unproven && ic.fenceStale(it) || !unproven && verdict == isr.Ineligible && ic.fenceIneligible(it)) {
		return
	}
	if unproven && it.call.version > 0 {
		if !ic.delayResponse(p, it) {
			ic.answerAlter(it, nil, p.State.LeaderAndISR)
		}
		return
	}
	switch verdict {
	case isr.Accept:
		if ic.refuseStalled(it, p) {
			return
		}
		c := ic.env.NewChange(it.id, p, api.ISRChange, next)
		c.Request, c.Asked = it, &it.call.asked
		c.Replicas = ic.env.DecisionRecord.Consider(partition.Input{Replicas: p.VisibleAssignment().Replicas, Current: p.State.LeaderAndISR,
			Standing: func(b int32) partition.ReplicaStatus { return ic.env.Image.ReplicaStatus(p, b) }}, next)
		ic.env.Propose(c)
	case isr.Current:
		ic.answerAlter(it, nil, p.State.LeaderAndISR)
	case isr.Ahead:
		ic.alterAhead(it)
	case isr.Fenced:
		ic.answerAlter(it, kerr.FencedLeaderEpoch, isr.LeaderAndISR{})
	default:
		ic.env.Reassignments.ResendStaleAssignment(it.id, p, it.req.ISR)
		if ic.addsStopping(p, it) {
			ic.answerAlter(it, nil, p.State.LeaderAndISR)
			return
		}
		ic.answerAlter(it, ic.ineligible(it.call.version), isr.LeaderAndISR{})
	}
}

// refuseStalled rejects a shrink that would leave a stalled leader without successors, and reports whether it did.
func (ic *ISRChanges) refuseStalled(it *alterItem, p *cluster.Partition) bool {
	keeps, hasMinISR := ic.env.Stalls.KeepsISR(it.id, p, it.req, it.call.version)
	if !hasMinISR {
		ic.unread = append(ic.unread, it) // the leader repeats its request after the next tick
	} else if keeps {
		ic.answerAlter(it, kerr.OperationNotAttempted, isr.LeaderAndISR{})
	}
	return keeps || !hasMinISR
}

// answerUnread rejects the items whose state cannot be read, with an error code after which every leader repeats its request.
func (ic *ISRChanges) answerUnread() {
	items := ic.unread
	ic.unread = nil
	for _, it := range items {
		ic.answerAlter(it, kerr.UnknownServerError, isr.LeaderAndISR{})
	}
}

// mayBeMember reports whether a replica may be in the ISR that a leader requests. It has to be eligible, and must not be an in-sync replica
// whose restart the leader does not know yet: its place in the new ISR would look as if it had been decided after the restart. An in-sync
// replica whose registration cannot be read may stay, as the ISR could not change at all otherwise. So may one that is shutting down: it is
// still in the ISR because it waits for its portion, or because no other replica can lead, and a follower that joins lets its next try
// succeed.
func (ic *ISRChanges) mayBeMember(p *cluster.Partition, b int32) bool {
	switch ic.env.Image.ReplicaStatus(p, b) {
	case partition.Unreadable:
		return p.State.ISR.Has(b)
	case partition.ShuttingDown:
		return p.State.ISR.Has(b) && !ic.env.Image.Restarted(p, b)
	}
	if ic.env.Image.Suspected(b) && !p.State.ISR.Has(b) {
		return false
	}
	return ic.env.Image.EligibleForISR(p, b) && (ic.env.Image.ReplicaStatus(p, b) != partition.Restarted || !p.State.ISR.Has(b))
}

// alterAhead handles a leader that knows a newer state than the image. The state is read again before the request is rejected, because a
// leader with an inter-broker protocol below 2.7-IV2 writes it itself (KAFKA-14154). If ZooKeeper does not have that state either, it was
// restored from a backup. The leader would repeat its request for ever and accept no write meanwhile, so it gets a state above its own.
func (ic *ISRChanges) alterAhead(it *alterItem) {
	if it.reads > 0 {
		ic.env.NewerEpochs.LeaderIsAhead(it.id, it.req.Sender)
		ic.answerAlter(it, kerr.NotController, isr.LeaderAndISR{})
		return
	}
	it.reads++
	ic.wait(it)
	ic.env.StateReads.ReadStates([]partition.ID{it.id})
}

// ineligible returns the error code after which a leader returns to its last committed ISR and tries again later. It depends on the version
// of the request.
func (ic *ISRChanges) ineligible(version int16) *kerr.Error {
	if version >= 2 {
		return kerr.IneligibleReplica
	}
	return kerr.OperationNotAttempted
}

// WriteApplied answers an item with the state that ZooKeeper has acknowledged.
func (ic *ISRChanges) WriteApplied(it *alterItem, now isr.LeaderAndISR) { ic.answerAlter(it, nil, now) }

// WriteConflicted decides again with the state that was found, at most three times.
func (ic *ISRChanges) WriteConflicted(it *alterItem) {
	p := ic.env.Image.Partition(it.id)
	it.reads++
	if it.reads > 3 && (p == nil || !p.State.ISR.Equal(it.req.ISR)) {
		// If the found state has the requested ISR, the item is not rejected: the leader would return to its older ISR, and acknowledge records
		// without a replica that can be elected.
		ic.answerAlter(it, kerr.OperationNotAttempted, isr.LeaderAndISR{})
		return
	}
	ic.wait(it)
}

// WriteFailed rejects an item whose state was certainly not written, so its leader may return to its older ISR.
func (ic *ISRChanges) WriteFailed(it *alterItem) {
	ic.answerAlter(it, kerr.OperationNotAttempted, isr.LeaderAndISR{})
}

// wait keeps an item until the write or read of its partition has a result.
func (ic *ISRChanges) wait(it *alterItem) {
	w := ic.work.Add(it.id)
	w.alters = append(w.alters, it)
}

// WakeWaiting decides about the items that waited until a partition's state was written or read. The controller's own decision comes first.
// If it changes the state, most items are outdated.
func (ic *ISRChanges) WakeWaiting(id partition.ID) {
	items := ic.work.Of(id).alters
	if len(items) == 0 {
		return
	}
	ic.work.Of(id).alters = nil
	ic.env.Decide(id)
	for _, it := range items {
		ic.alter(it)
	}
}

// RefuseWaiting rejects the items of a partition that no longer exists: those that wait, and the one that is being written.
func (ic *ISRChanges) RefuseWaiting(id partition.ID, c *kernel.Change) {
	items := ic.work.Of(id).alters
	ic.work.Of(id).alters = nil
	if c != nil && RequestOf(c) != nil {
		items = append(items, RequestOf(c))
	}
	for _, it := range items {
		ic.answerAlter(it, kerr.OperationNotAttempted, isr.LeaderAndISR{})
	}
}

// answerAlter sets the result of an item, and replies after the last one of its request. It must be called once for each item.
func (ic *ISRChanges) answerAlter(it *alterItem, err *kerr.Error, now isr.LeaderAndISR) {
	r := &it.call.reply.Items[it.index]
	r.Err, r.State = err, now
	if err != nil {
		it.call.refused.add(it, err)
	}
	it.call.open--
	if it.call.open == 0 {
		ic.finishAlter(it.call)
	}
}

// add counts a rejected item, and describes it if it is among the first few.
func (r *refusals) add(it *alterItem, err *kerr.Error) {
	if r.count == 0 {
		r.first, r.reason, r.codes = it.id, err.Message, map[string]int{}
	}
	if r.count < refusalsNoted {
		r.texts = append(r.texts, kernel.Truncate(fmt.Sprintf("%v: rejected ISR %v from broker %d (leader epoch %d, version %d): %v",
			it.id, []int32(it.req.ISR), it.req.Sender, it.req.LeaderEpoch, it.req.PartitionEpoch, err)))
	}
	r.count++
	r.codes[err.Message]++
}

// finishAlter sends the reply, and makes one note of all rejected items.
func (ic *ISRChanges) finishAlter(c *alterCall) {
	if r := &c.refused; r.count > 0 {
		text := strings.Join(r.texts, "; ")
		if more := r.count - len(r.texts); more > 0 {
			text += fmt.Sprintf("; and %d more", more)
		}
		ic.env.Note(api.Note{Kind: api.NoteRefused, Partition: r.first, Broker: c.broker, Text: text, Refused: r.codes,
			About: &news.About{Error: r.reason, Count: r.count}})
	}
	ic.env.Reply(c.token, c.reply)
}
