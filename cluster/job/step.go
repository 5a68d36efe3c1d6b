package job

import (
	"slices"

	"baton/isr"
	"baton/partition"
)

// StepState says how far a step is. It is not stored, but follows from the topic's znode.
type StepState string

// The states of a step.
const (
	StepWaiting StepState = "waiting" // the replicas equal Before, or are between two changes of the step
	StepRunning StepState = "running" // the partition is being reassigned by a change of the step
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

// Copiers returns the brokers that write a copy of the log.
func (s *Step) Copiers() []int32 {
	if s.Kind() == MovesLog {
		return []int32{s.Move.Broker}
	}
	return s.Receivers()
}

// Bytes returns the size of all copies of the step.
func (s *Step) Bytes() int64 { return int64(len(s.Copiers())) * max(s.Size, 0) }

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
	state := s.stateWithoutSpares(created, a)
	if state == StepDone && a.Reassigning() && !s.isTakeBack() { // an old replica is still there
		return StepRunning
	}
	return state
}

func (s *Step) stateWithoutSpares(created int64, a *partition.Assignment) StepState {
	if s.Kind() == Reassigns {
		a = s.withoutSpares(a)
	}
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
		if (sameSet(origin, s.Before) || s.isOnTheWay(origin)) && (slices.Equal(target, s.After) || s.isOnTheWay(target) && !s.Copied(target)) {
			return StepRunning
		}
	case slices.Equal(a.Replicas, s.After):
		return StepDone
	case slices.Equal(a.Replicas, s.Before) || s.isOnTheWay(a.Replicas):
		return StepWaiting
	}
	return StepSkipped
}

// Rest returns what a waiting step still has to do, or the change that a running one makes. That is s itself if it needs only one change.
func (s *Step) Rest(a *partition.Assignment) *Step {
	if s.Kind() == MovesLog {
		return s
	}
	if a = s.withoutSpares(a); !a.Reassigning() {
		return s.From(a.Replicas)
	}
	if origin := a.OriginReplicas(); !sameSet(origin, s.Before) {
		return s.part(origin, a.TargetReplicas())
	}
	return s.part(s.Before, a.TargetReplicas())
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
