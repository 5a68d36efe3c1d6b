package snapshot

import (
	"slices"

	"baton/cluster/job"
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
	state := s.State(t.Created, p.assignment())
	if state == job.StepSkipped && d.Job != nil {
		state = d.Job.StateOf(s, t.Created, p.assignment())
	}
	if s.Kind() == job.MovesLog && state == job.StepWaiting {
		state = d.stateOfMove(s, p)
	}
	return state, p
}

// AddSteps gives each partition of the document its reassignment in a job that has not ended, and marks its future logs.
// Of a job that has ended, it adds only Partition.Factor. j may be nil.
func (d *Document) AddSteps(j *job.Job) {
	if j == nil || j.Complete() {
		return
	}
	open := j.State != job.Ended
	for i := range j.Steps {
		s := &j.Steps[i]
		if s.Kind() == job.MovesLog {
			if f := d.futureOf(s); open && f != nil && f.Path == s.Move.To {
				f.Job = true
			}
		} else if state, p := d.StateOf(s); p != nil {
			if open {
				p.Step = &PartitionStep{State: state, Before: s.Before, After: s.After}
			}
			if factor := j.FactorOf(s); state != job.StepSkipped && len(p.Replicas) > factor {
				p.Factor = factor
			}
		}
	}
	for _, s := range j.TakeBacks() {
		if state, p := d.StateOf(&s); open && state == job.StepRunning {
			p.Step = &PartitionStep{State: state, Before: s.Before, After: s.After}
		}
	}
}

// HoldUpSteps marks the steps that do not advance. They are given by their indexes.
func (d *Document) HoldUpSteps(j *job.Job, steps map[int]job.HeldUp) {
	for i, heldUp := range steps {
		s := &j.Steps[i]
		if _, p := d.StateOf(s); p != nil && s.Kind() == job.Reassigns && p.Step.Open() {
			p.Step.HeldUp = &heldUp
		}
	}
}

// SkipSteps corrects AddSteps for the steps that the active Baton has skipped, although their assignments would allow them.
func (d *Document) SkipSteps(j *job.Job, indexes []int) {
	for _, i := range indexes {
		s := &j.Steps[i]
		if state, p := d.StateOf(s); state == job.StepWaiting && s.Kind() == job.Reassigns && p.Step != nil {
			p.Step.State = job.StepSkipped
		}
	}
}

// ProgressOf returns how far a job is, for readers without the active Baton. The document needs all topics of the job. It does not show the
// rate, the time left, or whether a copy is stuck. batonLeads is whether a Baton is the active controller.
func (d *Document) ProgressOf(j *job.Job, batonLeads bool) *job.Progress {
	var copies []job.Copy
	placed := int64(0) // by the changes of steps that wait for their next one
	out := j.Progress(func(s *job.Step) job.StepState {
		state, p := d.StateOf(s)
		if m := s.Move; state == job.StepRunning && m != nil {
			copies = append(copies, job.Copy{Topic: s.Topic, Partition: s.Partition, From: m.Broker, To: m.Broker, LogDir: m.To,
				Bytes: s.Size, CopiedBytes: min(d.futureOf(s).Bytes, s.Size)})
		} else if state == job.StepRunning {
			copies = append(copies, p.copies(s)...)
		} else if state == job.StepWaiting && s.Kind() == job.Reassigns {
			placed += s.Bytes() - s.From(p.Replicas).Bytes()
		}
		return state
	})
	if j.State == job.Ended {
		return &out
	}
	out.CopiedBytes += placed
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

// copies returns the new replicas that a running step has begun.
func (p *Partition) copies(s *job.Step) (out []job.Copy) {
	for _, id := range s.Receivers() {
		if !slices.Contains(p.Replicas, id) {
			continue
		}
		c := job.Copy{Topic: s.Topic, Partition: s.Partition, From: p.Leader, To: id, Bytes: max(s.Size, 0)}
		if c.CopiedBytes = min(max(p.SizeOn(id), 0), c.Bytes); slices.Contains(p.ISR, id) {
			c.CopiedBytes = c.Bytes
		}
		out = append(out, c)
	}
	return out
}
