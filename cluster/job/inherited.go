package job

import (
	"slices"

	"baton/internal/phrase"
	"baton/partition"
)

// Inherited is what a job had begun when a repair replaced it. The repair takes that over in the transaction that replaces the job, so no
// copy and no throttle is ever without a job.
//
// A job that has ended keeps the changes here that it could not take back, because no leader has answered. The active Baton goes on
// following them, and the next job inherits them.
type Inherited struct {
	// Changes are the reassignments that were running. One goes on if the repair needs its copy, and is taken back otherwise.
	Changes []Step `json:"changes,omitempty"`
	// Listed has the replaced job's entries in the lists of throttled replicas, by topic.
	Listed map[string][]Replica `json:"listed,omitempty"`
}

// MaxInherited limits the changes and entries together, because they have to fit into /baton/job.
const MaxInherited = 5_000

// AllChanges returns the changes. in may be nil.
func (in *Inherited) AllChanges() []Step {
	if in == nil {
		return nil
	}
	return in.Changes
}

// HasDone reports whether a partition has the replicas to which an inherited change leads. in may be nil.
func (in *Inherited) HasDone(id partition.ID, created int64, a *partition.Assignment) bool {
	return slices.ContainsFunc(in.AllChanges(), func(change Step) bool {
		return change.ID() == id && change.stateWithoutSpares(created, a) == StepDone
	})
}

// StateOf is Step.State for a step of this job. A step counts as running while its partition has an inherited change. If that change has
// brought the step nearer to its end, the step goes on from there, although the replicas are in the order of the replaced job.
func (h *Head) StateOf(s *Step, created int64, a *partition.Assignment) StepState {
	state := s.State(created, a)
	if state != StepSkipped || s.Kind() != Reassigns || !s.SameTopic(created) {
		return state
	}
	runs := func(change Step) bool {
		return change.ID() == s.ID() && change.stateWithoutSpares(created, a) == StepRunning
	}
	switch {
	case slices.ContainsFunc(h.Inherited.AllChanges(), runs):
		return StepRunning
	case h.Inherited.HasDone(s.ID(), created, a) && s.passes(a.TargetReplicas()):
		return StepWaiting
	}
	return state
}

// ChangeOf is Step.Rest for a running step of this job. Only an inherited change still knows the order of the replicas before it.
func (h *Head) ChangeOf(s *Step, a *partition.Assignment) *Step {
	for _, change := range h.Inherited.AllChanges() {
		if change.ID() != s.ID() {
			continue
		}
		if own := change.withoutSpares(a); slices.Equal(change.After, own.TargetReplicas()) && sameSet(change.Before, own.OriginReplicas()) &&
			!sameSet(s.Before, change.Before) {
			return s.part(change.Before, change.After)
		}
	}
	return s.Rest(a)
}

// TakeBacks returns a step for each inherited change of a partition that the job does not reassign. It leads back to the replicas before
// that change, and does not count among the job's steps. A job that has ended reassigns nothing.
func (j *Job) TakeBacks() (steps []Step) {
	changes := j.Inherited.AllChanges()
	if len(changes) == 0 || !j.NeedsController() {
		return nil
	}
	reassigned := map[partition.ID]bool{}
	for i := range j.Steps {
		if s := &j.Steps[i]; s.Kind() == Reassigns && j.State != Ended {
			reassigned[s.ID()] = true
		}
	}
	for _, change := range changes {
		if !reassigned[change.ID()] {
			change.After, change.LogDirs = change.Before, nil
			steps = append(steps, change)
		}
	}
	return steps
}

func (s *Step) isTakeBack() bool { return slices.Equal(s.Before, s.After) }

// StoresCancellations reports whether the job has ended, and some of its changes have yet to be taken back.
func (h *Head) StoresCancellations() bool {
	return h.State == Ended && slices.ContainsFunc(h.Inherited.AllChanges(), func(change Step) bool { return change.Cancelled })
}

// NeedsController reports whether the job may have reassignments or throttles, which the active Baton has to follow.
func (h *Head) NeedsController() bool { return h.State != Ended || h.StoresCancellations() }

// storedClause continues the description of a result.
func (h *Head) storedClause() string {
	if !h.StoresCancellations() {
		return ""
	}
	names := phrase.Each(h.Inherited.Changes, func(change Step) string { return change.ID().String() })
	return "; the cancellation of " + phrase.Some(names, halfDoneExamples, len(names)) + " is stored until a leader answers"
}
