package job

import (
	"baton/internal/phrase"
	"baton/partition"
)

// HalfDone has the steps whose partitions have neither their old replicas nor their new ones when the job ends.
type HalfDone struct {
	Steps    int      `json:"steps"`
	Examples []string `json:"examples"` // at most 3 partitions
}

const halfDoneExamples = 3

// With adds a step if it is half done. h may be nil.
func (h *HalfDone) With(s *Step, state StepState, a *partition.Assignment) *HalfDone {
	if s.Kind() != Reassigns || state != StepWaiting || !s.isOnTheWay(s.inOrder(a.TargetReplicas())) {
		return h
	}
	if h == nil {
		h = &HalfDone{}
	}
	if h.Steps++; h.Steps <= halfDoneExamples {
		h.Examples = append(h.Examples, s.ID().String())
	}
	return h
}

func (h *HalfDone) clause() string {
	if h == nil {
		return ""
	}
	return ", " + phrase.Thousands(h.Steps) + " half done (" + phrase.Some(h.Examples, halfDoneExamples, h.Steps) + ")"
}
