package jobs

import (
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/internal/units"
	"baton/isr"
	"baton/partition"
)

// This file slows a job down when the cluster has trouble. setPace runs in each round, before any step advances or starts. While it sets
// Waits, mayStart permits only repairs, and the receivers of other copies get the lowest rate. Running copies never stop for it. The rates
// reach the brokers through wantThrottles, unless the job keeps the operator's throttles.

const (
	// calmFor is how long the cluster has to be without trouble before a job continues, or doubles its rate again. The texts of the waits
	// and analysis/whatif/job.go have it in words.
	calmFor api.Millis = 120_000
	// halveEvery is the least time between two halvings of the rate. Followers that lag leave many ISRs at once.
	halveEvery api.Millis = 10_000
	// loadMissingFor is how long a broker may fail to report its logs before that counts as trouble. blockedByLogs reports the receiver of
	// a repair after the same time.
	loadMissingFor api.Millis = 30_000
	// maxShrunkChecked limits the partitions whose ISR a round compares with min.insync.replicas.
	maxShrunkChecked = 250
)

// jobPace is how fast the steps may go that are no repairs.
type jobPace struct {
	job.Pace
	calmAt   api.Millis    // when the job continues after trouble
	halvedAt api.Millis    // when the rate was last halved
	doubleAt api.Millis    // when it is doubled again
	slowedBy int32         // the broker that has last left an ISR
	shrunk   cluster.Slots // partitions that may have fallen below min.insync.replicas under this claim
	// smallBytes is by how much the small copies to each receiver were ahead of its rate at paidAt.
	smallBytes map[int32]int64
	paidAt     api.Millis
	// repairsUntil has the receivers of repairs. A broker has one rate, so all of its copies get the full one.
	repairsUntil map[int32]api.Millis
}

// paceFor returns the pace of a repair, or of another step. Only the operator slows down a repair.
func (js *Jobs) paceFor(repair bool) job.Pace {
	if repair && (js.mayStart(aRepair) || js.job.FinishCopies) {
		return job.Pace{Rate: js.job.Rate}
	}
	return js.run.pace.Pace
}

// paceOf returns the pace of all copies to a receiver, which is that of a repair if it has one.
func (js *Jobs) paceOf(receiver int32) job.Pace {
	return js.paceFor(js.env.Now < js.run.pace.repairsUntil[receiver])
}

// rateOf returns the rate that a receiver should have. wantThrottles has it written, and the progress shows it. It is never 0, so that
// copies end even if no Baton is left. Above the job's rate, no throttled copy would start (isInForce).
func (js *Jobs) rateOf(receiver int32) int64 {
	return js.paceOf(receiver).RateFor(js.run.copies.traffic[receiver])
}

// giveFullRate gives a receiver the job's rate, until the next round at least. Each round calls it again for an active repair, and for one
// that waits for the rate or the budget.
func (js *Jobs) giveFullRate(receiver int32) {
	js.run.pace.repairsUntil[receiver] = js.env.Now + jobYieldsFor
}

// reportTrouble reports a wait that does not concern repairs, unless only these are left. It only reports, and setPace decides all the
// same. Automatic repair sees only the waits that are reported.
func (js *Jobs) reportTrouble(kind job.WaitKind, needsOperator bool, brokers []int32, format string, args ...any) {
	switch ls := js.run.lanes; {
	case ls == nil || !js.mayStart(aRepair):
	case ls.others == 0:
		return
	case ls.repairs > 0:
		format, args = format+"%s", append(args, advice(". Copies that restore redundancy go on"))
	}
	js.reportWait(kind, needsOperator, brokers, format, args...)
}

// resume follows an operator who wants the job to go on now. Trouble that still exists is found again. headChanged calls it for each `job
// resume`, also if the job was not paused.
func (pace *jobPace) resume() { pace.calmAt, pace.Halvings = 0, 0 }

