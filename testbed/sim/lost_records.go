package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/kit/load"
	"baton/testbed/simbroker"
)

// This file tells package judge about each record that a leader lacks.

// offlineTime is the last time that a partition had no leader.
type offlineTime struct {
	from, until time.Time // until is zero while it lasts
	isr         []int32   // at its beginning
	endedIn     int32     // the leader epoch of the election that has ended it
	endedBy     int32     // the leader of that election
	// earlier is the one before, if its leader never began to lead. If that one is elected again, both waits were for the same records.
	earlier *offlineTime
}

// pastElection is a write that has given a partition another leader.
type pastElection struct {
	at      time.Time
	was, is zkhistory.State
}

// onState is called for each written state.
func (r *records) onState(id partition.ID, s zkhistory.State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if was := r.states[id]; s.Leader != zkhistory.NoLeader && s.Leader != was.Leader {
		r.elections[id] = pastElection{time.Now(), was, s}
	}
	r.states[id] = s
	switch o, was := r.offline[id]; {
	case s.Leader == zkhistory.NoLeader && (!was || !o.until.IsZero()):
		next := offlineTime{from: time.Now(), isr: s.ISR}
		if was && r.begunIn[id] < o.endedIn {
			next.earlier = &o
		}
		r.offline[id] = next
	case s.Leader != zkhistory.NoLeader && was && o.until.IsZero():
		o.until, o.endedIn, o.endedBy = time.Now(), s.LeaderEpoch, s.Leader
		r.offline[id] = o
	}
}

// noteRestore is called before an operator gives a partition an old state.
func (r *records) noteRestore(p zkhistory.Partition, old zkhistory.State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range old.ISR {
		if old.LeaderEpoch == p.State.LeaderEpoch && !slices.Contains(p.State.ISR, b) {
			r.readmitted[replicaOn{p.ID, b}] = old.LeaderEpoch
		}
	}
}

// noteRequest is called when an operator asks for an unclean election.
func (r *records) noteRequest(id partition.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requested[id] = append(r.requested[id], time.Now())
}

// needed returns the acknowledged records of a partition that are not lost.
func (r *records) needed(id partition.ID) []simbroker.Record {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.all[id])
}

// giveUp notes that a record is lost within a limit of the manual.
func (w *world) giveUp(id partition.ID, lost simbroker.Record, row *exemption.Row) {
	row.Use()
	w.reports.onLoss(id, lost, row)
	r := w.records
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
	w.reports.onLeader(id, has)
	w.records.mu.Lock()
	w.records.begunIn[id] = epoch
	w.records.mu.Unlock()
	missing := w.records.lacking(id, epoch, has)
	if len(missing) == 0 {
		return
	}
	// The caller must not wait for other brokers. No time passes meanwhile, so none of them truncates its log.
	w.wg.Go(func() {
		w.logs.Lock()
		defer w.logs.Unlock()
		start := w.logStart(broker, id)
		isOld := func(r simbroker.Record) bool { return r.Offset < start && w.records.truncated.Load() }
		if newest := slices.DeleteFunc(slices.Clone(missing), isOld); len(newest) > 0 {
			w.judgeLoss(broker, id, epoch, newest)
		}
		if oldest := slices.DeleteFunc(missing, func(r simbroker.Record) bool { return !isOld(r) }); len(oldest) > 0 {
			w.oldest.judgeElection(broker, id, oldest)
		}
	})
}

// logStart returns 0 for a paused broker, which cannot be asked.
func (w *world) logStart(broker int32, id partition.ID) int64 {
	if w.machine(broker) == nil || w.isPaused(broker) {
		return 0
	}
	return w.machine(broker).b.LogStart(id)
}

