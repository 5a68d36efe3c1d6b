package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/internal/waits"
	"baton/kafka/wire"
	"baton/testbed/kit/testcluster"
	"baton/testbed/simbroker"
)

const resignTime = waits.ResignationMS * time.Millisecond

// withBusyController runs a test in which broker 4 is the controller, and ends an event of this length before each resignation.
func withBusyController(t *testing.T, event time.Duration, f func(*cluster)) {
	inCluster(t, noSetup, false, func(c *cluster) {
		o := c.brokerOptions(4, 4*time.Second)
		o.Election = func(e simbroker.Elected) {
			if !e.Active {
				time.Sleep(event)
			}
		}
		c.brokers[4] = testcluster.StartBroker(c.t, o)
		c.awaitRole("the broker's claim", func() bool { return c.get("/controller") != "" })
		f(c)
	})
}

func (c *cluster) batonOwnsController() bool {
	return strings.Contains(c.get("/controller"), `"baton"`)
}

func (c *cluster) awaitRole(what string, f func() bool) {
	c.t.Helper()
	if !c.within(time.Minute, f) {
		c.t.Fatalf("waiting for %s; /controller is %s", what, c.get("/controller"))
	}
}

// wantFenceAfter checks how long after its write of /controller a Baton raises the epoch, and which brokers it then calls interrupted.
func (c *cluster) wantFenceAfter(p *process, want time.Duration, interrupted ...int32) {
	c.t.Helper()
	c.awaitRole("the claim", func() bool {
		ready, _ := p.Ready()
		role, _ := p.Role()
		return ready && role == admin.RoleActive
	})
	_, claimed, err := c.zk.Get("/controller")
	c.must(err)
	_, raised, err := c.zk.Get("/controller_epoch")
	c.must(err)
	if got := time.Duration(raised.Mtime-claimed.Ctime) * time.Millisecond; (got - want).Abs() > 100*time.Millisecond {
		c.t.Errorf("fenced after %v, want %v", got, want)
	}
	if st, _ := p.Status(c.t.Context()); !slices.Equal(st.Interrupted, interrupted) {
		c.t.Errorf("interrupted: %v, want %v", st.Interrupted, interrupted)
	}
}

func TestResignationIsAwaited(t *testing.T) {
	withBusyController(t, 2*time.Second, func(c *cluster) {
		c.put("/brokers/topics/new", `{"version":1,"partitions":{"0":[1,2]}}`)
		p := c.start()
		c.awaitRole("the new /controller", c.batonOwnsController)
		time.Sleep(time.Second)
		if ready, _ := p.Ready(); ready || c.active() || c.get("/brokers/topics/new/partitions/0/state") != "" {
			t.Error("Baton acts before its fence holds")
		}
		c.wantFenceAfter(p, 2*time.Second)
	})
}

func TestABatonThatStopsDuringAResignationFencesNoBroker(t *testing.T) {
	withBusyController(t, 4*time.Second, func(c *cluster) {
		p := c.start()
		c.awaitRole("the new /controller", c.batonOwnsController)
		time.Sleep(time.Second)
		p.stop()
		time.Sleep(time.Second)
		if got := c.get("/controller_epoch"); got != "1" {
			t.Errorf("the controller epoch is %s while the broker still works", got)
		}
	})
}

func TestResignationHasALimit(t *testing.T) {
	withBusyController(t, 2*resignTime, func(c *cluster) {
		p := c.start()
		c.wantFenceAfter(p, resignTime, 4)
		c.must(c.brokers[4].Crash(simbroker.CrashOptions{}))
		c.awaitRole("the end of the registration", func() bool { return c.get("/brokers/ids/4") == "" })
		c.startBroker(4, true, nil)
		time.Sleep(time.Second)
		c.wantFenceAfter(p, resignTime) // the restart has cured it
	})
}

