package job

import (
	"testing"

	"baton/isr"
)

func TestReleasedMethodsOfAStep(t *testing.T) {
	s := Step{Before: []int32{1, 2}, After: []int32{1, 3}}
	if broker, found := s.Lagging(isr.Set{2, 3}); !found || broker != 1 {
		t.Errorf("Lagging returns %d, %t", broker, found)
	}
	if needed, ok := s.MayTakeBack(isr.Set{2, 3}, 2, true); ok || needed != 2 {
		t.Errorf("MayTakeBack returns %d, %t", needed, ok)
	}
}
