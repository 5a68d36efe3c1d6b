package verdict

import (
	"slices"

	"baton/analysis/balance"
	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/internal/phrase"
)

// HasCrowded reports whether online brokers would let a partition be spread more evenly over the racks. healthy are the partitions that
// the snapshot leaves out.
func HasCrowded(d *snapshot.Document, healthy Healthy) bool {
	n, _ := balance.CrowdedIn(d, 0)
	return n+healthy.Crowded > 0
}

// unevenRacks returns the cause for partitions that the failure of a rack would harm more than it has to. It ends when `balance` has
// nothing to offer.
func (f *Facts) unevenRacks() []Cause {
	d := f.Cluster
	if d == nil || f.Control != nil && f.Control.NoSession != "" || f.hasUnusableBroker() {
		return nil
	}
	n, examples := balance.CrowdedIn(d, maxExamples)
	if n += f.Healthy.Crowded; n == 0 {
		return nil
	}
	racks := balance.RackRemedy{Repairs: n}
	switch {
	case f.Remedy != nil:
		racks = f.Remedy.Racks
	case f.Healthy.Partitions == 0 && d.Load != nil:
		racks = balance.RackRemedyOf(d)
	}
	c := Cause{Kind: "uneven-racks", Impact: Unnoticed, Examples: examples,
		Title: phrase.Many(n, "partition") + " could be spread more evenly over the racks",
		Details: []string{"The failure of one rack would take more of " + verb(n, "its", "their") +
			" replicas than it has to, although another rack has a broker for them."}}
	a := explain.Action{Do: "Spread the replicas over the racks", Then: "this command proposes a job, and asks",
		Command: phrase.Command("balance")}
	switch {
	case racks.Refusal != "":
		c.Steps = step("See why the replicas cannot be moved now", shorten(racks.Refusal, maxText), a.Command+" --dry-run")
	case racks.Repairs == 0, f.openJob() != nil && !advances(f.openJob()): // that job has a cause, and may be worth more than the racks
		return nil
	case f.Searching:
		c.Steps = step("See whether the replicas can be moved", "Baton has not finished its own proposal yet", a.Command+" --dry-run")
	case d.Controller.Watching:
		c.Steps = step(a.Do, "this command writes a file for kafka-reassign-partitions", a.Command+" -o kafka")
	default:
		c.Steps = []explain.Action{f.afterJob(a)}
	}
	return []Cause{c}
}

// hasUnusableBroker reports whether a broker is registered, and does not work. `balance` makes no proposal then.
func (f *Facts) hasUnusableBroker() bool {
	return len(f.Cluster.Unreadable) > 0 ||
		slices.ContainsFunc(f.Cluster.Brokers, func(b snapshot.Broker) bool { return !b.State().May(brokerstate.Work) })
}
