package logs

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
)

// This file measures the logs of partitions without a leader. Elections after a restart (comparisons.go) and unclean ones
// (unclean_recovery.go) decide by them.

// comparedLog is the result of measuring one replica's log.
type comparedLog struct {
	unclean.Candidate
	hasHistory  bool         // the broker was asked where the leader epochs of the log begin
	knowsLeader bool         // the process of the broker says that it has been sent a leader of the partition
	mayFetch    bool         // it knows a leader, or a request with one may still reach it, so the log may still change
	leadsIn     epoch.Leader // the epoch in which it says that it leads, epoch.UnknownLeader if it does not
	wasShort    bool         // the log lacks records that were committed before it was asked for
	askAgain    bool         // the question had too low an epoch, so this is no failure of the broker
	grownTo     int64        // the end of a log that was growing, and therefore is unknown
	hadEnd      int64        // the highest end that earlier measurements have found while no leader could truncate the log
	askedAt, at api.Millis   // when it was asked for, and when it was measured
	remeasureAt api.Millis   // when a replica that did not answer is asked again
}

// comparedLogs has at most one log for each broker.
type comparedLogs []comparedLog

// of returns the measured log of a broker under a registration, nil if it was not measured yet.
func (logs comparedLogs) of(b int32, e epoch.Broker) *comparedLog {
	for i := range logs { // slices.IndexFunc would copy each log
		if l := &logs[i]; l.ID == b && l.Epoch == e {
			return l
		}
	}
	return nil
}

// put replaces the log of a broker. It keeps the highest end that the log had while no leader could truncate it, because a shorter log then
// proves a loss.
func (logs *comparedLogs) put(l comparedLog) {
	for i := range *logs {
		if old := &(*logs)[i]; old.ID == l.ID && !old.mayFetch {
			if l.hadEnd = old.hadEnd; old.Log != nil {
				l.hadEnd = max(l.hadEnd, old.Log.End)
			}
		}
	}
	*logs = append(slices.DeleteFunc(*logs, func(o comparedLog) bool { return o.ID == l.ID }), l)
}

// candidates returns the logs that were measured, without those of earlier registrations.
func (logs comparedLogs) candidates(im *cluster.Image) (out []unclean.Candidate) {
	for _, l := range logs {
		if b := im.Broker(l.ID); b != nil && b.Epoch == l.Epoch && l.Log != nil {
			out = append(out, l.Candidate)
		}
	}
	return out
}

// lacksHistory reports whether a log has to be measured once more, if the ranking needs the histories.
func (l *comparedLog) lacksHistory() bool { return l.Log != nil && !l.Log.IsEmpty() && !l.hasHistory }

// needsHistoryOf reports whether the ranking needs the history of a replica's log. Of an in-sync log, the last record says enough.
func (c *comparison) needsHistoryOf(p *cluster.Partition, b int32) bool {
	return c.historiesSince != kernel.Never && (c.origin != storedStates || !p.State.WasInSync(b))
}

// liveLogs are the logs that were asked for since a time while no in-sync replica is online. They may still grow, so a comparison does not
// use them.
type liveLogs struct {
	since api.Millis
	logs  comparedLogs
	highWatermarks
	histories bool // the ranking needs the histories of the logs
}

// measureLive has the logs of a partition's online replicas measured anew, and returns these replicas.
func (lc *LogComparisons) measureLive(id partition.ID, p *cluster.Partition) []unclean.Candidate {
	found := &liveLogs{since: lc.env.Now}
	lc.work.Add(id).live = found
	live, _ := lc.liveLogs(id, p, func(int32) bool { return false })
	if lc.onCopy { // no broker opens a log; the caller of Resume answers for all replicas at once
		asked := map[int32][]api.AskedLog{}
		for _, c := range live {
			asked[c.ID] = []api.AskedLog{{ID: id, Epoch: p.State.LeaderEpoch}}
		}
		lc.env.Measurements.Measure(lc.env.Measurements.AsksOf(asked), comparisonTimeout, func(logs []api.MeasuredLog) {
			for _, got := range logs {
				i := slices.IndexFunc(live, func(c unclean.Candidate) bool { return c.ID == got.Broker })
				found.logs.put(comparedLog{Candidate: kernel.CandidateOf(&got, live[i].Epoch)})
			}
			lc.env.Scheduler.Recheck(id)
		})
	}
	return live
}

