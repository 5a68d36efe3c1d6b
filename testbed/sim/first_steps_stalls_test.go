package sim

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/analysis/whatif"
	"baton/controller/api"
	"baton/partition"
	"baton/testbed/simbroker"
)

// stallSteps are the causes of writes that stop while all brokers are registered.
var stallSteps = []firstStep{
	// A disk stalls. The verdict stays when the other leaders have dropped the broker, and no high watermark stands still any more.
	{kind: "broker-stalled", run: func(a advised) {
		c := a.busy(busyOptions{})
		p := c.begin()
		c.stallDisks(3)
		c.awaitCause(p, true, 30*time.Second)
		time.Sleep(70 * time.Second)
		_, all := c.awaitCause(p, true, 0)
		p.Publish(&all)
		if all.Impact != verdict.ClientErrors || c.states()[2].Leader != 3 || p.gauge("baton_broker_stalled_seconds", "3") < 80 {
			c.t.Errorf("%+v, with the states %v", all, c.states())
		}
		c.refusesStop(p, 1, "is stalled")
		c.says(p, "Kill Kafka (kill -9) of broker 3")
		c.crash(3)
		c.awaitWrites()
		c.ends(p)
	}},
	// A Baton that only watches names the broker, too.
	{kind: "broker-stalled", run: func(a advised) {
		c := a.busy(busyOptions{elections: true})
		c.must(c.begin().stop()) // simulated brokers elect no leaders
		p := c.baton("controller.mode=observe")
		time.Sleep(15 * time.Second)
		c.stallDisks(3)
		if _, all := c.awaitCause(p, true, 30*time.Second); !all.Controller.Watching {
			c.t.Error("the Baton is active")
		}
		c.repair(3, p)
		c.ends(p)
	}},
	{kind: "broker-demoted", run: func(a advised) {
		c := a.busy(busyOptions{})
		p := c.begin(replaceStalled)
		c.stallDisks(3)
		c.await("broker 3 is replaced", 30*time.Second, c.inNoISR(3))
		c.repair(3, p)
		c.await("all replicas are in sync", time.Minute, c.allInSync)
		c.must(p.stop())
		p = c.baton()
		time.Sleep(30 * time.Second)
		if c.says(p, "baton undrain 3"); c.states()[2].Leader == 3 {
			c.t.Error("the next Baton has given the leadership back")
		}
		c.must(p.Drain(c.t.Context(), admin.Drain{Brokers: []int32{3}}, operator))
		c.await("broker 3 leads", time.Minute, func() bool { return c.states()[2].Leader == 3 })
		c.ends(p)
		c.awaitWrites()
	}},
	{kind: "writes-stopped", run: func(a advised) {
		c := a.busy(busyOptions{})
		p := c.begin(replaceStalled)
		c.net.Freeze(brokerHost(2), brokerHost(3))
		c.awaitCause(p, true, 20*time.Second)
		c.says(p, "Check the disks of brokers 2 and 3")
		c.repair(3, p)
		c.ends(p)
	}},
}

func inBusyCluster(t *testing.T, o busyOptions, f func(*busyCluster)) {
	t.Helper()
	inCluster(t, noSetup, false, func(c *cluster) { f(advised{c, "broker-stalled"}.busy(o)) })
}

func TestDrainOfAStalledBroker(t *testing.T) {
	inBusyCluster(t, busyOptions{}, func(c *busyCluster) {
		p := c.begin()
		c.must(c.brokers[2].SetStall(simbroker.Stall{Handlers: true}))
		c.awaitCause(p, true, 30*time.Second)
		time.Sleep(time.Second)
		d, err := p.Snapshot(c.t.Context(), nil)
		c.must(err)
		if plan, err := whatif.Drain(d, []int32{2}); err != nil || !slices.Equal(plan.Stalled, []int32{2}) {
			c.t.Errorf("the plan is %+v, %v", plan, err)
		}
		c.must(p.Drain(c.t.Context(), admin.Drain{Brokers: []int32{2}, PerSecond: 1}, operator))
		c.await("broker 2 leaves the ISRs", 2*time.Second, c.inNoISR(2))
		c.awaitWrites()
	})
}

