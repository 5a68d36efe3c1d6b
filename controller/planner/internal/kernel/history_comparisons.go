package kernel

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/isr"
)

// A failover must neither begin the waits of log comparisons again nor cut them short. So while partitions wait, /baton/brokers also has
// whether a log has lost records, and how far each broker has come. A broker opens all its logs at once, so its times are good enough for
// each of its partitions. They are the latest ones of any of these, so the next Baton may wait longer, but never less.
//
// The record does not have the measured logs. If a broker fails again after its logs were measured, the active Baton knows where it has
// more records, and waits for it there. The next Baton does not, so it doubts the waits that it inherits, and takes the long one.

// BrokerProgress is a ComparedBroker as the machine keeps it. A time is never if it has not come.
type BrokerProgress struct {
	Awaited, Acknowledged, Known api.Millis
	Failed, HasRecords           bool
}

// SilentSince returns the first claim that a broker has not answered since it has acknowledged its replicas, never if there is none.
func (p BrokerProgress) SilentSince() api.Millis {
	if p.Awaited > p.Acknowledged {
		return p.Awaited
	}
	return Never
}

// NoProgress is the progress of a broker for which no comparison has waited.
var NoProgress = BrokerProgress{Awaited: Never, Acknowledged: Never, Known: Never}

// comparisonHistory is the part of History that lets the next active Baton continue the log comparisons.
type comparisonHistory struct {
	record      waitRecord
	lossUntil   api.Millis // until when elections take the long wait
	listsUntil  api.Millis // until when an empty partition waits for the lists of all brokers
	lossUnsaved bool       // ZooKeeper does not have any loss yet
	inherited   bool       // partitions were waiting when the previous active Baton ended
	inDoubt     bool       // a broker has failed again whose logs may have been measured, under this claim or before it
}

// waitRecord is how the waits in /baton/brokers compare with those in memory. A write counts when it is sent, because History repeats it.
type waitRecord uint8

const (
	noWaitsStored       waitRecord = iota // the znode says that no partition waits, and needs no write
	waitsUnstored                         // it says that no partition waits, and there is progress to write
	waitsStored                           // it has waits, and needs no write
	storedWaitsOutdated                   // it has waits that have advanced or ended since
)

// waitRecordOf returns the state after a history was read or written.
func waitRecordOf(h *api.BrokerHistory) waitRecord {
	if len(h.Compared) > 0 || h.InDoubt {
		return waitsStored
	}
	return noWaitsStored
}

// afterChange returns the state after a change of the waits in memory.
func (r waitRecord) afterChange() waitRecord {
	if r == noWaitsStored || r == waitsUnstored {
		return waitsUnstored
	}
	return storedWaitsOutdated
}

func (r waitRecord) needsWrite() bool { return r == waitsUnstored || r == storedWaitsOutdated }

// loadComparisons continues the waits of a history that was written at a time. A broker keeps its progress only under the same
// registration. If it has failed since it could be measured, its time still counts, but the waits are in doubt, because its logs were not
// stored.
func (bh *History) loadComparisons(h *api.BrokerHistory, at api.Millis) {
	ch := &bh.comparisons
	if h.LossFor > 0 {
		ch.lossUntil = at + min(h.LossFor, bh.ctx.Settings.LogComparisonWait)
	}
	if h.ListsFor > 0 {
		ch.listsUntil = at + min(h.ListsFor, bh.ctx.Settings.LogComparisonWait)
	}
	ch.inDoubt, ch.inherited = h.InDoubt, h.InDoubt || bh.LossSeen()
	since := func(ago api.Millis) api.Millis {
		if ago < 0 {
			return Never
		}
		return at - ago
	}
	ch.record = waitRecordOf(h)
	for _, w := range h.Interrupted {
		bh.addPeriod(w.ID, period{at - w.Began, at - w.Began + w.For})
	}
	for _, c := range h.Compared {
		p := BrokerProgress{since(c.Awaited), since(c.Acknowledged), since(c.Known), c.Failed, c.HasRecords}
		ch.inherited = ch.inherited || p.Acknowledged != Never
		if b := bh.ctx.Image.Broker(c.ID); b != nil && b.Epoch == c.Epoch {
			if p.Acknowledged != Never && p.SilentSince() == Never {
				p.Awaited, ch.record = bh.ctx.Now, ch.record.afterChange()
			}
			r := bh.edit(c.ID)
			r.beforeClaim, r.progress = p, p
		} else if p.Acknowledged != Never {
			bh.doubt()
			bh.addPeriod(c.ID, period{p.waitBegan(), at})
		}
	}
	// The previous Baton may have ended before it could record the end of its waits. Their doubt must not prolong those of a later outage.
	ch.inDoubt = ch.inDoubt && bh.mayLackLeaders()
}

