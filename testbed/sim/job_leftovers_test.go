package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/cluster/unknownlogs"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
)

// withLeftover leaves t-0 on brokers 1 and 2, and gives broker 3 a log of it that no order deletes. With otherID, that log is from an
// earlier topic. The active Baton repairs after half a minute.
func withLeftover(t *testing.T, otherID bool, run func(c advised, active *process)) {
	t.Helper()
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2, 3) }, false, func(in *cluster) {
		c := advised{in, "brokers-offline"}
		c.put("/brokers/topics/__consumer_offsets", `{"version":2,"partitions":{"0":[1]}}`) // two brokers could not create it
		first, second := c.settled()
		c.write()
		c.must(second.stop())
		c.must(first.stop())
		c.crash(1, 2, 3)
		c.topic("t", 1, 1, 2)
		if otherID {
			c.put("/brokers/topics/t", strings.Replace(c.get("/brokers/topics/t"), "AbCd", "DcBa", 1))
			for id := int32(1); id <= 2; id++ {
				c.brokers[id] = testcluster.NewBroker(c.t, c.brokerOptions(id, 4*time.Second))
			}
		}
		c.run(1, 2)
		active, _ := c.settled("repair.auto.enable=true", "repair.auto.delay.ms=30000", "load.interval.ms=10000")
		time.Sleep(longWait) // until then, the log of broker 3 would look like a restore of ZooKeeper beside the empty partition
		c.run(3)
		run(c, active)
	})
}

func TestAutomaticRepairContinuesALeftover(t *testing.T) {
	tier.Need(t, tier.CI)
	withLeftover(t, false, func(c advised, active *process) {
		c.crash(2)
		c.finishes(active)
		c.stores("/brokers/topics/t/partitions/0/state", `"isr":[1,3]`, true)
	})
}

func TestAutomaticRepairWaitsForARejectedLeftover(t *testing.T) {
	tier.Need(t, tier.CI)
	withLeftover(t, true, func(c advised, active *process) {
		c.crash(2)
		c.awaitsDiscard(active)
		plan, err := resolveLogs(c.t.Context(), active.Node, unknownlogs.Request{Action: unknownlogs.Discard})
		if c.must(err); len(plan.Logs) != 1 || plan.Logs[0].Broker != 3 || plan.Logs[0].Bytes == 0 {
			c.t.Fatalf("broker 3 should still have had its log: %+v", plan)
		}
		c.finishes(active)
	})
}

// Broker 4 starts only when broker 3 has rejected the partition.
func TestAutomaticRepairTurnsAwayFromARejectedLeftover(t *testing.T) {
	tier.Need(t, tier.CI)
	withLeftover(t, true, func(c advised, active *process) {
		c.crash(2)
		c.awaitsDiscard(active)
		c.startBroker(4, false, nil)
		c.stores("/brokers/topics/t", `"0":[1,4]`, true)
		if k, _ := c.brokers[3].Knowledge(); len(k.Logs) != 1 {
			c.t.Errorf("broker 3 has the logs %v", k.Logs)
		}
	})
}

// awaitsDiscard waits until the job and the verdict name the rejected log of t-0.
func (c advised) awaitsDiscard(active *process) {
	c.t.Helper()
	var text string
	if !c.within(3*time.Minute, func() bool {
		time.Sleep(time.Second)
		if p, err := active.Job(c.t.Context()); err == nil && p != nil {
			text = fmt.Sprint(p.Waits)
		}
		return strings.Contains(text, "another topic id") && strings.Contains(text, "discard-logs t")
	}) {
		c.t.Fatalf("the job waits with %s", text)
	}
	if _, all := c.find(active); !strings.Contains(fmt.Sprint(all.Causes), "discard-logs t") {
		c.t.Fatalf("the verdict has %+v", all.Causes)
	}
}
