// Package outbox knows what each broker still has to be sent, and builds the requests. It reads the image and never changes it. It calls no
// other part of the planner: it is told what has changed, gets the progress of the decisions as a parameter, and returns what brokers have
// said as facts.
//
// The order and the sizes of requests follow from how brokers behave:
//
//   - Followers ignore a leader that they do not know yet, and report success. So a broker gets the list of live brokers first.
//   - A replica that may have restarted is sent no leader while it counts as in sync (restarted_replicas.go).
//   - A replaced leader accepts records until it is sent the new state, and truncates them afterwards. So it is sent that no later than its
//     successor (replaced_leaders.go). It then fetches at once, and waits a second if its successor is not ready. So planned elections
//     write two leader epochs: it stops with the first one, and follows with the second one (two_epochs.go).
//   - A broker processes one request at a time, and a new log costs it as much as thirty states. But an overloaded one needs seconds for
//     any request. So new leaders, other states and new logs go apart, only logs are divided further, and no size depends on a broker's
//     speed (sizes.go). Only the first LeaderAndIsr after a start names all replicas.
//   - A broker copies its whole metadata for each UpdateMetadata. So while many partitions change, they are collected for half a second,
//     and new leaders for 100 ms (metadata_pace.go). Every other kind of request has the first limit, too (overdue.go).
package outbox

import (
	"baton/cluster"
	"baton/epoch"
	"baton/internal/clock"
	"baton/partition"
)

// Outbox is what brokers still have to be sent, and what is shared between their requests. A step of the planner calls Begin, then any
// other methods, and Next at its end.
//
// Invariant: each set of slots in it has only partitions of the image. For a registered broker, the newest state of a partition is
// pending, in flight or confirmed; for a partition that it hosts, so is its LeaderAndIsr, unless its replica is stopped or deleted.
type Outbox struct {
	image           *cluster.Image
	self            cluster.Broker
	controllerEpoch epoch.Controller
	claimedAt       clock.Millis
	now             clock.Millis
	settings        Settings

	byBroker      map[int32]*brokerQueue // the queue of each registered broker; the image has it with the same broker epoch
	registrations int                    // counts the registrations of all brokers
	// changedNow are the partitions of the step that are not in the queues of all brokers yet; see Flush. It is empty between steps.
	changedNow cluster.Slots

	// These decide what a request may name, and which broker is sent it first.
	epochs          newEpochs // see leaders_first.go
	replaced        replacements
	elected         cluster.Slots // the partitions that got another leader during a large change; empty after it
	leaderISRs      leaderISRs
	held, unwritten cluster.Slots // see held.go

	// Requests share these.
	live           liveList
	liveGen        uint64 // counts the changes of the list of live brokers
	rows           sharedStates
	bodies         sharedBodies
	deleted        deletedPartitions
	deletionBodies sharedBodies // their sets have the numbers of deleted

	// These outlast the registration of a broker.
	orphanOrders
	missedDeletions missedDeletions
	rejected        map[int32][]partition.ID // partitions that brokers rejected under their last registration

	nextStuck clock.Millis  // when to check next for followers that may not fetch
	facts     []Fact        // those that the current call will return
	forgotten cluster.Slots // the memory of Forget
	building
}

// Settings limit requests and the pauses between them.
type Settings struct {
	MaxPerRequest   int          // partitions in one LeaderAndIsr or UpdateMetadata; 0 = no limit
	MaxRequestBytes int          // limits the first UpdateMetadata and LeaderAndIsr after a registration; 0 = no limit
	RetryAfter      clock.Millis // the first pause after a failure
	WithholdFor     clock.Millis // the time limit of a withheld replica; see withheld_replicas.go
	LeadersWriteISR bool         // the inter-broker protocol is below 2.7-IV2
	RejectsOldLogs  bool         // it is at least 3.0-IV0, so brokers reject a partition whose log has another topic's id
}

// New returns the outbox of a controller that has claimed the role at the time now. self is its entry in the list of live brokers.
func New(image *cluster.Image, self cluster.Broker, e epoch.Controller, now clock.Millis) *Outbox {
	return &Outbox{
		image: image, self: self, controllerEpoch: e, now: now, claimedAt: now, byBroker: map[int32]*brokerQueue{},
		replaced:        replacements{predecessors: map[int32][]int32{}, earlier: map[int32]partition.State{}},
		orphanOrders:    orphanOrders{orphanedLogs: map[int32]map[partition.ID]orphanedLog{}},
		missedDeletions: missedDeletions{numbers: map[partition.ID]uint64{}, confirmed: map[int32]uint64{}},
		rejected:        map[int32][]partition.ID{},
	}
}

// Begin sets the time and the settings for the calls that follow.
func (o *Outbox) Begin(now clock.Millis, s Settings) { o.now, o.settings = now, s }

