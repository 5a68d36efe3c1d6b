package verdict

import (
	"slices"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/restart"
	"baton/internal/phrase"
)

// rollingPause is the longest pause between two registrations that still counts as a rolling restart by another tool.
const rollingPause = 10 * time.Minute

// settingsCauses names what keeps Baton from behaving as each broker would as the controller.
func (f *Facts) settingsCauses(run *restart.Progress) (out []Cause) {
	if h := f.HiddenSettings; h != nil {
		out = append(out, h.cause())
	}
	if f.Barred != "" {
		out = append(out, Cause{Kind: "settings", Impact: Limited, Title: "Baton gives up the role as soon as no partition waits for its logs",
			Details: []string{sentence(shorten(f.Barred, maxText))},
			Steps:   step("Start the offline brokers", "Until then, Kafka's controller would elect leaders without comparing logs", "")})
	}
	if f.Cluster == nil || run != nil && run.State == restart.Running {
		return out
	}
	rolling := f.mayBeRolling(run)
	lasting := slices.DeleteFunc(slices.Clone(f.Cluster.Static.Differences),
		func(d snapshot.SettingDifference) bool { return rolling && !d.ByFile() })
	if len(lasting) == 0 {
		return out
	}
	first, title := lasting[0], "The brokers differ in "
	if first.ByFile() {
		title = "Baton's file switches off "
	}
	return append(out, Cause{Kind: "settings", Impact: Unnoticed, Title: title + first.Key,
		Details: some(phrase.Each(lasting, func(d snapshot.SettingDifference) string { return d.Text() + "." })),
		Steps:   step(upper(first.Fix()), "", "")})
}

// mayBeRolling reports whether a broker has registered a short time ago, and `baton restart` has not finished since.
func (f *Facts) mayBeRolling(run *restart.Progress) bool {
	since := f.Now.Add(-rollingPause)
	if ended := f.Now.Add(-f.Restart.Age); run == nil && f.Restart.Sequence > 0 && ended.After(since) {
		since = ended
	}
	return slices.ContainsFunc(f.Cluster.Brokers, func(b snapshot.Broker) bool { return b.Since.After(since) })
}

// HiddenSettings says that the registered brokers deny a running Baton their settings.
type HiddenSettings struct {
	FilesCount bool // Baton's files state them
}

func (h *HiddenSettings) cause() Cause {
	c := Cause{Kind: "settings", Impact: Unnoticed, Title: "Baton may not read the brokers' settings, so its files count",
		Details: []string{"The brokers deny Baton DescribeConfigs on the cluster, so it misses each change that its files lack."},
		Steps:   step("Allow Baton DescribeConfigs on the cluster", "This command shows how", phrase.Command("check"))}
	if !h.FilesCount {
		c.Title = "Baton may not read the brokers' settings, and its files do not state them"
		c.Details = []string{"The brokers deny Baton DescribeConfigs on the cluster. It does not claim the role. If it has the role, " +
			"it keeps to what the brokers have shown before."}
	}
	return c
}
