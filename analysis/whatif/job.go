package whatif

import (
	"fmt"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/phrase"
)

// This file says what stopping, draining or forgetting a broker means for the job.

// letCopiesEnd is what makes a job leave all brokers alone. Otherwise it starts the next copy whenever one ends.
func letCopiesEnd(j *job.Progress) string {
	switch {
	case j.State == job.Running:
		return "run `baton job pause --finish-copies`, so that no further copy starts, and wait for those that run"
	case j.State == job.Paused && !j.FinishCopies && !j.TakeBack && !j.KeepThrottles:
		return "run `baton job pause --finish-copies`, so that the copies get the job's rate again, and wait until there is no running step"
	}
	return "wait until `baton job` shows no running step"
}

// copiesOfJob is the reason for the partitions that the job is reassigning.
func (v *Verdict) copiesOfJob(doc *snapshot.Document) topicReason {
	r := topicReason{flag: AcceptDelay}
	if j := doc.OpenJob(); j != nil {
		r.Reason = are("being reassigned by " + j.Name() + ", which needs " + v.thisBroker())
		r.First = letCopiesEnd(j)
	}
	return r
}

// addJobNotes says what the job does while the brokers are offline, and which of them a job has emptied.
func (v *Verdict) addJobNotes(doc *snapshot.Document) {
	note := func(text string) { v.Notes = append(v.Notes, Reason{Text: text}) }
	if text := jobWithout(doc, v.ids); text != "" {
		note(text)
	}
	for _, id := range v.ids {
		if text := leavingBroker(doc, id); text != "" {
			note(text)
		}
	}
}

// jobWithout says what the job does while brokers are offline, empty if that changes nothing.
func jobWithout(doc *snapshot.Document, ids []int32) string {
	j := doc.OpenJob()
	if j == nil || j.State != job.Running {
		return ""
	}
	expected := func(id int32) bool { return slices.Contains(j.Leaving, id) || slices.Contains(j.Offline, id) }
	if !slices.ContainsFunc(ids, func(id int32) bool { return !expected(id) }) {
		return ""
	}
	return j.Name() + " starts only repairs while a broker is offline, and continues two minutes after its return"
}

// leavingBroker says how far a job has emptied a broker, empty if none does.
func leavingBroker(doc *snapshot.Document, id int32) string {
	if doc.Job == nil || !slices.Contains(doc.Job.Leaving, id) {
		return ""
	}
	replicas := 0
	for _, p := range doc.AllPartitions() {
		if slices.Contains(p.Replicas, id) {
			replicas++
		}
	}
	if replicas > 0 {
		return fmt.Sprintf("%s has not emptied broker %d: it still has %s", doc.Job.Name(), id, phrase.Many(replicas, "replica"))
	}
	return fmt.Sprintf("%s has emptied broker %d. To remove it, stop it and run `baton forget-broker %[2]d`", doc.Job.Name(), id)
}

// addJob adds why a job is in the way of restarts, and the brokers that it empties.
func (o *Order) addJob(doc *snapshot.Document) {
	if j := doc.OpenJob(); j != nil && (j.State == job.Running || j.Running > 0) {
		o.Obstacles = append(o.Obstacles, fmt.Sprintf("Brokers are needed by %s: %s.", j.Name(), letCopiesEnd(j)))
	}
	for _, b := range doc.Brokers {
		if text := leavingBroker(doc, b.ID); text != "" {
			o.Notes = append(o.Notes, text)
		}
	}
}

// stepsTo returns the job, and how many of its steps with a new replica on one of the brokers are selected by is.
func stepsTo(doc *snapshot.Document, ids []int32, is func(*snapshot.PartitionStep) bool) (*job.Progress, int) {
	j := doc.OpenJob()
	if j == nil || j.State == job.Cancelling {
		return nil, 0
	}
	return j, doc.CountSteps(func(s *snapshot.PartitionStep) bool { return is(s) && slices.ContainsFunc(ids, s.Adds) })
}

// jobWhileDrained says what a drain means for the job, empty if nothing.
func jobWhileDrained(doc *snapshot.Document, ids []int32) string {
	j, n := stepsTo(doc, ids, func(s *snapshot.PartitionStep) bool { return !s.Runs() })
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("a drained broker receives no replicas, so %s cannot start %s before `baton undrain`", j.Name(),
		phrase.Many(n, "step"))
}

// AddJob adds what the job still has to do with the broker. The document needs all topics.
func (p *ForgetPlan) AddJob(doc *snapshot.Document) {
	if j, n := stepsTo(doc, []int32{p.Broker}, (*snapshot.PartitionStep).Open); n > 0 {
		p.Job = fmt.Sprintf("%s cannot do %s without this broker, and skips what is left of them", j.Name(), phrase.Many(n, "step"))
	} else if p.Emptied = doc.Empties(p.Broker); p.Emptied {
		p.Job = j.Name() + " moves its replicas to other brokers"
	}
}
