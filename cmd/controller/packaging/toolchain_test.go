package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"baton/testbed/kit/tier"
)

func TestPackagesNeedTheToolchainOfGoMod(t *testing.T) {
	tier.Need(t, tier.CI) // it needs the programs of a shell
	contains(t, read(t, "dist.sh"), "\n$packaging/toolchain.sh\n")
	fakeGo := "sh " + write(t, filepath.Join(t.TempDir(), "go"), "echo $INSTALLED\n")
	for _, c := range []struct {
		installed, allow string
		accepted         bool
		want             string
	}{
		{"go1.27.1", "", false, "make dist GOTOOLCHAIN=auto"},
		{"go1.27.1", "0", false, "make dist ALLOW_OLD_GO=1"},
		{"go1.27.1", "1", true, "warning: go1.27.1 lacks"},
		{goMod(t).Toolchain.Name, "", true, ""},
		{"go1.100.0", "", true, ""},
	} {
		script := exec.CommandContext(t.Context(), "./toolchain.sh")
		script.Env = append(os.Environ(), "GO="+fakeGo, "INSTALLED="+c.installed, "ALLOW_OLD_GO="+c.allow)
		out, err := script.CombinedOutput()
		if (err == nil) != c.accepted {
			t.Errorf("%+v: %v\n%s", c, err, out)
		}
		contains(t, string(out), c.want)
	}
}
