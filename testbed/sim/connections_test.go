package sim

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

// controller returns the id in /controller, 0 if there is none.
func (c *cluster) controller() int {
	_, rest, _ := strings.Cut(c.get("/controller"), `"brokerid":`)
	id, _, _ := strings.Cut(rest, ",")
	n, _ := strconv.Atoi(strings.TrimRight(id, "}"))
	return n
}

const secondBaton = firstBaton + 1

// stableFor is how long the role must not move in these tests.
const stableFor = 5 * time.Minute / slower

// moves returns how often /controller_epoch changes within a time.
func (c *cluster) moves(d time.Duration) int { return len(c.epochs(d)) - 1 }

// The active Baton loses brokers that the standby reaches. The role moves once, within ten seconds, and does not return when the network does.
func TestABetterConnectedBatonTakesOver(t *testing.T) {
	tier.Need(t, tier.CI)
	for name, lose := range map[string]func(c *cluster, host string){
		"all brokers are silent":  func(c *cluster, host string) { c.each(func(b string) { c.net.Freeze(host, b) }) },
		"all brokers refuse it":   func(c *cluster, host string) { c.each(func(b string) { c.net.Cut(host, b) }) },
		"one broker is silent":    func(c *cluster, host string) { c.net.Freeze(host, brokerHost(3)) },
		"one broker refuses it":   func(c *cluster, host string) { c.net.Cut(host, brokerHost(3)) },
		"its own address is lost": func(c *cluster, host string) { c.net.Freeze(host, "10.0.1.2"); c.net.Freeze(host, host) },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2, 3) }, false, func(c *cluster) {
				first, _ := c.startWithStandby()
				time.Sleep(time.Minute)
				lose(c, first.host)
				alone := name == "its own address is lost" // the Batons do not reach each other, which is no reason to move the role
				if moved := c.within(10*time.Second, func() bool { return c.controller() == secondBaton }); moved == alone {
					t.Fatalf("/controller has %d after 10 s", c.controller())
				}
				if n := c.moves(stableFor); n != 0 {
					t.Errorf("the role has moved %d more times", n)
				}
				for id := range c.brokers {
					c.net.Heal(first.host, brokerHost(int(id)))
				}
				if n := c.moves(stableFor); n != 0 {
					t.Errorf("the role has moved %d times after the repair", n)
				}
			})
		})
	}
}

func (c *cluster) each(f func(host string)) {
	for id := range c.brokers {
		f(brokerHost(int(id)))
	}
}

// No Baton reaches a broker, so a broker becomes the controller. An active Baton takes the role back after the repair.
func TestBrokersLeadWhileNoBatonReachesThem(t *testing.T) {
	inCluster(t, noSetup, true, func(c *cluster) {
		first, second := c.startWithStandby()
		time.Sleep(time.Minute)
		c.each(func(b string) { c.net.Freeze(first.host, b); c.net.Freeze(second.host, b) })
		byBroker := func() bool { id := c.controller(); return id > 0 && id < firstBaton }
		if c.within(4*time.Second, byBroker) || !c.within(25*time.Second, byBroker) {
			t.Fatalf("/controller has %d", c.controller())
		}
		st, err := first.Status(context.Background())
		c.must(err)
		if len(st.Alarms) != 1 || !strings.Contains(st.Alarms[0].Text, "it reaches no broker") {
			t.Errorf("alarms: %+v", st.Alarms)
		}
		if n := c.moves(stableFor); n != 0 {
			t.Errorf("the role has moved %d more times", n)
		}
		c.each(func(b string) { c.net.Heal(first.host, b); c.net.Heal(second.host, b) })
		if !c.within(time.Minute, func() bool { return c.controller() == firstBaton }) {
			t.Errorf("/controller has %d after the repair", c.controller())
		}
		time.Sleep(time.Second)
		if st, err = first.Status(context.Background()); err != nil || len(st.Alarms) != 0 {
			t.Errorf("after the repair: %v, alarms %+v", err, st.Alarms)
		}
	})
}

