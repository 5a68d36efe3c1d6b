package operate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"baton/admin"
	"baton/admin/check"
	"baton/config"
	"baton/internal/phrase"
	"baton/zkstore/znode"
)

// Settings returns the settings in force. Until a broker has answered, the cluster-wide ones have no values.
func (c *Commands) Settings() (out admin.Settings) {
	s := c.Brokers.Settings()
	cl := s.Cluster
	if len(s.Answers) == 0 {
		cl = nil
	}
	for _, e := range s.Config.Effective(cl) {
		out.Settings = append(out.Settings, admin.Setting{Key: e.Key, Value: e.Value, Origin: string(e.Origin)})
	}
	return out
}

// Checked checks the cluster with the settings in force, and compares them with the files.
func (c *Commands) Checked(ctx context.Context) (out admin.Checked, _ error) {
	if c.Check == nil {
		return out, admin.Refused("this Baton has a simulated network")
	}
	report, err := c.check(ctx)
	if err != nil {
		return out, err
	}
	out.Unreachable = report.Unreachable
	for _, f := range report.Findings {
		out.Findings = append(out.Findings, admin.Finding{Level: string(f.Level), Item: f.Item, Detail: f.Detail, Fix: f.Fix})
	}
	for _, b := range c.Brokers.Facts("").Barriers { // an offline broker cannot tell the check of its own
		if !slices.ContainsFunc(report.Findings, func(f check.Finding) bool { return f.Level == check.Fail && f.Item == b.Item }) {
			out.Findings = append(out.Findings, admin.Finding{Level: string(check.Fail), Item: b.Item, Detail: b.Why, Fix: b.Fix})
		}
	}
	if c.Load == nil {
		return out, nil
	}
	files, err := c.Load()
	if err != nil {
		out.Findings = append(out.Findings, admin.Finding{Level: string(check.Warn), Item: "running Baton",
			Detail: "it could not read its files again: " + err.Error(), Fix: "correct them before it restarts"})
		return out, nil
	}
	reloadable, others := c.Env.Config().Reloadable(files)
	out.NeedsReload, out.NeedsRestart = phrase.Each(reloadable, config.Change.String), phrase.Each(others, config.Change.String)
	return out, nil
}

func (c *Commands) check(ctx context.Context) (check.Report, error) {
	select {
	case c.checking <- struct{}{}:
		defer func() { <-c.checking }()
		report := c.Check(ctx, c.Env.Config())
		return report, ctx.Err()
	case <-ctx.Done():
		return check.Report{}, ctx.Err()
	}
}

// namedFailures limits the length of a refusal.
const namedFailures = 3

// passesCheck returns an error if a takeover could do harm, by what `baton check` finds.
func (c *Commands) passesCheck(ctx context.Context, v znode.RoleView) error {
	if c.Check == nil {
		return nil
	}
	report, err := c.check(ctx)
	if err != nil {
		return fmt.Errorf("checking the cluster: %w", err)
	}
	harmful := report.Harmful(v.Controller != nil && !c.ControllerIdles(ctx))
	if len(harmful) == 0 {
		return nil
	}
	lines := phrase.Each(harmful[:min(len(harmful), namedFailures)], func(f check.Finding) string {
		return strings.TrimSuffix(phrase.Printable(f.Item+": "+f.Detail+"; "+f.Fix), "; ")
	})
	return admin.Refused("not taking over: `baton check` has %s:\n  %s", phrase.Count(len(harmful), "failure"), strings.Join(lines, "\n  "))
}
