package snapshot

import (
	"slices"

	"baton/internal/job"
)

// StateOf returns the state of a step, and its partition if that exists.
func (d *Document) StateOf(s *job.Step) (job.StepState, *Partition) {
	t := d.Topic(s.Topic)
	if t == nil || t.Deleting || !s.SameTopic(t.Created) {
		return job.StepSkipped, nil
	}
	p := t.Partition(s.Partition)
	if p == nil {
		return job.StepSkipped, nil
	}
	return s.State(t.Created, p.assignment()), p
}

// AddSteps gives each partition of the document its step of a job that has not ended. j may be nil.
func (d *Document) AddSteps(j *job.Job) {
	if j == nil || j.State == job.Ended {
		return
	}
	for i := range j.Steps {
		s := &j.Steps[i]
		if state, p := d.StateOf(s); p != nil {
			p.Step = &PartitionStep{State: state, Before: s.Before, After: s.After}
		}
	}
}

// ProgressOf returns how far a job is, for readers without the active Baton. The document needs all topics of the job. It does not show the
// rate, the time left, or whether a copy is stuck. batonLeads is whether a Baton is the active controller.
func (d *Document) ProgressOf(j *job.Job, batonLeads bool) *job.Progress {
	var copies []job.Copy
	out := j.Progress(func(s *job.Step) job.StepState {
		state, p := d.StateOf(s)
		if state == job.StepRunning {
			copies = append(copies, p.copies(s)...)
		}
		return state
	})
	if j.State == job.Ended {
		return &out
	}
	for _, c := range copies {
		out.CopiedBytes += c.CopiedBytes
	}
	out.Copies = copies[:min(len(copies), job.MaxListed)]
	if !batonLeads {
		out.Waits = []job.Wait{{Kind: job.WaitNoBaton, NeedsOperator: true,
			Text: "no Baton is the active controller, so no step starts before `baton takeover`"}}
	}
	return &out
}

// copies returns the new replicas of a running step.
func (p *Partition) copies(s *job.Step) (out []job.Copy) {
	for _, id := range s.Receivers() {
		c := job.Copy{Topic: s.Topic, Partition: s.Partition, From: p.Leader, To: id, Bytes: max(s.Size, 0)}
		if c.CopiedBytes = min(max(p.SizeOn(id), 0), c.Bytes); slices.Contains(p.ISR, id) {
			c.CopiedBytes = c.Bytes
		}
		out = append(out, c)
	}
	return out
}
