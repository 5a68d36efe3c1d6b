package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"baton/explain"
	"baton/internal/phrase"
	"baton/internal/units"
	"baton/internal/usage"
)

// This file has the cause for disks that will soon be full.

// roomElsewhere is by how many points another broker has to be less full, so that moving replicas is the first step.
const roomElsewhere = 15

// brokerDisk is a disk of a broker.
type brokerDisk struct {
	usage.Disk
	broker int32
}

func (f *Facts) fillingDisks() []Cause {
	if f.Cluster == nil {
		return nil
	}
	var filling, others []brokerDisk
	for i := range f.Cluster.Brokers {
		b := &f.Cluster.Brokers[i]
		for _, d := range usage.Disks(b) {
			if d.FillsUp() {
				filling = append(filling, brokerDisk{d, b.ID})
			} else if d.TotalBytes > 0 && !slices.Contains(f.Cluster.Drained, b.ID) {
				others = append(others, brokerDisk{d, b.ID})
			}
		}
	}
	if len(filling) == 0 {
		return nil
	}
	slices.SortStableFunc(filling, func(a, b brokerDisk) int { return cmp.Compare(*a.FullInSeconds, *b.FullInSeconds) })
	first := filling[0]
	c := Cause{Kind: "disk-fills", Impact: Unnoticed, Details: some(phrase.Each(filling, brokerDisk.describe)),
		Title: fmt.Sprintf("A disk of broker %d is full %s", first.broker, first.when())}
	if len(filling) > 1 {
		c.Title = fmt.Sprintf("%d disks fill up, the first one of broker %d %s", len(filling), first.broker, first.when())
	}
	c.Steps = []explain.Action{{Do: "Lower the retention of the busiest topics, or add disks or brokers",
		Then: "this command lists the busiest partitions", Command: "controller load --partitions"}}
	if f.openJob() == nil && slices.ContainsFunc(others, func(d brokerDisk) bool {
		return d.broker != first.broker && d.Percent()+roomElsewhere <= first.Percent()
	}) {
		c.Steps = append(step("Move replicas to brokers with more room", "this command proposes a reassignment", "controller balance"),
			c.Steps...)
	}
	return []Cause{c}
}

func (d brokerDisk) when() string {
	if in, _ := d.FullIn(); in.Hours() >= 1 {
		return "in about " + phrase.Many(int(in.Hours()), "hour")
	}
	return "within an hour"
}

func (d brokerDisk) describe() string {
	return fmt.Sprintf("Broker %d, %s: %d %% of %s are used, and the logs grow by %s a day, so it is full %s.", d.broker,
		strings.Join(d.Paths, " and "), d.Percent(), units.Size(d.TotalBytes), units.Size(d.GrowthPerDay), d.when())
}
