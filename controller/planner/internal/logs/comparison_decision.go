package logs

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
)

// This file carries out what election.Decide has decided: it returns states, has logs measured, and sets timers.

// ElectByLogs decides who leads a partition whose in-sync replicas have all been offline. copies are its unfinished copies. The result is
// not settled while the election waits. A partition that still has a leader loses it first, so that no replica truncates its log during the
// comparison. The next leader epoch is above each one that a replica has shown.
func (lc *LogComparisons) ElectByLogs(id partition.ID, p *cluster.Partition, in partition.Input, copies isr.Set) kernel.NextState {
	stored := lc.work.Of(id).comparison
	if stored != nil {
		stored.risked = election.Risk{}
	}
	switch {
	case in.Chosen != nil:
		return lc.electAsRequested(p, in)
	case lc.onCopy:
		return lc.electAsForecast(p, in)
	}
	if stored != nil {
		in.Current.LeaderEpoch = max(in.Current.LeaderEpoch, stored.newest)
		lc.dropGrownLogs(p, stored)
	}
	lc.facts = lc.gather(id, p, in, stored, copies)
	facts := &lc.facts
	d := lc.decider.Decide(&facts.Partition)
	isUnseen := d.Action == election.Elect && d.Risk.Restarted && facts.comparison.sampled == nil && !lc.env.Settings.NoSamples
	if isUnseen && !in.AllowUnclean {
		lc.awaitLists(id, p, facts, &d)
	}
	var out kernel.NextState
	switch {
	case d.Action == election.TakeLeaderAway:
		return WithoutLeader(p)
	case d.Action == election.Elect && d.Basis == election.KeptRunning:
		if out = lc.electedState(id, in, &d); stored != nil {
			stored.decideAt, stored.reason, stored.risked, stored.elected = kernel.Never, d.Why, d.Risk, d.Elected
		}
	default:
		out = lc.applyComparison(id, p, in, facts, &d)
	}
	if isUnseen && d.Action == election.Elect {
		out.Skip = unseenEpochs
	}
	out.Above, out.LostVersion = facts.comparison.newest, facts.comparison.lostVersion
	return out
}

// unseenEpochs is how many leader epochs an election skips if no Baton has seen the outage begin. ZooKeeper may have returned older then.
// An epoch without records is on no disk, and a Java client ignores a leader with a lower epoch than it has seen.
const unseenEpochs = 1_000

// ListWait is the brokers whose lists of logs an election waits for, and until when at the latest.
type ListWait struct {
	Brokers []int32
	Until   api.Millis
}

// awaitLists turns an election into a wait, while other brokers may turn out to have the partition.
func (lc *LogComparisons) awaitLists(id partition.ID, p *cluster.Partition, facts *gathered, d *election.Decision) {
	led := facts.Replica(d.Elected)
	if led.Status != election.Measured {
		return
	}
	if w := lc.env.BeforeUnseenElection(id, p, led.End <= 0, facts.Ends.LongWait); len(w.Brokers) > 0 {
		*d = election.Decision{Action: election.Wait, Elected: isr.NoLeader, Awaited: w.Brokers, End: w.Until, Again: w.Until,
			Why: "its replicas lack records, and it may have moved to " + phrase.Brokers(w.Brokers) + " if ZooKeeper has returned with older data"}
	}
}

// WithoutLeader returns the state with which each comparison of logs begins.
func WithoutLeader(p *cluster.Partition) kernel.NextState {
	next := p.State.LeaderAndISR
	next.Leader, next.LeaderEpoch = isr.NoLeader, next.LeaderEpoch+1
	return kernel.NextState{Next: next, Why: partition.Leaderless, Settled: true}
}

// keep stores a comparison, and has the logs measured that are still unknown.
func (lc *LogComparisons) keep(id partition.ID, p *cluster.Partition, facts *gathered) *comparison {
	c := lc.comparisonOf(id)
	*c = facts.comparison
	if c.acknowledged == nil {
		c.acknowledged = make([]acknowledgement, 0, len(facts.Replicas))
	}
	for _, s := range facts.starts {
		lc.env.BrokerHistory.WaitBegins(s.broker, s.acknowledged, s.measured)
	}
	for i := range facts.Replicas {
		if r := &facts.Replicas[i]; r.Status == election.BeingMeasured || r.Status == election.Unmeasurable {
			lc.awaitLog(p, c, r)
		}
	}
	return c
}

