package sim

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/admin"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

// The role moves only on proof that the successor can do what the active Baton cannot.

const stateOfT = "/brokers/topics/t/partitions/0/state"

func (c *cluster) isrHas(replicas int) func() bool {
	return func() bool {
		_, rest, _ := strings.Cut(c.get(stateOfT), `"isr":[`)
		isr, _, _ := strings.Cut(rest, "]")
		return strings.Count(isr, ",")+1 == replicas
	}
}

// keepWriting writes to topic t with acks=1 until the test ends.
func (c *cluster) keepWriting() {
	network := c.net.Host(client)
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokerHost(1)+":9092"), kgo.DefaultProduceTopic("t"), kgo.RequiredAcks(kgo.LeaderAck()),
		kgo.DisableIdempotentWrite(), kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) { return network.Dial(ctx, addr) }))
	c.must(err)
	c.t.Cleanup(cl.Close)
	go func() {
		for ctx := c.t.Context(); ctx.Err() == nil; time.Sleep(time.Second) {
			cl.Produce(ctx, kgo.StringRecord("record"), nil)
		}
	}()
}

// restartFollower restarts a broker of topic t, which has two replicas. meanwhile runs when the broker has left the ISR.
func (c *cluster) restartFollower(id int32, meanwhile func()) {
	if !c.within(time.Minute, c.isrHas(2)) {
		c.t.Fatalf("broker %d is not in sync: %s", id, c.get(stateOfT))
	}
	c.must(c.brokers[id].Crash(simbroker.CrashOptions{}))
	if !c.within(time.Minute, func() bool { return c.isrHas(1)() && c.get(fmt.Sprint("/brokers/ids/", id)) == "" }) {
		c.t.Fatalf("broker %d is still in sync: %s", id, c.get(stateOfT))
	}
	meanwhile()
	c.must(c.brokers[id].Start(context.Background()))
}

// verdict returns the kinds, titles and details of all causes.
func (p *process) verdict() (text string) {
	for _, c := range p.Problems(context.Background(), 10, "").Causes {
		text += fmt.Sprintf("%s: %s. %s\n", c.Kind, c.Title, strings.Join(c.Details, " "))
	}
	return text
}

// disconnectLeader ends the connection that broker 1 has opened to a Baton, as connections.max.idle.ms does.
func (c *cluster) disconnectLeader(p *process) {
	c.net.Cut(brokerHost(1), p.host)
	c.net.Heal(brokerHost(1), p.host)
}

func withMinISR(minISR int) func(*cluster) {
	return func(c *cluster) {
		c.topic("t", 1, 1, 2)
		c.put("/config/topics/t", fmt.Sprintf(`{"version":1,"config":{"min.insync.replicas":"%d"}}`, minISR))
	}
}

// A follower cannot connect to its leader. No controller can change that, but it is worth one try if clients fail.
func TestAFollowerCannotReachItsLeader(t *testing.T) {
	tier.Need(t, tier.CI)
	for name, test := range map[string]struct {
		minISR, moves int
		writes        bool
	}{
		"no client writes":           {minISR: 1},
		"a client writes":            {minISR: 1, writes: true},
		"writes with acks=all fail":  {minISR: 2, moves: 1},
		"writes with acks=1 succeed": {minISR: 2, writes: true},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, withMinISR(test.minISR), true, func(c *cluster) {
				active, standby := c.startWithStandby()
				if test.writes {
					c.keepWriting()
				}
				c.restartFollower(2, func() { c.disconnectLeader(active); c.net.Refuse(brokerHost(2), brokerHost(1)) })
				if n := c.moves(3 * time.Minute); n != test.moves {
					t.Fatalf("the role has moved %d times, want %d", n, test.moves)
				}
				if test.moves == 1 {
					active, standby = standby, active
				}
				const named = "replica-stuck: Broker 2 does not get in sync with its leader, broker 1."
				if got := active.verdict(); !strings.HasPrefix(got, named) || strings.Count(got, "\n") != 1 {
					t.Errorf("the verdict is\n%s", got)
				}
				if got := standby.verdict(); strings.Contains(got, "cannot-lead") || !strings.Contains(got, "broker 2 has to catch up with broker 1") {
					t.Errorf("the verdict of the standby is\n%s", got)
				}
				c.must(active.Handover(context.Background(), admin.AnyMember, admin.Request{Who: "test"}, func(string) {}))
				if n := c.moves(2 * time.Minute); n != 0 {
					t.Errorf("after a handover, the role has moved %d times", n)
				}
				c.net.Heal(brokerHost(2), brokerHost(1))
				if !c.within(time.Minute, c.isrHas(2)) {
					t.Fatalf("after the repair: %s", c.get(stateOfT))
				}
				time.Sleep(5 * time.Second)
				if got := active.verdict() + standby.verdict(); got != "" || strings.Contains(c.get("/baton/members/2000001"), "movedFor") {
					t.Errorf("after the repair: %s\n%s", c.get("/baton/members/2000001"), got)
				}
			})
		})
	}
}