// Brokers that take no part in the election of a controller: a Baton that reaches none of them is better than nothing.
func TestARoleThatNobodyTakes(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		first := c.start()
		if !c.within(10*time.Second, c.active) {
			t.Fatal("the Baton is not active")
		}
		time.Sleep(time.Minute)
		c.each(func(b string) { c.net.Freeze(first.host, b) })
		without, last := time.Duration(0), time.Now()
		c.within(10*time.Minute, func() bool {
			if c.controller() == 0 {
				without += time.Since(last)
			}
			last = time.Now()
			return false
		})
		if without == 0 || without > time.Minute {
			t.Errorf("no controller for %v of 10 minutes", without)
		}
	})
}

// Each Baton reaches another broker, and both the third one.
func TestEquallyConnectedBatonsDoNotExchangeTheRole(t *testing.T) {
	tier.Need(t, tier.CI)
	inCluster(t, noSetup, false, func(c *cluster) {
		first, second := c.startWithStandby()
		time.Sleep(time.Minute)
		c.net.Freeze(first.host, brokerHost(1))
		c.net.Freeze(second.host, brokerHost(2))
		if n := c.moves(10 * time.Minute); n != 0 {
			t.Errorf("the role has moved %d times", n)
		}
	})
}

// The network of the Batons fails in turns. The pauses between two moves grow.
func TestMovesOfTheRoleBecomeRarer(t *testing.T) {
	tier.Need(t, tier.CI)
	inCluster(t, noSetup, false, func(c *cluster) {
		first, second := c.startWithStandby()
		time.Sleep(time.Minute)
		moved := []time.Time{time.Now()}
		for holder := c.controller(); len(moved) < 7; {
			here, there := first.host, second.host
			if holder == secondBaton {
				here, there = there, here
			}
			c.each(func(b string) { c.net.Heal(there, b); c.net.Freeze(here, b) })
			if !c.within(10*time.Minute, func() bool { return c.controller() != holder && c.controller() != 0 }) {
				t.Fatalf("the role has not moved %d times", len(moved))
			}
			holder, moved = c.controller(), append(moved, time.Now())
		}
		for i := 3; i < len(moved); i++ {
			if last, next := moved[i-1].Sub(moved[i-2]), moved[i].Sub(moved[i-1]); next < last*3/2 {
				t.Errorf("move %d came after %v, and the one before after %v", i, next, last)
			}
		}
	})
}

// All brokers are killed and start again, while the registrations of the killed ones still exist. Baton remains the controller all the time: a broker
// would elect leaders without comparing logs.
func TestTheRoleStaysWhileAllBrokersRestart(t *testing.T) {
	inCluster(t, noSetup, true, func(c *cluster) {
		c.start()
		if !c.within(10*time.Second, c.active) {
			t.Fatal("the Baton is not active")
		}
		time.Sleep(time.Minute)
		c.stopBrokers()
		seen := c.epochs(time.Minute)
		for id := int32(1); id <= 3; id++ {
			c.startBroker(id, true, nil)
		}
		if n := c.moves(time.Minute); n != 0 || len(seen) != 1 || c.controller() != firstBaton {
			t.Errorf("the role has moved %d and %d times, /controller has %d", len(seen)-1, n, c.controller())
		}
	})
}

// An operator cannot give the role to a Baton that could not lead.
func TestNoHandoverToABatonThatIsCutOff(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		first, second := c.startWithStandby()
		c.each(func(b string) { c.net.Freeze(second.host, b) })
		time.Sleep(20 * time.Second)
		err := first.Handover(context.Background(), secondBaton, admin.Request{Who: "test"}, func(string) {})
		if err == nil || !strings.Contains(err.Error(), "could not work with the brokers: it reaches no broker") {
			t.Errorf("a handover to a Baton that is cut off: %v", err)
		}
		if c.controller() != firstBaton {
			t.Errorf("/controller has %d", c.controller())
		}
	})
}

func (c *cluster) stopBrokers() {
	for _, b := range c.brokers {
		c.must(b.Crash(simbroker.CrashOptions{}))
	}
}
