package planner

import (
	"cmp"
	"slices"

	"baton/internal/job"
)

// StoredJob returns the job as it is in ZooKeeper, or nil. It never changes, so other goroutines may read it. It has no steps while they
// are being read.
func (m *Machine) StoredJob() *job.Job { return m.jobs.stored() }

// Job returns the progress of the job, also of one that has ended, or nil. Its cost does not grow with the number of steps.
func (m *Machine) Job() *job.Progress { return m.jobs.progress() }

// JobSteps returns the steps of the job with their states, and nil while they are being read.
func (m *Machine) JobSteps() []job.StepStatus { return m.jobs.steps() }

func (js *jobs) stored() *job.Job { return js.job }

func (js *jobs) steps() []job.StepStatus {
	if js.run == nil {
		return nil
	}
	out := make([]job.StepStatus, len(js.job.Steps))
	for i := range out {
		out[i] = job.StepStatus{Step: js.job.Steps[i], State: job.StepSkipped}
		if js.run.states[i] != job.StepSkipped {
			out[i].State, _ = js.stateOf(&js.job.Steps[i])
		}
	}
	return out
}

func (js *jobs) progress() *job.Progress {
	if js.job == nil {
		return nil
	}
	p := &job.Progress{Waiting: js.job.Head.Steps}
	if js.run != nil {
		*p = js.run.counts
		p.Remarks = slices.Clone(p.Remarks)
	}
	p.Head, p.Throttles = js.job.Head, js.throttles.count()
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
func (js *jobs) addActive(p *job.Progress) {
	r := js.run
	arrived := map[int32]int64{}
	for _, a := range r.active {
		if r.final(a.index) || !a.started && !a.requested {
			continue
		}
		if r.states[a.index] == job.StepWaiting { // ZooKeeper may have the reassignment already
			p.Waiting, p.Running = p.Waiting-1, p.Running+1
		}
		for _, c := range a.copies {
			bytes := c.bytes
			if c.inSync {
				bytes = max(a.size, a.Size)
			} else {
				p.Copies = append(p.Copies, job.Copy{Topic: a.Topic, Partition: a.Partition, From: a.sender, To: c.broker,
					Bytes: max(a.size, bytes), CopiedBytes: bytes, Stuck: js.stuck(a)})
			}
			arrived[c.broker] += min(bytes, a.Size)
			p.CopiedBytes += min(bytes, a.Size)
		}
	}
	slices.SortStableFunc(p.Copies, func(a, b job.Copy) int { return cmp.Compare(stuckFirst(a), stuckFirst(b)) })
	p.Copies = p.Copies[:min(len(p.Copies), job.MaxListed)]
	if js.job.KeepThrottles {
		return // the operator's rate is not known
	}
	p.RateNow = r.pace.RateFor(0)
	traffic, seconds := r.copies.traffic, int64(0)
	for b, bytes := range r.toCopy {
		rate := r.pace.RateFor(traffic[b])
		p.RateNow = max(p.RateNow, rate)
		seconds = max(seconds, (bytes-arrived[b])/max(rate-traffic[b], rate/2, 1))
	}
	if js.mayStart() && p.Bytes > 0 && (len(r.active) > 0 || len(r.waits) == 0) {
		p.SecondsLeft = &seconds
	}
}

func stuckFirst(c job.Copy) int {
	if c.Stuck {
		return 0
	}
	return 1
}

func (js *jobs) addWaits(p *job.Progress) {
	for _, kind := range job.WaitKinds {
		if w := js.run.waits[kind]; js.run.waitsFor(kind) {
			wait := w.Wait
			wait.Seconds = int64((js.m.now - w.since) / 1000)
			p.Waits = append(p.Waits, wait)
		}
	}
}

func (js *jobs) verify(v *violations) {
	r := js.run
	if r == nil {
		return
	}
	v.require(len(r.active) == len(r.byID) && len(r.active) == len(r.byIndex), "the active steps are miscounted")
	v.require(js.m.image.HasSlots(&r.pace.shrunk), "a job waits for a partition that is not in the image")
	var counts job.Progress
	for i, state := range r.states {
		counts.Count(&js.job.Steps[i], state, 1)
		v.require(state != job.StepRunning || r.byIndex[i] != nil || !js.carriesOut(), "a running step is not active")
		if now, _ := js.stateOf(&js.job.Steps[i]); js.carriesOut() && !r.final(i) {
			v.require(now == state || r.changed[js.job.Steps[i].Topic], "a step has changed unnoticed")
		}
	}
	c := &r.counts
	v.require(counts.Done == c.Done && counts.Running == c.Running && counts.Waiting == c.Waiting && counts.Bytes == c.Bytes,
		"the steps are miscounted")
}
