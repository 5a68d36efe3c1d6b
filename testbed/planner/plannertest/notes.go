package plannertest

import (
	"slices"
	"testing"

	"baton/controller/planner"
)

func BadZnodes(m *planner.Machine) (paths []string) {
	for _, b := range m.Stats().Bad {
		paths = append(paths, b.Path)
	}
	return paths
}

func ExpectNotes(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: %q, want %q", what, got, want)
	}
}
