package jobs

import (
	"math"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/phrase"
	"baton/internal/units"
	"baton/isr"
)

// This file measures the copies of running changes, and reports those that do not advance; moves.go does that for moves between disks. Of a
// step's two times, advancedAt only serves reports and the progress. grownAt decides: endIfIdle takes a change back by it, and automatic
// repair replaces the step (held_up.go).

const (
	// stuckAfter is how long a running step may go without progress before it is reported. It has to be below giveUpAfter, or the change is
	// taken back first. waitsForLoad uses it, too. The verdict and a metric's help have it in words.
	stuckAfter api.Millis = 10 * 60_000
	// compareEvery is how often a copy that is reported gets a new distance to beat, so that the report ends when it catches up again.
	compareEvery api.Millis = 60_000
)

// copyMeter keeps the sizes and times of the active changes up to date, and reports those that do not advance.
type copyMeter struct {
	env        *Env
	job        *storedJob
	disks      *diskReports
	throttles  *jobThrottles
	waits      *jobWaits
	limits     *jobLimits
	throttling *throttleRules
}

// measure updates a running change from the image and from the last answers of its brokers. supervise calls it in each round, before it
// looks for a reason to end. The rest of the round relies on it: a halted change leaves its place in the limits to others, wantThrottles
// unlists a copy that is in sync, and awaitsUnthrottling counts from unlistedAt. A halted change with a leader must keep its grownAt,
// because endIfIdle is the only limit of the wait for its copy.
func (mt *copyMeter) measure(x runningChange) {
	a, now, copying := x.activeChange, mt.env.Now, false
	mt.measureSender(a, x.p, sizesEvery)
	a.noteCopied(x.p, mt.env.Now)
	for _, c := range a.copies {
		if inSync := x.cond.InSync.Has(c.broker); inSync != c.inSync {
			c.inSync, c.unlisted, c.lacked, a.advancedAt, a.grownAt = inSync, false, math.MaxInt64, now, now
		}
		if l, ok := mt.disks.pollLog(c.broker, a.ID(), sizesEvery); ok {
			mt.measureCopy(a, c, l)
		}
		if x.cond.Offline.Has(c.broker) {
			c.lacked, c.offlineAt = math.MaxInt64, now // it may return without its log
		} else {
			copying = copying || !c.inSync
		}
		if c.inSync && !c.unlisted && mt.throttles.lacks(a.Topic, a.entry(c)) {
			c.unlisted, c.unlistedAt = true, now
		}
	}
	if _, a.keepsOld = x.awaitedReplica(); a.keepsOld && a.keptAt == 0 {
		a.keptAt = now
	}
	a.repair = x.step.From(a.Before).Repairs(x.cond)
	a.halted = x.cond.Leader == isr.NoLeader || a.keepsOld || !copying && !a.Copied(x.cond.InSync)
	if a.halted { // it has a wait of its own
		a.advancedAt = now
	}
	if x.cond.Leader == isr.NoLeader { // the copy is not at fault, and gets its whole time when there is a leader again
		a.grownAt = now
	}
}

// measureCopy counts it as progress if a copy has come nearer to its leader. That it grows is not enough. Most rounds pass the same answer
// again, so only another size counts. The directory is kept for the checks of the space.
func (mt *copyMeter) measureCopy(a *activeChange, c *activeCopy, l job.Log) {
	if now, lacks := mt.env.Now, a.size-l.Size; l.Size != c.bytes && !c.inSync {
		a.grownAt = now
		if lacks < c.lacked {
			a.advancedAt = now
		}
		if lacks < c.lacked || now-a.advancedAt >= stuckAfter && now-c.lackedAt >= compareEvery {
			c.lacked, c.lackedAt = lacks, now
		}
	}
	c.dir, c.bytes = l.Dir, l.Size
}