func (w *world) judgeLoss(leader int32, id partition.ID, epoch int32, missing []simbroker.Record) {
	p, _ := w.history.Partition(id)
	w.records.mu.Lock()
	offline, e, requested := w.records.offline[id], w.records.elections[id], w.records.requested[id]
	restoredIn, readmitted := w.records.readmitted[replicaOn{id, leader}]
	w.records.mu.Unlock()
	if e.is.ElectsCopy && len(requested) == 0 && !w.forgetting.hasAllowedUnclean(id) && !w.beatsOrdinaryReplica(p, e, missing) {
		w.violate(judge.A, "%v: the unfinished copy on broker %d leads in epoch %d without %d acknowledged records", id, leader, epoch,
			len(missing))
		return
	}
	truth := judge.Outage{Unclean: w.history.Unclean(id) && !w.forgetting.hasAllowedUnclean(id), MayHaveMore: true,
		ClusterHasLoss: w.records.damaged.Load(), LossIsVisible: w.lossIsVisible(id, offline, missing[0])}
	waited, due, facts := w.waitedFor(p, offline, missing), w.limits().Shortest(truth), w.factsOf(id, e)
	// An election is decided at its request, and its write may wait for a new connection to ZooKeeper.
	if i := slices.IndexFunc(requested, func(at time.Time) bool { return at.Before(e.at) && e.at.Sub(at) < sessionTime }); i >= 0 {
		facts.Notice += e.at.Sub(requested[i])
	}
	facts.PassOver = w.limits().PassOver(truth, waited+decideTime)
	for _, r := range missing {
		copies := w.copiesOf(p, r, leader)
		row := w.conditions.AllowsLoss(facts, copies)
		if row == nil && readmitted && epoch == restoredIn+1 {
			row = exemption.ExpandedByHand
		}
		if row == nil {
			w.violate(judge.A, "%v: broker %d leads in epoch %d without the acknowledged record %d of epoch %d, "+
				"after a wait of %v of %v; copies: %+v", id, leader, epoch, r.Offset, r.Epoch, waited, due, copies)
			return
		}
		w.giveUp(id, r, row)
	}
	w.trace.add("%v has lost %d acknowledged records, after a wait of %v of %v", id, len(missing), waited, due)
}

// waitedFor returns how long an election that has given up some records has waited for them.
func (w *world) waitedFor(p zkhistory.Partition, o offlineTime, missing []simbroker.Record) time.Duration {
	if !o.until.IsZero() && slices.ContainsFunc(missing, func(r simbroker.Record) bool { return r.Epoch >= o.endedIn }) {
		return 0 // that outage had ended before these records were written
	}
	waited := o.until.Sub(w.waitBegan(p, o))
	if o.earlier != nil && o.earlier.endedBy == o.endedBy {
		return max(waited, w.waitedFor(p, *o.earlier, missing))
	}
	return waited
}

func (w *world) factsOf(id partition.ID, e pastElection) judge.Election {
	usable := slices.DeleteFunc(slices.Clone(e.was.ISR), func(b int32) bool {
		return w.machine(b) == nil || !w.isPaused(b) && !w.machine(b).b.HasWorkingLog(id)
	})
	return judge.Election{At: e.at, Notice: decideTime, ISR: usable, LikeKafka: id.Topic == w.mix.uncleanTopic}
}

// copiesOf returns the replicas that have a record which the leader lacks. One on a paused broker may have it.
func (w *world) copiesOf(p zkhistory.Partition, r simbroker.Record, leader int32) (copies []judge.Copy) {
	for _, b := range p.Replicas {
		switch m := w.machine(b); {
		case m == nil || b == leader:
		case w.isPaused(b) || m.b.Has(p.ID, r):
			// An unfinished copy must not lead if that costs the oldest records, which the leader keeps without the job.
			neverJoined := w.history.NeverJoined(p.ID, b)
			copies = append(copies, judge.Copy{Broker: b, Forgotten: w.forgetting.hasWrittenOff(b, p.ID),
				NotAwaited: neverJoined || w.history.IsUnfinishedCopy(p.ID, b),
				CannotLead: w.isPaused(b) || neverJoined && w.logStart(b, p.ID) > w.logStart(leader, p.ID)})
		case m.b.HasInFailedDir(p.ID, r):
			copies = append(copies, judge.Copy{Broker: b, NotAwaited: true, CannotLead: true})
		}
	}
	return copies
}

