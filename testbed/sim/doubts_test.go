package sim

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/testbed/simbroker"
)

// Broker 3 leads the last partition, and follows in the others.
func TestWhatADoubtCostsABroker(t *testing.T) {
	const keepsAll, onlyLeads = "[{1 [1 2 3]} {2 [2 3 1]} {3 [3 1 2]}]", "[{1 [1 2]} {2 [2 1]} {3 [3 1 2]}]"
	broker := brokerHost(3)
	pause := func(c *busyCluster, _ string) { c.must(c.brokers[3].Pause()) }
	for name, test := range map[string]struct {
		options  busyOptions
		settings []string
		fail     func(c *busyCluster, baton string)
		within   time.Duration
		want     string
	}{
		"it is frozen":            {fail: pause, within: 3500 * time.Millisecond, want: onlyLeads},
		"the same with Kafka 2.4": {options: busyOptions{release: "2.4.1"}, fail: pause, within: 3500 * time.Millisecond, want: onlyLeads},
		"its host has vanished": {fail: func(c *busyCluster, baton string) { c.isolate(3, baton, client) }, within: 3500 * time.Millisecond,
			want: onlyLeads},
		"its disk is stalled": {fail: func(c *busyCluster, _ string) { c.stallDisks(3) }, within: 28 * time.Second, want: onlyLeads},
		"it has crashed behind a proxy": {options: busyOptions{proxies: true}, fail: func(c *busyCluster, _ string) { c.crash(3) },
			within: 3500 * time.Millisecond, want: onlyLeads},

		"three replicas have to be in sync": {options: busyOptions{minISR: 3}, fail: pause, want: keepsAll},
		"that is switched off":              {settings: []string{"broker.doubt.shrink.enable=false"}, fail: pause, want: keepsAll},
		"a firewall drops Baton's packets":  {fail: func(c *busyCluster, baton string) { c.net.Freeze(broker, baton) }, want: keepsAll},
		"a firewall resets its connections": {fail: func(c *busyCluster, baton string) { c.net.Cut(broker, baton) }, want: keepsAll},
		"its proxy has crashed": {options: busyOptions{proxies: true}, fail: func(c *busyCluster, baton string) { c.net.End(broker, baton) },
			want: keepsAll},
		"it answers nothing, but fetches": {want: keepsAll,
			fail: func(c *busyCluster, _ string) { c.must(c.brokers[3].SetStall(simbroker.Stall{Handlers: true})) }},
	} {
		t.Run(name, func(t *testing.T) {
			inBusyCluster(t, test.options, func(c *busyCluster) {
				p := c.begin(test.settings...)
				test.fail(c, p.host)
				if time.Sleep(cmp.Or(test.within, 10*time.Second)); fmt.Sprint(c.states()) != test.want {
					t.Errorf("the states are %v, want %s", c.states(), test.want)
				}
				if st, err := p.Status(c.t.Context()); err != nil || test.within < 10*time.Second && !st.Brokers[2].OwesAnswer {
					t.Errorf("the status has %+v, %v", st.Brokers, err)
				}
				if c.repair(3, p); c.brokers[3].Resume() == nil { // it fails after a crash
					c.await("all replicas are in sync", time.Minute, c.allInSync)
				}
				c.awaitWrites()
			})
		})
	}
}

// The broker cannot learn of the new topic, so it does not copy that. It goes on copying the others, which have no writes now.
func TestABrokerBehindAFirewallLeavesOnlyTheISRsThatItHasMissed(t *testing.T) {
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2, 3) }, false, func(c *cluster) {
		s := advised{c, ""}.withClient()
		s.produce("t", 0, "a")
		c.net.Freeze(brokerHost(3), s.baton.host)
		defer c.net.Heal(brokerHost(3), s.baton.host)
		c.net.Cut(brokerHost(3), client) // it would answer that there is no such topic
		c.put("/brokers/topics/new", `{"version":1,"partitions":{"0":[1,2,3]}}`)
		time.Sleep(3 * time.Second)
		begun := time.Now()
		s.produce("new", 0, "b")
		old, added := c.get("/brokers/topics/t/partitions/0/state"), c.get("/brokers/topics/new/partitions/0/state")
		if took := time.Since(begun); took > 3*time.Second || !strings.Contains(old, "[1,2,3]") || !strings.Contains(added, "[1,2]") {
			t.Errorf("the write has taken %v, and the states are %s and %s", took, old, added)
		}
	})
}

