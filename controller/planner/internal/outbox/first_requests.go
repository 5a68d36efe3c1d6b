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
func (q *brokerQueue) fitIntoRequest(slots []int32) []int32 {
	if q.reducedLimit > 0 {
		slots = slots[:min(len(slots), q.reducedLimit)]
	}
	if q.settings.MaxRequestBytes <= 0 {
		return slots
	}
	room := max(q.settings.MaxRequestBytes, 2*requestOverhead) - requestOverhead
	last := (*cluster.Topic)(nil)
	for i, slot := range slots {
		t, p := q.image.At(slot)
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
func (bu *builder) firstUpdateMetadata(q *brokerQueue) api.Request {
	for n := range q.deletions.All() {
		if id := q.deleted.ids[n]; !bu.isDeleted(id) && q.metadata.Has(bu.image.Partition(id).Slot()) {
			q.deletions.Remove(n) // another topic of that name exists now
		}
	}
	r := bu.updateMetadata(q, bu.completeBody(q))
	q.inFlight.allMetadata = !bu.hasMetadata(q)
	return r
}

// completeBody returns the content of an UpdateMetadata that also names the partitions whose states are about to change.
func (bu *builder) completeBody(q *brokerQueue) *metadataBody {
	if b := bu.bodies.builtFor(&q.metadata, allPending); b != nil {
		return b
	}
	slots := slices.DeleteFunc(q.metadata.List(), bu.unwritten.Has) // they must take no room in the request
	bu.image.SortByName(slots)
	return bu.buildBody(&q.metadata, allPending, q.fitIntoRequest(slots))
}

// firstLeaderAndISR returns the LeaderAndIsr that names all replicas that a broker hosts, except those of topics that are being deleted. It
// also leaves out those whose logs must not be opened yet, such as one with a pending removal, and those that the broker has rejected. It
// reports false if none is left. A replica whose leader cannot be sent yet is named without one, because a broker that has just started
// keeps only the high watermarks of the replicas in this request.
func (sc *scheduler) firstLeaderAndISR(q *brokerQueue) (api.Request, bool) {
	slots, withoutLeader := sc.selector.firstReplicas(q)
	if len(slots) == 0 {
		return api.Request{}, false
	}
	return sc.builder.leaderAndISRWithout(q, slots, &withoutLeader), true
}

// firstReplicas returns the partitions of firstLeaderAndISR, sorted by name, and those that it names without a leader.
func (se *selector) firstReplicas(q *brokerQueue) (slots []int32, withoutLeader cluster.Slots) {
	for slot := range q.leaderAndISR.All() {
		t, p := se.image.At(slot)
		switch {
		case q.isolated.Has(slot) || t.Held != "" || se.held.Has(slot) || se.unwritten.Has(slot):
			continue
		case !p.Known || !p.IsVisibleOn(q.id):
			q.dropLeaderAndISR(slot)
			continue
		case q.removals.len() > 0 && q.removals.get(partition.ID{Topic: t.Name, Number: p.Number}) != nil, se.carryOver.awaitsOrder(q.id, slot):
			continue
		}
		ready, unknownLeader := se.isSendable(q, t, p, false)
		if se.undecided.Has(slot) || !ready || unknownLeader || se.leaders.waitsForOther(q, p) {
			if q.isNew.Has(slot) {
				continue // a new replica has no high watermark yet
			}
			withoutLeader.Add(slot)
		} else if se.carryOver.mayOpenOldLog(q.id, t, p) {
			withoutLeader.Add(slot)
		}
		slots = append(slots, slot)
	}
	se.image.SortByName(slots)
	return q.fitIntoRequest(slots), withoutLeader
}

// removeOpenedOnly removes from a response the partitions that the request named without a leader: the broker has only opened their logs.
// They must not count as confirmed, because the broker still has to be sent their leaders. accepted may share its memory with the request's
// items, so it is copied first.
func (q *brokerQueue) removeOpenedOnly(out *outstanding, accepted *cluster.Slots, codes map[int32]int16) {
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
