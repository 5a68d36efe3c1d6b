package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/e2e/load"
	"baton/internal/testkit/exemption"
	"baton/partition"
	"baton/sim/history"
	"baton/simbroker"
)

// A loss is judged record by record, from the brokers' logs and the limits in the manual. What Baton has believed plays no part.

// offlineTime is the last time that a partition had no leader.
type offlineTime struct {
	from, until time.Time // until is zero while it lasts
	isr         []int32   // at its beginning
}

// election is a write that has given a partition another leader.
type election struct {
	at      time.Time
	was, is history.State
}

// onState is called for each written state.
func (r *records) onState(id partition.ID, s history.State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if was := r.states[id]; s.Leader != history.NoLeader && s.Leader != was.Leader {
		r.elections[id] = election{time.Now(), was, s}
	}
	r.states[id] = s
	switch o, was := r.offline[id]; {
	case s.Leader == history.NoLeader && (!was || !o.until.IsZero()):
		r.offline[id] = offlineTime{from: time.Now(), isr: s.ISR}
	case s.Leader != history.NoLeader && was && o.until.IsZero():
		o.until = time.Now()
		r.offline[id] = o
	}
}

func (r *records) onEvent(e history.Event) {
	if e.Kind == history.Registered {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.registered[e.Broker] = append(r.registered[e.Broker], time.Now())
	}
}

// needed returns the acknowledged records of a partition that are not lost.
func (r *records) needed(id partition.ID) []simbroker.Record {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.all[id])
}

// giveUp notes that a record is lost within a limit of the manual.
func (r *records) giveUp(id partition.ID, lost simbroker.Record, row *exemption.Row) {
	row.Use()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all[id] = slices.DeleteFunc(r.all[id], func(other simbroker.Record) bool { return other == lost })
	r.givenUp[id] = true
}

func (r *records) hasLost(id partition.ID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.givenUp[id]
}

// outOfSequence is called when a leader rejects a batch for its sequence number.
func (r *records) outOfSequence(id partition.ID, epoch int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.misled[id] = r.misled[id] || epoch < r.states[id].LeaderEpoch
}

// explains reports whether a limit of the manual allows the producer's first error: its partition has lost records, or a former leader with
// fewer records has rejected the batch. franz-go then stops, and fails the messages of all partitions with that error.
func (r *records) explains(errs []error) bool {
	if len(errs) == 0 {
		return false
	}
	first, ok := errors.AsType[*load.MessageError](errs[0])
	if !ok || !errors.Is(first, kerr.OutOfOrderSequenceNumber) {
		return false
	}
	id := partition.ID{Topic: first.Target.Topic, Number: first.Target.Partition}
	r.mu.Lock()
	defer r.mu.Unlock()
	return exemption.OffsetsReused.If(r.givenUp[id]) || exemption.FormerLeader.If(r.misled[id])
}

// lacking returns the needed records that a new leader does not have. There are none in a leader epoch below that of the newest record,
// because such a leader has no followers any more.
func (r *records) lacking(id partition.ID, epoch int32, has func(simbroker.Record) bool) []simbroker.Record {
	if last, ok := r.newest(id); !ok || last.Epoch > epoch {
		return nil
	}
	return slices.DeleteFunc(r.needed(id), has)
}

// leads is called when a broker starts to lead a partition. All other replicas then truncate to its log, so it must have all
// acknowledged records.
func (w *world) leads(broker int32, id partition.ID, epoch int32, has func(simbroker.Record) bool) {
	if missing := w.records.lacking(id, epoch, has); len(missing) > 0 {
		// The caller must not wait for other brokers. No time passes meanwhile, so none of them truncates its log.
		w.wg.Go(func() { w.judgeLoss(broker, id, epoch, missing) })
	}
}

func (w *world) judgeLoss(leader int32, id partition.ID, epoch int32, missing []simbroker.Record) {
	p, _ := w.history.Partition(id)
	w.records.mu.Lock()
	offline, e, requested := w.records.offline[id], w.records.elections[id], w.records.requested[id]
	w.records.mu.Unlock()
	if e.is.ElectsCopy && !requested && !w.forgetting.hasAllowedUnclean(id) && !w.beatsOrdinaryReplica(p, e, missing) {
		w.violate("%v: the unfinished copy on broker %d leads in epoch %d without %d acknowledged records", id, leader, epoch, len(missing))
		return
	}
	waited, due := offline.until.Sub(w.waitBegan(p, offline)), w.dueWait(id, offline, missing[0])
	var passOver *exemption.Row
	if w.history.Unclean(id) && !w.forgetting.hasAllowedUnclean(id) {
		passOver = exemption.UncleanAllowed
	} else if waited >= due-decideTime {
		passOver = exemption.WaitEnded
	}
	for _, r := range missing {
		var copies []exemption.Copy
		for _, m := range w.brokers {
			if b := m.b.ID(); b != leader && slices.Contains(p.Replicas, b) && (m.paused.Load() || m.b.Has(id, r)) {
				// An unfinished copy must not lead if that costs the oldest records, which the leader keeps without the job.
				mayLead := !w.history.NeverJoined(id, b) || m.b.LogStart(id) <= w.brokers[leader-1].b.LogStart(id)
				copies = append(copies, exemption.Copy{Measurable: mayLead && w.comparesLogs(id, e) && w.wasMeasurable(m, e.at),
					Forgotten: w.forgetting.hasWrittenOff(b, id), NotAwaited: w.history.IsUnfinishedCopy(id, b) || w.history.NeverJoined(id, b)})
			} else if slices.Contains(p.Replicas, b) && b != leader && m.b.HasInFailedDir(id, r) {
				copies = append(copies, exemption.Copy{NotAwaited: true})
			}
		}
		row := exemption.ForLoss(copies, passOver)
		if row == nil {
			w.violate("%v: broker %d leads in epoch %d without the acknowledged record %d of epoch %d, after a wait of %v of %v; copies: %+v",
				id, leader, epoch, r.Offset, r.Epoch, waited, due, copies)
			return
		}
		w.records.giveUp(id, r, row)
	}
	w.trace.add("%v has lost %d acknowledged records, after a wait of %v of %v", id, len(missing), waited, due)
}