// The broker catches up before the proof of its stall ends.
func TestAStalledBrokerLeavesEachISROnce(t *testing.T) {
	inBusyCluster(t, busyOptions{}, func(c *busyCluster) {
		var removals atomic.Int32
		c.notes = func(_ int32, n api.Note) {
			if n.Strategy == partition.Stalled && removals.Add(1) > c.size {
				panic("Baton removes the broker again and again") // no time passes in such a loop, so no time-out would end it
			}
		}
		p := c.begin()
		c.must(c.brokers[2].SetStall(simbroker.Stall{Handlers: true}))
		c.awaitCause(p, true, 30*time.Second)
		time.Sleep(time.Second)
		c.must(p.Drain(c.t.Context(), admin.Drain{Brokers: []int32{2}, PerSecond: 100}, operator))
		synctest.Wait()
		c.repair(2, p)
		c.ends(p)
		c.await("all replicas are in sync", time.Minute, c.allInSync)
	})
}

// The whole cluster is drained, so broker 2 still leads when it stalls.
func TestAnEarlierDrainRemovesNoStalledBroker(t *testing.T) {
	inBusyCluster(t, busyOptions{}, func(c *busyCluster) {
		p := c.begin()
		c.must(p.Drain(c.t.Context(), admin.Drain{Brokers: []int32{1, 2, 3}, PerSecond: 100}, operator))
		time.Sleep(10 * time.Second)
		c.stallDisks(2)
		c.awaitCause(p, true, 30*time.Second)
		time.Sleep(2 * time.Second)
		offersDrain := func() bool {
			cause, _ := c.awaitCause(p, true, 0)
			return cause.Steps[len(cause.Steps)-1].Command == "baton drain 2"
		}
		if c.states()[1].Leader != 2 || !offersDrain() {
			c.t.Fatalf("the states are %v; the verdict offers a drain: %t", c.states(), offersDrain())
		}
		c.must(p.Drain(c.t.Context(), admin.Drain{Brokers: []int32{2}, PerSecond: 100}, operator))
		if offersDrain() {
			c.t.Error("the verdict offers a third drain")
		}
		c.await("broker 2 leaves the ISRs", 2*time.Second, c.inNoISR(2))
	})
}

// Clients reach the leader, so it is not replaced.
func TestAStalledLeaderKeepsItsSuccessors(t *testing.T) {
	for name, x := range map[string]struct {
		busyOptions
		inSync int
	}{"refused": {busyOptions{}, 3}, "an old release": {busyOptions{release: "2.8.2"}, 1}, "one is enough": {busyOptions{minISR: 1}, 1}} {
		t.Run(name, func(t *testing.T) {
			inBusyCluster(t, x.busyOptions, func(c *busyCluster) {
				p := c.begin(replaceStalled)
				c.produce(kgo.LeaderAck())
				c.isolate(2)
				time.Sleep(50 * time.Second)
				if s := c.states()[1]; s.Leader != 2 || len(s.ISR) != x.inSync {
					c.t.Fatalf("the state is %+v", s)
				}
				if x.inSync == 1 {
					c.says(p, "Repair the disks or the network of broker 2")
					c.repair(2, p)
				} else {
					c.crash(2)
				}
				c.awaitWrites()
			})
		})
	}
}

func TestOneStalledBrokerIsReplacedInAMinute(t *testing.T) {
	inBusyCluster(t, busyOptions{size: 6, session: 6 * time.Second}, func(c *busyCluster) {
		c.begin(replaceStalled)
		c.stallDisks(3)
		c.await("broker 3 is replaced", 15*time.Second, c.inNoISR(3))
		c.stallDisks(6)
		if time.Sleep(55 * time.Second); c.states()[5].Leader != 6 {
			c.t.Error("broker 6 is replaced within a minute")
		}
		c.await("broker 6 is replaced", 10*time.Second, c.inNoISR(6))
	})
}

func TestStallAfterTheFirstSampleOfANewLeader(t *testing.T) {
	inBusyCluster(t, busyOptions{}, func(c *busyCluster) {
		p := c.begin(replaceStalled)
		c.crash(3)
		time.Sleep(30 * time.Second)
		c.must(c.brokers[3].Start(c.t.Context()))
		c.await("broker 3 leads", time.Minute, func() bool { return c.states()[2].Leader == 3 })
		time.Sleep(5 * time.Second) // one round of samples
		c.must(c.brokers[3].SetStall(simbroker.Stall{Handlers: true}))
		c.await("broker 3 is replaced", 30*time.Second, func() bool { return c.states()[2].Leader != 3 })
		c.repair(3, p)
	})
}
