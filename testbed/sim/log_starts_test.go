package sim

import (
	"testing"
	"time"

	"baton/admin"
	"baton/testbed/simbroker"
)

// A drain waits, because the only other replica is incomplete. The next Baton has no record of that, and has to find it out first.
func TestDrainWaitsForTheStartsOfLogs(t *testing.T) {
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, false, func(base *cluster) {
		c := advised{cluster: base, kind: "replica-incomplete"}
		leads := func(broker int32) bool {
			epochs, _, _ := c.brokers[broker].Leads()
			return len(epochs) > 0
		}
		active, standby := c.withGap()
		c.must(active.Drain(c.t.Context(), admin.Drain{Brokers: []int32{1}, PerSecond: 100}, operator))
		if !c.within(time.Minute, func() bool { return c.zk.Delete("/baton/brokers", -1) == nil }) {
			t.Fatal("the gap is not recorded")
		}
		c.must(active.Handover(c.t.Context(), secondBaton, operator, func(string) {}))
		if c.awaitCause(standby, true, time.Minute); !leads(1) {
			t.Fatal("the drain has moved the leader")
		}
		c.rebuild(2, func(*simbroker.Options) {})
		if !c.within(time.Minute, func() bool { return leads(2) }) {
			t.Fatal("the drain does not continue after the replica was refilled")
		}
	})
}