// liveLogs returns the results of measureLive in preference order. The partition is decided again when they are complete.
// Optional replicas are left out unless their logs are known.
func (lc *LogComparisons) liveLogs(id partition.ID, p *cluster.Partition, optional func(int32) bool) (live []unclean.Candidate,
	complete bool) {
	w, complete := lc.work.Of(id).live, true
	w.histories = w.histories || !lc.onCopy && unclean.NeedsHistories(w.logs.candidates(lc.env.Image))
	for _, b := range p.VisibleAssignment().Replicas {
		if !lc.env.Image.EligibleForISR(p, b) {
			continue
		}
		e := lc.env.Image.Broker(b).Epoch
		if found := w.logs.of(b, e); found != nil && !(w.histories && found.lacksHistory()) {
			if found.Log != nil || !optional(b) {
				live = append(live, found.Candidate)
			}
			continue
		}
		if l := lc.brokers[b]; l != nil && !lc.onCopy {
			l.measure(p.Slot())
		}
		if !optional(b) {
			live, complete = append(live, unclean.Candidate{ID: b, Epoch: e, Silent: kernel.NoAnswer}), false
		}
	}
	return live, complete
}

func (lc *LogComparisons) forgetLive(id partition.ID) { lc.work.Of(id).live = nil }

// brokerLogs is the measurements of one registration of a broker.
type brokerLogs struct {
	id    int32
	epoch epoch.Broker
	// toCompare are the logs to measure before an election, comparing those that are being measured. No partition is in both.
	toCompare, comparing cluster.Slots
	nextSlot             int32 // where the next measurement begins, if one could not take all logs
}

// BrokerRegistered gives a new registration its own queue of measurements, so that answers of the previous one are ignored.
func (lc *LogComparisons) BrokerRegistered(b cluster.Broker) {
	lc.RegistrationEnded(b.ID)
	lc.brokers[b.ID] = &brokerLogs{id: b.ID, epoch: b.Epoch}
}

// RegistrationEnded drops the queued measurements of a broker. Comparisons may still refer to the registration.
func (lc *LogComparisons) RegistrationEnded(broker int32) {
	if l := lc.brokers[broker]; l != nil {
		l.toCompare = cluster.Slots{}
	}
	delete(lc.brokers, broker)
}

// ForgetReplicas drops the queued measurements of a partition.
func (lc *LogComparisons) ForgetReplicas(slot int32) {
	for _, l := range lc.brokers {
		l.toCompare.Remove(slot)
	}
}

// measure queues a log, unless it is being measured.
func (l *brokerLogs) measure(slot int32) {
	if !l.comparing.Has(slot) {
		l.toCompare.Add(slot)
	}
}

// MeasureLogs asks brokers for the logs to compare, as soon as they have opened them. Each broker has one measurement at a time. A
// measurement has at most maxCompared logs, and leaves out the partitions that have a leader by now. Its answer counts only if the broker
// has not registered again, because a restart can lose records.
func (lc *LogComparisons) MeasureLogs() {
	for _, b := range lc.env.Image.Brokers() {
		l := lc.brokers[b.ID]
		if l == nil || l.comparing.Len() > 0 || l.toCompare.Len() == 0 {
			continue
		}
		due := lc.env.Outbox.Measurable(b.ID, &l.toCompare)
		if due.Len() == 0 {
			continue
		}
		slots := due.List()
		lc.noteAcknowledged(b.ID, slots)
		// The logs take turns, so that those whose measurement fails again and again do not keep the others waiting.
		next, _ := slices.BinarySearch(slots, l.nextSlot)
		ask := api.Ask{Broker: *b, Logs: make([]api.AskedLog, 0, min(len(slots), maxCompared))}
		for _, slot := range slices.Concat(slots[next:], slots[:next]) {
			if len(ask.Logs) == maxCompared {
				l.nextSlot = slot
				break
			}
			l.toCompare.Remove(slot)
			if _, p := lc.env.Image.At(slot); p != nil && p.State.Leader == isr.NoLeader {
				id, newest := lc.env.Image.ID(slot), p.State.LeaderEpoch
				w := lc.work.Of(id)
				histories := w.live != nil && w.live.histories
				if c := w.comparison; c != nil && !c.paused {
					newest, histories = max(newest, c.newest), histories || c.needsHistoryOf(p, b.ID)
				}
				ask.Logs = append(ask.Logs, api.AskedLog{ID: id, Epoch: newest, Epochs: histories})
				l.comparing.Add(slot)
			}
		}
		if len(ask.Logs) == 0 {
			continue
		}
		asked := lc.env.Now
		lc.env.Measurements.Measure([]api.Ask{ask}, comparisonTimeout, func(logs []api.MeasuredLog) {
			l.comparing.Clear()
			if lc.brokers[b.ID] == l {
				lc.logsMeasured(l, ask.Logs, logs, asked)
			}
		})
	}
}