func TestResignationIsNotAwaitedAfterAnOutage(t *testing.T) {
	withBusyController(t, time.Second, func(c *cluster) {
		c.topic("t", 1, 5, 6)
		c.startBroker(5, false, nil)
		c.wantFenceAfter(c.start(), 0, 4)
	})
}

func TestResignationIsNotAwaitedAfterBatonHasLostTheRole(t *testing.T) {
	withBusyController(t, time.Second, func(c *cluster) {
		p := c.start()
		c.wantFenceAfter(p, time.Second)
		c.net.Cut(p.host, zooKeeper)
		c.awaitRole("the broker's claim", func() bool { return c.get("/controller_epoch") == "3" })
		c.net.Heal(p.host, zooKeeper)
		c.wantFenceAfter(p, 0, 4)
		time.Sleep(2 * time.Second)
		c.put("/baton/hold", `{"who":"ann"}`)
		c.awaitRole("the hand-back", func() bool { return c.get("/controller_epoch") == "5" })
		c.must(p.Takeover(c.t.Context(), admin.Request{}, func(string) {}))
		c.wantFenceAfter(p, time.Second, 4) // a resignation in time cures nothing
	})
}

func TestResignationOutlastsTheBaton(t *testing.T) {
	withBusyController(t, 4*time.Second, func(c *cluster) {
		first := c.start()
		c.awaitRole("the new /controller", c.batonOwnsController)
		second := c.start("node.id=2000002")
		time.Sleep(time.Second)
		c.endProcess(first, second)
		c.net.End(first.host, brokerHost(4))
		c.wantFenceAfter(second, 0, 4)
	})
}

func TestResignationIsNotAwaitedFromACrashedBroker(t *testing.T) {
	withBusyController(t, 0, func(c *cluster) {
		p := c.start("controller.mode=standby")
		time.Sleep(2 * time.Second)
		c.must(c.brokers[4].Crash(simbroker.CrashOptions{}))
		c.must(p.Takeover(c.t.Context(), admin.Request{}, func(string) {}))
		c.wantFenceAfter(p, 0, 4)
	})
}

// A paused broker keeps CreateTopics open. The role stays until the client has its answer.
func TestResignationOfBatonLetsACreationEnd(t *testing.T) {
	quiet := func(string) {}
	for name, end := range map[string]func(c *cluster, active, standby *process){
		"handover":              func(c *cluster, p, _ *process) { p.Handover(c.t.Context(), admin.AnyMember, admin.Request{}, quiet) },
		"handover by a standby": func(c *cluster, _, p *process) { p.Handover(c.t.Context(), admin.AnyMember, admin.Request{}, quiet) },
		"hand-back":             func(c *cluster, p, _ *process) { p.Handback(c.t.Context(), admin.Request{}, quiet) },
		"stop":                  func(_ *cluster, p, _ *process) { p.stop() },
	} {
		t.Run(name, func(t *testing.T) {
			withBusyController(t, 0, func(c *cluster) {
				active := c.start()
				c.awaitRole("the claim", c.active)
				standby := c.start("node.id=2000002")
				time.Sleep(5 * time.Second)
				nc, err := c.net.Host(client).Dial(c.t.Context(), active.host+":9092")
				c.must(err)
				defer nc.Close()
				c.must(c.brokers[3].Pause())
				time.AfterFunc(100*time.Millisecond, func() { end(c, active, standby) })
				time.AfterFunc(300*time.Millisecond, func() {
					if c.get("/controller_epoch") != "2" {
						c.t.Error("the role has moved during the call")
					}
					c.brokers[3].Resume()
				})
				resp, err := wire.NewConn(nc).Ask(c.t.Context(), &kmsg.CreateTopicsRequest{Version: 5, TimeoutMillis: 30_000,
					Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "new", NumPartitions: 4, ReplicationFactor: 3}}})
				c.must(err)
				if code := resp.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode; code != 0 {
					c.t.Errorf("error code %d", code)
				}
				c.awaitRole("the next controller", func() bool { return c.get("/controller_epoch") == "3" })
			})
		})
	}
}