// giveUpDestroyed gives up the records of a partition that a fault has taken from their last replica. had are those that a broker had.
func (w *world) giveUpDestroyed(p zkhistory.Partition, had []simbroker.Record) {
	for _, r := range had {
		if len(w.holders(p, r)) == 0 {
			w.giveUp(p.ID, r, exemption.AllCopiesLost)
		}
	}
}

// holders returns the replicas that have a record. A reassignment whose target alone is in sync has given up the others.
func (w *world) holders(p zkhistory.Partition, r simbroker.Record) []int32 {
	all := slices.DeleteFunc(slices.Clone(p.Replicas), func(b int32) bool { return slices.Contains(p.Removing, b) })
	if !sameSet(all, p.State.ISR) {
		all = slices.Clone(p.Replicas)
	}
	return slices.DeleteFunc(all, func(b int32) bool { return !w.has(b, p.ID, r) })
}

// beatsOrdinaryReplica reports whether a job's copy has won a comparison of logs with a replica that would have led without the job.
// That replica's log may be the longer one, if it ends with records that were given up earlier.
func (w *world) beatsOrdinaryReplica(p zkhistory.Partition, e pastElection, missing []simbroker.Record) bool {
	online := w.history.Brokers()
	return slices.ContainsFunc(p.Replicas, func(b int32) bool {
		_, ok := online[b]
		compared := p.ID.Topic != w.mix.uncleanTopic || slices.Contains(e.was.ISR, b)
		if !ok || !compared || b == e.is.Leader || w.history.IsUnfinishedCopy(p.ID, b) {
			return false
		}
		other := w.machine(b).b
		return other.LogEnd(p.ID) <= w.machine(e.is.Leader).b.LogEnd(p.ID) ||
			!slices.ContainsFunc(missing, func(r simbroker.Record) bool { return other.Has(p.ID, r) })
	})
}

// waitBegan returns when the first replica of an offline partition was online. Baton's wait cannot have begun earlier.
func (w *world) waitBegan(p zkhistory.Partition, offline offlineTime) time.Time {
	began, online := offline.until, w.history.Brokers()
	for _, id := range p.Replicas {
		if b, ok := online[id]; ok && !b.Since.After(offline.from) {
			return offline.from
		}
		for _, at := range w.conditions.Left(id, judge.Unregistered) {
			if at.After(offline.from) && at.Before(began) {
				began = at
			}
		}
	}
	return began
}

// lossIsVisible reports whether Baton can see that the online in-sync replicas lack a record: they have new disks, or it has a sample.
func (w *world) lossIsVisible(id partition.ID, offline offlineTime, oldest simbroker.Record) bool {
	mayBeIntact := slices.ContainsFunc(offline.isr, func(broker int32) bool {
		b, online := w.history.Brokers()[broker]
		return online && b.Since.Before(offline.until) && !w.machine(broker).blank.Load()
	})
	w.records.mu.Lock()
	defer w.records.mu.Unlock()
	sampled, ok := w.records.sampled[id]
	return !mayBeIntact || ok && !oldest.After(sampled)
}

// checkLeadersLogs checks that the current leaders have all acknowledged records that were not given up.
func (w *world) checkLeadersLogs() {
	w.logs.Lock()
	defer w.logs.Unlock()
	for _, p := range w.history.Partitions() {
		for _, r := range w.records.needed(p.ID) {
			if p.Led() && !w.has(p.State.Leader, p.ID, r) {
				w.violate(judge.A, "%v: leader %d lacks the acknowledged record %d of epoch %d", p.ID, p.State.Leader, r.Offset, r.Epoch)
				break
			}
		}
	}
}
