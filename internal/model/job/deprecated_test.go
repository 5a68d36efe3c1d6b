package job

import (
	"slices"
	"testing"

	"baton/isr"
)

func TestReleasedMethodsOfAStep(t *testing.T) {
	s := Step{Before: []int32{1, 2}, After: []int32{1, 3}}
	if broker, found := s.Lagging(isr.Set{2, 3}); !found || broker != 1 {
		t.Errorf("Lagging returns %d, %t", broker, found)
	}
	if end := s.End(Condition{Leader: 1, InSync: isr.Set{1, 2}}); !slices.Equal(end, s.Before) {
		t.Errorf("End returns %v", end)
	}
	if needed, ok := s.MayTakeBack(isr.Set{2, 3}, 2, true); ok || needed != 2 {
		t.Errorf("MayTakeBack returns %d, %t", needed, ok)
	}
}

func TestWithdrawCancelsOnlyAnAutomaticRepair(t *testing.T) {
	for want, failures := range map[State][]Failure{Cancelling: {{Broker: 2}}, Running: nil} {
		p := Progress{Head: Head{State: Running, Failures: failures}}
		if p.Withdraw(Change{}); p.State != want || len(p.Declined) > 0 {
			t.Errorf("got %+v, want the state %s", p.Head, want)
		}
	}
}