// Each removal gives two thirds of the partitions a new leader epoch.
func TestABrokerThatPausesOftenIsRemovedThreeTimesInFiveMinutes(t *testing.T) {
	inBusyCluster(t, busyOptions{}, func(c *busyCluster) {
		c.begin()
		var removed strings.Builder
		for range 12 {
			c.must(c.brokers[3].Pause())
			time.Sleep(5 * time.Second)
			fmt.Fprint(&removed, 3-len(c.states()[0].ISR))
			c.must(c.brokers[3].Resume())
			time.Sleep(26 * time.Second)
		}
		if c.awaitWrites(); removed.String() != "111000000011" || !c.allInSync() {
			t.Errorf("it was removed in the pauses %s, and the states are %v", &removed, c.states())
		}
	})
}

func TestAStandbyReplacesASilentBatonBeforeItsSessionEnds(t *testing.T) {
	others := []string{zooKeeper, brokerHost(1), brokerHost(2), brokerHost(3)}
	for name, test := range map[string]struct {
		hosts   []string // that the active Baton loses, besides the standby
		standby bool
		within  time.Duration // 0: the role stays
	}{
		"its host has vanished":         {others, true, 2200 * time.Millisecond},
		"it has lost only ZooKeeper":    {others[:1], false, 7 * time.Second},
		"a firewall is between the two": {nil, true, 0},
		"nothing has failed":            {nil, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, noSetup, false, func(c *cluster) {
				first, second := c.startWithStandby("zookeeper.session.timeout.ms=18000")
				time.Sleep(time.Minute)
				lost := slices.Clone(test.hosts)
				if test.standby {
					lost = append(lost, second.host)
				}
				for _, host := range lost {
					c.net.Freeze(first.host, host)
					defer c.net.Heal(first.host, host)
				}
				wasFree := false
				moved := c.within(cmp.Or(test.within, 2*time.Minute), func() bool {
					holder := c.get("/controller")
					wasFree = wasFree || holder == ""
					return strings.Contains(holder, "2000002")
				})
				if moved != (test.within > 0) || wasFree {
					t.Errorf("the role has moved: %v, and was free: %v", moved, wasFree)
				}
				if _, stat, _ := c.zk.Exists("/baton/witnesses"); len(lost) == 0 && stat != nil && stat.Cversion > 0 {
					t.Errorf("a healthy pair has changed %d znodes", stat.Cversion)
				}
			})
		})
	}
}

// slowly lets a broker run for a fifth of the time, until stop is called.
func (c *busyCluster) slowly(id int32) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			c.must(c.brokers[id].Pause())
			time.Sleep(320 * time.Millisecond)
			c.must(c.brokers[id].Resume())
			time.Sleep(80 * time.Millisecond)
		}
	})
	return func() { cancel(); running.Wait() }
}

// slowSteps are those for a broker that is slow, under an active Baton and under one that only watches.
var slowSteps = []firstStep{
	{kind: "broker-slow", run: func(a advised) {
		c := a.busy(busyOptions{})
		c.stopSlowBroker(c.begin())
		c.awaitWrites()
	}},
	{kind: "broker-slow", run: func(a advised) {
		c := a.busy(busyOptions{elections: true})
		c.must(c.begin().stop()) // simulated brokers elect no leaders
		c.stopSlowBroker(c.baton("controller.mode=observe"))
	}},
}

func (c *busyCluster) stopSlowBroker(p *process) {
	time.Sleep(time.Minute)
	stop := c.slowly(3)
	defer stop()
	_, all := c.awaitCause(p, true, 90*time.Second)
	p.Publish(&all)
	st, err := p.Status(c.t.Context())
	c.must(err)
	if b := all.Brokers[2]; !b.Slow || *b.AnswerMS < 50 || *st.Brokers[2].AnswerMS < 50 || *st.Brokers[0].AnswerMS > 10 ||
		p.gauge("baton_broker_answer_seconds", "3") < 0.05 || !c.allInSync() {
		c.t.Errorf("the verdict has %+v, the status %+v, and the states are %v", b, st.Brokers, c.states())
	}
	c.says(p, "Stop broker 3")
	stop()
	c.crash(3)
	c.ends(p)
}