// excused reports whether the job goes on without a broker. Otherwise a dead one could never be replaced.
func (js *Jobs) excused(broker int32) bool {
	return slices.Contains(js.job.Leaving, broker) || slices.Contains(js.job.Offline, broker) || js.env.Image.Forgotten(broker)
}

// ISRChanged is called with each new state of a partition. byLeader: the leader has changed the ISR, so a follower that left it lags. p has
// the new ISR already. It is called for all partitions of the cluster, between rounds, so it has to be cheap. waitsForMinISR checks the
// partitions that it notes.
func (js *Jobs) ISRChanged(p *cluster.Partition, from isr.Set, byLeader bool) {
	if js.run == nil || len(p.State.ISR) >= len(from) || js.job.State == job.Ended {
		return
	}
	im := js.env.Image
	for _, b := range from {
		// A broker that is offline or shuts down is trouble by itself.
		if p.State.ISR.Has(b) || im.Broker(b) == nil || im.ShuttingDown(b) || im.Suspected(b) || !p.IsVisibleOn(b) {
			continue
		}
		if !slices.Contains(p.Assignment.Adding, b) && !slices.Contains(js.job.Leaving, b) {
			js.run.pace.shrunk.Add(p.Slot())
		}
		if byLeader && slices.ContainsFunc(js.run.changes, func(a *activeChange) bool { return a.copiesWith(b) }) {
			js.slowDown(b)
		}
	}
}

func (a *activeChange) copiesWith(broker int32) bool {
	return a.hasStarted() && slices.ContainsFunc(a.copies, func(c *activeCopy) bool { return c.broker == broker || a.sender == broker })
}

// slowDown halves the rate of the whole job, and not only that of the broker. setPace doubles it again, and reports it. Repairs keep
// theirs.
func (js *Jobs) slowDown(broker int32) {
	pace, now := &js.run.pace, js.env.Now
	if (pace.Halvings == 0 || now-pace.halvedAt >= halveEvery) && js.job.Rate>>pace.Halvings > job.LowestRate(0) {
		pace.Halvings, pace.halvedAt = pace.Halvings+1, now
	}
	pace.doubleAt, pace.slowedBy = now+calmFor, broker
}

// setPace decides whether the job waits, and at which rate it copies. It needs the steps. Until they are read, Progress reports an
// unreadable znode itself, with the same text. All three waitsFor functions have to run in each round, because a wait that is not reported
// is over, and automatic repair decides by them.
func (js *Jobs) setPace() {
	pace, now := &js.run.pace, js.env.Now
	if pace.Halvings > 0 && now >= pace.doubleAt {
		pace.Halvings, pace.doubleAt = pace.Halvings-1, now+calmFor
	}
	pace.Rate, pace.Waits = js.job.Rate, true
	brokers, minISR, load := js.waitsForBrokers(), js.waitsForMinISR(), js.waitsForLoad()
	trouble := brokers || minISR || load
	if trouble {
		pace.calmAt = now + calmFor
	}
	switch {
	case js.unreadable.Reason != "":
		js.reportWait(job.WaitUnreadable, true, nil, "%s", unreadableJob(js.unreadable))
	case js.job.State == job.Paused:
		js.reportWait(job.WaitPaused, false, nil, "the job is paused%s%s", changedBy(js.job.Changed),
			advise("`baton job resume` continues it"))
		pace.Waits = !js.job.FinishCopies // the operator waits for these copies, maybe to restart the next broker
	case trouble:
	case now < pace.calmAt:
		js.reportTrouble(job.WaitCalm, false, nil,
			"the cluster has just recovered%s",
			advise("the job continues in %d s, or with `baton job resume`", (pace.calmAt-now+999)/1000))
	default:
		pace.Waits = false
	}
	if pace.Halvings > 0 && !pace.Waits {
		js.reportTrouble(job.WaitSlowed, false, []int32{pace.slowedBy}, "the rate is reduced to %s, because broker %d has left an ISR%s",
			units.Rate(pace.RateFor(0)), pace.slowedBy, advise("it doubles after each two minutes without that"))
	}
}

