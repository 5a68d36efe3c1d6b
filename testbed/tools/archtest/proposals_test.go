package archtest

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// A proposal takes seconds, and elections would wait for it.
func TestTheTermLoopMakesNoProposal(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "baton/controller", "baton/controller/planner").Output()
	if err != nil || slices.Contains(strings.Fields(string(out)), "baton/analysis/balance") {
		t.Errorf("the term loop must not depend on analysis/balance (%v)", err)
	}
}