// logsMeasured handles the logs of a broker that was asked for them at a time, and has their partitions decided again. logs is in the order
// of questions. An answer goes to the unclean recovery only if it was asked for after that began, and to the comparison after an outage. A
// failed answer is asked for again after a pause.
func (lc *LogComparisons) logsMeasured(l *brokerLogs, questions []api.AskedLog, logs []api.MeasuredLog, asked api.Millis) {
	lc.noteMeasured(l.id, logs)
	for i, got := range logs {
		w, p := lc.work.Of(got.ID), lc.env.Image.Partition(got.ID)
		if w.comparison == nil && w.live == nil || p == nil || p.State.Leader != isr.NoLeader {
			continue
		}
		if got.Stored && p.State.Committed != nil { // a Baton has seen the outage begin
			got.Committed, got.Stored = nil, false
		}
		if higher := election.Higher(got.Committed, p.State.Committed); higher != got.Committed {
			got.Committed, got.CommittedAge = higher, 0
		}
		found := comparedLog{Candidate: kernel.CandidateOf(&got, l.epoch), grownTo: got.GrownTo, knowsLeader: got.WasSent,
			leadsIn: epoch.UnknownLeader, hasHistory: questions[i].Epochs && got.Silent == "" || len(got.LeaderEpochs()) > 0,
			askedAt: asked, at: lc.env.Now, remeasureAt: lc.env.Now, mayFetch: got.WasSent || lc.env.Outbox.WasSentLeader(l.id, p.Slot())}
		if got.Leads {
			found.leadsIn = got.Sent
		}
		if got.Log == nil || got.Silent != "" {
			found.remeasureAt += remeasurePause
		}
		from := lc.originOf(p, &got)
		found.Trust, found.Follows = trustIn(p, &got, from), found.mayFetch
		if w.live != nil && asked >= w.live.since {
			live := found
			if got.Silent != "" { // a strategy elects only if the logs can be compared
				live.Log = nil
			}
			w.live.logs.put(live)
			w.live.learnCommitted(p, got, found.Trust, asked)
		}
		if c := w.comparison; c != nil && (w.live == nil || !c.paused && asked >= c.since) {
			// This has to precede learnCommitted and measuredAt: only a high watermark from before the question proves a loss.
			found.wasShort = c.wasShortWhenAsked(&got, asked)
			c.origin, c.newest = max(c.origin, from), max(c.newest, newestEpoch(&got))
			c.lostVersion = c.lostVersion || wasSentLostEpoch(p, &got)
			if got.Newer > 0 {
				found.remeasureAt, found.askAgain = lc.env.Now, true
			}
			if old := c.logs.of(l.id, l.epoch); old != nil && old.Log != nil && got.Log == nil && got.Newer == 0 && got.GrownTo == 0 {
				old.remeasureAt = found.remeasureAt // only its history was wanted, and the log is still known
			} else {
				// After an outage of a large cluster, most partitions wait for their first answer, and need no memory for logs until then.
				c.logs = slices.Grow(c.logs, max(0, len(p.Assignment.Replicas)-len(c.logs)))
				c.logs.put(found)
			}
			c.learnCommitted(p, got, found.Trust, asked)
			// After a restore, a short log shows an outdated ISR, and no power failure.
			if got.Log != nil && !c.lostVersion && !lc.env.UnknownLogs.MayHaveLeftISR(p) {
				lc.noteLosses(p, c)
			}
			c.measuredAt = lc.env.Now
		}
		lc.decideAfterAnswer(got.ID, p, l)
	}
}

