package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"baton/internal/sleep"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/simbroker"
)

// These rules hold for a replica without its oldest records:
//
//  1. It never takes the place of a leader that works.
//  2. After a comparison of logs, it does not lead if another measured log ends with the same record, and has these records. The
//     exception is logs that DeleteRecords would have left just so: the in-sync replica then leads, as under Kafka's controller.
//  3. After a failure, it does not lead if the active Baton has had the time to find the gap, and another in-sync replica works and has
//     these records. Such an election waits for nothing, so it costs them otherwise, as under Kafka's controller. A run counts those.

const (
	// findsGap is the time between two rounds over all logs, and one more interval.
	findsGap = 70 * time.Second
	// stallIsForgotten is how long after its end a stall may still be the reason for an election.
	stallIsForgotten = 10 * time.Second
)

// oldestRecords follows what the active Baton can know of gaps. world.logs guards it.
type oldestRecords struct {
	*world
	epoch   int32                   // the controller epoch
	visible map[replicaOn]time.Time // since when the active Baton can read a gap beside a leader that has the records
	found   map[replicaOn]time.Time // when it has had the time for that
	// ends is noted before an election, because a log may have diverged from the leader's although it ends at the same offset.
	ends map[replicaOn]logEnd
}

func newOldestRecords(w *world) *oldestRecords {
	return &oldestRecords{world: w, visible: map[replicaOn]time.Time{}, found: map[replicaOn]time.Time{}, ends: map[replicaOn]logEnd{}}
}

func (o *oldestRecords) run(ctx context.Context) {
	for sleep.For(ctx, time.Second) {
		if o.records.truncated.Load() {
			o.look()
		}
	}
}

func (o *oldestRecords) look() {
	o.logs.Lock()
	defer o.logs.Unlock()
	if role := o.history.Role(); role.Epoch != o.epoch || o.activeNode() == nil {
		o.epoch = role.Epoch
		clear(o.visible)
		clear(o.found)
	}
	for _, p := range o.history.Partitions() {
		o.noteEnds(p)
		gaps := o.withGaps(p)
		o.history.SetGaps(p.ID, gaps)
		for _, m := range o.machines {
			switch r := (replicaOn{p.ID, m.id}); {
			case !slices.Contains(gaps, m.id) || o.conditions.Is(m.id, judge.Down):
				delete(o.found, r)
				fallthrough
			case !p.Led() || !o.works(m) || !o.works(o.machine(p.State.Leader)):
				delete(o.visible, r)
			case o.visible[r].IsZero():
				o.visible[r] = time.Now()
			case time.Since(o.visible[r]) > findsGap && o.found[r].IsZero():
				o.found[r] = time.Now()
			}
		}
	}
}

// logEnd is the end of a log while its partition has no leader.
type logEnd struct {
	in         int32 // the leader epoch of that state
	lastEpoch  int32 // of the last record, -1 without one
	lacksAcked bool  // it lacks the newest acknowledged record
}

func (o *oldestRecords) noteEnds(p zkhistory.Partition) {
	acked, written := o.records.newest(p.ID)
	if !written || p.Led() {
		return
	}
	for _, b := range p.Replicas {
		if o.machine(b) == nil || o.isPaused(b) {
			continue
		}
		last := simbroker.Record{Epoch: p.State.LeaderEpoch, Offset: o.machine(b).b.LogEnd(p.ID) - 1}
		for last.Epoch >= 0 && !o.has(b, p.ID, last) {
			last.Epoch--
		}
		o.ends[replicaOn{p.ID, b}] = logEnd{p.State.LeaderEpoch, last.Epoch, !o.has(b, p.ID, acked)}
	}
}

// wasBehind reports whether a replica lacked newer records of the elected one. No controller knows whether these were acknowledged.
func (o *oldestRecords) wasBehind(b, leader int32, id partition.ID, e pastElection) bool {
	own, elected := o.ends[replicaOn{id, b}], o.ends[replicaOn{id, leader}]
	if elected.in != e.was.LeaderEpoch {
		elected = logEnd{lastEpoch: -1}
	}
	return own.in == e.was.LeaderEpoch && (own.lacksAcked && !elected.lacksAcked || own.lastEpoch < elected.lastEpoch)
}

