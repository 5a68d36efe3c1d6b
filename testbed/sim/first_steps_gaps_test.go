package sim

import (
	"strings"
	"testing"
	"time"

	"baton/partition"
	"baton/testbed/simbroker"
)

var gapSteps = []firstStep{
	{kind: "replica-incomplete", run: func(c advised) {
		active, _ := c.withGap()
		c.rebuild(2, func(*simbroker.Options) {})
		c.well(active)
	}},
}

// withGap has broker 2 lose two of the three records of t-0.
func (c advised) withGap() (active, standby *process) {
	active, standby = c.settled()
	for range 3 {
		c.write()
	}
	c.crash(2)
	c.brokers[2].Disk().LoseOldest(partition.ID{Topic: "t"}, 2)
	c.run(2)
	c.says(active, "move the directory of t-0")
	return active, standby
}

func TestNextBatonReportsTheLossOfOldestRecords(t *testing.T) {
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, false, func(base *cluster) {
		c := advised{cluster: base, kind: "replica-incomplete"}
		active, standby := c.withGap()
		recorded := func() bool { // only the Baton that has seen the restart has the proof
			data, _, _ := c.zk.Get("/baton/brokers")
			return strings.Contains(string(data), `"gaps"`)
		}
		if !c.within(time.Minute, recorded) {
			t.Fatal("the gap is not recorded")
		}
		c.must(active.Handover(c.t.Context(), secondBaton, operator, func(string) {}))
		c.says(standby, "move the directory of t-0")
		c.crash(1)
		if text := standby.verdict(); !strings.Contains(text, "t-0 has lost at least 2 records") || strings.Contains(text, c.kind) {
			c.t.Error(text)
		}
	})
}
