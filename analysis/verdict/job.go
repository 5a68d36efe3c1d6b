package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"baton/analysis/explain"
	"baton/cluster/brokerstate"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/internal/units"
)

// A job that runs, or waits for something that ends by itself, is no problem. It is one when it goes no further without an operator.

// Kinds of causes.
const (
	jobUnreadable = "job-unreadable"
	jobPaused     = "job-paused"
	jobWaits      = "job-waits"
	copyStuck     = "copy-stuck"
)

// Job is a job that has not ended, with the words that describe it.
type Job struct {
	*job.Progress
	Percent int    `json:"percent"` // by its bytes, or by its steps if it copies nothing
	Summary string `json:"summary"` // steps, bytes and the time left
}

// openJob returns the job, or nil if there is none, it has ended or it is unknown.
func (f *Facts) openJob() *job.Progress {
	if f.Cluster == nil {
		return nil
	}
	return f.Cluster.OpenJob()
}

// addMoves adds the job, and the reassignments of other tools.
func (r *Report) addMoves(f *Facts) {
	if j := f.openJob(); j != nil {
		r.Job = &Job{j, j.Percent(), j.Summary()}
	}
	all := f.Cluster.Reassignments()
	r.Reassignments = all[:min(len(all), maxCauses)]
}

func (f *Facts) jobCauses() (out []Cause) {
	if invalid := f.invalid(BadZnode.isOfJob); len(invalid) > 0 {
		out = append(out, Cause{Kind: jobUnreadable, Impact: Unnoticed, Title: "Baton cannot read the job",
			Details: append(some(invalid), "Copies that have begun end as ordinary reassignments. The job's throttles may stay."),
			Steps: step("If a newer Baton has started the job, upgrade this one. Otherwise delete /baton/job with zookeeper-shell",
				"then `baton load` lists the throttles that are left, and a new job can move the rest", "")})
	}
	j := f.openJob()
	if j == nil {
		return out
	}
	if j.State == job.Paused {
		out = append(out, pausedJob(j))
	} else if c, ok := f.waitingJob(j); ok {
		out = append(out, c)
	}
	if c, ok := f.stuckCopies(j); ok {
		out = append(out, c)
	}
	return out
}

var cancelJob = explain.Action{Do: "To end the job instead, cancel it", Then: "finished steps stay as they are",
	Command: phrase.Command("job cancel")}

func noBatonLeads(j *job.Progress) bool {
	return slices.ContainsFunc(j.Waits, func(w job.Wait) bool { return w.Kind == job.WaitNoBaton })
}

// withoutBaton returns the steps for a job that no Baton carries on.
func withoutBaton(then string) []explain.Action {
	return []explain.Action{{Do: "Make a Baton the active controller", Then: then, Command: takeoverCommand},
		{Do: "To end the job instead, cancel it", Then: "this removes its throttles, and needs no Baton",
			Command: phrase.Command("job cancel --config FILE")}}
}

func pausedJob(j *job.Progress) Cause {
	c := Cause{Kind: jobPaused, Impact: Unnoticed, Title: "The job is paused", Details: []string{describeJob(j)}}
	if by := j.Changed; by != nil {
		c.Since = time.UnixMilli(by.Since).UTC()
		text := "It was paused by " + cmp.Or(by.Who, "an operator")
		if by.Why != "" {
			text += " (" + by.Why + ")"
		}
		c.Details = append(c.Details, shorten(text, maxText)+".")
	}
	c.Steps = append(step("Resume the job when it should continue", "", phrase.Command("job resume")), cancelJob)
	if noBatonLeads(j) {
		c.Steps = withoutBaton("then run `baton job resume`")
	}
	return c
}

func describeJob(j *job.Progress) string { return upper(j.Name()) + ": " + j.Summary() + "." }

// waitingJob returns the cause for a job that waits for an operator.
func (f *Facts) waitingJob(j *job.Progress) (c Cause, ok bool) {
	c = Cause{Kind: jobWaits, Impact: Unnoticed, Title: "The job waits for an operator", Details: []string{describeJob(j)}}
	if noBatonLeads(j) {
		c.Title, c.Steps = "The job waits, because no Baton is the active controller", withoutBaton("then the job continues")
		c.Details = append(c.Details, "Kafka's controller finishes the copies that run. It starts no others, and removes no throttles.")
		return c, true
	}
	hasStuckCopy := slices.ContainsFunc(j.Copies, func(c job.Copy) bool { return c.Stuck })
	waits := slices.DeleteFunc(slices.Clone(j.Waits), func(w job.Wait) bool {
		hasOwnCause := w.Kind == job.WaitUnreadable || w.Kind == job.WaitStuck && hasStuckCopy
		return hasOwnCause || !w.NeedsOperator && !slices.ContainsFunc(w.Brokers, f.isOfflineUnseen)
	})
	if len(waits) == 0 {
		return c, false
	}
	c.Since = f.Now.Add(-time.Duration(waits[0].Seconds) * time.Second).UTC()
	c.Details = append(c.Details, some(phrase.Each(waits, func(w job.Wait) string { return sentence(w.Text) }))...)
	c.Steps = []explain.Action{f.endWait(waits[0])}
	if j.State != job.Cancelling && c.Steps[0].Command != cancelJob.Command {
		c.Steps = append(c.Steps, cancelJob)
	}
	return c, true
}

// isOfflineUnseen reports whether a broker is offline, and no other cause names it: it has no replicas, and no Baton has seen it leave.
func (f *Facts) isOfflineUnseen(id int32) bool {
	d := f.Cluster
	return d.BrokerState(id).Is(brokerstate.Offline) && d.OfflineBroker(id) == nil
}

