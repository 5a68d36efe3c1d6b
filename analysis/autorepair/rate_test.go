package autorepair

import (
	"fmt"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/units"
)

func TestRateFollowsTheBusiestPartition(t *testing.T) {
	for _, c := range []struct {
		traffic, limit, rate int64 // in MB/s
		steps                int
	}{{15, 200, 30, 2}, {20, 200, 44, 2}, {100, 200, 200, 2}, {101, 200, 30, 1}, {1, 10, 10, 2}} {
		d := damaged(ids{1, 2, 9})
		d.Topics[0].Partitions[1].BytesIn = c.traffic * units.MB
		found := new(Watch).Decide(d, Settings{Delay: delay, MaxRate: c.limit * units.MB})
		j, text := decide(t, found, nil)
		isNamed := strings.Contains(fmt.Sprint(found.Outlooks), "orders-1 needs more than")
		if j.Rate != c.rate*units.MB || len(j.Steps) != c.steps || isNamed != (c.steps == 1) {
			t.Errorf("%+v: %s The rate is %d. %v", c, text, j.Rate, found.Outlooks)
		}
	}
}

func TestRepairIsReplacedWhenTheTrafficOutrunsIt(t *testing.T) {
	d := damaged()
	d.Job = &job.Progress{Head: job.Head{ID: "j", Command: "repair", State: job.Running, Failures: nine, Rate: 30 * units.MB}}
	p := &d.Topics[0].Partitions[0]
	p.RecentBytesIn, p.Step = 40*units.MB, &snapshot.PartitionStep{State: job.StepWaiting, Before: p.Replicas, After: ids{1, 2, 3}}
	if j, text := decide(t, new(Watch).Decide(d, Settings{Delay: delay, MaxRate: units.GB}), nil); j.Rate != 88*units.MB {
		t.Errorf("%s The rate is %d.", text, j.Rate)
	}
}
