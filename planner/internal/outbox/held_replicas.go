package outbox

import (
	"fmt"

	"baton/cluster"
	"baton/isr"
	"baton/partition"
	"baton/planner/internal/clock"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A follower truncates its log as soon as it is sent its leader. A held replica is not sent the leader yet, so that its log can be measured first:
//
//  1. The broker is sent the partition's state by UpdateMetadata.
//  2. It is sent a LeaderAndIsr without a leader. Brokers then open the log, but neither store the state nor truncate the log; see package measure,
//     doc.go. LogsOpened says so.
//  3. After Release, or after Settings.HoldFor, the broker is sent the leader.
//
// Requests about other partitions do not wait for it.

// heldReplica is such a replica.
type heldReplica struct {
	opened bool         // the broker has opened the log, which is being measured
	until  clock.Millis // the leader is sent then at the latest; 0 only while the broker is not connected
}

// Hold holds a replica until the broker's registration ends, at the latest.
func (o *Outbox) Hold(broker int32, id partition.ID) {
	q := o.byBroker[broker]
	if q == nil || q.held[id] != nil {
		return
	}
	q.held[id] = &heldReplica{}
	if q.up {
		q.held[id].until = o.now + o.settings.HoldFor
	}
}

// Release ends that, and reports whether the replica was held.
func (o *Outbox) Release(broker int32, id partition.ID) bool {
	q := o.byBroker[broker]
	if q == nil || q.held[id] == nil {
		return false
	}
	delete(q.held, id)
	return true
}

func (o *Outbox) endHold(broker int32, id partition.ID, why string) {
	if o.Release(broker, id) {
		o.report(HoldEnded{broker, id, why})
	}
}

// startTimeLimits starts the time limits of these partitions once the broker is connected.
func (o *Outbox) startTimeLimits(q *brokerQueue) {
	for _, h := range q.held {
		if q.up && h.until == 0 {
			h.until = o.now + o.settings.HoldFor
		}
	}
}

// isHeld reports whether a broker is not sent a partition's leader yet. A broker that leads the partition again loses no records.
func (o *Outbox) isHeld(broker int32, q *brokerQueue, id partition.ID, p *cluster.Partition) bool {
	if q.held[id] == nil {
		return false
	}
	if p.State.Leader == broker {
		o.endHold(broker, id, "it is the leader again")
		return false
	}
	return true
}

// logsToOpen returns the partitions whose logs a broker can open now: it has their metadata, and was not asked to open them.
func (o *Outbox) logsToOpen(broker int32, q *brokerQueue) []partition.ID {
	var ids []partition.ID
	for _, id := range sorted(q.held) {
		p, h := o.image.Partition(id), q.held[id]
		if p == nil || !p.IsVisibleOn(broker) {
			o.endHold(broker, id, "")
			continue
		}
		if q.metadata.Has(p.Slot()) || h.opened || o.progress.Writing.Has(p.Slot()) || o.image.Broker(p.State.Leader) == nil || q.removals[id] != nil || o.image.Topic(id.Topic).Held != "" {
			continue
		}
		if p.StateError() != "" || !o.isHeld(broker, q, id, p) {
			continue // the broker may lead a partition whose state cannot be read, and would stop leading it
		}
		ids = append(ids, id)
	}
	return limited(o, ids)
}

// openLogs returns a LeaderAndIsr that names no leaders.
func (o *Outbox) openLogs(b *cluster.Broker, q *brokerQueue, ids []partition.ID) Request {
	r := o.request(LeaderAndISR, b, q)
	for _, id := range ids {
		p := o.image.Partition(id)
		state := p.State
		state.Leader = isr.NoLeader
		r.add(o.image.Topic(id.Topic), PartitionState{Number: id.Number, State: state, Assignment: p.VisibleAssignment()})
	}
	q.inFlight.named, q.inFlight.opensLogs = r.Topics, true
	return r
}

// logsOpened reports the logs of held replicas that a broker has opened.
func (o *Outbox) logsOpened(e Response, q *brokerQueue, out *outstanding) {
	codes := make(map[partition.ID]int16, len(e.Partitions))
	for _, p := range e.Partitions {
		codes[p.ID] = p.Code
	}
	f := LogsOpened{Broker: e.Broker, Within: 1}
	for id := range partitionsOf(out.named) {
		p, h := o.image.Partition(id), q.held[id]
		if p == nil || h == nil {
			continue
		}
		code, answered := codes[id]
		switch {
		case !answered && !e.Whole:
			o.endHold(e.Broker, id, "its response does not name the partition")
		case code != 0:
			o.endHold(e.Broker, id, "it has not opened the log: "+kerr.TypedErrorForCode(code).Error())
		case o.image.Broker(p.State.Leader) == nil: // the log is opened again when there is a leader
		default:
			h.opened = true
			f.IDs = append(f.IDs, id)
		}
	}
	if len(f.IDs) == 0 {
		return
	}
	for _, h := range q.held {
		f.Within = max(f.Within, h.until-o.now)
	}
	o.report(f)
}

// endOverdueHolds ends the delay of partitions whose time limit has passed.
func (o *Outbox) endOverdueHolds() {
	for _, b := range o.image.Brokers() {
		q := o.byBroker[b.ID]
		if q == nil || len(q.held) == 0 {
			continue
		}
		for _, id := range sorted(q.held) {
			if h := q.held[id]; h.until != 0 && o.now >= h.until {
				o.endHold(b.ID, id, fmt.Sprintf("no answer within %d ms", o.settings.HoldFor))
			}
		}
	}
}
