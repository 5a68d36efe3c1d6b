package logs

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
)

// An in-sync replica whose broker has restarted may have lost records. If that is so for all in-sync replicas of a partition, the logs of
// its replicas are compared before one of them becomes the leader (election.Decide has the rules):
//
//  1. The partition's state loses its leader. The brokers are sent this state, and open the log without truncating it.
//  2. The logs are measured, with one request for many logs of a broker. The results are kept until there is a leader.
//  3. If an in-sync replica has only lost its ZooKeeper session, its answer shows that, and it leads (running.go).
//  4. Otherwise the replica with the best log leads, unless an offline replica may have more records. Each wait has an end
//     (comparison_waits.go). If no log can be measured, the partition gets the leader that Kafka's controller would elect.
//
// Each decision has three steps: comparison_facts.go gathers what is known, election.Decide decides, and comparison_decision.go acts.
//
// If all in-sync replicas have lost records, ZooKeeper says so (partition.State.LostRecords), so that no other controller elects one of
// them either.

// LogComparisons is the partitions whose logs are compared before an election.
type LogComparisons struct {
	base
	scratch
	work     *kernel.WorkTable[comparisonWork]
	count    int                           // the number of partitions with a comparison
	brokers  map[int32]*brokerLogs         // the logs of each broker that is registered in the outbox
	due      map[api.Millis]*cluster.Slots // the partitions by the second of their decideAt; some are not due then any more
	awaiting awaiting
	gaveUp   gaveUp
	short    shortLogs
	// onCopy: the machine answers a question (Resume) and talks to no broker, so it compares no logs. resumed has the slots of the
	// partitions that wait for a comparison then, with the result of an unclean election.
	onCopy  bool
	resumed map[int32]api.Prospect
}

// comparisonWork is what is known of the logs of an offline partition.
type comparisonWork struct {
	comparison *comparison
	live       *liveLogs // the logs of its online replicas; set only during an unclean recovery
}

func (w comparisonWork) Empty() bool { return w.comparison == nil && w.live == nil }

func (lc *LogComparisons) Reset(env *Env) {
	*lc = LogComparisons{
		base:    base{env: env},
		work:    kernel.NewWorkTable[comparisonWork](&env.Work),
		due:     map[api.Millis]*cluster.Slots{},
		brokers: map[int32]*brokerLogs{},
	}
}

// comparison is the comparison of one partition's logs.
type comparison struct {
	slot       int32
	since      api.Millis // when the first in-sync replica was online again
	paused     bool       // no in-sync replica is online any more
	start      waitStart
	firstStart api.Millis // when the first wait of this outage began, as far as this Baton has seen
	waited     api.Millis // how long the partition has waited before start, beside in-sync replicas that have failed again
	waitedLong api.Millis // the same before the start of the long wait
	waitUntil  api.Millis // when the wait for replicas that may have more records ends; 0: there is no wait, or it has not begun
	waitsFor   []int32
	copies     isr.Set // the unfinished copies, which neither begin nor end a wait
	// mayHaveMissing are the replicas without a known log that may have records which the known logs lack. lacks is how many committed
	// records the best known log lacks.
	mayHaveMissing []int32
	lacks          int64
	// acknowledged has the registrations that have opened their log of the partition.
	acknowledged []acknowledgement
	risked       election.Risk // what the elected replica lacks or may lack; read it with riskOf
	elected      int32
	decideAt     api.Millis // when the partition is decided again
	measuredAt   api.Millis // when a log was measured last
	logs         comparedLogs
	highWatermarks
	reason string // the reason of the last decision
	// newest is the highest leader epoch that a replica has shown. The next leader's has to be higher, even if ZooKeeper has lost it.
	newest epoch.Leader
	// origin is the strongest sign of a restore of ZooKeeper that a replica has shown.
	origin origin
	// lostVersion: a running broker has a state that ZooKeeper has lost. From Kafka 3.3 on, it ignores states with a lower znode version.
	lostVersion bool
	// contradicted: brokers have contradicted the state that the partition still has.
	contradicted bool
	// historiesSince is since when the ranking needs the histories of the logs; never if it does not.
	historiesSince api.Millis
}

