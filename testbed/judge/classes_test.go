package judge

import (
	"errors"
	"io"
	"slices"
	"testing"
)

func TestClassOf(t *testing.T) {
	for message, want := range map[string]Class{
		"no class":                              A,
		"at 3 ms: " + B.Sprintf("stuck"):        B,
		C.Errorf("late: %w", io.EOF).Error():    C,
		C.Sprintf("late: %s", A.Sprintf("bad")): A,
		"lost\n  " + C.Sprintf("a detail"):      A,
	} {
		if got := ClassOf(message); got != want || EndsRun(message) != (want != C) {
			t.Errorf("%q has the class %s, want %s; it ends a run: %t", message, got, want, EndsRun(message))
		}
	}
	if !errors.Is(C.Errorf("late: %w", io.EOF), io.EOF) {
		t.Error("an error with a class has lost its cause")
	}
}

func TestClassCCrowdsOutNothing(t *testing.T) {
	var all []string
	for i := range 2 * mostViolations {
		all = Keep(all, C.Sprintf("late by %d", i))
	}
	if all = Keep(all, "lost"); len(all) != mostViolations+1 || !slices.Contains(all, "lost") {
		t.Errorf("a run keeps %q", all)
	}
}