// unreadableJob is the text of setPace, and of Progress while the steps are not read.
func unreadableJob(b api.Bad) string { return b.Path + " is unreadable: " + b.Reason }

func changedBy(c *job.Change) string {
	if c == nil {
		return ""
	}
	return orderedBy(c.Who, c.Why)
}

// waitsForBrokers reports brokers with replicas that are offline or about to be. Automatic repair replaces a job that reports this wait, if
// a new one would do more.
func (js *Jobs) waitsForBrokers() bool {
	im := js.env.Image
	brokers := im.OfflineHosts()
	for _, b := range im.Brokers() {
		if (im.ShuttingDown(b.ID) || im.Suspected(b.ID)) && im.HostedBy(b.ID).Len() > 0 {
			brokers = append(brokers, b.ID)
		}
	}
	brokers = slices.DeleteFunc(brokers, js.excused)
	if len(brokers) == 0 {
		return false
	}
	_, why := im.MayReceive(brokers[0], cluster.Automatic)
	others := ""
	if len(brokers) > 1 {
		others = ", and " + phrase.Count(len(brokers)-1, "other broker") + " cannot serve either"
	}
	w := js.run.waits[job.WaitBroker]
	js.reportTrouble(job.WaitBroker, w != nil && js.env.Now-w.since >= giveUpAfter, brokers, "broker %d %s%s%s",
		brokers[0], why, others, advise("the job continues two minutes after its return. "+
			"`baton status` says what to do if it will not return"))
	return true
}

// waitsForMinISR reports a partition that has fallen below min.insync.replicas, and forgets those that have enough in-sync replicas. It
// knows only those that ISRChanged has noted, so one that was below it before this run is no trouble.
func (js *Jobs) waitsForMinISR() bool {
	shrunk, checked := &js.run.pace.shrunk, 0
	var fine []int32
	defer func() {
		for _, slot := range fine {
			shrunk.Remove(slot)
		}
	}()
	for slot := range shrunk.All() {
		t, p := js.env.Image.At(slot)
		if t.Deleting || len(p.State.ISR) >= len(p.Assignment.Replicas)-len(p.Assignment.Adding) {
			fine = append(fine, slot)
			continue
		}
		switch minISR, hasMinISR := js.env.TopicConfigs.KeptMinISR(t.Name, p); {
		case !hasMinISR:
		case len(p.State.ISR) >= minISR:
			fine = append(fine, slot)
		default:
			js.reportTrouble(job.WaitMinISR, false, nil, "%v has fewer in-sync replicas than min.insync.replicas%s",
				partition.ID{Topic: t.Name, Number: p.Number}, advise("the job continues two minutes after it has enough"))
			return true
		}
		checked++
		if checked >= maxShrunkChecked {
			break
		}
	}
	return false
}

// waitsForLoad reports the brokers that steps need, and that have not reported their logs for some time. It keeps asking them. The wait is
// reported even if only repairs are left, because these need the answers of their receivers, too.
func (js *Jobs) waitsForLoad() (waits bool) {
	if js.job.State != job.Running {
		return false
	}
	for _, b := range ordered.Keys(js.disks.byBroker) {
		x := js.disks.byBroker[b]
		if x.failure == "" || !js.awaitsLoad(b) {
			continue
		}
		js.disks.pollLoad(b, sizesRetry)
		if x.failure != "" && js.env.Now-x.failingSince >= loadMissingFor {
			js.reportWait(job.WaitLoad, js.env.Now-x.failingSince >= stuckAfter, []int32{b},
				"the sizes of the logs on broker %d are unknown: %s%s", b, x.failure,
				advise("the job continues two minutes after it reports them"))
			waits = true
		}
	}
	return waits
}
