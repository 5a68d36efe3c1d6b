package planner

import (
	"fmt"

	"baton/cluster"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// After an unclean election, the replicas that were in sync before may have records that no other replica has. Such a replica truncates its log as
// soon as it is sent its new leader. So when its broker is online again, the log is compared first:
//
//  1. The broker is sent the partition's state by UpdateMetadata.
//  2. It is sent a LeaderAndIsr without a leader. Brokers then open the log, but neither store the state nor truncate the log; see package measure,
//     doc.go.
//  3. The log is compared with the new leader's. This shows exactly which records are lost.
//  4. The broker is sent the leader, and follows it.
//
// The time for this is limited. Requests about other partitions do not wait for it.

// unmeasuredReplica is a replica whose log is compared before its broker is sent the partition's leader.
type unmeasuredReplica struct {
	opened bool   // the broker has opened the log, which is being measured
	until  Millis // the leader is sent then at the latest; 0: the broker is not connected yet
}

// Returned is the result of comparing the log of a replica that was in sync before an unclean election.
type Returned struct {
	Measured bool
	Lost     int64 // if Measured: the number of offsets that the leader does not have
	// Intact: nothing shows that its own log has lost records, so Lost is the whole loss.
	Intact bool
	Text   string
}

// keepPassedOver keeps which in-sync replicas were passed over in an election that may have lost records. That is an unclean election, or one that no
// longer waited for these replicas.
func (bu *brokerUpdates) keepPassedOver(c *change) {
	if c.Strategy == partition.Unclean {
		bu.m.logComparisons.acceptLossOf(c.ID, c.To.LeaderEpoch)
	}
	passedOver := c.Strategy == partition.Unclean || c.From.Leader == isr.NoLeader && bu.m.logComparisons.comparison(c.ID) != nil
	if !passedOver || bu.m.settings.MeasureReturned <= 0 {
		return
	}
	for _, b := range c.From.ISR {
		if c.To.ISR.Has(b) || c.Strategy != partition.Unclean && bu.m.image.Broker(b) != nil { // the election has compared its log
			continue
		}
		if bu.passedOver[b] == nil {
			bu.passedOver[b] = map[partition.ID]struct{}{}
		}
		bu.passedOver[b][c.ID] = struct{}{}
		if l := bu.byBroker[b]; l != nil { // the broker registered during the write of the election
			bu.awaitMeasurement(b, l)
		}
	}
}

// awaitMeasurement delays LeaderAndIsr for the partitions in whose elections a broker was passed over.
func (bu *brokerUpdates) awaitMeasurement(broker int32, l *pendingUpdates) {
	for id := range bu.passedOver[broker] {
		if p := bu.m.image.Partition(id); p == nil || !p.IsVisibleOn(broker) {
			bu.clearPassedOver(broker, id)
		} else if l.awaitingMeasurement[id] == nil {
			l.awaitingMeasurement[id] = &unmeasuredReplica{}
		}
	}
	bu.startTimeLimits(l)
}

// startTimeLimits starts the time limits of these partitions once the broker is connected.
func (bu *brokerUpdates) startTimeLimits(l *pendingUpdates) {
	for _, h := range l.awaitingMeasurement {
		if l.up && h.until == 0 {
			h.until = bu.m.now + bu.m.settings.MeasureReturned
		}
	}
}

// awaitsMeasurement reports whether a broker is not sent a partition's leader yet. A broker that leads the partition again loses no records.
func (bu *brokerUpdates) awaitsMeasurement(broker int32, l *pendingUpdates, id partition.ID, p *cluster.Partition) bool {
	if l.awaitingMeasurement[id] == nil {
		return false
	}
	if p.State.Leader == broker {
		bu.notMeasured(broker, l, id, "it is the leader again")
		return false
	}
	return true
}

// logsToOpen returns the partitions whose logs a broker can open now: it has their metadata, and was not asked to open them.
func (bu *brokerUpdates) logsToOpen(broker int32, l *pendingUpdates) []partition.ID {
	var ids []partition.ID
	for _, id := range sorted(l.awaitingMeasurement) {
		p, h := bu.m.image.Partition(id), l.awaitingMeasurement[id]
		if p == nil || !p.IsVisibleOn(broker) {
			delete(l.awaitingMeasurement, id)
			bu.clearPassedOver(broker, id)
			continue
		}
		if l.metadata.Has(p.Slot()) || h.opened || bu.m.scheduler.changeOf(p) != nil || bu.m.image.Broker(p.State.Leader) == nil || l.removals[id] != nil || bu.m.image.Topic(id.Topic).Held != "" {
			continue
		}
		if p.StateError() != "" || !bu.awaitsMeasurement(broker, l, id, p) {
			continue // the broker may lead a partition whose state cannot be read, and would stop leading it
		}
		ids = append(ids, id)
	}
	return limited(bu.m, ids)
}

// openLogs returns a LeaderAndIsr that names no leaders.
func (bu *brokerUpdates) openLogs(b *cluster.Broker, l *pendingUpdates, ids []partition.ID) Request {
	r := bu.request(LeaderAndISR, b, l)
	for _, id := range ids {
		p := bu.m.image.Partition(id)
		state := p.State
		state.Leader = isr.NoLeader
		r.add(bu.m.image.Topic(id.Topic), PartitionState{Number: id.Number, State: state, Assignment: p.VisibleAssignment()})
	}
	l.inFlight.named, l.inFlight.opensLogs = r.Topics, true
	return r
}

// logsOpened starts to measure the logs that a broker has opened.
func (bu *brokerUpdates) logsOpened(e BrokerReplied, l *pendingUpdates, out *outstanding) {
	codes := make(map[partition.ID]int16, len(e.Partitions))
	for _, p := range e.Partitions {
		codes[p.ID] = p.Code
	}
	ask := Ask{Broker: *bu.m.image.Broker(e.Broker)}
	for id := range partitionsOf(out.named) {
		p, h := bu.m.image.Partition(id), l.awaitingMeasurement[id]
		if p == nil || h == nil {
			continue
		}
		code, answered := codes[id]
		leader := bu.m.image.Broker(p.State.Leader)
		switch {
		case !answered && !e.Whole:
			bu.notMeasured(e.Broker, l, id, "its response does not name the partition")
		case code != 0:
			bu.notMeasured(e.Broker, l, id, "it has not opened the log: "+kerr.TypedErrorForCode(code).Error())
		case leader == nil: // the log is opened again when there is a leader
		default:
			h.opened = true
			ask.Logs = append(ask.Logs, AskedLog{ID: id, Epoch: p.State.LeaderEpoch, Leader: leader})
		}
	}
	if len(ask.Logs) == 0 {
		return
	}
	within := Millis(1)
	for _, l := range l.awaitingMeasurement {
		within = max(within, l.until-bu.m.now)
	}
	bu.m.measurements.measure([]Ask{ask}, within, func(logs []MeasuredLog) {
		if bu.byBroker[e.Broker] != l {
			return // the broker is offline, or has registered again
		}
		for _, got := range logs {
			if l.awaitingMeasurement[got.ID] != nil {
				bu.reportComparison(l, got)
			}
		}
	})
}

// reportComparison reports which records the replica has and the leader does not have.
func (bu *brokerUpdates) reportComparison(l *pendingUpdates, got MeasuredLog) {
	if got.Log == nil {
		bu.notMeasured(got.Broker, l, got.ID, got.Silent)
		return
	}
	lost := max(got.Log.End-got.Parted, 0)
	intact := got.Log.End > 0 && got.LeastLost <= lost
	text := fmt.Sprintf("the leader has all records of its log, which ends at %d", got.Log.End)
	switch {
	case got.LeastLost > lost:
		lost = got.LeastLost
		text = fmt.Sprintf("at least %d records are lost for good: its own log has lost records too, and ends at %d", lost, got.Log.End)
	case lost > 0:
		text = fmt.Sprintf("%d records are lost, offsets %d to %d", lost, got.Parted, got.Log.End-1)
	}
	bu.reportReturned(got.Broker, l, got.ID, text, Returned{Measured: true, Lost: lost, Intact: intact})
}

func (bu *brokerUpdates) notMeasured(broker int32, l *pendingUpdates, id partition.ID, why string) {
	bu.reportReturned(broker, l, id, "the number of lost records is unknown: "+why, Returned{})
}

func (bu *brokerUpdates) reportReturned(broker int32, l *pendingUpdates, id partition.ID, text string, r Returned) {
	delete(l.awaitingMeasurement, id)
	bu.clearPassedOver(broker, id)
	r.Text = fmt.Sprintf("replica %d was passed over in an election and is online again: %s", broker, text)
	bu.m.note(Note{Kind: NoteReturned, Partition: id, Broker: broker, Returned: &r, Text: fmt.Sprintf("%v: %s", id, r.Text)})
}

// clearPassedOver forgets that a broker was passed over in the election of a partition's leader.
func (bu *brokerUpdates) clearPassedOver(broker int32, id partition.ID) {
	if delete(bu.passedOver[broker], id); len(bu.passedOver[broker]) == 0 {
		delete(bu.passedOver, broker)
	}
}

// endOverdueMeasurements ends the delay of partitions whose time limit has passed.
func (bu *brokerUpdates) endOverdueMeasurements() {
	for _, b := range bu.m.image.Brokers() {
		l := bu.byBroker[b.ID]
		if l == nil || len(l.awaitingMeasurement) == 0 {
			continue
		}
		for _, id := range sorted(l.awaitingMeasurement) {
			if h := l.awaitingMeasurement[id]; h.until != 0 && bu.m.now >= h.until {
				bu.notMeasured(b.ID, l, id, fmt.Sprintf("no answer within %d ms", bu.m.settings.MeasureReturned))
			}
		}
	}
}
