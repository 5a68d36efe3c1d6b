package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/analysis/balance"
	"baton/analysis/explain"
	"baton/analysis/usage"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/internal/units"
)

// This file has the causes for disks that are nearly full or will soon be.

// brokerDisk is a disk of a broker.
type brokerDisk struct {
	usage.Disk
	broker int32
}

// fillingDisks returns one cause for the disks that fill up, and one for the others that are nearly full.
func (f *Facts) fillingDisks() (out []Cause) {
	if f.Cluster == nil || !usage.NeedsRoom(f.Cluster) {
		return nil
	}
	var filling, full []brokerDisk
	for i := range f.Cluster.Brokers {
		b := &f.Cluster.Brokers[i]
		for _, d := range usage.Disks(b) {
			if d.FillsUp() {
				filling = append(filling, brokerDisk{d, b.ID})
			} else if d.NearlyFull {
				full = append(full, brokerDisk{d, b.ID})
			}
		}
	}
	relieved := f.Relieved
	if f.Healthy.Partitions == 0 && f.Remedy == nil {
		relieved = balance.BenefitOf(f.Cluster).Relieved
	}
	if len(filling) > 0 {
		out = append(out, f.announceRelief(f.fillingCause(filling, relieved), filling))
	}
	if len(full) > 0 {
		out = append(out, f.announceRelief(f.fullCause(full, relieved), full))
	}
	return out
}

func (f *Facts) fillingCause(disks []brokerDisk, relieved []balance.DiskID) Cause {
	slices.SortStableFunc(disks, func(a, b brokerDisk) int { return cmp.Compare(*a.FullInSeconds, *b.FullInSeconds) })
	first := disks[0]
	c := Cause{Kind: "disk-fills", Impact: Unnoticed, Details: some(phrase.Each(disks, brokerDisk.describe)),
		Title: fmt.Sprintf("A disk of broker %d is full %s", first.broker, first.when())}
	if len(disks) > 1 {
		c.Title = fmt.Sprintf("%d disks fill up, the first one of broker %d %s", len(disks), first.broker, first.when())
	}
	c.Steps = append(f.makeRoom(disks, relieved), step("Lower the retention of the busiest topics, or add disks or brokers",
		"this command lists the busiest partitions", phrase.Command("load --partitions"))...)
	return c
}

func (f *Facts) fullCause(disks []brokerDisk, relieved []balance.DiskID) Cause {
	slices.SortStableFunc(disks, func(a, b brokerDisk) int { return cmp.Compare(b.Percent(), a.Percent()) })
	first := disks[0]
	c := Cause{Kind: "disk-full", Impact: Unnoticed, Details: some(phrase.Each(disks, brokerDisk.describe)),
		Title: fmt.Sprintf("A disk of broker %d is %d %% full", first.broker, first.Percent())}
	if len(disks) > 1 {
		c.Title = fmt.Sprintf("%d disks are nearly full, one of broker %d at %d %%", len(disks), first.broker, first.Percent())
	}
	if c.Steps = f.makeRoom(disks, relieved); len(c.Steps) == 0 && f.awaitsDeletedFiles() {
		c.Steps = []explain.Action{awaitFreedSpace}
	}
	c.Steps = append(c.Steps, step("Make room in "+first.Paths[0]+": lower a retention, or enlarge the disk",
		"this command lists its largest partitions", phrase.Command("load --broker %d", first.broker))...)
	return c
}

var awaitFreedSpace = explain.Action{Do: "Wait until the brokers have freed the space of any logs that the job has deleted",
	Then: "that takes two minutes"}

// awaitsDeletedFiles reports whether a job has just ended. Brokers keep deleted logs for a minute, and Baton measures once a minute.
func (f *Facts) awaitsDeletedFiles() bool {
	j := f.Cluster.Job
	return j != nil && j.Result != nil && (j.Result.Done > 0 || j.Result.Cancelled) &&
		f.Cluster.Taken.Sub(time.UnixMilli(j.Result.Ended)) < 2*time.Minute
}

// makeRoom returns the steps that move replicas away from some disks, if there is room elsewhere. `repair` copies less than `balance`, and
// works while brokers are offline, but only for disks that are nearly full.
func (f *Facts) makeRoom(disks []brokerDisk, relieved []balance.DiskID) []explain.Action {
	way := balance.NoWay
	for _, d := range disks {
		if f.Remedy != nil && d.NearlyFull {
			way = max(way, f.Remedy.Full.Of(d.broker))
		}
	}
	switch j := f.openJob(); {
	case j != nil && movesTo(j, disks): // the end of the job would remove the throttle of that move
		return nil
	case j != nil && way == balance.Directly && (j.IsRepair() || noBatonLeads(j)): // a second repair would only choose other replicas
		return f.jobStep(j)
	case way == balance.Directly:
		return f.repairStep("move replicas to disks with more room", repairCommand)
	case way == balance.WithWithheld:
		return f.releaseStep("")
	case f.Remedy != nil && !disks[0].FillsUp(): // `balance` relieves a full disk in the same way
		return nil
	}
	return f.moveAway(disks[0], relieved)
}

// movesTo reports whether a job is moving a replica to a nearly full disk from another disk of its broker.
func movesTo(j *job.Progress, disks []brokerDisk) bool {
	return slices.ContainsFunc(j.Copies, func(c job.Copy) bool {
		return slices.ContainsFunc(disks, func(d brokerDisk) bool {
			return d.NearlyFull && d.broker == c.To && slices.Contains(d.Paths, c.LogDir)
		})
	})
}

// moveAway returns the advice to run `balance`, if that makes the disk emptier.
func (f *Facts) moveAway(d brokerDisk, relieved []balance.DiskID) []explain.Action {
	if !slices.Contains(relieved, balance.DiskID{Broker: d.broker, Path: d.Paths[0]}) {
		return nil
	}
	return []explain.Action{f.afterJob(explain.Action{Do: "Move replicas to disks with more room",
		Then: "this command proposes a reassignment", Command: phrase.Command("balance")})}
}

func (d brokerDisk) when() string {
	if in, _ := d.FullIn(); in.Hours() >= 1 {
		return "in about " + phrase.Many(int(in.Hours()), "hour")
	}
	return "within an hour"
}

func (d brokerDisk) describe() string {
	text := fmt.Sprintf("Broker %d, %s: %d %% of %s are used", d.broker, strings.Join(d.Paths, " and "), d.Percent(), units.Size(d.TotalBytes))
	if d.FillsUp() {
		text += fmt.Sprintf(", and the logs grow by %s a day, so it is full %s", units.Size(d.GrowthPerDay), d.when())
	}
	return text + "."
}
