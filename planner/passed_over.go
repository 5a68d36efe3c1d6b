package planner

import (
	"fmt"
	"maps"
	"slices"

	"baton/cluster"
	"baton/partition"
	"baton/planner/internal/outbox"
)

// After an unclean election, the replicas that were in sync before may have records that no other replica has. Such a replica truncates its log as
// soon as it is sent its new leader. So when its broker is online again, the outbox withholds the replica, and its log is compared with the
// new leader's first. This shows exactly which records are lost. The same is done after an election that has stopped waiting for a
// replica's log.

// passedOver is the replicas that may have records which the leader lacked at its election, and have not been compared with it since.
type passedOver struct {
	base
	byBroker map[int32]map[partition.ID]struct{} // the partitions in which each broker was passed over; no set is empty
}

func (po *passedOver) reset(m *Machine) {
	*po = passedOver{base: base{m}, byBroker: map[int32]map[partition.ID]struct{}{}}
}

func (po *passedOver) forgetPartition(id partition.ID, _ *cluster.Partition) {
	for b := range po.byBroker {
		po.remove(b, id)
	}
}

// Returned is the result of comparing the log of a replica that was in sync before an unclean election.
type Returned struct {
	Measured bool
	Lost     int64 // if Measured: the number of offsets that the leader does not have
	// Intact: nothing shows that its own log has lost records, so Lost is the whole loss.
	Intact bool
	Text   string
}

// elected keeps which replicas were passed over in an election that may have lost records. That is an unclean election, or one that no
// longer waited for the logs of these replicas.
func (po *passedOver) elected(c *change) {
	replicas := po.m.logComparisons.passedOver(c)
	if c.Strategy == partition.Unclean {
		replicas = slices.Concat(replicas, c.From.ISR)
	}
	for _, b := range replicas {
		if !c.To.ISR.Has(b) {
			po.add(b, c.ID)
		}
	}
}

// add has the log of a replica compared with its leader's before it follows.
func (po *passedOver) add(broker int32, id partition.ID) {
	if po.m.settings.MeasureReturned <= 0 {
		return
	}
	if po.byBroker[broker] == nil {
		po.byBroker[broker] = map[partition.ID]struct{}{}
	}
	po.byBroker[broker][id] = struct{}{}
	po.m.forgottenBrokers.passedOver(broker, id)
	if po.m.outbox.Registered(broker) { // its log could not be measured, or it has registered during the write of the election
		po.withhold(broker, id)
	}
}

// partitionsOf returns the partitions whose logs on a broker still have to be compared, in any order.
func (po *passedOver) partitionsOf(broker int32) []partition.ID {
	return slices.Collect(maps.Keys(po.byBroker[broker]))
}

// brokerRegistered delays LeaderAndIsr for the partitions in whose elections a broker was passed over.
func (po *passedOver) brokerRegistered(broker int32) {
	for id := range po.byBroker[broker] {
		po.withhold(broker, id)
	}
}

func (po *passedOver) withhold(broker int32, id partition.ID) {
	if p := po.m.image.Partition(id); p != nil && p.IsVisibleOn(broker) {
		po.m.outbox.WithholdReplica(broker, p.Slot())
	} else {
		po.remove(broker, id)
	}
}

// logsOpened starts to compare the logs that a broker has opened with those of their leaders.
func (po *passedOver) logsOpened(f outbox.LogsOpened) {
	ask, registration := Ask{Broker: *po.m.image.Broker(f.Broker)}, po.m.outbox.Registration(f.Broker)
	for _, id := range f.IDs {
		s := po.m.image.Partition(id).State
		ask.Logs = append(ask.Logs, AskedLog{ID: id, Epoch: s.LeaderEpoch, Leader: po.m.image.Broker(s.Leader)})
	}
	po.m.measurements.measure([]Ask{ask}, f.Within, func(logs []MeasuredLog) {
		if po.m.outbox.Registration(f.Broker) != registration {
			return // the broker is offline, or has registered again
		}
		for _, got := range logs {
			if po.m.outbox.Release(f.Broker, got.ID) {
				po.compared(got)
			}
		}
	})
}

// withholdingEnded handles a replica that is sent its leader without a comparison.
func (po *passedOver) withholdingEnded(f outbox.WithholdingEnded) {
	if f.Why == "" {
		po.remove(f.Broker, f.ID)
		return
	}
	po.notMeasured(f.Broker, f.ID, f.Why)
}

// compared reports which records the replica has and the leader does not have.
func (po *passedOver) compared(got MeasuredLog) {
	if got.Log == nil {
		po.notMeasured(got.Broker, got.ID, got.Silent)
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
	po.report(got.Broker, got.ID, text, Returned{Measured: true, Lost: lost, Intact: intact})
}

func (po *passedOver) notMeasured(broker int32, id partition.ID, why string) {
	po.report(broker, id, "the number of lost records is unknown: "+why, Returned{})
}

func (po *passedOver) report(broker int32, id partition.ID, text string, r Returned) {
	po.remove(broker, id)
	r.Text = fmt.Sprintf("replica %d was passed over in an election and is online again: %s", broker, text)
	po.m.note(Note{Kind: NoteReturned, Partition: id, Broker: broker, Returned: &r, Text: fmt.Sprintf("%v: %s", id, r.Text)})
}

// remove forgets that a broker was passed over in the election of a partition's leader.
func (po *passedOver) remove(broker int32, id partition.ID) {
	delete(po.byBroker[broker], id)
	if len(po.byBroker[broker]) == 0 {
		delete(po.byBroker, broker)
	}
}