// beatsOrdinaryReplica reports whether a job's copy has won a comparison of logs with a replica that would have led without the job.
// That replica's log may be the longer one, if it ends with records that were given up earlier.
func (w *world) beatsOrdinaryReplica(p history.Partition, e election, missing []simbroker.Record) bool {
	online := w.history.Brokers()
	return slices.ContainsFunc(p.Replicas, func(b int32) bool {
		_, ok := online[b]
		compared := p.ID.Topic != w.mix.uncleanTopic || slices.Contains(e.was.ISR, b)
		if !ok || !compared || b == e.is.Leader || w.history.IsUnfinishedCopy(p.ID, b) {
			return false
		}
		other := w.brokers[b-1].b
		return other.LogEnd(p.ID) <= w.brokers[e.is.Leader-1].b.LogEnd(p.ID) ||
			!slices.ContainsFunc(missing, func(r simbroker.Record) bool { return other.Has(p.ID, r) })
	})
}

// comparesLogs is false for an unclean election like that of Kafka's controller: no in-sync replica is online, so any other one leads.
func (w *world) comparesLogs(id partition.ID, e election) bool {
	return id.Topic != w.mix.uncleanTopic ||
		slices.ContainsFunc(e.was.ISR, func(b int32) bool { return w.wasMeasurable(w.brokers[b-1], e.at) })
}

// wasMeasurable reports whether the active Baton could have measured the logs of a broker for an election at a time.
func (w *world) wasMeasurable(m *machine, at time.Time) bool {
	at = at.Add(-decideTime)
	b, online := w.history.Brokers()[m.b.ID()]
	online = online && b.Since.UnixNano() >= m.startedAt.Load() // otherwise the registration is that of the process before
	return online && b.Since.Before(at) && max(m.loadsUntil.Load(), m.silentUntil.Load(), m.stallsUntil.Load()) < at.UnixNano() &&
		!m.paused.Load() && !m.ended.Load() && !w.apart(w.history.Role().Holder, m.b.ID())
}

// waitBegan returns when the first replica of an offline partition was online. Baton's wait cannot have begun earlier.
func (w *world) waitBegan(p history.Partition, offline offlineTime) time.Time {
	began, online := offline.until, w.history.Brokers()
	w.records.mu.Lock()
	defer w.records.mu.Unlock()
	for _, id := range p.Replicas {
		if b, ok := online[id]; ok && !b.Since.After(offline.from) {
			return offline.from
		}
		for _, at := range w.records.registered[id] {
			if at.After(offline.from) && at.Before(began) {
				began = at
			}
		}
	}
	return began
}

// dueWait returns how long the manual promises to wait for an offline replica that has a record which the leader lacks.
func (w *world) dueWait(id partition.ID, offline offlineTime, oldest simbroker.Record) time.Duration {
	mayBeIntact := slices.ContainsFunc(w.brokers, func(m *machine) bool {
		b, online := w.history.Brokers()[m.b.ID()]
		return online && b.Since.Before(offline.until) && slices.Contains(offline.isr, m.b.ID()) && !m.blank.Load()
	})
	w.records.mu.Lock()
	defer w.records.mu.Unlock()
	if sampled, ok := w.records.sampled[id]; !mayBeIntact || ok && !oldest.After(sampled) {
		return longWait
	}
	return minWait
}

// checkLeadersLogs checks that the current leaders have all acknowledged records that were not given up.
func (w *world) checkLeadersLogs() {
	for _, p := range w.history.Partitions() {
		for _, r := range w.records.needed(p.ID) {
			if p.Led() && !w.has(p.State.Leader, p.ID, r) {
				w.violate("%v: leader %d lacks the acknowledged record %d of epoch %d", p.ID, p.State.Leader, r.Offset, r.Epoch)
				break
			}
		}
	}
}