const (
	// maxCompared is how many logs a broker is asked for at once, and comparisonTimeout is its time to answer.
	maxCompared                  = 10_000
	comparisonTimeout api.Millis = 15_000
	// remeasurePause is the pause before a replica that did not answer is asked again.
	remeasurePause api.Millis = 2_000
)

// ComparesLogs reports whether the pending election would choose a replica that may have lost records in a restart. next and why are that
// election. Evidence of a loss or of a restore comes first, because it demands a comparison even if comparisons are switched off.
func (lc *LogComparisons) ComparesLogs(p *cluster.Partition, next isr.LeaderAndISR, why partition.Strategy) bool {
	if _, waits := lc.resumed[p.Slot()]; waits && p.State.Leader == isr.NoLeader || p.State.LostRecords || lc.HasDamagedOnline(p) {
		return true
	}
	if c := lc.comparisonAt(p.Slot()); c != nil && c.origin == lostStates && p.State.Leader == isr.NoLeader {
		return why == partition.OfflineElection // only a measurement finds the newest leader epoch
	}
	return !lc.onCopy && lc.env.Settings.LogComparisonWait != 0 &&
		ElectsByLogs(p.State.Leader, next.Leader, why, lc.env.Image.Restarted(p, next.Leader))
}

// HasDamagedOnline reports whether a replica is online that was in sync, and has lost a part of its records.
func (lc *LogComparisons) HasDamagedOnline(p *cluster.Partition) bool {
	return !lc.onCopy && p.State.DamagedReplicas().Any(func(b int32) bool { return p.IsVisibleOn(b) && lc.isOnline(p, b) })
}

// isOnline reports whether a replica can be measured and elected. A suspect counts as offline.
func (lc *LogComparisons) isOnline(p *cluster.Partition, b int32) bool {
	return lc.env.Image.EligibleForISR(p, b) && !lc.env.Image.Suspected(b)
}

// ReplacesForgotten reports whether an operator has forgotten all in-sync replicas of a partition, so that another one has to lead. The
// operator has given up only the records that no other replica has, so this election waits for offline replicas, too.
func (lc *LogComparisons) ReplacesForgotten(id partition.ID, p *cluster.Partition) bool {
	return p.State.Leader == isr.NoLeader && lc.env.ForgottenBrokers.AllowsUnclean(id, p)
}

// ElectsByLogs reports whether the replicas' logs decide an election that would otherwise replace one leader by the next: the partition was
// offline, or the next leader has restarted since the ISR was written.
func ElectsByLogs(leader, next int32, why partition.Strategy, restarted bool) bool {
	return why == partition.OfflineElection && next != isr.NoLeader && (leader == isr.NoLeader || restarted)
}

// PauseComparison keeps the measured logs while the partition is offline, because a replica that goes offline may be the one with the most
// records.
func (lc *LogComparisons) PauseComparison(id partition.ID, p *cluster.Partition) {
	if p.State.Leader != isr.NoLeader {
		lc.forgetComparison(id)
	} else if c := lc.work.Of(id).comparison; c != nil {
		lc.noteLapsedAcceptance(id, p, c)
		c.paused, c.waitUntil, c.decideAt, c.risked = true, 0, kernel.Never, election.Risk{}
	}
}

// compareAgain schedules the next decision on a comparison. An earlier time that is already set stays, so that no wait outlasts its limit.
// Tick looks only at the seconds that are due.
func (lc *LogComparisons) compareAgain(c *comparison, at api.Millis) {
	if at >= c.decideAt {
		return
	}
	c.decideAt = at
	if lc.due[at/1000] == nil {
		lc.due[at/1000] = &cluster.Slots{}
	}
	lc.due[at/1000].Add(c.slot)
}

