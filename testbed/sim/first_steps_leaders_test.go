package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/testbed/simbroker"
)

var leaderSteps = []firstStep{
	// The broker that is the controller has not sent the state of t-0.
	{kind: "leader-refuses", elections: true, run: func(c advised) {
		p := c.start("controller.mode=observe")
		c.put("/brokers/topics/t/partitions/0/state", `{"controller_epoch":1,"leader":2,"version":1,"leader_epoch":13,"isr":[1,2]}`)
		cause := c.says(p, "state-change.log of broker 2")
		if cause.Impact != verdict.ClientErrors || cause.Steps[1].Command != "baton takeover" {
			c.t.Errorf("the cause is %+v", cause)
		}
		if l, err := p.Partitions(c.t.Context(), snapshot.PartitionStates, 0); err != nil || l.Counts[snapshot.Offline] != 1 {
			c.t.Errorf("t-0 should be listed as offline: %+v, %v", l, err)
		}
		c.takeover(p)
		c.ends(p)
	}},
}

// The active Baton sends the partition again and again, with growing pauses. The broker answers each time.
func TestALeaderThatRejectsItsTopicIDIsNotSilent(t *testing.T) {
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1) }, false, func(base *cluster) {
		c := advised{base, "unknown-logs"}
		p := c.start()
		c.awaitRole("Baton is active", c.active)
		time.Sleep(5 * time.Second)
		c.write()
		c.must(p.stop())
		c.must(c.brokers[1].Crash(simbroker.CrashOptions{}))
		time.Sleep(20 * time.Second)
		c.put("/brokers/topics/t", strings.Replace(c.get("/brokers/topics/t"), "tAbCd", "uAbCd", 1))
		c.run(1)
		c.put("/brokers/topics/t/partitions/0/state", `{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":20,"isr":[1]}`)
		p = c.start()
		time.Sleep(10 * time.Second)
		for range 30 {
			cause, all := c.find(p)
			if _, silent := all.Kinds["broker-silent"]; silent || cause == nil || cause.Impact != verdict.ClientErrors {
				t.Fatal(all.Headline, fmt.Sprintf(" %+v", all.Causes))
			}
			time.Sleep(2 * time.Second)
		}
	})
}