// mayLackLeaders reports whether any partition's state has no leader, or is unknown.
func (bh *History) mayLackLeaders() (lacks bool) {
	bh.ctx.Image.Each(func(_ *cluster.Topic, p *cluster.Partition) {
		lacks = lacks || !p.Known || p.StateError() != "" || p.State.Leader == isr.NoLeader
	})
	return lacks
}

// doubt notes that a broker has failed whose logs may have been measured, so that a Baton which inherits the waits takes the long one.
func (bh *History) doubt() {
	bh.comparisons.inDoubt, bh.comparisons.record = true, bh.comparisons.record.afterChange()
}

// DoubtsInherited reports whether the previous active Baton may have known more about the partitions that were offline at the claim.
func (bh *History) DoubtsInherited() bool {
	return bh.comparisons.inherited && (bh.comparisons.inDoubt || bh.LossSeen())
}

// MayHaveBeenMeasured reports whether the previous active Baton may have known the logs of a broker. It has not if it has recorded the
// broker as offline, and no broker has failed after a measurement.
func (bh *History) MayHaveBeenMeasured(broker int32) bool {
	spansClaim := func(a absence) bool { return a.from < bh.ctx.ClaimedAt && bh.ctx.ClaimedAt < a.until }
	return bh.replaced || bh.comparisons.inDoubt || !slices.ContainsFunc(bh.of(broker).absences, spansClaim)
}

// InDoubt reports whether a broker has failed again whose logs may have been measured.
func (bh *History) InDoubt() bool { return bh.comparisons.inDoubt }

// addComparisons adds the waits and the brokers' progress to a history that is about to be written, and counts them as stored.
func (bh *History) addComparisons(h *api.BrokerHistory) {
	ch := &bh.comparisons
	h.LossFor, h.InDoubt = max(0, ch.lossUntil-bh.ctx.Now), ch.inDoubt
	h.Interrupted, h.ListsFor = bh.recordedPeriods(), max(0, ch.listsUntil-bh.ctx.Now)
	ago := func(at api.Millis) api.Millis {
		if at == Never {
			return -1
		}
		return bh.ctx.Now - at
	}
	for _, id := range ordered.Keys(bh.brokers) {
		p := bh.brokers[id].progress
		if p.Awaited == Never {
			continue
		}
		h.Compared = append(h.Compared, api.ComparedBroker{ID: id, Epoch: bh.ctx.Image.Broker(id).Epoch,
			Awaited: ago(p.Awaited), Acknowledged: ago(p.Acknowledged), Known: ago(p.Known), Failed: p.Failed, HasRecords: p.HasRecords})
	}
	ch.record = waitRecordOf(h)
}

// SaveProgress is called at each tick. It has the history written if the next Baton would otherwise continue from outdated waits.
func (bh *History) SaveProgress() {
	if bh.comparisons.record.needsWrite() || bh.waitsAreUnsaved() {
		bh.saveAt(bh.ctx.Now)
	}
}

// EndWaits is called at each tick at which no logs are compared, before SaveProgress. It forgets the brokers' times, so that the next
// outage gets its full wait. The doubt and the periods stay while a replicated partition is offline: it waits again if a replica returns.
func (bh *History) EndWaits() {
	ch := &bh.comparisons
	hasPeriods := false
	for _, r := range bh.brokers {
		r.progress = BrokerProgress{Awaited: Never, Acknowledged: Never, Known: Never, HasRecords: r.progress.HasRecords}
		r.beforeClaim, hasPeriods = NoProgress, hasPeriods || len(r.periods) > 0
	}
	if (ch.inDoubt || hasPeriods) && bh.FirstFailure() == Never {
		ch.inDoubt = false
		for _, r := range bh.brokers {
			r.periods = nil
		}
	}
	switch {
	case ch.record == noWaitsStored || ch.record == waitsUnstored:
		ch.record = noWaitsStored // the waits have ended before they were written
	case ch.inDoubt:
		ch.record = waitsStored // the next Baton needs them to inherit the doubt
	default:
		ch.record = storedWaitsOutdated // the next Baton would take another outage for an inherited wait
	}
}

