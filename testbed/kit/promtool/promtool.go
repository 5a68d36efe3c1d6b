// Package promtool runs Prometheus's own tool on the alert rules and the dashboard.
package promtool

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"baton/testbed/kit/tier"
)

// Run fails the test unless promtool succeeds. rules is the path to admin/metrics/rules, whose script fetches the tool.
func Run(t testing.TB, rules string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, filepath.Join(rules, "promtool.sh"), args...).CombinedOutput()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.ExitCode() == 127 {
		tier.Unable(t, "%s", out) // also in CI: whether a package can be fetched says nothing about the rules
	}
	if err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}
