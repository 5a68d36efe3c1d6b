package job

import (
	"cmp"
	"slices"

	"baton/isr"
	"baton/partition"
)

// StepState says how far a step is. It is not stored, but follows from the topic's znode.
type StepState string

// The states of a step.
const (
	StepWaiting StepState = "waiting" // the replicas equal Before, or are what the step has left when it ended early
	StepRunning StepState = "running" // the partition is being reassigned from Before to After, or a part of that way
	StepDone    StepState = "done"    // the replicas equal After
	StepSkipped StepState = "skipped" // the topic was deleted or recreated, or another tool has changed the replicas
)

// StepStatus is a step with its state.
type StepStatus struct {
	Step
	State StepState `json:"state"`
}

// ID returns the step's partition.
func (s *Step) ID() partition.ID { return partition.ID{Topic: s.Topic, Number: s.Partition} }

// Receivers returns the brokers that get a new replica.
func (s *Step) Receivers() []int32 { return without(s.After, s.Before) }

// Removed returns the brokers that lose their replica.
func (s *Step) Removed() []int32 { return without(s.Before, s.After) }

// Bytes returns the size of all copies of the step.
func (s *Step) Bytes() (n int64) {
	if s.Kind() == MovesLog {
		return max(s.Size, 0)
	}
	for _, b := range s.After {
		if !slices.Contains(s.Before, b) {
			n += max(s.Size, 0)
		}
	}
	return n
}

// LogDir returns the directory that the operator has chosen for a broker's replica, or "" if Baton chooses it.
func (s *Step) LogDir(broker int32) string {
	if i := slices.Index(s.After, broker); i >= 0 && i < len(s.LogDirs) && s.LogDirs[i] != "any" {
		return s.LogDirs[i]
	}
	return ""
}

// SameTopic reports whether a topic znode with this czxid is the one that the operator has seen. A step without a czxid accepts any.
func (s *Step) SameTopic(created int64) bool { return s.Created == 0 || s.Created == created }

// State returns the state of the step. created is the czxid of the topic's znode. a is the partition's assignment in that znode, and nil if
// the partition does not exist or is being deleted. For a move between disks that can still happen, DiskMove.State says more.
func (s *Step) State(created int64, a *partition.Assignment) StepState {
	switch {
	case a == nil || !s.SameTopic(created):
		return StepSkipped
	case s.Kind() == MovesLog:
		if slices.Contains(a.Replicas, s.Move.Broker) {
			return StepWaiting
		}
	case a.Reassigning():
		// The order of the original replicas is lost while a reassignment runs.
		origin, target := a.OriginReplicas(), a.TargetReplicas()
		if (sameSet(origin, s.Before) || s.isPartial(origin)) && (slices.Equal(target, s.After) || s.isPartial(target) && !s.Copied(target)) {
			return StepRunning
		}
	case slices.Equal(a.Replicas, s.After):
		return StepDone
	case slices.Equal(a.Replicas, s.Before) || s.isPartial(a.Replicas):
		return StepWaiting
	}
	return StepSkipped
}

// isPartial reports whether End can leave these replicas, other than Before and After: all that stay and at least one new one, in the order
// of After, and then some that were to be removed.
func (s *Step) isPartial(replicas isr.Set) bool {
	wanted, removed := isr.Set(s.After).Filter(replicas.Has), s.Removed()
	return len(replicas) >= min(len(s.Before), len(s.After)) && !replicas.SubsetOf(s.Before) && !sameSet(replicas, s.After) &&
		slices.Equal(replicas[:len(wanted)], wanted) && replicas[len(wanted):].SubsetOf(removed) &&
		isr.Set(without(s.Before, removed)).SubsetOf(replicas)
}

// Rest returns what a waiting step still has to do, or what a running one is doing. That is s itself, unless it is done in parts.
func (s *Step) Rest(a *partition.Assignment) *Step {
	if s.Kind() == MovesLog {
		return s
	}
	if !a.Reassigning() {
		return s.part(a.Replicas, s.After)
	}
	if origin := a.OriginReplicas(); !sameSet(origin, s.Before) {
		return s.part(origin, a.TargetReplicas())
	}
	return s.part(s.Before, a.TargetReplicas())
}

func (s *Step) part(before, after []int32) *Step {
	if slices.Equal(before, s.Before) && slices.Equal(after, s.After) {
		return s
	}
	part := *s
	part.Before, part.After, part.LogDirs = before, after, nil
	for _, b := range after {
		part.LogDirs = append(part.LogDirs, cmp.Or(s.LogDir(b), "any"))
	}
	return &part
}

func sameSet(a, b isr.Set) bool { return len(a) == len(b) && a.SubsetOf(b) }

func without(list, excluded []int32) (out []int32) {
	for _, id := range list {
		if !slices.Contains(excluded, id) {
			out = append(out, id)
		}
	}
	return out
}
