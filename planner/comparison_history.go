package planner

import (
	"slices"

	"baton/epoch"
	"baton/internal/ordered"
)

// A failover must neither begin the waits of log comparisons again nor cut them short. So while partitions wait, /baton/brokers also has
// whether a log has lost records, and how far each broker has come. A broker opens all its logs at once, so its times are good enough for
// each of its partitions.

// ComparedBroker is how far a registration of a broker has come since partitions wait for its logs. The times are durations before the
// history was written, and -1 for what has not happened.
type ComparedBroker struct {
	ID    int32
	Epoch epoch.Broker
	// Awaited is since when its logs are wanted, Acknowledged since when it can be asked for them, and Known since when one is known.
	Awaited, Acknowledged, Known Millis
	Failed                       bool // its last measurement has failed for some log
	HasRecords                   bool // one of its measured logs has a record
}

// brokerProgress is a ComparedBroker as the machine keeps it. A time is never if it has not come.
type brokerProgress struct {
	awaited, acknowledged, known Millis
	failed, hasRecords           bool
}

var noProgress = brokerProgress{awaited: never, acknowledged: never, known: never}

// comparisonHistory is the part of brokerHistory that lets the next active Baton continue the log comparisons.
type comparisonHistory struct {
	brokers     map[int32]brokerProgress // the progress of the log comparison for each registered broker
	beforeClaim map[int32]brokerProgress // each broker's progress, as the previous active Baton saved it
	changed     bool                     // something has changed since the history was last written
	lossUntil   Millis                   // until when elections take the long wait
	lossUnsaved bool                     // ZooKeeper does not have any loss yet
}

// loadComparisons handles what was recorded at a time.
func (bh *brokerHistory) loadComparisons(h *BrokerHistory, at Millis) {
	ch := &bh.comparisons
	if h.LossFor > 0 {
		ch.lossUntil = at + min(h.LossFor, bh.m.settings.LogComparisonWait)
	}
	since := func(ago Millis) Millis {
		if ago < 0 {
			return never
		}
		return at - ago
	}
	ch.beforeClaim = map[int32]brokerProgress{}
	for _, c := range h.Compared {
		if b := bh.m.image.Broker(c.ID); b != nil && b.Epoch == c.Epoch {
			p := brokerProgress{since(c.Awaited), since(c.Acknowledged), since(c.Known), c.Failed, c.HasRecords}
			ch.beforeClaim[c.ID], ch.brokers[c.ID] = p, p
		}
	}
}

// addComparisons adds them to what is recorded now.
func (bh *brokerHistory) addComparisons(h *BrokerHistory) {
	ch := &bh.comparisons
	ch.changed, h.LossFor = false, max(0, ch.lossUntil-bh.m.now)
	ago := func(at Millis) Millis {
		if at == never {
			return -1
		}
		return bh.m.now - at
	}
	for _, id := range ordered.Keys(ch.brokers) {
		p := ch.brokers[id]
		if p.awaited == never {
			continue
		}
		h.Compared = append(h.Compared, ComparedBroker{ID: id, Epoch: bh.m.image.Broker(id).Epoch,
			Awaited: ago(p.awaited), Acknowledged: ago(p.acknowledged), Known: ago(p.known), Failed: p.failed, HasRecords: p.hasRecords})
	}
}

// saveProgress is called at each tick. It has the history written if partitions still wait, and otherwise forgets their times.
func (bh *brokerHistory) saveProgress(waiting bool) {
	switch ch := &bh.comparisons; {
	case !waiting:
		clear(ch.beforeClaim)
		for id, p := range ch.brokers {
			ch.brokers[id] = brokerProgress{awaited: never, acknowledged: never, known: never, hasRecords: p.hasRecords}
		}
	case ch.changed:
		bh.saveAt(bh.m.now)
	}
}

// forgetProgress is called when a registration begins or ends.
func (bh *brokerHistory) forgetProgress(broker int32) {
	delete(bh.comparisons.brokers, broker)
	delete(bh.comparisons.beforeClaim, broker)
}

// progressOf returns how far a broker has come, under this claim and before it.
func (bh *brokerHistory) progressOf(broker int32) brokerProgress {
	if p, ok := bh.comparisons.brokers[broker]; ok {
		return p
	}
	return noProgress
}

func (bh *brokerHistory) progressBeforeClaim(broker int32) brokerProgress {
	if p, ok := bh.comparisons.beforeClaim[broker]; ok {
		return p
	}
	return noProgress
}

func (bh *brokerHistory) setProgress(broker int32, p brokerProgress) {
	if p != bh.progressOf(broker) {
		bh.comparisons.brokers[broker], bh.comparisons.changed = p, true
	}
}

// logsAwaited is called when a partition needs the log of a registered broker.
func (bh *brokerHistory) logsAwaited(broker int32) {
	p := bh.progressOf(broker)
	p.awaited = min(p.awaited, bh.m.now)
	bh.setProgress(broker, p)
}

// replicasAcknowledged is called when a broker can be asked for logs.
func (bh *brokerHistory) replicasAcknowledged(broker int32) {
	p := bh.progressOf(broker)
	p.acknowledged = min(p.acknowledged, bh.m.now)
	bh.setProgress(broker, p)
}

// logsMeasured is called with the result.
func (bh *brokerHistory) logsMeasured(broker int32, logs []MeasuredLog) {
	p := bh.progressOf(broker)
	if slices.ContainsFunc(logs, func(l MeasuredLog) bool { return l.Log != nil }) {
		p.known = min(p.known, bh.m.now)
	}
	p.failed = slices.ContainsFunc(logs, func(l MeasuredLog) bool { return l.Log == nil })
	p.hasRecords = p.hasRecords || slices.ContainsFunc(logs, func(l MeasuredLog) bool { return l.Log != nil && l.Log.End > 0 })
	bh.setProgress(broker, p)
}

// noteLoss notes that a log lacks committed records, and until when elections take the long wait because of it.
func (bh *brokerHistory) noteLoss(until Millis) {
	ch, first := &bh.comparisons, !bh.lossSeen()
	ch.lossUntil, ch.changed = until, true
	if first {
		ch.lossUnsaved = true
		bh.saveAt(bh.m.now)
		bh.tick()
	}
}

func (bh *brokerHistory) lossSeen() bool { return bh.m.now < bh.comparisons.lossUntil }

func (bh *brokerHistory) lossSeenUntil() Millis { return bh.comparisons.lossUntil }

// savingLoss reports whether a loss was seen that the next active Baton would not know yet.
func (bh *brokerHistory) savingLoss() bool { return bh.comparisons.lossUnsaved && bh.lossSeen() }
