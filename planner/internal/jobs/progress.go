package jobs

import (
	"cmp"
	"slices"

	"baton/internal/model/job"
	"baton/planner/internal/kernel"
)

func (js *Jobs) Stored() *job.Job { return js.job }

func (js *Jobs) SkippedSteps() (indexes []int) {
	if js.run == nil || js.run.counts.Skipped == 0 {
		return nil
	}
	for i, state := range js.run.states {
		if state == job.StepSkipped {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

func (js *Jobs) Steps() []job.StepStatus {
	if js.run == nil {
		return nil
	}
	out := make([]job.StepStatus, len(js.job.Steps))
	for i := range out {
		out[i] = job.StepStatus{Step: js.job.Steps[i], State: js.run.states[i]}
		if out[i].State != job.StepSkipped && out[i].Move == nil {
			out[i].State, _ = js.stateOf(&js.job.Steps[i])
		}
	}
	return out
}

func (js *Jobs) Progress() *job.Progress {
	if js.job == nil {
		return nil
	}
	p := &job.Progress{Waiting: js.job.Head.Steps}
	if js.run != nil {
		*p = js.run.counts
		p.Remarks = slices.Clone(p.Remarks)
	}
	p.Head, p.Throttles = js.job.Head, js.countThrottles()
	switch {
	case p.State == job.Ended:
		p.UseResult()
	case js.run == nil && js.unreadable.Reason != "":
		p.Waits = []job.Wait{{Kind: job.WaitUnreadable, Text: unreadableJob(js.unreadable), NeedsOperator: true}}
	case js.run == nil:
		p.Waits = []job.Wait{{Kind: job.WaitLoading, Text: "the active Baton is reading the steps, which takes a few seconds"}}
	default:
		js.addActive(p)
		js.addWaits(p)
	}
	return p
}

// addActive adds the running copies, the rate and the time that is left.
func (js *Jobs) addActive(p *job.Progress) {
	r := js.run
	for _, a := range r.active {
		if !r.runs(a) {
			continue
		}
		if r.states[a.index] == job.StepWaiting { // ZooKeeper may have the reassignment already
			p.Waiting, p.Running = p.Waiting-1, p.Running+1
		}
		if m := a.Move; m != nil {
			p.CopiedBytes += a.movedBytes()
			p.Copies = append(p.Copies, job.Copy{Topic: a.Topic, Partition: a.Partition, From: m.Broker, To: m.Broker, LogDir: m.To,
				Bytes: max(a.size, a.move.bytes), CopiedBytes: a.move.bytes, Stuck: js.stuck(a)})
		}
		for _, c := range a.copies {
			p.CopiedBytes += a.arrivedAt(c)
			if !c.inSync {
				p.Copies = append(p.Copies, job.Copy{Topic: a.Topic, Partition: a.Partition, From: a.sender, To: c.broker,
					Bytes: max(a.size, c.bytes), CopiedBytes: c.bytes, Stuck: js.stuck(a)})
			}
		}
	}
	for i := range r.leftovers.deleting { // a hand-back waits for these, because Kafka's controller would not delete the logs
		if js.job.TakeBack && r.waiting(i) {
			p.Waiting, p.Running = p.Waiting-1, p.Running+1
		}
	}
	slices.SortStableFunc(p.Copies, func(a, b job.Copy) int { return cmp.Compare(stuckFirst(a), stuckFirst(b)) })
	p.Copies = p.Copies[:min(len(p.Copies), job.MaxListed)]
	for _, rate := range js.ratesInForce() {
		p.RateNow = max(p.RateNow, rate)
	}
	if p.RateNow == 0 && !js.job.KeepThrottles {
		p.RateNow = r.pace.RateFor(0)
	}
	if js.advances() && p.Bytes > 0 && p.RateNow > 0 {
		seconds := r.speed.SecondsLeft(js.leftAtFullRate())
		if !js.job.KeepThrottles {
			seconds = max(seconds, js.budget.TimeFor(int64(js.env.Now), r.long)/1000)
		}
		p.SecondsLeft = &seconds
	}
}

// runs reports whether the reassignment of an active step may be in ZooKeeper, and has not ended.
func (r *jobRun) runs(a *activeStep) bool { return !r.final(a.index) && (a.started || a.requested) }

// arrivedAt returns how much of the step's approved size a copy has. The log may have grown since.
func (a *activeStep) arrivedAt(c *activeCopy) int64 {
	switch {
	case c.inSync:
		return a.Size
	case a.size > a.Size:
		return int64(float64(a.Size) * min(float64(c.bytes)/float64(a.size), 1))
	}
	return min(c.bytes, a.Size)
}

// advances reports whether nothing is known that keeps the job from its end. Running steps may free the space that others wait for.
func (js *Jobs) advances() bool {
	r := js.run
	for kind := range r.waits {
		if r.waitsFor(kind) && kind != job.WaitSlowed && (kind != job.WaitSpace || len(r.active) == 0) {
			return false
		}
	}
	moves := func(a *activeStep) bool { return js.env.Now-a.advancedAt < sizesValid }
	return js.job.State == job.Running && (len(r.active) == 0 || slices.ContainsFunc(r.active, moves))
}

// leftAtFullRate returns the milliseconds that the busiest receiver still needs if it uses its whole rate.
func (js *Jobs) leftAtFullRate() (left int64) {
	r, arrived := js.run, map[int32]int64{}
	for _, a := range r.active {
		if a.Move != nil && r.runs(a) {
			arrived[a.Move.Broker] += a.movedBytes()
		}
		for _, c := range a.copies {
			if r.runs(a) {
				arrived[c.broker] += a.Size - a.lacks(c)
			}
		}
	}
	for b, rate := range js.ratesInForce() {
		if rate > 0 {
			left = max(left, (r.toCopy[b]-arrived[b])/max(max(rate-r.copies.traffic[b], rate/2)/1000, 1))
		}
	}
	return left
}

// observeSpeed lets the time left follow the speed that the brokers really reach.
func (js *Jobs) observeSpeed() {
	r, rate := js.run, int64(0)
	if js.advances() && len(r.active) > 0 {
		rate = js.paceFor(r.lanes != nil && r.lanes.others == 0).RateFor(0)
	}
	r.speed.Observe(int64(js.env.Now), rate, js.leftAtFullRate())
}

func stuckFirst(c job.Copy) int {
	if c.Stuck {
		return 0
	}
	return 1
}

func (js *Jobs) addWaits(p *job.Progress) {
	for _, kind := range job.WaitKinds {
		if w := js.run.waits[kind]; js.run.waitsFor(kind) {
			wait := w.Wait
			wait.Seconds = int64((js.env.Now - w.since) / 1000)
			p.Waits = append(p.Waits, wait)
		}
	}
}

func (js *Jobs) Verify(v *kernel.Violations) {
	r := js.run
	if r == nil {
		return
	}
	reassigning := slices.DeleteFunc(slices.Clone(r.active), func(a *activeStep) bool { return a.Move != nil })
	v.Require(len(reassigning) == len(r.byID) && len(r.active) == len(r.byIndex), "the active steps are miscounted")
	v.Require(js.env.Image.HasSlots(&r.pace.shrunk), "a job waits for a partition that is not in the image")
	var counts job.Progress
	for i, state := range r.states {
		counts.Count(&js.job.Steps[i], state, 1)
		v.Require(state != job.StepRunning || r.byIndex[i] != nil || !js.carriesOut(), "a running step is not active")
		if now, _ := js.stateOf(&js.job.Steps[i]); js.carriesOut() && !r.final(i) {
			moves := js.job.Steps[i].Move != nil && now == job.StepWaiting
			v.Require(now == state || moves || r.changed[js.job.Steps[i].Topic], "a step has changed unnoticed")
		}
	}
	c := &r.counts
	v.Require(counts.Done == c.Done && counts.Running == c.Running && counts.Waiting == c.Waiting && counts.Bytes == c.Bytes,
		"the steps are miscounted")
}
