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

// jobPace decides whether the steps that are no repairs may start, and how fast they go.
type jobPace struct {
	env    *Env
	job    *storedJob
	disks  *diskReports
	waits  *jobWaits
	lanes  *lanes
	active *activeSteps

	job.Pace
	calmAt   api.Millis    // when the job continues after trouble
	halvedAt api.Millis    // when the rate was last halved
	doubleAt api.Millis    // when it is doubled again
	slowedBy int32         // the broker that has last left an ISR
	shrunk   cluster.Slots // partitions that may have fallen below min.insync.replicas under this claim
	// repairsUntil has the receivers of repairs. A broker has one rate, so all of its copies get the full one.
	repairsUntil map[int32]api.Millis
}

// paceFor returns the pace of a repair, or of another step. Only the operator slows down a repair.
func (jp *jobPace) paceFor(repair bool) job.Pace {
	if repair && (jp.mayStart(aRepair) || jp.job.FinishCopies) {
		return job.Pace{Rate: jp.job.Rate}
	}
	return jp.Pace
}

// paceOf returns the pace of all copies to a receiver, which is that of a repair if it has one.
func (jp *jobPace) paceOf(receiver int32) job.Pace {
	return jp.paceFor(jp.env.Now < jp.repairsUntil[receiver])
}

// giveFullRate gives a receiver the job's rate, until the next round at least. Each round calls it again for an active repair, and for one
// that waits for the rate or the budget.
func (jp *jobPace) giveFullRate(receiver int32) {
	jp.repairsUntil[receiver] = jp.env.Now + jobYieldsFor
}

// reportTrouble reports a wait that does not concern repairs, unless only these are left. It only reports, and setPace decides all the
// same. Automatic repair sees only the waits that are reported.
func (jp *jobPace) reportTrouble(kind job.WaitKind, needsOperator bool, brokers []int32, format string, args ...any) {
	switch ls := jp.lanes; {
	case !ls.exist() || !jp.mayStart(aRepair):
	case ls.others == 0:
		return
	case ls.repairs > 0:
		format, args = format+"%s", append(args, advice(". Copies that restore redundancy go on"))
	}
	jp.waits.reportWait(kind, needsOperator, brokers, format, args...)
}

// resume follows an operator who wants the job to go on now. Trouble that still exists is found again. headChanged calls it for each `job
// resume`, also if the job was not paused.
func (jp *jobPace) resume() { jp.calmAt, jp.Halvings = 0, 0 }

// setLowest takes the place of setPace for a job that has ended, and has only its stored cancellations left.
func (jp *jobPace) setLowest() { jp.Pace = job.Pace{Rate: jp.job.Rate, Waits: true} }

func (jp *jobPace) forgetPartition(p *cluster.Partition) { jp.shrunk.Remove(p.Slot()) }

// ISRChanged is called with each new state of a partition. byLeader: the leader has changed the ISR, so a follower that left it lags. p has
// the new ISR already. It is called for all partitions of the cluster, between rounds, so it has to be cheap. waitsForMinISR checks the
// partitions that it notes.
func (js *Jobs) ISRChanged(p *cluster.Partition, from isr.Set, byLeader bool) {
	if js.run != nil && len(p.State.ISR) < len(from) && js.job.State != job.Ended {
		js.run.pace.isrShrunk(p, from, byLeader)
	}
}

func (jp *jobPace) isrShrunk(p *cluster.Partition, from isr.Set, byLeader bool) {
	im := jp.env.Image
	for _, b := range from {
		// A broker that is offline or shuts down is trouble by itself.
		if p.State.ISR.Has(b) || im.Broker(b) == nil || im.ShuttingDown(b) || im.Suspected(b) || !p.IsVisibleOn(b) {
			continue
		}
		if !slices.Contains(p.Assignment.Adding, b) && !slices.Contains(jp.job.Leaving, b) {
			jp.shrunk.Add(p.Slot())
		}
		if byLeader && slices.ContainsFunc(jp.active.changes, func(a *activeChange) bool { return a.copiesWith(b) }) {
			jp.slowDown(b)
		}
	}
}

func (a *activeChange) copiesWith(broker int32) bool {
	return a.hasStarted() && slices.ContainsFunc(a.copies, func(c *activeCopy) bool { return c.broker == broker || a.sender == broker })
}

// slowDown halves the rate of the whole job, and not only that of the broker. setPace doubles it again, and reports it. Repairs keep
// theirs.
func (jp *jobPace) slowDown(broker int32) {
	now := jp.env.Now
	if (jp.Halvings == 0 || now-jp.halvedAt >= halveEvery) && jp.job.Rate>>jp.Halvings > job.LowestRate(0) {
		jp.Halvings, jp.halvedAt = jp.Halvings+1, now
	}
	jp.doubleAt, jp.slowedBy = now+calmFor, broker
}