// noteMeasured keeps what a measurement shows about a broker as a whole. Partitions that wait because it may have new disks are decided
// again when that has turned out to be wrong.
func (lc *LogComparisons) noteMeasured(broker int32, logs []api.MeasuredLog) {
	before := lc.env.BrokerHistory.ProgressOf(broker)
	lc.env.BrokerHistory.LogsMeasured(broker, logs)
	if before.Known != kernel.Never && !before.HasRecords && lc.env.BrokerHistory.ProgressOf(broker).HasRecords {
		for id := range lc.all {
			lc.env.Scheduler.Recheck(id)
		}
	}
}

// decideAfterAnswer has a partition decided when no other broker is about to answer for its log. A replica that has kept running only
// waits for the in-sync ones, and not for long.
func (lc *LogComparisons) decideAfterAnswer(id partition.ID, p *cluster.Partition, answered *brokerLogs) {
	c, others := lc.work.Of(id).comparison, p.VisibleAssignment().Replicas
	isRunning := c != nil && lc.keptRunning(p, c, answered.id)
	if isRunning {
		others = p.State.ISR
	}
	isAboutToAnswer := func(b int32) bool {
		l, slot := lc.brokers[b], p.Slot()
		return l != nil && l != answered && lc.env.Outbox.Connected(b) &&
			(l.comparing.Has(slot) || l.toCompare.Has(slot) && lc.env.Outbox.IsMeasurable(b, slot))
	}
	if !slices.ContainsFunc(others, isAboutToAnswer) {
		lc.env.Scheduler.Recheck(id)
	} else if isRunning {
		lc.compareAgain(c, lc.env.Now+waits.LaggingLogMS)
	}
}

// trustIn returns what the high watermark in an answer proves.
func trustIn(p *cluster.Partition, got *api.MeasuredLog, from origin) election.Trust {
	switch {
	case from == unknownTopic:
		return election.OtherTopic
	case got.Log == nil || p.State.WasInSync(got.Broker):
		return election.Trusted
	}
	return election.TrustOutsideISR(*got.Log, int32(p.State.LeaderEpoch), p.State.Recovery == isr.Recovering)
}

// highWatermarks is what measurements have shown of a partition's committed records.
type highWatermarks struct {
	committed *election.HighWatermark // the highest one
	// ofLeader: a Baton has sampled the leader until the outage. The high watermark of a restarted replica falls with the end of its log.
	ofLeader bool
	// sampled is the leader's last high watermark, and sampledAt a time before it was read.
	sampled   *election.HighWatermark
	sampledAt api.Millis
	// givenUp is the highest one from an earlier era. It says nothing about which log has to lead.
	givenUp *election.HighWatermark
}

// highest returns the high watermark by which a loss is counted, or nil. An earlier unclean election may not have known what it gave up.
func (c *highWatermarks) highest() *election.HighWatermark {
	return election.Higher(c.committed, c.givenUp)
}

// learnCommitted keeps the highest known high watermark: the last one that was seen on a leader, or that of a trusted replica. The next
// leader has to reach it. So a sample from an earlier era only goes into givenUp.
func (c *highWatermarks) learnCommitted(p *cluster.Partition, got api.MeasuredLog, trust election.Trust, asked api.Millis) {
	switch sample := got.Committed; {
	case sample == nil:
	case election.Era(sample.Epoch) < election.Era(int32(p.State.LeaderEpoch)):
		c.givenUp = election.Higher(sample, c.givenUp)
	default:
		if c.committed == nil || c.committed.End < sample.End {
			c.committed = sample
		}
		c.ofLeader = c.ofLeader || !got.Stored
		if at := asked - got.CommittedAge; got.CommittedAge > 0 && !got.Stored && (c.sampled == nil || at > c.sampledAt) {
			c.sampled, c.sampledAt = sample, at
		}
	}
	// A log that lacks the known records has other ones at their offsets, so its high watermark is no later one.
	if got.Log == nil || trust != election.Trusted || got.Log.Lacks(c.committed) > 0 {
		return
	}
	own := election.HighWatermark{End: min(got.High, got.Log.End), Epoch: got.Log.Last.Max}
	if c.committed != nil {
		own.Newest = c.committed.Newest
	}
	if got.High > 0 && (c.committed == nil || c.committed.End < own.End) {
		c.committed = &own
	}
}