// A follower fetches and has caught up, but its leader cannot connect to the active Baton.
func TestALeaderCannotReachTheActiveBaton(t *testing.T) {
	tier.Need(t, tier.CI)
	for name, neither := range map[string]bool{"it reaches the standby": false, "nor the standby": true} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, withMinISR(1), true, func(c *cluster) {
				first, second := c.startWithStandby()
				c.keepWriting()
				c.restartFollower(2, func() {
					c.disconnectLeader(first)
					if c.net.Refuse(brokerHost(1), first.host); neither {
						c.net.Refuse(brokerHost(1), second.host)
					}
				})
				if n := c.moves(3 * time.Minute); n != 1 || c.controller() != secondBaton || c.isrHas(2)() == neither {
					t.Fatalf("the role has moved %d times, to %d: %s", n, c.controller(), c.get(stateOfT))
				}
				if got := second.verdict(); strings.Contains(got, "the leader does not report that") != neither {
					t.Errorf("the verdict is\n%s", got)
				}
				c.endProcess(second, first)
				if !c.within(time.Second, func() bool { return c.controller() == firstBaton }) {
					t.Errorf("after the end of the active Baton, /controller has %d", c.controller())
				}
			})
		})
	}
}

// The only Baton gives the role to the brokers for a replica. That does not help, so it takes the role back, and keeps it.
func TestABrokerIsNoBetterForAReplica(t *testing.T) {
	inCluster(t, withMinISR(2), true, func(c *cluster) {
		only := c.start()
		if !c.within(10*time.Second, c.active) {
			t.Fatal("the Baton is not active")
		}
		c.restartFollower(2, func() { c.disconnectLeader(only); c.net.Refuse(brokerHost(2), brokerHost(1)) })
		if !c.within(time.Minute, func() bool { id := c.controller(); return id > 0 && id < firstBaton }) {
			t.Fatalf("/controller has %d", c.controller())
		}
		ofBroker := c.get("/controller_epoch")
		isBack := func() bool { return c.controller() == firstBaton }
		if c.within(50*time.Second, isBack) || !c.within(20*time.Second, isBack) {
			t.Fatalf("the Baton has not taken the role back after a minute; /controller has %d", c.controller())
		}
		if !c.within(10*time.Second, func() bool { return c.get("/controller_epoch") != ofBroker }) {
			t.Fatal("the Baton has not fenced the broker")
		}
		if n := c.moves(3 * time.Minute); n != 0 || !strings.HasPrefix(only.verdict(), "replica-stuck") {
			t.Errorf("the role has moved %d more times:\n%s", n, only.verdict())
		}
	})
}

// New connections fail, as when DNS does, and the open ones work.
func TestOpenConnectionsKeepTheRole(t *testing.T) {
	for name, standbyToo := range map[string]bool{"for all Batons": true, "for the active Baton": false} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, withMinISR(1), true, func(c *cluster) {
				first, second := c.startWithStandby()
				time.Sleep(10 * time.Second)
				c.each(func(b string) {
					if c.net.Refuse(first.host, b); standbyToo {
						c.net.Refuse(second.host, b)
					}
				})
				if n := c.moves(2 * time.Minute); n != 0 {
					t.Fatalf("the role has moved %d times", n)
				}
				if got := first.verdict(); !strings.Contains(got, "new-connections") || strings.Contains(got, "broker-silent") {
					t.Errorf("the verdict is\n%s", got)
				}
				c.must(c.brokers[1].Crash(simbroker.CrashOptions{}))
				if !c.within(10*time.Second, c.hasLeader("t")) {
					t.Errorf("the partition has no new leader: %s", c.get(stateOfT))
				}
			})
		})
	}
}

// The hosts of all brokers fall silent. Their registrations end with their sessions, so the term and its samples last.
func TestTheRoleStaysWhileTheBrokersHaveNoPower(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		c.stopBrokers()
		time.Sleep(10 * time.Second)
		for id := range c.brokers {
			c.brokers[id] = testcluster.StartBroker(c.t, c.brokerOptions(id, 18*time.Second))
		}
		only := c.start()
		time.Sleep(time.Minute)
		c.each(func(b string) { c.net.Freeze(only.host, b) })
		c.stopBrokers()
		if c.within(time.Minute, func() bool { return c.controller() != firstBaton }) {
			t.Errorf("/controller has %d", c.controller())
		}
		c.each(func(b string) { c.net.Heal(only.host, b) })
	})
}

// A firewall between the Batons says nothing about the brokers.
func TestAStandbyCannotConnectToTheActiveBaton(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		first, second := c.startWithStandby()
		c.net.Refuse(second.host, first.host)
		if n := c.moves(time.Minute); n != 0 || !strings.HasPrefix(first.verdict(), "connection-test") {
			t.Errorf("the role has moved %d times:\n%s", n, first.verdict())
		}
		c.net.Refuse(first.host, first.host)
		if !c.within(10*time.Second, func() bool { return c.controller() == secondBaton }) {
			t.Error("the role stays with a Baton to which no Baton can connect, not even itself")
		}
	})
}

// A standby that reaches no broker loses that mark with the next test, and replaces a dead Baton in spite of it.
func TestTheMarkOfAStandby(t *testing.T) {
	inCluster(t, noSetup, true, func(c *cluster) {
		first, second := c.startWithStandby()
		marked := func() bool { return strings.Contains(first.verdict(), "cannot-lead") }
		cut := func() {
			c.each(func(b string) { c.net.Cut(second.host, b) })
			if time.Sleep(2 * time.Minute); !marked() {
				t.Fatalf("the verdict is\n%s", first.verdict())
			}
		}
		cut()
		c.each(func(b string) { c.net.Heal(second.host, b) })
		if time.Sleep(6 * time.Second); marked() {
			t.Errorf("after the repair, the verdict is\n%s", first.verdict())
		}
		cut()
		epoch := c.get("/controller_epoch")
		c.endProcess(first, second)
		if !c.within(3*time.Second, func() bool { return c.get("/controller_epoch") != epoch }) {
			t.Error("the dead Baton still has the role")
		}
	})
}
