package verdict

import (
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/testbed/kit/balancetest"
)

// withDisks returns a cluster whose brokers have a disk of 1 TB each, with so many GB in ten partitions and so many more each day.
func withDisks(used, growth []int64) *snapshot.Document {
	c := balancetest.WithRacks(units.TB, make([]string, len(used))...)
	for i, b := range c.Brokers {
		c.Add("t", used[i]*units.GB/10, 0, slices.Repeat([][]int32{{b.ID}}, 10)...)
	}
	d := c.Snapshot()
	for i := range d.Brokers {
		d.Brokers[i].LogDirs[0].GrowthPerDay = growth[i] * units.GB
	}
	return d
}

func TestDisksThatFillUp(t *testing.T) {
	const balance, list = "baton balance", "baton load --partitions"
	for name, c := range map[string]struct {
		used, growth     []int64
		summary, command string
	}{
		"in 49 hours":          {[]int64{795, 100}, []int64{100, 0}, "", ""},
		"full, and not rising": {[]int64{990, 100}, []int64{-1, 0}, "A disk of broker 1 is 99 % full.", balance},
		"below 90 %":           {[]int64{899, 100}, []int64{0, 0}, "", ""},
		"all are full": {[]int64{900, 960}, []int64{0, 0}, "2 disks are nearly full, one of broker 2 at 96 %.",
			"baton load --broker 2"},
		"room elsewhere":    {[]int64{100, 820}, []int64{10, 100}, "A disk of broker 2 is full in about 43 hours.", balance},
		"no room elsewhere": {[]int64{800, 820}, []int64{10, 100}, "A disk of broker 2 is full in about 43 hours.", list},
		"all of them":       {[]int64{900, 999}, []int64{100, 100}, "2 disks fill up, the first one of broker 2 within an hour.", list},
	} {
		var summary, command string
		if r := List(withDisks(c.used, c.growth), 0); r.Step != nil {
			summary, command = r.Summary, r.Step.Command
		}
		if summary != c.summary || command != c.command {
			t.Errorf("%s: %q with %q, want %q with %q", name, summary, command, c.summary, c.command)
		}
	}
}

func TestNoBalanceIsAdvisedBesideAnEmptiedBroker(t *testing.T) {
	d := withDisks([]int64{800, 0}, []int64{200, 0})
	d.Topics[0].Partitions = d.Topics[0].Partitions[:10]
	d.Job = &job.Progress{Head: job.Head{State: job.Ended, Leaving: []int32{2}, Result: &job.Result{}}}
	if r := List(d, 0); r.Step == nil || r.Step.Command != "baton load --partitions" {
		t.Errorf("the first step is %+v", r.Step)
	}
}

func TestFailedDirectoryWithoutReplicasIsNamed(t *testing.T) {
	d := withDisks([]int64{100}, []int64{0})
	b := &d.Brokers[0]
	b.LogDirs = append(b.LogDirs, snapshot.LogDir{Path: "/more", Error: "KAFKA_STORAGE_ERROR"})
	if r := List(d, 0); r.Kinds["log-directory"] == "" || !strings.Contains(r.Advice, "The directory is /more.") {
		t.Errorf("%s %s", r.Summary, r.Advice)
	}
	b.Since = d.Load.Taken.Add(time.Second)
	if r := List(d, 0); len(r.Causes) > 0 {
		t.Errorf("after a restart: %s", r.Summary)
	}
}
