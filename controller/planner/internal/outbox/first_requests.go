package outbox

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A broker that has just started has no metadata, but answers clients as soon as it has processed its first UpdateMetadata. So this request
// names all partitions. After its first LeaderAndIsr, a broker overwrites its checkpoint of high watermarks with those of the replicas that
// it has loaded by then. So this request names all replicas that the broker hosts. For partitions whose leader may be about to change, the
// request names no leader: the broker opens the log, reads its high watermark and changes nothing else.

// requestOverhead is an upper bound for the bytes of a request besides its partitions, such as the live brokers.
const requestOverhead = 64 << 10

// fitIntoRequest returns the first of some partitions, which are sorted by name, that fit into one request. Its estimate of the bytes must
// not be too low, because a broker closes the connection for a request above its limit. It keeps at least one, so that the queue advances.
func (o *Outbox) fitIntoRequest(slots []int32, q *brokerQueue) []int32 {
	if q.maxPartitions > 0 {
		slots = slots[:min(len(slots), q.maxPartitions)]
	}
	if o.settings.MaxRequestBytes <= 0 {
		return slots
	}
	room := max(o.settings.MaxRequestBytes, 2*requestOverhead) - requestOverhead
	last := (*cluster.Topic)(nil)
	for i, slot := range slots {
		t, p := o.image.At(slot)
		if t != last {
			room -= len(t.Name) + 32
			last = t
		}
		a := p.Assignment
		room -= 48 + 4*(2*len(a.Replicas)+len(a.Adding)+len(a.Removing)+len(p.State.ISR))
		if room < 0 && i > 0 {
			return slots[:i]
		}
	}
	return slots
}

// firstUpdateMetadata returns an UpdateMetadata with all partitions for a broker that may have just started. It drops the queued deletions
// of partitions that exist again: they would follow this request, and remove the new partition.
func (o *Outbox) firstUpdateMetadata(b *cluster.Broker, q *brokerQueue) api.Request {
	for n := range q.deletions.All() {
		id := o.deleted.ids[n]
		if t := o.image.Topic(id.Topic); t != nil && !t.Deleting && t.Partition(id.Number) != nil &&
			q.metadata.Has(t.Partition(id.Number).Slot()) {
			q.deletions.Remove(n) // another topic of that name exists now
		}
	}
	r := o.updateMetadata(b, q, o.completeBody(q))
	q.inFlight.allMetadata = !o.hasMetadata(q)
	return r
}

// completeBody returns the content of an UpdateMetadata that also names the partitions whose states are about to change.
func (o *Outbox) completeBody(q *brokerQueue) *metadataBody {
	if b := o.bodies.builtFor(&q.metadata, allPending); b != nil {
		return b
	}
	slots := slices.DeleteFunc(q.metadata.List(), o.unwritten.Has) // they must take no room in the request
	o.image.SortByName(slots)
	return o.buildBody(&q.metadata, allPending, o.fitIntoRequest(slots, q))
}

// firstLeaderAndISR returns the LeaderAndIsr that names all replicas that a broker hosts, except those of topics that are being deleted. It
// also leaves out those whose logs must not be opened yet, such as one with a pending removal, and those that the broker has rejected. It
// reports false if none is left. A replica whose leader cannot be sent yet is named without one, because a broker that has just started
// keeps only the high watermarks of the replicas in this request.
func (o *Outbox) firstLeaderAndISR(b *cluster.Broker, q *brokerQueue) (api.Request, bool) {
	var slots []int32
	var withoutLeader cluster.Slots
	for slot := range q.leaderAndISR.All() {
		t, p := o.image.At(slot)
		switch {
		case q.isolated.Has(slot) || t.Held != "" || o.held.Has(slot) || o.unwritten.Has(slot):
			continue
		case !p.Known || !p.IsVisibleOn(b.ID):
			q.dropLeaderAndISR(slot)
			continue
		case q.removals.len() > 0 && q.removals.get(partition.ID{Topic: t.Name, Number: p.Number}) != nil, o.awaitsOrder(b.ID, slot):
			continue
		}
		ready, unknownLeader := o.isSendable(b.ID, q, t, p, false)
		if o.undecided.Has(slot) || !ready || unknownLeader || o.waitsForOther(b.ID, q, p) {
			if q.isNew.Has(slot) {
				continue // a new replica has no high watermark yet
			}
			withoutLeader.Add(slot)
		} else if o.mayOpenOldLog(b.ID, t, p) {
			withoutLeader.Add(slot)
		}
		slots = append(slots, slot)
	}
	if len(slots) == 0 {
		return api.Request{}, false
	}
	o.image.SortByName(slots)
	return o.leaderAndISRWithout(b, q, o.fitIntoRequest(slots, q), &withoutLeader), true
}

// removeOpenedOnly removes from a response the partitions that the request named without a leader: the broker has only opened their logs.
// They must not count as confirmed, because the broker still has to be sent their leaders. accepted may share its memory with the request's
// items, so it is copied first.
func (o *Outbox) removeOpenedOnly(q *brokerQueue, out *outstanding, accepted *cluster.Slots, codes map[int32]int16) {
	var done cluster.Slots
	for slot := range out.withoutLeader.All() {
		if accepted.Has(slot) || codes[slot] == kerr.StaleControllerEpoch.Code {
			done.Add(slot)
		}
	}
	q.opened.AddAll(&done)
	rest := accepted.Clone()
	rest.RemoveAll(&done)
	*accepted = rest
	out.items.RemoveAll(&done)
}

// leaderlessState returns the state of a partition without its leader, so that the broker only opens the log.
func leaderlessState(p *cluster.Partition, isNew bool) *api.PartitionState {
	row := &api.PartitionState{Number: p.Number, State: p.State, Assignment: p.VisibleAssignment(), IsNew: isNew}
	row.State.Leader = isr.NoLeader
	return row
}
