package jobs

import (
	"cmp"
	"slices"

	"baton/cluster/job"
	"baton/controller/planner/internal/kernel"
)

// This file shows the job to the rest of Baton. The exported functions are called between two steps of the planner, and change nothing.
// Their results are not only displayed: hand-backs, repairs and automatic repair decide by them. The rate and the time left are only
// displayed.

// Stored returns the job as ZooKeeper has it, or nil. Its steps are missing until they are read. Other goroutines share it, so it never
// changes.
func (js *Jobs) Stored() *job.Job { return js.job.Job }

// SkippedSteps returns the indexes in Stored().Steps of the steps that are skipped. The snapshot derives the states of steps from the
// topics, which do not show all skips. Without this list, automatic repair would rely on a step that never starts.
func (js *Jobs) SkippedSteps() (indexes []int) {
	if js.run == nil || js.run.steps.counts.Skipped == 0 {
		return nil
	}
	for i, state := range js.run.steps.states[:js.run.steps.approved] {
		if state == job.StepSkipped {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// Steps returns the steps with their states, or nil until they are read. The admin API shows them, and decisions rely on the states: a
// repair that replaces the job keeps the moves that are running (job.Job.KeepMoves), and automatic repair tells by running and waiting
// steps whether a full disk is being relieved. A reassignment that is not skipped gets its state from the image, even if it was done. A
// move is waiting until its broker's answer shows it.
func (js *Jobs) Steps() []job.StepStatus {
	if js.run == nil {
		return nil
	}
	out := make([]job.StepStatus, len(js.job.Steps))
	for i := range out {
		out[i] = job.StepStatus{Step: js.job.Steps[i], State: js.run.steps.states[i]}
		if out[i].State != job.StepSkipped && out[i].Kind() == job.Reassigns {
			out[i].State, _ = js.run.steps.stateOf(&js.job.Steps[i])
		}
	}
	return out
}

// IsRead reports whether /baton/job has been read under this claim, even if it is absent or unreadable.
func (js *Jobs) IsRead() bool { return js.job.watched || js.job.unreadable.Reason != "" }

// Progress returns a copy for other goroutines, or nil without a job. It changes nothing, and reports the waits of the last round. Once the
// steps are read, setPace reports an unreadable znode as one of these. A hand-back waits for job.Progress.Idle.
// Automatic repair and the verdict decide by the waits.
func (js *Jobs) Progress() *job.Progress {
	if js.job.Job == nil {
		return nil
	}
	p := &job.Progress{Waiting: js.job.Head.Steps}
	if js.run != nil {
		*p = js.run.steps.counts
		p.Remarks = slices.Clone(p.Remarks)
	}
	p.Head, p.Throttles = js.job.Head, js.throttles.countThrottles()
	switch {
	case p.State == job.Ended:
		p.UseResult()
	case js.run == nil && js.job.unreadable.Reason != "":
		p.Waits = []job.Wait{{Kind: job.WaitUnreadable, Text: unreadableJob(js.job.unreadable), NeedsOperator: true}}
	case js.run == nil:
		p.Waits = []job.Wait{{Kind: job.WaitLoading, Text: "the active Baton is reading the steps, which takes a few seconds"}}
	default:
		js.run.report.addActive(p)
		js.run.report.addWaits(p)
	}
	return p
}

// jobReport adds what is under way to the progress, with the time that is left.
type jobReport struct {
	env        *Env
	job        *storedJob
	throttles  *jobThrottles
	waits      *jobWaits
	lanes      *lanes
	steps      *jobSteps
	active     *activeSteps
	pace       *jobPace
	limits     *jobLimits
	leftovers  *jobLeftovers
	throttling *throttleRules

	speed job.Speed
}

// addActive adds the running copies, the rate and the time that is left. p has the counts by the states of the steps, and the bytes of
// finished copies. It counts as running all that a hand-back has to wait for. Stuck copies have to come first, because the verdict and a
// metric find them only in the shortened list.
// job.Progress.Copies documents the order, and snapshot.Document.ProgressOf builds the same list without the active Baton.
func (jr *jobReport) addActive(p *job.Progress) {
	for i, a := range jr.active.byStep {
		switch {
		case !jr.active.runs(a):
		case !jr.steps.isApproved(i) && jr.job.TakeBack: // a hand-back waits for it, too
			p.Running++
		case jr.steps.states[i] == job.StepWaiting: // ZooKeeper may have the reassignment already
			p.Waiting, p.Running = p.Waiting-1, p.Running+1
		}
	}
	for _, a := range jr.active.changes {
		if jr.job.TakeBack && a.left && jr.active.runs(&a.activeStep) {
			p.LeftRunning++
		}
	}
	for _, c := range jr.runningCopies() {
		p.CopiedBytes += c.arrived()
		if !c.complete {
			p.Copies = append(p.Copies, c.Copy)
		}
	}
	for i := range jr.leftovers.deleting { // a hand-back waits for these, because Kafka's controller would not delete the logs
		if jr.job.TakeBack && jr.active.waiting(i) {
			p.Waiting, p.Running = p.Waiting-1, p.Running+1
		}
	}
	slices.SortStableFunc(p.Copies, func(a, b job.Copy) int { return cmp.Compare(stuckFirst(a), stuckFirst(b)) })
	p.Copies = p.Copies[:min(len(p.Copies), job.MaxListed)]
	for _, rate := range jr.throttling.ratesInForce() {
		p.RateNow = max(p.RateNow, rate)
	}
	if p.RateNow == 0 && !jr.job.KeepThrottles {
		p.RateNow = jr.pace.RateFor(0)
	}
	if jr.advances() && p.Bytes > 0 && p.RateNow > 0 {
		seconds := jr.speed.SecondsLeft(jr.leftAtFullRate())
		if !jr.job.KeepThrottles {
			seconds = max(seconds, jr.throttles.budget.TimeFor(int64(jr.env.Now), jr.steps.long)/1000)
		}
		p.SecondsLeft = &seconds
	}
}

// runningCopy is a copy of an active step, as the progress needs it.
type runningCopy struct {
	job.Copy
	step     *activeStep
	complete bool
}

// runningCopies returns the copies of the job's own steps that brokers may have begun. It leaves out those that jobSteps.count has counted
// as copied already.
func (jr *jobReport) runningCopies() (out []runningCopy) {
	add := func(a *activeStep, c job.Copy, complete bool) {
		st, i := jr.steps, a.index
		if jr.active.runs(a) && st.isApproved(i) && slices.Contains(st.all[i].Copiers(), c.To) && !st.placed[i].Has(c.To) {
			c.Topic, c.Partition, c.Bytes, c.Stuck = a.Topic, a.Partition, max(a.size, c.CopiedBytes), a.stuck(jr.env.Now)
			out = append(out, runningCopy{c, a, complete})
		}
	}
	for _, a := range jr.active.changes {
		for _, c := range a.copies {
			add(&a.activeStep, job.Copy{From: a.sender, To: c.broker, CopiedBytes: c.bytes}, c.inSync)
		}
	}
	for _, a := range jr.active.moves {
		add(&a.activeStep, job.Copy{From: a.Move.Broker, To: a.Move.Broker, LogDir: a.Move.To, CopiedBytes: a.bytes}, false)
	}
	return out
}

// arrived returns how much of the step's approved size a copy has. The log may have grown since. The totals of the progress are in approved
// sizes.
func (c *runningCopy) arrived() int64 {
	switch a := c.step; {
	case c.complete:
		return a.Size
	case a.size > a.Size:
		return int64(float64(a.Size) * min(float64(c.CopiedBytes)/float64(a.size), 1))
	default:
		return min(c.CopiedBytes, a.Size)
	}
}

// advances reports whether nothing is known that keeps the job from its end. Running steps may free the space that others wait for. It only
// decides whether a time left is shown, and whether the speed is observed.
func (jr *jobReport) advances() bool {
	for kind := range jr.waits.byKind {
		if jr.waits.hasReported(kind) && kind != job.WaitSlowed && (kind != job.WaitSpace || !jr.active.mayFreeSpace()) {
			return false
		}
	}
	advances := len(jr.active.byStep) == 0
	for _, a := range jr.active.byStep {
		advances = advances || jr.env.Now-a.advancedAt < sizesValid
	}
	return jr.job.State == job.Running && advances
}

// leftAtFullRate returns the milliseconds that the busiest receiver still needs if it uses its whole rate. job.Speed corrects that by the
// speed that it has observed.
func (jr *jobReport) leftAtFullRate() (left int64) {
	arrived := map[int32]int64{}
	for _, c := range jr.runningCopies() {
		arrived[c.To] += c.step.Size
		if !c.complete {
			arrived[c.To] -= c.Bytes - c.CopiedBytes
		}
	}
	for b, rate := range jr.throttling.ratesInForce() {
		if rate > 0 {
			left = max(left, (jr.steps.toCopy[b]-arrived[b])/max(max(rate-jr.limits.copies.of(b).traffic, rate/2)/1000, 1))
		}
	}
	return left
}

// observeSpeed lets the time left follow the speed that the brokers really reach. Each round calls it after the starts. A rate of 0, or
// another one than before, begins a new observation.
func (jr *jobReport) observeSpeed() {
	rate := int64(0)
	if jr.advances() && len(jr.active.byStep) > 0 {
		rate = jr.pace.paceFor(jr.lanes.exist() && jr.lanes.others == 0).RateFor(0)
	}
	jr.speed.Observe(int64(jr.env.Now), rate, jr.leftAtFullRate())
}

func stuckFirst(c job.Copy) int {
	if c.Stuck {
		return 0
	}
	return 1
}

// addWaits adds the waits of the last round. reportWait has set their texts, and whether they need an operator. They have to keep the order
// of job.WaitKinds, because some readers look only at the first.
func (jr *jobReport) addWaits(p *job.Progress) {
	for _, kind := range job.WaitKinds {
		if w := jr.waits.byKind[kind]; jr.waits.hasReported(kind) {
			wait := w.Wait
			wait.Seconds = int64((jr.env.Now - w.since) / 1000)
			p.Waits = append(p.Waits, wait)
		}
	}
}

// Verify checks what holds between any two steps of the planner. Only tests call it. A state may lag behind the image until the next round.
func (js *Jobs) Verify(v *kernel.Violations) {
	r := js.run
	if r == nil {
		return
	}
	as := &r.active
	v.Require(len(as.changes) == len(as.byID) && len(as.changes)+len(as.moves) == len(as.byStep), "the active steps are miscounted")
	v.Require(r.active.wrongTransition == "", r.active.wrongTransition)
	v.Require(js.env.Image.HasSlots(&r.pace.shrunk), "a job waits for a partition that is not in the image")
	var counts job.Progress
	for i, state := range r.steps.states {
		if r.steps.isApproved(i) {
			counts.Count(&r.steps.all[i], state, 1)
		}
		if js.job.State == job.Ended && r.steps.isApproved(i) {
			continue
		}
		v.Require(state != job.StepRunning || r.active.byStep[i] != nil || !js.carriesOut(), "a running step is not active")
		if now, _ := r.steps.stateOf(&r.steps.all[i]); js.carriesOut() && !r.steps.final(i) {
			moves := r.steps.all[i].Kind() == job.MovesLog && now == job.StepWaiting
			v.Require(now == state || moves || r.steps.changed[r.steps.all[i].Topic], "a step has changed unnoticed")
		}
	}
	c := &r.steps.counts
	v.Require(counts.Done == c.Done && counts.Running == c.Running && counts.Waiting == c.Waiting && counts.Bytes == c.Bytes,
		"the steps are miscounted")
}