// awaitLog has a log measured, after a pause if the last attempt has failed.
func (lc *LogComparisons) awaitLog(p *cluster.Partition, c *comparison, r *election.Replica) {
	lc.env.BrokerHistory.LogsAwaited(r.ID)
	if found := lc.lastAnswer(p, c, r.ID); found == nil || lc.env.Now >= found.remeasureAt {
		lc.brokers[r.ID].measure(p.Slot())
	} else {
		lc.compareAgain(c, found.remeasureAt)
	}
	if lc.env.Now < r.Until {
		lc.compareAgain(c, r.Until)
	}
}

// applyComparison returns the next state of a partition whose logs are compared, and keeps what operators are told about it. Without a
// leader, a state is written only to mark replicas that have lost records, so that no other controller elects them.
func (lc *LogComparisons) applyComparison(id partition.ID, p *cluster.Partition, in partition.Input, facts *gathered,
	d *election.Decision) kernel.NextState {
	c := lc.keep(id, p, facts)
	if d.Action == election.ReadSettings {
		lc.env.TopicConfigs.ReadConfig(id.Topic)
		return kernel.NextState{}
	}
	if c.mayHaveMissing, c.lacks = d.MayHaveMissing, d.Lacks; d.Action == election.Elect {
		c.reason, c.risked, c.elected = d.Why, d.Risk, d.Elected
		return lc.electedState(id, in, d)
	}
	lc.noLeaderYet(id, p, c, d, hasStatus(facts.Replicas, election.BeingMeasured))
	lc.compareAgain(c, d.Again)
	if d.NextISR == nil {
		return kernel.NextState{}
	}
	if !d.NextLostRecords && lc.env.BrokerHistory.SavingLoss() { // the next controller looks for losses only in the ISR
		lc.compareAgain(c, lc.env.Now)
		return kernel.NextState{}
	}
	next := in.Current
	next.ISR, next.LeaderEpoch = d.NextISR, next.LeaderEpoch+1
	return kernel.NextState{Next: next, Why: partition.Leaderless, Settled: true, Damaged: d.NextDamaged, Lost: d.NextLostRecords}
}

// electedState returns the state with the leader of a decision. The strategy says whether the election counts as unclean, and what has
// allowed it.
func (lc *LogComparisons) electedState(id partition.ID, in partition.Input, d *election.Decision) kernel.NextState {
	out := ledBy(in, d.Elected, partition.OfflineElection)
	switch out.Next.ISR = d.NextISR; d.Basis {
	case election.KeptRunning, election.InISR:
	case election.BestLog:
		out.Why = partition.LogsCompared
	case election.UncleanAllowed:
		_, setting, _ := lc.env.TopicConfigs.KeptStrategy(id.Topic)
		out.Why, out.UncleanRule = partition.Unclean, kernel.RuleText(true, setting)
	case election.BrokerForgotten:
		out.Why, out.UncleanRule = partition.Unclean, kernel.RuleText(true, "baton forget-broker")
	}
	return out
}

// electAsRequested makes an unclean election without a comparison, because an operator who names a replica has seen the logs.
func (lc *LogComparisons) electAsRequested(p *cluster.Partition, in partition.Input) kernel.NextState {
	if !slices.Contains(in.Replicas, *in.Chosen) || !lc.isOnline(p, *in.Chosen) {
		return kernel.NextState{}
	}
	return ledBy(in, *in.Chosen, partition.Unclean)
}

// ledBy makes a replica the leader and the only member of the ISR. A leader from outside the ISR is marked as recovering if the brokers
// support that, as in Kafka. The other replicas join when they have caught up with it.
func ledBy(in partition.Input, b int32, why partition.Strategy) kernel.NextState {
	next := in.Current
	next.Leader, next.LeaderEpoch, next.Recovery = b, next.LeaderEpoch+1, isr.Recovered
	if in.MarkRecovering && !in.Current.ISR.Has(b) {
		next.Recovery = isr.Recovering
	}
	next.ISR = isr.Set{b}
	return kernel.NextState{Next: next, Why: why, Settled: true}
}