// endWait is the step that ends a wait.
func (f *Facts) endWait(w job.Wait) explain.Action {
	who := "the broker"
	if len(w.Brokers) > 0 {
		who = f.place(w.Brokers[0])
	}
	a := explain.Action{Do: "See why the job waits, and remove the cause", Then: "then the job continues by itself",
		Command: phrase.Command("job")}
	switch w.Kind {
	case job.WaitBroker:
		return f.awaitedByJob(w.Brokers, a)
	case job.WaitReceiver:
		a.Do = "Check the disks of " + who + ", and its connections to the other brokers"
		return f.awaitedByJob(w.Brokers, a)
	case job.WaitLoad:
		a.Do, a.Command = "Let Baton measure the logs of "+who, phrase.Command("load")
		if i := slices.IndexFunc(w.Brokers, func(id int32) bool { return !f.Brokers[id].Silent.IsZero() }); i >= 0 {
			a.Do, a.Command = f.checkConnection(w.Brokers[i]), checkCommand
		}
	case job.WaitSpace:
		a.Do, a.Command = "Make room on "+who+", for example with a lower retention", phrase.Command("load")
	case job.WaitTraffic:
		a.Do, a.Command = "Raise the rate of the job", phrase.Command("job resume --rate RATE")
	case job.WaitThrottle:
		a.Do, a.Command = "Correct the throttle that the job names, or stop the tool that changes it", phrase.Command("load")
	case job.WaitWrite:
		a.Do = "Correct the znode that the job cannot write"
	}
	return a
}

// awaitedByJob is the step that makes the first of some brokers usable for the job, or otherwise if their state does not show one.
func (f *Facts) awaitedByJob(brokers []int32, otherwise explain.Action) explain.Action {
	for _, id := range brokers {
		switch d := f.Cluster; {
		case d.BrokerState(id).Is(brokerstate.Forgotten):
			return explain.Action{Do: fmt.Sprint("Cancel the job, because it needs the forgotten broker ", id), Command: cancelJob.Command}
		case d.Broker(id) == nil:
			return explain.Action{Do: f.makeRoomAndStart(id), Then: otherwise.Then}
		case d.BrokerState(id).Is(brokerstate.Drained):
			return explain.Action{Do: fmt.Sprint("End the drain of broker ", id), Then: otherwise.Then,
				Command: phrase.Command("undrain %d", id)}
		}
	}
	return otherwise
}

func (f *Facts) stuckCopies(j *job.Progress) (c Cause, ok bool) {
	// A copy with an offline broker belongs to the cause for that broker.
	stuck := slices.DeleteFunc(slices.Clone(j.Copies), func(c job.Copy) bool {
		return !c.Stuck || f.Cluster.Broker(c.To) == nil || f.Cluster.Broker(c.From) == nil
	})
	if len(stuck) == 0 {
		return c, false
	}
	first := stuck[0]
	c = Cause{Kind: copyStuck, Impact: Unnoticed, Title: fmt.Sprintf("The job's copy to broker %d is stuck", first.To)}
	if len(stuck) > 1 {
		c.Title = fmt.Sprintf("%d of the job's copies are stuck", len(stuck))
	}
	c.Details = some(phrase.Each(stuck, func(c job.Copy) string {
		return fmt.Sprintf("%s-%d has not grown on broker %d for ten minutes. It has %s of the %s on broker %d.", c.Topic, c.Partition,
			c.To, units.Size(c.CopiedBytes), units.Size(c.Bytes), c.From)
	}))
	for _, x := range stuck[:min(len(stuck), maxExamples)] {
		c.Examples = append(c.Examples, fmt.Sprintf("%s-%d", x.Topic, x.Partition))
	}
	c.Steps = append(step("Check the disk of "+f.place(first.To)+", and its connection to "+f.place(first.From),
		fmt.Sprintf("the log of broker %d has the errors of its replica fetcher", first.To), ""), cancelJob)
	return c, true
}

// replaces reports whether a job moves all replicas of the offline brokers, so that they need not be started.
func (s *scan) replaces(ids ...int32) bool {
	return !slices.ContainsFunc(ids, func(id int32) bool { return !s.d.Empties(id) || !s.mayForget(id) || s.load[id].Replicas == 0 })
}

// awaitJob is the step for offline brokers that a job empties.
func (s *scan) awaitJob(ids ...int32) explain.Action {
	return explain.Action{Do: "Wait until the job has moved the replicas of " + brokerNames(ids), Command: phrase.Command("job --watch")}
}

// afterJob returns a step that starts a job, or the step before it while another job has not ended: Baton refuses a second one.
func (f *Facts) afterJob(next explain.Action) explain.Action {
	j := f.openJob()
	if j == nil {
		return next
	}
	then := "only one job runs at a time. " + next.Do + " afterwards, with `" + next.Command + "`"
	switch {
	case noBatonLeads(j):
		return withoutBaton(then)[0]
	case j.State == job.Cancelling || advances(j):
		return explain.Action{Do: "Wait until the job has ended", Then: then, Command: phrase.Command("job --watch")}
	}
	return explain.Action{Do: "Cancel the job, because it does not advance", Then: then, Command: cancelJob.Command}
}

// advances reports whether a job goes on without an operator, and without a repair of the cluster.
func advances(j *job.Progress) bool {
	return j.State == job.Running && !waitsForHardware(j) && !slices.ContainsFunc(j.Waits, func(w job.Wait) bool { return w.NeedsOperator })
}