// setPace decides whether the job waits, and at which rate it copies. It needs the steps. Until they are read, Progress reports an
// unreadable znode itself, with the same text. All three waitsFor functions have to run in each round, because a wait that is not reported
// is over, and automatic repair decides by them.
func (jp *jobPace) setPace() {
	now := jp.env.Now
	if jp.Halvings > 0 && now >= jp.doubleAt {
		jp.Halvings, jp.doubleAt = jp.Halvings-1, now+calmFor
	}
	jp.Rate, jp.Waits = jp.job.Rate, true
	brokers, minISR, load := jp.waitsForBrokers(), jp.waitsForMinISR(), jp.waitsForLoad()
	trouble := brokers || minISR || load
	if trouble {
		jp.calmAt = now + calmFor
	}
	switch {
	case jp.job.unreadable.Reason != "":
		jp.waits.reportWait(job.WaitUnreadable, true, nil, "%s", unreadableJob(jp.job.unreadable))
	case jp.job.State == job.Paused:
		jp.waits.reportWait(job.WaitPaused, false, nil, "the job is paused%s%s", changedBy(jp.job.Changed),
			advise("`baton job resume` continues it"))
		jp.Waits = !jp.job.FinishCopies // the operator waits for these copies, maybe to restart the next broker
	case trouble:
	case now < jp.calmAt:
		jp.reportTrouble(job.WaitCalm, false, nil,
			"the cluster has just recovered%s",
			advise("the job continues in %d s, or with `baton job resume`", (jp.calmAt-now+999)/1000))
	default:
		jp.Waits = false
	}
	if jp.Halvings > 0 && !jp.Waits {
		jp.reportTrouble(job.WaitSlowed, false, []int32{jp.slowedBy}, "the rate is reduced to %s, because broker %d has left an ISR%s",
			units.Rate(jp.RateFor(0)), jp.slowedBy, advise("it doubles after each two minutes without that"))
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
func (jp *jobPace) waitsForBrokers() bool {
	im := jp.env.Image
	brokers := im.OfflineHosts()
	for _, b := range im.Brokers() {
		if (im.ShuttingDown(b.ID) || im.Suspected(b.ID)) && im.HostedBy(b.ID).Len() > 0 {
			brokers = append(brokers, b.ID)
		}
	}
	brokers = slices.DeleteFunc(brokers, jp.job.excused)
	if len(brokers) == 0 {
		return false
	}
	_, why := im.MayReceive(brokers[0], cluster.Automatic)
	others := ""
	if len(brokers) > 1 {
		others = ", and " + phrase.Count(len(brokers)-1, "other broker") + " cannot serve either"
	}
	w := jp.waits.byKind[job.WaitBroker]
	jp.reportTrouble(job.WaitBroker, w != nil && jp.env.Now-w.since >= giveUpAfter, brokers, "broker %d %s%s%s",
		brokers[0], why, others, advise("the job continues two minutes after its return. "+
			"`baton status` says what to do if it will not return"))
	return true
}

// waitsForMinISR reports a partition that has fallen below min.insync.replicas, and forgets those that have enough in-sync replicas. It
// knows only those that ISRChanged has noted, so one that was below it before this run is no trouble.
func (jp *jobPace) waitsForMinISR() bool {
	shrunk, checked := &jp.shrunk, 0
	var fine []int32
	defer func() {
		for _, slot := range fine {
			shrunk.Remove(slot)
		}
	}()
	for slot := range shrunk.All() {
		t, p := jp.env.Image.At(slot)
		if t.Deleting || len(p.State.ISR) >= len(p.Assignment.Replicas)-len(p.Assignment.Adding) {
			fine = append(fine, slot)
			continue
		}
		switch minISR, hasMinISR := jp.env.TopicConfigs.KeptMinISR(t.Name, p); {
		case !hasMinISR:
		case len(p.State.ISR) >= minISR:
			fine = append(fine, slot)
		default:
			jp.reportTrouble(job.WaitMinISR, false, nil, "%v has fewer in-sync replicas than min.insync.replicas%s",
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
func (jp *jobPace) waitsForLoad() (waits bool) {
	if jp.job.State != job.Running {
		return false
	}
	for _, b := range ordered.Keys(jp.disks.byBroker) {
		x := jp.disks.byBroker[b]
		if x.failure == "" || !jp.awaitsLoad(b) {
			continue
		}
		jp.disks.pollLoad(b, sizesRetry)
		if x.failure != "" && jp.env.Now-x.failingSince >= loadMissingFor {
			jp.waits.reportWait(job.WaitLoad, jp.env.Now-x.failingSince >= stuckAfter, []int32{b},
				"the sizes of the logs on broker %d are unknown: %s%s", b, x.failure,
				advise("the job continues two minutes after it reports them"))
			waits = true
		}
	}
	return waits
}

// awaitsLoad reports whether steps wait for the answer of a broker. One that the job does without may be unable to give it. It is false
// until pollLoad has asked. If an awaited broker keeps failing, waitsForLoad stops the steps that are no repairs.
func (jp *jobPace) awaitsLoad(id int32) bool {
	x := jp.disks.byBroker[id]
	return jp.env.Image.Broker(id) != nil && x != nil && (x.failure == "" || !jp.job.excused(id))
}

// mayStart reports whether a repair, or another step, may start. Trouble does not stop repairs. setPace has decided about trouble in this
// round, and a hold is checked apart (isHeld). Steps that are being prepared are released when it turns false. The pace and the throttles
// also use it to tell whether the job goes on.
func (jp *jobPace) mayStart(repair bool) bool {
	return jp.job.State == job.Running && jp.job.unreadable.Reason == "" && (repair || !jp.Waits)
}
