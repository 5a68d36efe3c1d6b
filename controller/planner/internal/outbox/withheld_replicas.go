package outbox

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A follower truncates its log as soon as it is sent its leader. A withheld replica is not sent the leader yet, so that its log can be
// measured first:
//
//  1. The broker is sent the partition's state by UpdateMetadata.
//  2. It is sent a LeaderAndIsr without a leader. Brokers then open the log, but neither store the state nor truncate the log; see package
//     measure, doc.go. LogsOpened says so.
//  3. After Release, or after Settings.WithholdFor, the broker is sent the leader. A broker may need minutes for its first LeaderAndIsr, so
//     the time begins again when it has answered that.
//
// Requests about other partitions do not wait for it.

// WithholdReplica keeps a follower from being sent its leader, so that its log can be measured before it is truncated. That lasts until
// Release, the time limit, or the end of the broker's registration.
func (qs *queues) WithholdReplica(broker, slot int32) {
	q := qs.byBroker[broker]
	if q == nil || q.withholds(slot) {
		return
	}
	q.unopened.Add(slot)
	q.withheldReplicas[slot] = 0
	if q.up {
		q.withheldReplicas[slot] = qs.now + qs.settings.WithholdFor
	}
}

func (q *brokerQueue) withholds(slot int32) bool {
	_, withheld := q.withheldReplicas[slot]
	return withheld
}

// Release lets a withheld replica be sent its leader, and reports whether it was withheld.
func (qs *queues) Release(broker int32, id partition.ID) bool {
	q := qs.byBroker[broker]
	return q != nil && q.release(id)
}

func (q *brokerQueue) release(id partition.ID) bool {
	p := q.image.Partition(id)
	if p == nil || !q.withholds(p.Slot()) {
		return false
	}
	delete(q.withheldReplicas, p.Slot())
	q.unopened.Remove(p.Slot())
	q.parked.Remove(p.Slot())
	return true
}

// endWithholding releases a replica whose log has not been measured, and reports why.
func (q *brokerQueue) endWithholding(id partition.ID, why string) {
	if q.release(id) {
		q.report(WithholdingEnded{q.id, id, why})
	}
}

// startTimeLimits starts the time limits of the replicas that were withheld while their broker was not connected.
func (q *brokerQueue) startTimeLimits() {
	for slot, until := range q.withheldReplicas {
		if until == 0 {
			q.withheldReplicas[slot] = q.now + q.settings.WithholdFor
		}
	}
}

// restartTimeLimits is called when a broker has answered a LeaderAndIsr. The first answer marks it as started, and gives its withheld
// replicas their whole time again, because that request may have taken minutes.
func (q *brokerQueue) restartTimeLimits() {
	if q.started {
		return
	}
	q.started = true
	for slot := range q.withheldReplicas {
		q.withheldReplicas[slot] = q.now + q.settings.WithholdFor
	}
}

// isStarting reports whether a broker is still busy with its first requests, up to the first LeaderAndIsr.
func (q *brokerQueue) isStarting() bool {
	return !q.started && (q.inFlight != nil || q.leaderAndISRSentAt > 0)
}

// isWithheld reports whether a broker is not sent a partition's leader yet. A broker that leads the partition again loses no records.
// Neither does one that is sent a state without a leader, and the next election waits until it has opened its log.
func (q *brokerQueue) isWithheld(p *cluster.Partition) bool {
	if q.withholds(p.Slot()) && p.State.Leader == q.id {
		q.endWithholding(q.image.ID(p.Slot()), "it is the leader again")
	}
	return q.withholds(p.Slot()) && p.State.Leader != isr.NoLeader
}

// logsToOpen returns the partitions whose logs a broker can open now: it has their metadata, and has not opened them. It releases replicas
// that the broker no longer hosts, and parks those without an online leader to compare with.
func (se *selector) logsToOpen(q *brokerQueue) (ids []partition.ID) {
	slots := slices.Collect(q.unopened.AllExcept(&q.parkedLogs))
	se.image.SortByName(slots)
	for _, slot := range slots {
		t, p := se.image.At(slot)
		switch id := se.image.ID(slot); {
		case !p.IsVisibleOn(q.id):
			q.endWithholding(id, "")
		case se.image.Broker(p.State.Leader) == nil || t.Held != "" || p.StateError() != "":
			q.parkedLogs.Add(slot) // by an unreadable state it may lead, and would stop leading
		case se.carryOver.awaitsOrder(q.id, slot), se.unwritten.Has(slot):
		case !q.metadata.Has(slot) && !se.progress.Writing.Has(slot) && q.removals.get(id) == nil && q.isWithheld(p):
			ids = append(ids, id)
		}
	}
	return firstOf(ids, se.maxPartitions())
}

// openLogs returns a LeaderAndIsr that names no leaders. The broker opens these logs, so that they can be measured. With a leader it would
// follow at once, and truncate them.
func (bu *builder) openLogs(q *brokerQueue, ids []partition.ID) api.Request {
	r := bu.request(api.LeaderAndISR, q)
	q.takeTurn(openLogsTurn)
	for _, id := range ids {
		p := bu.image.Partition(id)
		state := p.State
		state.Leader = isr.NoLeader
		q.unsent.Remove(p.Slot())
		addPartition(&r, bu.image.Topic(id.Topic), api.PartitionState{Number: id.Number, State: state, Assignment: p.VisibleAssignment()})
	}
	q.inFlight.named, q.inFlight.opensLogs = r.Topics, true
	return r
}

// logsOpened reports the logs of withheld replicas that a broker has opened. A replica whose log it could not open is released, because
// there is nothing to measure.
func (q *brokerQueue) logsOpened(e Response, out *outstanding) {
	codes := make(map[partition.ID]int16, len(e.Partitions))
	for _, p := range e.Partitions {
		codes[p.ID] = p.Code
	}
	f := LogsOpened{Broker: e.Broker, Within: 1}
	for id := range partitionsOf(out.named) {
		p := q.image.Partition(id)
		if p == nil || !q.withholds(p.Slot()) {
			continue
		}
		code, answered := codes[id]
		switch {
		case !answered && !e.Whole:
			q.endWithholding(id, "its response does not name the partition")
		case code != 0:
			q.endWithholding(id, "it has not opened the log: "+kerr.TypedErrorForCode(code).Error())
		case q.image.Broker(p.State.Leader) == nil: // the log is opened again when there is a leader
		default:
			q.unopened.Remove(p.Slot())
			f.IDs = append(f.IDs, id)
		}
	}
	if len(f.IDs) == 0 {
		return
	}
	for _, until := range q.withheldReplicas {
		f.Within = max(f.Within, until-q.now)
	}
	q.report(f)
}

// releaseOverdue ends the delay of partitions whose time limit has passed. The time does not run while there is no leader to compare
// the log with, and none to withhold.
func (qs *queues) releaseOverdue() {
	for _, b := range qs.image.Brokers() {
		q := qs.byBroker[b.ID]
		if q == nil || len(q.withheldReplicas) == 0 || q.isStarting() {
			continue
		}
		var overdue []int32
		for slot, until := range q.withheldReplicas {
			if _, p := qs.image.At(slot); until != 0 && p.State.Leader == isr.NoLeader {
				q.withheldReplicas[slot] = qs.now + qs.settings.WithholdFor
			} else if until != 0 && qs.now >= until {
				overdue = append(overdue, slot)
			}
		}
		qs.image.SortByName(overdue)
		for _, slot := range overdue {
			q.endWithholding(qs.image.ID(slot), fmt.Sprintf("no answer within %d ms", qs.settings.WithholdFor))
		}
	}
}