// measureSender takes the size and the traffic from the leader's last answer, and asks it again if that is older than every. tryCopies
// calls it before the start, too, because large decides about the limits and the throttle. large must stay set, or a running copy would
// lose its throttle, and its end would not wait for that.
func (mt *copyMeter) measureSender(a *activeChange, p *cluster.Partition, every api.Millis) {
	a.sender = p.State.Leader
	if l, ok := mt.disks.pollLog(a.sender, a.ID(), every); ok {
		a.size, a.traffic = l.Size, l.Traffic
	}
	// The last answer of the leader may be from a time when it was catching up itself.
	a.large = a.large || len(a.copies) > 0 && max(a.size, a.Size) >= max(job.SmallReplica, a.briefBelow)
}

// stuck reports whether the copies of a step do not even grow. It applies to both kinds, and ends nothing. Copy.Stuck shows it in the
// verdict and in a metric.
func (a *activeStep) stuck(now api.Millis) bool {
	return a.hasStarted() && now-max(a.advancedAt, a.grownAt) >= stuckAfter
}

// reportCopies reports why a running change does not advance. It only reports: endIfIdle enforces the times that the texts name. While a
// change waits for its early end, it is called only if that is halted or stuck, and the job is not being cancelled or handed back. Each of
// these waits hides the time left, and one that needs an operator is a problem in the verdict.
func (mt *copyMeter) reportCopies(x runningChange) {
	a, cond := x.activeChange, x.cond
	if cond.Leader == isr.NoLeader {
		mt.waits.reportWait(job.WaitPartition, false, nil, "the step of %v does not advance while the partition has no leader%s",
			a.ID(), advise("`%s` says why", phrase.Explain(a.ID().String())))
		return
	}
	if b, waits := x.awaitedReplica(); waits {
		lasts := mt.env.Now-a.keptAt >= giveUpAfter || cond.Offline.Has(b) && mt.job.excused(b)
		state, end := "is not in sync", "that replica has caught up"
		if slices.Contains(x.p.FailedDirBrokers(), b) { // it stays offline until an operator restarts the broker
			state, lasts = "has its replica in a failed log directory", true
		} else if cond.Unsteady.Has(b) {
			state, end = "has only just returned", "that broker has run for a minute"
		}
		mt.waits.reportWait(job.WaitPartition, lasts, []int32{b}, "the step of %v keeps its old replica while broker %d %s%s", a.ID(), b, state,
			advise("it ends when %s. If it is lost, `baton repair` replaces it", end))
		return
	}
	if a.stuck(mt.env.Now) && a.Copied(cond.InSync) {
		mt.waits.reportWait(job.WaitPartition, true, a.After, "the step of %v keeps its old replica until its next leader answers%s", a.ID(),
			advise("`baton status` names a broker that does not"))
		return
	}
	if a.stuck(mt.env.Now) {
		mt.waits.reportWait(job.WaitStuck, true, a.Receivers(), "the step of %v has not advanced for %d minutes%s", a.ID(),
			(mt.env.Now-a.advancedAt)/60_000,
			advise("`%s` shows its replicas. It ends after %d minutes, or with `baton job cancel`", phrase.Explain(a.ID().String()),
				giveUpAfter/60_000))
		return
	}
	lasts := mt.env.Now-a.advancedAt >= stuckAfter
	for _, c := range a.copies {
		switch traffic := mt.limits.copies.of(c.broker).traffic; {
		case c.inSync:
		case cond.Offline.Has(c.broker):
			mt.waits.reportWait(job.WaitReceiver, false, []int32{c.broker}, "the copy of %v does not advance while broker %d or its log "+
				"directory is offline%s", a.ID(), c.broker,
				advise("the step waits %d minutes for a broker, unless it is forgotten", giveUpAfter/60_000))
		case lasts && a.grownAt-a.advancedAt > sizesEvery || mt.throttling.throttled(a) && traffic >= mt.job.Rate:
			mt.waits.reportWait(job.WaitTraffic, lasts, []int32{c.broker}, "the copy of %v falls behind its leader: it lacks %s, and the "+
				"partitions that broker %d copies get %s%s", a.ID(), units.Size(a.lacks(c)), c.broker, units.Rate(traffic),
				advise("`baton job resume --rate` raises the rate"))
		}
	}
}

func (a *activeChange) lacks(c *activeCopy) int64 {
	if c.inSync {
		return 0
	}
	return max(a.size-c.bytes, 0)
}
