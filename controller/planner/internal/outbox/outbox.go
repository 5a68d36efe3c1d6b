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
//
// Each registered broker has a brokerQueue. At the end of a step, the scheduler chooses a kind of request for each free broker, the
// selector finds the entries that can be sent, and the builder makes the request. Leaders says which broker waits for which, and decisions
// which states have to wait. responseReader notes what a broker has confirmed. carryOver keeps what outlasts a registration. Most files
// have one rule, with the methods of each part that it concerns.
package outbox

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/clock"
	"baton/partition"
)

// Outbox is what brokers still have to be sent. It passes each change on to the parts that it concerns. A step of the planner calls Begin,
// then any other methods, and Next at its end.
//
// Invariant: each set of slots in it has only partitions of the image. For a registered broker, the newest state of a partition is
// pending, in flight or confirmed; for a partition that it hosts, so is its LeaderAndIsr, unless its replica is stopped or deleted.
type Outbox struct {
	// Each part uses only those before it. The areas call the exported methods of the first five.
	env
	decisions
	queues
	carryOver
	Leaders Leaders

	responses responseReader
	builder   builder
	selector  selector
	scheduler scheduler

	// changedNow are the partitions of the step that are not in the queues of all brokers yet; see Flush. It is empty between steps.
	changedNow cluster.Slots
	forgotten  cluster.Slots // the memory of Forget
}

// New returns the outbox of a controller that has claimed the role at the time now. self is its entry in the list of live brokers.
func New(image *cluster.Image, self cluster.Broker, e epoch.Controller, now clock.Millis) *Outbox {
	o := &Outbox{env: env{image: image, self: self, controllerEpoch: e, now: now, claimedAt: now}}
	en, d, qs, c, ls := &o.env, &o.decisions, &o.queues, &o.carryOver, &o.Leaders
	o.queues = queues{env: en, byBroker: map[int32]*brokerQueue{}}
	o.carryOver = carryOver{env: en, records: map[int32]brokerRecord{},
		missedDeletions: missedDeletions{numbers: map[partition.ID]uint64{}}}
	o.Leaders = Leaders{env: en, decisions: d, queues: qs,
		replaced: replacements{predecessors: map[int32][]int32{}, earlier: map[int32]partition.State{}}}
	o.responses = responseReader{env: en, decisions: d, carryOver: c, leaders: ls}
	o.builder = builder{env: en, decisions: d, queues: qs, carryOver: c, leaders: ls}
	o.selector = selector{env: en, decisions: d, carryOver: c, leaders: ls}
	o.scheduler = scheduler{env: en, decisions: d, queues: qs, leaders: ls, selector: &o.selector, builder: &o.builder}
	return o
}

// Next returns the next request for each connected broker that has none in flight, and the facts that have come up. It ends a step.
//
// The order matters. First the queues get the changes of the step, and expired waits end, so that the requests see both.
func (o *Outbox) Next(pr Progress) ([]api.Request, []Fact) {
	o.Flush()
	o.decisions.findUndecided(pr)
	o.Leaders.endWaits()
	o.builder.numberAfter(pr.LastSeq)
	requests := o.scheduler.next()
	return requests, o.takeFacts()
}

// Tick ends the waits that have reached their time limits, and frees memory. The requests that follow from it are built by Next.
func (o *Outbox) Tick() []Fact {
	o.queues.unpark()
	o.queues.releaseOverdue()
	o.queues.resendOverwritten()
	o.queues.reportStuckFollowers()
	o.queues.freeDeleted()
	o.builder.dropDeletionBodies() // they have the numbers that were freed
	if o.queues.needNoStates() {
		o.builder.freeSharedStates()
		o.selector.freeSendable()
	}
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
		o.decisions.forget(slot)
		o.Leaders.forget(slot)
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
	q := o.queues.add(b)
	q.queueEverything(all, deleted)
	o.queueForAll(&q.leaderAndISR)
	o.carryOver.resume(q)
}

// queueEverything fills a new queue; see Register.
func (q *brokerQueue) queueEverything(all *Everything, deleted []int32) {
	q.justRegistered = int64(q.epoch) > all.LastWrite
	for _, id := range all.deleting {
		q.addDeletion(id) // the same process may have registered again, and still has the partition in its metadata
	}
	q.metadata, q.leaderAndISR = all.withState.Clone(), q.image.HostedBy(q.id).Clone()
	q.leaderAndISR.RetainAll(&all.withState)
	for _, slot := range deleted {
		q.isNew.Add(slot)
	}
	for slot := range all.adding.All() {
		if _, p := q.image.At(slot); isBeingAdded(q.id, p) {
			q.isNew.Add(slot)
			q.resumed.Add(slot)
		}
	}
	q.isNew.RetainAll(&q.leaderAndISR)
}

// Unregister drops the queue of a broker whose registration has ended.
func (o *Outbox) Unregister(broker int32) {
	if q := o.byBroker[broker]; q != nil {
		q.requeue()
		o.carryOver.keep(q)
		o.queues.remove(broker)
	}
}

// Changed notes that there may be something new to send, because a decision has begun or ended.
func (o *Outbox) Changed() { o.builder.decisionsChanged() }

// LiveChanged notes that the list of live brokers has changed.
func (o *Outbox) LiveChanged() {
	o.env.countLiveChange()
	o.queues.unpark()
}

// DropBodies drops the contents of earlier UpdateMetadata requests, because they may be outdated.
func (o *Outbox) DropBodies() {
	o.builder.dropStateBodies()
	o.builder.dropDeletionBodies()
}
