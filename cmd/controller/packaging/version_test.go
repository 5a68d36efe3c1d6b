package packaging

import (
	"os/exec"
	"strings"
	"testing"

	"baton/internal/version"
	"baton/testbed/kit/tier"
)

// TestVersionOfPackages: a package has the number of the release, and is an upgrade of the last one without a number.
func TestVersionOfPackages(t *testing.T) {
	tier.Need(t, tier.CI) // it needs the programs of a shell
	out, err := exec.CommandContext(t.Context(), "./version.sh").Output()
	must(t, err)
	built := strings.TrimSpace(string(out))
	if release, _, _ := strings.Cut(built, "+"); release != version.Get().Version {
		t.Errorf("the package has the version %s, and the program %s", built, version.Get().Version)
	}
	if _, err := exec.LookPath("dpkg"); err != nil {
		tier.Unable(t, "the order of versions needs dpkg")
	}
	must(t, exec.CommandContext(t.Context(), "dpkg", "--compare-versions", built, "gt", "0.0.0+1706.g0d940217").Run())
}