// Tick ends the waits that have reached their time limits, and frees memory. The requests that follow from it are built by Next.
func (o *Outbox) Tick() []Fact {
	o.unpark()
	o.releaseOverdue()
	o.resendOverwritten()
	o.reportStuckFollowers()
	o.freeSharedStates()
	o.freeDeleted()
	return o.takeFacts()
}

// Forget drops what is pending for a topic that is being deleted, or leaves the image. Its slots will be used again, so each set of slots
// in the outbox has to lose them here.
func (o *Outbox) Forget(t *cluster.Topic) {
	slots := &o.forgotten
	for i := range t.Partitions {
		slot := t.Partitions[i].Slot()
		slots.Add(slot)
		o.changedNow.Remove(slot)
		o.elected.Remove(slot)
		o.held.Remove(slot)
		o.unwritten.Remove(slot)
		o.epochs.remove(slot)
		o.replaced.forget(slot)
		o.leaderISRs.sent(slot)
	}
	for _, q := range o.byBroker {
		q.forget(t, slots)
	}
	slots.Clear()
}

// Everything is what a broker has to be sent after its registration. It is the same for all brokers that register in one step.
type Everything struct {
	withState cluster.Slots  // partitions that have a state
	adding    cluster.Slots  // partitions that have a state, and to which a reassignment adds replicas
	deleting  []partition.ID // partitions of topics that are being deleted
	// LastWrite is the zxid of the newest partition state at a claim, otherwise 0. A broker that has registered later may have received no
	// request yet.
	LastWrite int64
}

// Everything collects from the image what a broker has to be sent after its registration.
func (o *Outbox) Everything() *Everything {
	all := &Everything{}
	o.image.Each(func(t *cluster.Topic, p *cluster.Partition) {
		switch {
		case t.Deleting:
			all.deleting = append(all.deleting, partition.ID{Topic: t.Name, Number: p.Number})
		case p.Known:
			all.withState.Add(p.Slot())
			if len(p.Assignment.Adding) > 0 {
				all.adding.Add(p.Slot())
			}
		}
	})
	return all
}

// Register gives a broker that has registered a new queue with everything, and queues the metadata of its partitions for all other brokers.
// deleted are the partitions whose logs it has deleted. These, and the replicas that are being added, are sent as new, so that it creates
// their logs even if it has a failed directory.
func (o *Outbox) Register(b cluster.Broker, all *Everything, deleted []int32) {
	o.Unregister(b.ID)
	o.registrations++
	q := newBrokerQueue(b.Epoch, o.registrations)
	q.justRegistered = int64(b.Epoch) > all.LastWrite
	o.byBroker[b.ID] = q
	o.queueMissedDeletions(b.ID, q)
	for _, id := range all.deleting {
		q.deletions.Add(o.deleted.number(id)) // the same process may have registered again, and still has the partition in its metadata
	}
	q.metadata, q.leaderAndISR = all.withState.Clone(), o.image.HostedBy(b.ID).Clone()
	q.leaderAndISR.RetainAll(&all.withState)
	o.queueForAll(&q.leaderAndISR)
	for _, slot := range deleted {
		q.isNew.Add(slot)
	}
	for slot := range all.adding.All() {
		if _, p := o.image.At(slot); isBeingAdded(b.ID, p) {
			q.isNew.Add(slot)
			q.resumed.Add(slot)
		}
	}
	q.isNew.RetainAll(&q.leaderAndISR)
	o.requeueRejected(b.ID, q)
}

// Unregister drops the queue of a broker whose registration has ended.
func (o *Outbox) Unregister(broker int32) {
	if q := o.byBroker[broker]; q != nil {
		o.keepMissedDeletions(broker, q)
		delete(o.byBroker, broker)
	}
}

// DropBroker drops what was kept for the next registration of an offline broker.
func (o *Outbox) DropBroker(broker int32) {
	delete(o.missedDeletions.confirmed, broker)
	delete(o.rejected, broker)
	delete(o.orphanedLogs, broker)
}

// Changed notes that there may be something new to send, because a decision has begun or ended.
func (o *Outbox) Changed() { o.bodies.changes++ }

// LiveChanged notes that the list of live brokers has changed.
func (o *Outbox) LiveChanged() {
	o.liveGen++
	o.unpark()
}

// unpark has the next requests look again at the partitions that could not be sent.
func (o *Outbox) unpark() {
	for _, q := range o.byBroker {
		q.parked.Clear()
		q.parkedLogs.Clear()
	}
}

// LiveGeneration counts the changes of the list of live brokers.
func (o *Outbox) LiveGeneration() uint64 { return o.liveGen }

// DropBodies drops the contents of earlier UpdateMetadata requests, because they may be outdated.
func (o *Outbox) DropBodies() { o.bodies.kept, o.deletionBodies.kept = nil, nil }
