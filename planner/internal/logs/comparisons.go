package logs

import (
	"baton/cluster"
	"baton/epoch"
	"baton/internal/model/election"
	"baton/internal/model/loss"
	"baton/isr"
	"baton/partition"
	"baton/planner/internal/api"
	"baton/planner/internal/kernel"
	"baton/recovery"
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
	// accepted has the leader epoch of a partition's last election that was unclean, or has proved a loss. Records that were committed before
	// it may be lost, so a replica may lead without them.
	accepted map[partition.ID]epoch.Leader
	// kept has the log of that election's leader, if this Baton has measured it.
	kept map[partition.ID]keptLog
	// onCopy: the machine answers a question (Resume) and talks to no broker, so it compares no logs. resumed has the slots of the
	// partitions that wait for a comparison then, with the result of an unclean election.
	onCopy  bool
	resumed map[int32]api.Prospect
}

// keptLog is the log of a leader at its election, which has given up none of these records. A later leader may have done so without a
// trace, so it counts only in the epoch validIn. That advances only with the states without a leader which this Baton writes.
type keptLog struct {
	recovery.Log
	validIn epoch.Leader
}

// comparisonWork is what is known of the logs of an offline partition.
type comparisonWork struct {
	comparison *comparison
	live       *liveLogs // the logs of its online replicas; set only during an unclean recovery
}

func (w comparisonWork) Empty() bool { return w.comparison == nil && w.live == nil }

func (lc *LogComparisons) Reset(env *Env) {
	*lc = LogComparisons{
		base:     base{env: env},
		work:     kernel.NewWorkTable[comparisonWork](&env.Work),
		due:      map[api.Millis]*cluster.Slots{},
		accepted: map[partition.ID]epoch.Leader{},
		kept:     map[partition.ID]keptLog{},
		brokers:  map[int32]*brokerLogs{},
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
// election. Evidence of a loss or of a restore comes first, because it demands a comparison even for a single replica, or if comparisons
// are switched off.
func (lc *LogComparisons) ComparesLogs(p *cluster.Partition, in partition.Input, next isr.LeaderAndISR, why partition.Strategy) bool {
	if _, waits := lc.resumed[p.Slot()]; waits && p.State.Leader == isr.NoLeader || p.State.LostRecords || lc.HasDamagedOnline(p) {
		return true
	}
	if c := lc.comparisonAt(p.Slot()); c != nil && c.origin == lostStates && p.State.Leader == isr.NoLeader {
		return why == partition.OfflineElection // only a measurement finds the newest leader epoch, even that of a single replica
	}
	replicas := max(len(in.Replicas), len(p.Assignment.Replicas)) // those that a reassignment removes may still have their logs
	if lc.onCopy || replicas < 2 || lc.env.Settings.LogComparisonWait == 0 {
		return false
	}
	return ElectsByLogs(replicas, p.State.Leader, next.Leader, why, lc.env.Image.Restarted(p, next.Leader))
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
func ElectsByLogs(replicas int, leader, next int32, why partition.Strategy, restarted bool) bool {
	return why == partition.OfflineElection && replicas > 1 && next != isr.NoLeader && (leader == isr.NoLeader || restarted)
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
	delete(lc.accepted, id)
	delete(lc.kept, id)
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

// NewEpoch is called when ZooKeeper has acknowledged a new leader epoch. If the election has given up records, later ones must not demand
// them again.
func (lc *LogComparisons) NewEpoch(c *kernel.Change, p *cluster.Partition) {
	if c.Strategy == partition.Unclean || c.Loss != nil && c.Loss.Records > 0 {
		lc.accepted[c.ID] = c.To.LeaderEpoch
		lc.keepLog(c)
	} else if kept, ok := lc.kept[c.ID]; ok && kept.validIn == c.From.LeaderEpoch && c.To.Leader == isr.NoLeader {
		lc.kept[c.ID] = keptLog{kept.Log, c.To.LeaderEpoch}
	}
	if p.State.Leader != isr.NoLeader {
		lc.noteGaveUp(c, p)
	}
	if stored := lc.work.Of(c.ID).comparison; stored != nil {
		stored.contradicted = false
	}
}

// keepLog stores the log of an elected leader. A measurement from before its last restart may have records that it has lost since.
func (lc *LogComparisons) keepLog(c *kernel.Change) {
	leader := lc.env.Image.Broker(c.To.Leader)
	for _, l := range c.Measured {
		if leader != nil && l.ID == leader.ID && l.Epoch == leader.Epoch && l.Log != nil {
			lc.kept[c.ID] = keptLog{*l.Log, c.To.LeaderEpoch}
		}
	}
}

// LossAccepted notes that an operator has accepted the loss of records from before a leader epoch, perhaps under another Baton.
func (lc *LogComparisons) LossAccepted(id partition.ID, before epoch.Leader) {
	if before > lc.accepted[id] {
		delete(lc.kept, id)
	}
	lc.accepted[id] = max(lc.accepted[id], before)
}

// LoadGivenUp continues with what earlier Batons have accepted.
func (lc *LogComparisons) LoadGivenUp(elections []loss.GivenUp) {
	for _, e := range elections {
		if lc.env.Image.Partition(e.ID) != nil && lc.env.Image.Topic(e.ID.Topic).Created == e.Created {
			lc.LossAccepted(e.ID, epoch.Leader(e.LeaderEpoch))
		}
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
	v.Require(kernel.InImage(lc.env.Image, lc.accepted), "log comparison has a partition that is not in the image")
	for _, b := range lc.env.Image.Brokers() {
		l := lc.brokers[b.ID]
		v.Require((l != nil) == lc.env.Outbox.Registered(b.ID), "log comparison and the outbox have different brokers")
		v.Require(l == nil || l.epoch == b.Epoch && !l.toCompare.Intersects(&l.comparing),
			"logs belong to an old registration, or are both queued and being measured")
	}
}