// forgetProgress is called when a registration begins or ends. The next process has to be measured anew, but the time that partitions have
// waited beside the old one is kept. That of a suspect was kept when it was suspected.
func (bh *History) forgetProgress(broker int32) {
	if bh.ProgressOf(broker).Acknowledged != Never {
		bh.doubt()
	}
	if !bh.ctx.Image.Suspected(broker) {
		bh.WaitInterrupted(broker)
	}
	r := bh.edit(broker)
	r.progress, r.beforeClaim = NoProgress, NoProgress
}

// ProgressOf returns how far a broker has come, under this claim and before it.
func (bh *History) ProgressOf(broker int32) BrokerProgress { return bh.of(broker).progress }

// ProgressBeforeClaim returns how far a broker's present registration had come under the previous active Baton.
func (bh *History) ProgressBeforeClaim(broker int32) BrokerProgress { return bh.of(broker).beforeClaim }

func (bh *History) setProgress(broker int32, p BrokerProgress) {
	if p != bh.ProgressOf(broker) {
		bh.edit(broker).progress, bh.comparisons.record = p, bh.comparisons.record.afterChange()
	}
}

// LogsAwaited is called when a partition needs the log of a registered broker.
func (bh *History) LogsAwaited(broker int32) {
	p := bh.ProgressOf(broker)
	p.Awaited = min(p.Awaited, bh.ctx.Now)
	bh.setProgress(broker, p)
}

// WaitBegins is called with the times from which a partition's wait would count if a broker had been the first to return. The broker keeps
// the latest times of all its partitions, so that a failover shortens no wait.
func (bh *History) WaitBegins(broker int32, acknowledged, measured api.Millis) {
	p := bh.ProgressOf(broker)
	if p.Acknowledged != Never && acknowledged != Never {
		p.Acknowledged = max(p.Acknowledged, acknowledged)
	}
	if p.Known != Never && measured != Never {
		p.Known = max(p.Known, measured)
	}
	bh.setProgress(broker, p)
}

// ReplicasAcknowledged is called when a broker can be asked for logs. Its answer may begin a wait, so this is recorded at once.
func (bh *History) ReplicasAcknowledged(broker int32) {
	if p := bh.ProgressOf(broker); p.Acknowledged == Never {
		p.Acknowledged = bh.ctx.Now
		if bh.setProgress(broker, p); p.Awaited != Never {
			bh.saveNow()
		}
	} else if p.SilentSince() != Never {
		p.Awaited = p.Acknowledged
		bh.setProgress(broker, p)
	}
}

// LogsMeasured notes since when a log of a broker is known, whether its last measurement has failed for any, and whether it has records.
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
	ch.lossUntil, ch.record = until, ch.record.afterChange()
	if first {
		ch.lossUnsaved = true
		bh.saveNow()
	}
}

// LossSeen reports whether a log in the cluster has lost records a short time ago.
func (bh *History) LossSeen() bool { return bh.ctx.Now < bh.comparisons.lossUntil }

// LossSeenUntil returns until when elections take the long wait, because a log has lost records.
func (bh *History) LossSeenUntil() api.Millis { return bh.comparisons.lossUntil }

// SavingLoss reports whether a loss was seen that the next active Baton would not know yet.
func (bh *History) SavingLoss() bool { return bh.comparisons.lossUnsaved && bh.LossSeen() }

// AwaitLists notes that a partition which may have moved waits for the lists of all brokers (restore/cold_start.go).
func (bh *History) AwaitLists(until api.Millis) {
	if bh.comparisons.listsUntil < until {
		bh.comparisons.listsUntil = until
		bh.saveNow()
	}
}

// EndListWait notes that all brokers have listed their logs, so that the next Baton does not wait for them in a later outage.
func (bh *History) EndListWait() {
	bh.comparisons.listsUntil = 0
	bh.saveNow()
}

// ListsAwaitedUntil returns the end of that wait, also if an earlier Baton has begun it.
func (bh *History) ListsAwaitedUntil() api.Millis { return bh.comparisons.listsUntil }