// withGaps returns the replicas whose logs begin after a record that is still needed; world.logs is held.
func (w *world) withGaps(p zkhistory.Partition) []int32 {
	if !w.records.truncated.Load() {
		return nil
	}
	needed := w.records.needed(p.ID)
	isComplete := func(b int32) bool { return len(needed) == 0 || w.logStart(b, p.ID) <= needed[0].Offset }
	return slices.DeleteFunc(slices.Clone(p.Replicas), isComplete)
}

func (o *oldestRecords) judgeElection(leader int32, id partition.ID, missing []simbroker.Record) {
	p, _ := o.history.Partition(id)
	o.records.mu.Lock()
	e := o.records.elections[id]
	o.records.all[id] = slices.DeleteFunc(o.records.all[id], func(r simbroker.Record) bool { return slices.Contains(missing, r) })
	o.records.mu.Unlock()
	for _, b := range o.holders(p, missing[len(missing)-1]) {
		if why := o.whyBetter(b, leader, p, e); why != "" {
			o.violate(judge.A, "%v: broker %d leads without its %d oldest acknowledged records since %v, although broker %d has them, and %s", id,
				leader, len(missing), e.at.Sub(o.trace.start).Round(time.Millisecond), b, why)
			return
		}
	}
	o.count("election that had to choose a replica without its oldest records, or could not know of that", 1)
	o.trace.add("%v has lost its %d oldest records, because broker %d had to lead", id, len(missing), leader)
}

// whyBetter returns why a replica with the oldest records should lead instead of one without them, "" if it need not.
func (o *oldestRecords) whyBetter(complete, leader int32, p zkhistory.Partition, e pastElection) string {
	found, before := o.found[replicaOn{p.ID, leader}], e.at.Add(-stallIsForgotten)
	startedSince := judge.Last(o.conditions.Left(leader, judge.Down)).After(e.at)
	switch afterRestart := e.was.Leader == zkhistory.NoLeader || startedSince; {
	case e.was.Leader == complete && o.conditions.Works(complete, e.was.Led) && !o.conditions.Was(complete, judge.Stalled, before):
		return fmt.Sprintf("was a leader that worked, in controller epoch %d", e.is.ControllerEpoch)
	case exemption.NewestFirst.If(o.wasBehind(complete, leader, p.ID, e)):
	case afterRestart:
		endsDiffer := o.machine(complete).b.LogEnd(p.ID) != o.machine(leader).b.LogEnd(p.ID)
		if !exemption.GapUnknown.If(!o.conditions.Compared(o.factsOf(p.ID, e), complete)) && !exemption.NewestFirst.If(endsDiffer) &&
			!exemption.LikeDeletion.If(o.seemsToHaveMissedDeletion(complete, p, e)) {
			return "its log ends at the same offset"
		}
	case !found.IsZero() && found.Before(e.at) && slices.Contains(e.was.ISR, complete) && o.conditions.Works(complete, before):
		return "was in sync when the gap was known"
	default:
		exemption.GapUnknown.Use()
	}
	return ""
}

// seemsToHaveMissedDeletion reports whether a replica was outside of the ISR, and an in-sync replica and another one start at the same
// later offset. No request to a broker tells that from a DeleteRecords request that the replica has missed.
func (o *oldestRecords) seemsToHaveMissedDeletion(complete int32, p zkhistory.Partition, e pastElection) bool {
	others := slices.DeleteFunc(slices.Clone(p.Replicas), func(b int32) bool { return o.conditions.Is(b, judge.Unregistered) })
	return !slices.Contains(e.was.ISR, complete) && slices.ContainsFunc(others, func(a int32) bool {
		start := o.logStart(a, p.ID)
		return slices.Contains(e.was.ISR, a) && start > o.logStart(complete, p.ID) && slices.ContainsFunc(others, func(b int32) bool {
			return b != a && !slices.Contains(p.Adding, b) && o.logStart(b, p.ID) == start
		})
	})
}
