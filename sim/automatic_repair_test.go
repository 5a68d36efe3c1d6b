package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/internal/base/units"
	"baton/internal/testkit/tier"
	"baton/partition"
	"baton/simbroker"
)

// announces waits until the verdict has a text among the details of the cause.
func (c advised) announces(p *process, text string) {
	c.t.Helper()
	var details string
	if !c.within(2*time.Minute, func() bool {
		time.Sleep(time.Second)
		if cause, _ := c.find(p); cause != nil {
			details = fmt.Sprint(cause.Details)
		}
		return strings.Contains(details, text)
	}) {
		c.t.Fatalf("the verdict should say %q: %s", text, details)
	}
}

// A cancellation outlasts a failover, and ends when the broker returns. The next failure is repaired through another failover.
func TestAutomaticRepair(t *testing.T) {
	tier.Need(t, tier.First, tier.Race)
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, false, func(in *cluster) {
		c, settings := advised{in, "brokers-offline"}, []string{"repair.auto.enable=true", "repair.auto.delay.ms=30000"}
		for id := int32(1); id <= 3; id++ {
			c.rebuild(id, func(o *simbroker.Options) { o.LogSize = func(partition.ID, int64) int64 { return 900 * units.MB } })
		}
		first, second := c.settled(settings...)
		c.crash(2)
		c.announces(first, "Automatic repair will begin for broker 2 at")
		c.announces(first, "Automatic repair has begun for broker 2.")
		c.changeJob(second, admin.CancelJob)
		c.kill(first)
		c.announces(second, "because an operator has cancelled it")
		time.Sleep(time.Minute)
		if head := c.get("/baton/job"); !strings.Contains(head, `"cancelled":true`) {
			t.Fatalf("the repair has begun again: %s", head)
		}

		third := c.start(settings...)
		c.run(2)
		c.well(second)
		c.crash(2)
		c.announces(second, "will begin for broker 2 at")
		c.kill(second)
		c.finishes(third)
		if head := c.get("/baton/job"); !strings.Contains(head, "broker 2 has been offline since") || c.get("/baton/forgotten/2") != "" {
			t.Errorf("the job should have its reason, and broker 2 should not be forgotten: %s", head)
		}
	})
}
