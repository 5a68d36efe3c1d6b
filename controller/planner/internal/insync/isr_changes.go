package insync

import (
	"maps"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/isr"
	"baton/partition"
)

// ISRChanges is the ISR changes that leaders request by AlterPartition.
type ISRChanges struct {
	base
	work             *kernel.WorkTable[alterWork]
	unread           []*alterItem      // items whose partitions cannot be read or fenced yet; answered at the next tick
	delayedResponses []delayedResponse // items whose answers are delayed; see unproven_replicas.go
	fencePauses      map[partition.ID]fencePause
	unproven         map[int32]*unprovenReplicas // by broker: replicas whose leaders may not know of its restart
	// missedEpochs are the partitions whose leader epoch was written while a broker was disconnected, by broker. A connected broker has none.
	missedEpochs map[int32]*cluster.Slots
}

// alterWork has the requests of a partition's leader. They wait only while a write or a read is in flight.
type alterWork struct{ alters []*alterItem }

func (w alterWork) Empty() bool { return len(w.alters) == 0 }

func (ic *ISRChanges) Reset(env *Env) {
	*ic = ISRChanges{
		base:         base{env: env},
		work:         kernel.NewWorkTable[alterWork](&env.Work),
		fencePauses:  map[partition.ID]fencePause{},
		unproven:     map[int32]*unprovenReplicas{},
		missedEpochs: map[int32]*cluster.Slots{},
	}
}

// Tick ends the waits that are over, and answers the items that were kept so that their leaders would not repeat them in a tight loop.
func (ic *ISRChanges) Tick() {
	maps.DeleteFunc(ic.unproven, func(_ int32, u *unprovenReplicas) bool { return u.provenAt <= ic.env.Now })
	ic.forgetFencePauses()
	ic.answerUnread()
	ic.AnswerDelayed(isr.NoLeader)
}

// ForgetPartition rejects the open items of a deleted partition, and forgets its slot, which another partition will get.
func (ic *ISRChanges) ForgetPartition(id partition.ID, p *cluster.Partition) {
	ic.RefuseWaiting(id, ic.env.Scheduler.ChangeOf(p))
	delete(ic.fencePauses, id)
	for _, u := range ic.unproven {
		u.slots.Remove(p.Slot())
	}
	for _, missed := range ic.missedEpochs {
		missed.Remove(p.Slot())
	}
}

// ISRChanged reads the states again that leaders below inter-broker protocol 2.7-IV2 have written. The notifications are deleted at once,
// because the next controller reads every state when it claims the role.
func (ic *ISRChanges) ISRChanged(e api.ISRChanged) {
	ic.env.SetUnreadable(kernel.ScopeISRChanges, e.Bad)
	ic.env.StateReads.ReadStates(slices.DeleteFunc(slices.Clone(e.Partitions), func(id partition.ID) bool {
		p := ic.env.Image.Partition(id)
		return p == nil || !p.Known // deleted, or the write of its first state will find the existing one
	}))
	ic.env.Notifications.DeleteNotifications(e.Paths)
}

func (ic *ISRChanges) DropBroker(id int32) { delete(ic.missedEpochs, id) }

func (ic *ISRChanges) Verify(v *kernel.Violations) {
	for id, w := range ic.work.All {
		if p := ic.env.Image.Partition(id); len(w.alters) > 0 {
			v.Require(p != nil && (ic.env.Scheduler.ChangeOf(p) != nil || ic.env.StateReads.Reading(id) || ic.env.TopicWrites.Writing(id.Topic)),
				"an AlterPartition waits for nothing")
		}
	}
	for b, missed := range ic.missedEpochs {
		v.Require(!ic.env.Outbox.Connected(b) && ic.env.Image.HasSlots(missed),
			"missedEpochs has a connected broker, or a partition that is not in the image")
	}
}
