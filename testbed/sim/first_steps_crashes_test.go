package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/analysis/whatif"
	"baton/testbed/simbroker"
)

var crashSteps = []firstStep{{kind: "broker-crashes", run: func(c advised) {
	active, _ := c.settled()
	c.crashAndReturn(2)
	c.awaitCause(active, false, 0)
	c.crashAndReturn(2)
	cause := c.says(active, "Read in the log of broker 2")
	c.refusesStop(active, 1, "broker 2, which keeps crashing")
	d, err := active.SnapshotFor(c.t.Context(), []int32{2, 3})
	c.must(err)
	for _, id := range []int32{2, 3} { // broker 3 has no replica
		if v, err := whatif.CanStop(d, id); err != nil || !v.OK {
			c.t.Errorf("can-stop %d: %+v, %v", id, v, err)
		}
	}
	c.endsAt(active, cause)
}}}

// crashAndReturn ends when the broker is in sync for topic t again.
func (c advised) crashAndReturn(id int32) {
	c.crash(id)
	c.returns(id)
}

func (c advised) returns(id int32) {
	c.t.Helper()
	if c.run(id); !c.within(time.Minute, c.isrHas(2)) {
		c.t.Fatalf("broker %d is not in sync: %s", id, c.get(stateOfT))
	}
}

func (c advised) shutDown(id int32) {
	_, err := c.brokers[id].Stop(c.t.Context())
	c.must(err)
	time.Sleep(2 * time.Second)
}

func withCrashes(t *testing.T, name string, elections bool, run func(advised)) {
	t.Run(name, func(t *testing.T) {
		inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, elections, func(c *cluster) { run(advised{c, "broker-crashes"}) })
	})
}

func TestCrashLoopAndFailover(t *testing.T) {
	withCrashes(t, "the successor has started after the first crash", false, func(c advised) {
		first, standby := c.settled()
		c.must(standby.stop())
		c.crashAndReturn(2)
		next := c.start(standby.settings...)
		c.well(first)
		c.must(first.stop())
		c.awaitRole("the failover", func() bool { return c.controller() == firstBaton+1 })
		c.crashAndReturn(2)
		c.awaitCause(next, true, 5*time.Second)
	})
	withCrashes(t, "the active Baton dies with the broker", false, func(c advised) {
		active, standby := c.settled()
		c.crashAndReturn(2)
		c.kill(active)
		c.crashAndReturn(2)
		c.awaitCause(standby, true, 5*time.Second)
	})
	withCrashes(t, "the predecessor has got the controlled shutdowns", false, func(c advised) {
		active, standby := c.settled()
		for range 2 {
			c.shutDown(2)
			c.returns(2)
		}
		c.awaitCause(active, false, 0)
		c.must(active.stop())
		time.Sleep(5 * time.Second)
		c.awaitCause(standby, false, 0)
	})
}

// Simulated brokers make no decisions as the controller, so the test writes the states that Kafka's controller would.
func TestWatchingBatonTellsCrashesFromShutdowns(t *testing.T) {
	for name, controlled := range map[string]bool{"shutdowns": true, "crashes": false} {
		withCrashes(t, name, true, func(c advised) {
			p, leaderEpoch := c.watcher(), 12
			write := func(isr string) {
				c.put(stateOfT, fmt.Sprintf(`{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":%d,"isr":%s}`, leaderEpoch, isr))
			}
			for range 2 {
				write("[1,2]")
				time.Sleep(2 * time.Second)
				if leaderEpoch++; controlled {
					write("[1]")
					c.brokers[2].Close()
				} else {
					c.must(c.brokers[2].Crash(simbroker.CrashOptions{}))
					c.awaitRole("the end of the session", func() bool { return c.get("/brokers/ids/2") == "" })
					write("[1]")
				}
				time.Sleep(2 * time.Second)
				c.run(2)
			}
			time.Sleep(2 * time.Second)
			if text := p.verdict(); strings.Contains(text, "Broker 2 keeps crashing") == controlled {
				c.t.Errorf("the verdict is: %s", text)
			}
		})
	}
}
