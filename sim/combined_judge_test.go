package sim

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"baton/internal/base/sleep"
	"baton/internal/model/brokerstate"
	"baton/partition"
	"baton/sim/history"
	"baton/simbroker"
	"baton/snapshot"
)

// Besides the rules of package history and of lost_records.go, these hold in a combined seed:
//
//  1. A replica without its oldest records never takes the place of a leader that works.
//  2. After a comparison of logs, it does not lead if another measured log ends at the same offset, and has these records. The
//     exception is logs that DeleteRecords would have left just so: the in-sync replica then leads, as under Kafka's controller.
//  3. After a failure, it does not lead if the active Baton has had the time to find the gap, and another in-sync replica works and has
//     these records. Such an election waits for nothing, so it costs them otherwise, as under Kafka's controller. A run counts those.
//  4. If a complete in-sync replica works, and Baton has replaced the stalled ones, the partition has a leader that works. It accepts
//     writes if enough of its replicas work. A copy that has never been in sync does not count, because it may need minutes.

const (
	lookEvery = time.Second
	// findsGap is the time between two rounds over all logs, and one more interval.
	findsGap = 70 * time.Second
	// stallIsForgotten is how long after its end a stall may still be the reason for an election.
	stallIsForgotten = 10 * time.Second
	// stallIsNoticed is from when on Baton knows that a stall began before a drain: the next sample has been sent, and has timed out.
	stallIsNoticed = 15 * time.Second
	// writesResume is enough for an election, for a follower to join the ISR, and for the producer's time-out.
	writesResume = 25 * time.Second
)

// watch looks at a combined cluster every second. combined.disks guards it.
type watch struct {
	*combined
	healed atomic.Bool // the faults have ended

	epoch     int32                   // the controller epoch
	claimedAt time.Time               // of a failover
	visible   map[replicaOn]time.Time // since when the active Baton can read a gap beside a leader that has the records
	found     map[replicaOn]time.Time // when it has had the time for that
	writable  map[partition.ID]time.Time
	wasInSync map[replicaOn]bool // since the replica was assigned
	met       meetings
	forced    int // elections after a failure that have cost the oldest records
}

func newWatch(c *combined) *watch {
	return &watch{combined: c, visible: map[replicaOn]time.Time{}, found: map[replicaOn]time.Time{}, writable: map[partition.ID]time.Time{},
		wasInSync: map[replicaOn]bool{}}
}

func (w *watch) run(ctx context.Context) {
	w.epoch = w.history.Role().Epoch
	for sleep.For(ctx, lookEvery) {
		replaced := w.replacedBrokers(ctx)
		w.disks.Lock()
		w.look(replaced)
		w.disks.Unlock()
	}
}

func (w *watch) look(replaced []int32) {
	role := w.history.Role()
	if role.Epoch != w.epoch || w.operator.activeNode() == nil {
		w.epoch, w.claimedAt = role.Epoch, time.Now()
		clear(w.visible)
		clear(w.found)
		clear(w.writable)
	}
	var active [mechanisms]bool
	for _, p := range w.history.Partitions() {
		gaps := w.withGaps(p)
		w.followGaps(p, gaps)
		w.judgeWrites(p, gaps, replaced)
		active[lostOldest] = active[lostOldest] || len(gaps) > 0
		w.notePartition(&active, p)
	}
	w.noteCluster(&active)
	w.met.note(active)
	if active[drains] || active[stalls] { // they request an election as soon as another replica is in sync
		w.history.ElectionsAreDue()
	}
}

// withGaps returns the replicas whose logs begin after a record that is still needed.
func (c *combined) withGaps(p history.Partition) []int32 {
	needed := c.records.needed(p.ID)
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(b int32) bool {
		return len(needed) == 0 || c.server(b).b.LogStart(p.ID) <= needed[0].Offset
	})
}

func (w *watch) followGaps(p history.Partition, gaps []int32) {
	for _, s := range w.servers {
		switch r := (replicaOn{p.ID, s.b.ID()}); {
		case !slices.Contains(gaps, r.broker) || s.down.Load():
			delete(w.found, r)
			fallthrough
		case !p.Led() || !s.works() || !w.server(p.State.Leader).works():
			delete(w.visible, r)
		case w.visible[r].IsZero():
			w.visible[r] = time.Now()
		case time.Since(w.visible[r]) > findsGap && w.found[r].IsZero():
			w.found[r] = time.Now()
		}
	}
}

// replacedBrokers returns the brokers that the active Baton calls stalled, and has demoted. Package stall has the tests of that proof.
func (w *watch) replacedBrokers(ctx context.Context) (ids []int32) {
	n := w.operator.activeNode()
	if n == nil || !slices.ContainsFunc(w.servers, (*server).isStalled) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookEvery)
	defer cancel()
	d, err := n.Snapshot(ctx, []string{pairTopic})
	if err != nil {
		return nil
	}
	for _, s := range w.servers {
		if w.isReplaced(d, s) {
			ids = append(ids, s.b.ID())
		}
	}
	return ids
}

func (w *watch) isReplaced(d *snapshot.Document, s *server) bool {
	state := d.BrokerState(s.b.ID())
	drainedMeanwhile := s.drainedAt.Load() > s.stalledAt.Load()+int64(stallIsNoticed)
	return s.isStalled() && state.Is(brokerstate.Stalled) && (state.Is(brokerstate.Demoted) || drainedMeanwhile)
}

