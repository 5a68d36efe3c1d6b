package job

import (
	"slices"

	"baton/partition"
)

// StepState says how far a step is. It is not stored, but follows from the topic's znode.
type StepState string

// The states of a step.
const (
	StepWaiting StepState = "waiting" // the replicas equal Before
	StepRunning StepState = "running" // the partition is being reassigned from Before to After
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
// the partition does not exist or is being deleted.
func (s *Step) State(created int64, a *partition.Assignment) StepState {
	switch {
	case a == nil || !s.SameTopic(created):
		return StepSkipped
	case a.Reassigning():
		// The order of the original replicas is lost while a reassignment runs.
		origin := a.OriginReplicas()
		if slices.Equal(a.TargetReplicas(), s.After) && len(origin) == len(s.Before) && len(without(origin, s.Before)) == 0 {
			return StepRunning
		}
	case slices.Equal(a.Replicas, s.After):
		return StepDone
	case slices.Equal(a.Replicas, s.Before):
		return StepWaiting
	}
	return StepSkipped
}

func without(list, excluded []int32) (out []int32) {
	for _, id := range list {
		if !slices.Contains(excluded, id) {
			out = append(out, id)
		}
	}
	return out
}
