package kernel

import (
	"slices"

	"baton/internal/base/ordered"
	"baton/planner/internal/api"
)

// A failover must neither begin the waits of log comparisons again nor cut them short. So while partitions wait, /baton/brokers also has
// whether a log has lost records, and how far each broker has come. A broker opens all its logs at once, so its times are good enough for
// each of its partitions.

// BrokerProgress is a ComparedBroker as the machine keeps it. A time is never if it has not come.
type BrokerProgress struct {
	Awaited, Acknowledged, Known api.Millis
	Failed, HasRecords           bool
}

// NoProgress is that of a broker for which no comparison has waited.
var NoProgress = BrokerProgress{Awaited: Never, Acknowledged: Never, Known: Never}

// comparisonHistory is the part of History that lets the next active Baton continue the log comparisons.
type comparisonHistory struct {
	brokers     map[int32]BrokerProgress // the progress of the log comparison for each registered broker
	beforeClaim map[int32]BrokerProgress // each broker's progress, as the previous active Baton saved it
	changed     bool                     // something has changed since the history was last written
	lossUntil   api.Millis               // until when elections take the long wait
	lossUnsaved bool                     // ZooKeeper does not have any loss yet
}

// loadComparisons handles what was recorded at a time.
func (bh *History) loadComparisons(h *api.BrokerHistory, at api.Millis) {
	ch := &bh.comparisons
	if h.LossFor > 0 {
		ch.lossUntil = at + min(h.LossFor, bh.ctx.Settings.LogComparisonWait)
	}
	since := func(ago api.Millis) api.Millis {
		if ago < 0 {
			return Never
		}
		return at - ago
	}
	ch.beforeClaim = map[int32]BrokerProgress{}
	for _, c := range h.Compared {
		if b := bh.ctx.Image.Broker(c.ID); b != nil && b.Epoch == c.Epoch {
			p := BrokerProgress{since(c.Awaited), since(c.Acknowledged), since(c.Known), c.Failed, c.HasRecords}
			ch.beforeClaim[c.ID], ch.brokers[c.ID] = p, p
		}
	}
}

// addComparisons adds them to what is recorded now.
func (bh *History) addComparisons(h *api.BrokerHistory) {
	ch := &bh.comparisons
	ch.changed, h.LossFor = false, max(0, ch.lossUntil-bh.ctx.Now)
	ago := func(at api.Millis) api.Millis {
		if at == Never {
			return -1
		}
		return bh.ctx.Now - at
	}
	for _, id := range ordered.Keys(ch.brokers) {
		p := ch.brokers[id]
		if p.Awaited == Never {
			continue
		}
		h.Compared = append(h.Compared, api.ComparedBroker{ID: id, Epoch: bh.ctx.Image.Broker(id).Epoch,
			Awaited: ago(p.Awaited), Acknowledged: ago(p.Acknowledged), Known: ago(p.Known), Failed: p.Failed, HasRecords: p.HasRecords})
	}
}

// SaveProgress is called at each tick. It has the history written if partitions still wait, and otherwise forgets their times.
func (bh *History) SaveProgress(waiting bool) {
	switch ch := &bh.comparisons; {
	case !waiting:
		clear(ch.beforeClaim)
		for id, p := range ch.brokers {
			ch.brokers[id] = BrokerProgress{Awaited: Never, Acknowledged: Never, Known: Never, HasRecords: p.HasRecords}
		}
	case ch.changed:
		bh.saveAt(bh.ctx.Now)
	}
}

// forgetProgress is called when a registration begins or ends.
func (bh *History) forgetProgress(broker int32) {
	delete(bh.comparisons.brokers, broker)
	delete(bh.comparisons.beforeClaim, broker)
}

// ProgressOf returns how far a broker has come, under this claim and before it.
func (bh *History) ProgressOf(broker int32) BrokerProgress {
	if p, ok := bh.comparisons.brokers[broker]; ok {
		return p
	}
	return NoProgress
}

func (bh *History) ProgressBeforeClaim(broker int32) BrokerProgress {
	if p, ok := bh.comparisons.beforeClaim[broker]; ok {
		return p
	}
	return NoProgress
}

func (bh *History) setProgress(broker int32, p BrokerProgress) {
	if p != bh.ProgressOf(broker) {
		bh.comparisons.brokers[broker], bh.comparisons.changed = p, true
	}
}

// LogsAwaited is called when a partition needs the log of a registered broker.
func (bh *History) LogsAwaited(broker int32) {
	p := bh.ProgressOf(broker)
	p.Awaited = min(p.Awaited, bh.ctx.Now)
	bh.setProgress(broker, p)
}

// ReplicasAcknowledged is called when a broker can be asked for logs.
func (bh *History) ReplicasAcknowledged(broker int32) {
	p := bh.ProgressOf(broker)
	p.Acknowledged = min(p.Acknowledged, bh.ctx.Now)
	bh.setProgress(broker, p)
}

// LogsMeasured is called with the result.
func (bh *History) LogsMeasured(broker int32, logs []api.MeasuredLog) {
	p := bh.ProgressOf(broker)
	if slices.ContainsFunc(logs, func(l api.MeasuredLog) bool { return l.Log != nil }) {
		p.Known = min(p.Known, bh.ctx.Now)
	}
	p.Failed = slices.ContainsFunc(logs, func(l api.MeasuredLog) bool { return l.Log == nil })
	p.HasRecords = p.HasRecords || slices.ContainsFunc(logs, func(l api.MeasuredLog) bool { return l.Log != nil && l.Log.End > 0 })
	bh.setProgress(broker, p)
}

// NoteLoss notes that a log lacks committed records, and until when elections take the long wait because of it.
func (bh *History) NoteLoss(until api.Millis) {
	ch, first := &bh.comparisons, !bh.LossSeen()
	ch.lossUntil, ch.changed = until, true
	if first {
		ch.lossUnsaved = true
		bh.saveAt(bh.ctx.Now)
		bh.Tick()
	}
}

// LossSeen reports whether a log in the cluster has lost records a short time ago.
func (bh *History) LossSeen() bool { return bh.ctx.Now < bh.comparisons.lossUntil }

func (bh *History) LossSeenUntil() api.Millis { return bh.comparisons.lossUntil }

// SavingLoss reports whether a loss was seen that the next active Baton would not know yet.
func (bh *History) SavingLoss() bool { return bh.comparisons.lossUnsaved && bh.LossSeen() }