// judgeWrites checks rule 4.
func (w *watch) judgeWrites(p history.Partition, gaps, replaced []int32) {
	for _, s := range w.servers {
		r := replicaOn{p.ID, s.b.ID()}
		w.wasInSync[r] = slices.Contains(p.State.ISR, r.broker) || w.wasInSync[r] && slices.Contains(p.Replicas, r.broker)
	}
	registered, working, successor, excused := w.history.Brokers(), 0, false, !p.Led()
	for _, b := range p.Replicas {
		_, online := registered[b]
		switch inSync := slices.Contains(p.State.ISR, b); {
		case !w.server(b).works():
			excused = excused || online && !slices.Contains(replaced, b)
		case inSync || !slices.Contains(p.Adding, b) && !slices.Contains(p.Removing, b) && w.wasInSync[replicaOn{p.ID, b}]:
			// An unclean election can bring back oldest records that the judge has counted as lost.
			lacksOldest := slices.Contains(gaps, b) || p.Led() && w.server(b).b.LogStart(p.ID) > w.server(p.State.Leader).b.LogStart(p.ID)
			working, successor = working+1, successor || inSync && !lacksOldest
		}
	}
	w.records.mu.Lock()
	acknowledged := w.records.at[p.ID]
	w.records.mu.Unlock()
	switch since := w.writable[p.ID]; {
	case excused || !successor || working < w.mix.minISR && w.server(p.State.Leader).works():
		delete(w.writable, p.ID)
	case since.IsZero() || acknowledged.After(since):
		w.writable[p.ID] = time.Now()
	case time.Since(since) > writesResume:
		delete(w.writable, p.ID)
		w.violate("%v has accepted no write since %v, and %d replicas work: leader %d, ISR %v of %v, stalled and replaced: %v", p.ID,
			since.Sub(w.trace.start).Round(time.Second), working, p.State.Leader, p.State.ISR, p.Replicas, replaced)
	}
}

// leads is world.leads for logs that may also lack their oldest records.
func (c *combined) leads(broker int32, id partition.ID, epoch int32, has func(simbroker.Record) bool) {
	missing := c.records.lacking(id, epoch, has)
	if len(missing) == 0 {
		return
	}
	c.wg.Go(func() {
		c.disks.Lock()
		defer c.disks.Unlock()
		start := c.server(broker).b.LogStart(id)
		isOld := func(r simbroker.Record) bool { return r.Offset < start }
		if newest := slices.DeleteFunc(slices.Clone(missing), isOld); len(newest) > 0 {
			c.judgeLoss(broker, id, epoch, newest)
		}
		if oldest := slices.DeleteFunc(missing, func(r simbroker.Record) bool { return !isOld(r) }); len(oldest) > 0 {
			c.watch.judgeOldest(broker, id, oldest)
		}
	})
}

// judgeOldest checks the rules 1 to 3.
func (w *watch) judgeOldest(leader int32, id partition.ID, missing []simbroker.Record) {
	p, _ := w.history.Partition(id)
	w.records.mu.Lock()
	e := w.records.elections[id]
	w.records.all[id] = slices.DeleteFunc(w.records.all[id], func(r simbroker.Record) bool { return slices.Contains(missing, r) })
	w.records.mu.Unlock()
	for _, b := range w.holders(p, missing[len(missing)-1]) {
		if why := w.whyBetter(w.server(b), w.server(leader), id, e); why != "" {
			w.violate("%v: broker %d leads without its %d oldest acknowledged records since %v, although broker %d has them, and %s", id,
				leader, len(missing), e.at.Sub(w.trace.start).Round(time.Millisecond), b, why)
			return
		}
	}
	w.forced++
	w.trace.add("%v has lost its %d oldest records, because broker %d had to lead", id, len(missing), leader)
}

// whyBetter returns why a replica with the oldest records should lead instead of one without them, "" if it need not.
func (w *watch) whyBetter(complete, leader *server, id partition.ID, e election) string {
	found, before := w.found[replicaOn{id, leader.b.ID()}], e.at.Add(-stallIsForgotten)
	startedSince := !leader.down.Load() && leader.changedAt.Load() > e.at.UnixNano()
	switch afterRestart := e.was.Leader == history.NoLeader || startedSince; {
	case e.was.Leader == complete.b.ID() && complete.worksSince(e.was.Led) && complete.stallsUntil.Load() < before.UnixNano():
		return fmt.Sprintf("was a leader that worked, in controller epoch %d", e.is.ControllerEpoch)
	case afterRestart:
		if w.comparesLogs(id, e) && w.wasMeasurable(complete.machine, e.at) && complete.b.LogEnd(id) == leader.b.LogEnd(id) &&
			!w.seemsToHaveMissedDeletion(complete, id, e) {
			return "its log ends at the same offset"
		}
	case !found.IsZero() && found.Before(e.at) && slices.Contains(e.was.ISR, complete.b.ID()) && complete.worksSince(before):
		return "was in sync when the gap was known"
	}
	return ""
}

// seemsToHaveMissedDeletion reports whether a replica was outside of the ISR, and an in-sync replica and another one start at the same
// later offset. No request to a broker tells that from a DeleteRecords request that the replica has missed.
func (w *watch) seemsToHaveMissedDeletion(complete *server, id partition.ID, e election) bool {
	p, _ := w.history.Partition(id)
	online := w.history.Brokers()
	others := slices.DeleteFunc(slices.Clone(p.Replicas), func(b int32) bool { _, ok := online[b]; return !ok })
	return !slices.Contains(e.was.ISR, complete.b.ID()) && slices.ContainsFunc(others, func(a int32) bool {
		start := w.server(a).b.LogStart(id)
		return slices.Contains(e.was.ISR, a) && start > complete.b.LogStart(id) && slices.ContainsFunc(others, func(b int32) bool {
			return b != a && !slices.Contains(p.Adding, b) && w.server(b).b.LogStart(id) == start
		})
	})
}