// Tick decides partitions again whose wait is over or whose replicas did not answer. It looks only at the seconds that are due, because
// most partitions of a cluster may be waiting. Before that, it raises the alarms of the last elections, and has the waits stored for the
// next Baton.
func (lc *LogComparisons) Tick() {
	lc.reportGaveUp()
	if lc.count == 0 {
		lc.env.BrokerHistory.EndWaits()
	}
	lc.env.BrokerHistory.SaveProgress()
	for second, slots := range lc.due {
		if second > lc.env.Now/1000 {
			continue
		}
		for _, slot := range slots.List() {
			switch c := lc.comparisonAt(slot); {
			case c != nil && c.decideAt <= lc.env.Now:
				c.decideAt = kernel.Never
				lc.env.Scheduler.Recheck(lc.env.Image.ID(slot))
			case c != nil && c.decideAt/1000 == second:
				continue
			}
			slots.Remove(slot)
		}
		if slots.Len() == 0 {
			delete(lc.due, second)
		}
	}
}

// newComparison returns a comparison that has not begun.
func newComparison(p *cluster.Partition) comparison {
	return comparison{slot: p.Slot(), firstStart: kernel.Never, paused: true, decideAt: kernel.Never, historiesSince: kernel.Never}
}

// comparisonOf returns the comparison of a partition. If it has none, it gets an empty one, which the caller fills in.
func (lc *LogComparisons) comparisonOf(id partition.ID) *comparison {
	w := lc.work.Add(id)
	if w.comparison == nil {
		w.comparison = &comparison{}
		lc.count++
	}
	return w.comparison
}

// comparisonAt returns the comparison of the partition in a slot, nil if there is none.
func (lc *LogComparisons) comparisonAt(slot int32) *comparison {
	if _, p := lc.env.Image.At(slot); p == nil {
		return nil
	}
	return lc.work.Of(lc.env.Image.ID(slot)).comparison
}

// forgetComparison is called when the partition has a leader or does not exist any more.
func (lc *LogComparisons) forgetComparison(id partition.ID) {
	if lc.count == 0 {
		return
	}
	if w := lc.work.Of(id); w.comparison != nil {
		w.comparison = nil
		lc.count--
	}
	if p := lc.env.Image.Partition(id); p != nil {
		lc.ForgetReplicas(p.Slot())
	}
}

func (lc *LogComparisons) ForgetPartition(id partition.ID, p *cluster.Partition) {
	lc.ForgetReplicas(p.Slot())
	lc.forgetComparison(id)
}

// Involves reports whether a partition's logs are compared.
func (lc *LogComparisons) Involves(id partition.ID) bool { return lc.work.Of(id).comparison != nil }

// all iterates over the comparisons.
func (lc *LogComparisons) all(yield func(partition.ID, *comparison) bool) {
	for id, w := range lc.work.All {
		if w.comparison != nil && !yield(id, w.comparison) {
			return
		}
	}
}

// NewEpoch is called when ZooKeeper has acknowledged a new leader epoch.
func (lc *LogComparisons) NewEpoch(c *kernel.Change, p *cluster.Partition) {
	if p.State.Leader != isr.NoLeader {
		lc.noteGaveUp(c, p)
	}
	if stored := lc.work.Of(c.ID).comparison; stored != nil {
		stored.contradicted = false
	}
}

// Disable makes this the machine of a copy of the cluster, which can measure no log, and elects by the forecasts of Resume.
func (lc *LogComparisons) Disable() { lc.onCopy, lc.resumed = true, map[int32]api.Prospect{} }

func (lc *LogComparisons) Verify(v *kernel.Violations) {
	count := 0
	for _, c := range lc.all {
		count++
		due := lc.due[c.decideAt/1000]
		v.Require(c.decideAt == kernel.Never || due != nil && due.Has(c.slot), "a comparison would not be decided again when it is due")
	}
	v.Require(count == lc.count, "the comparisons are miscounted")
	for _, b := range lc.env.Image.Brokers() {
		l := lc.brokers[b.ID]
		v.Require((l != nil) == lc.env.Outbox.Registered(b.ID), "log comparison and the outbox have different brokers")
		v.Require(l == nil || l.epoch == b.Epoch && !l.toCompare.Intersects(&l.comparing),
			"logs belong to an old registration, or are both queued and being measured")
	}
}
