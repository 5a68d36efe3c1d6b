package sim

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/prometheus/client_golang/prometheus"

	"baton/config"
	"baton/controller/api"
	"baton/node"
	"baton/partition"
	"baton/testbed/kit/batontest"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

// cluster has ZooKeeper, three brokers and Batons. It injects no faults by itself.
type cluster struct {
	t          *testing.T
	net        *simbroker.Memory
	server     *simzk.Server
	zk         *zk.Conn
	brokers    map[int32]*simbroker.Broker
	nodes      int // number of Batons ever started
	notes      func(epoch int32, n api.Note)
	noDNS      atomic.Bool              // Batons cannot resolve any name
	file       string                   // more lines for the configuration file of each Baton
	equip      func(*simbroker.Options) // changes each broker that starts; may be nil
	journaled  bool                     // Batons keep a journal
	journalDir string                   // of the next Batons, unless journaled gives each its own
}

// inCluster runs a test in fake time. elections: the brokers take part in controller elections, like real ones.
func inCluster(t *testing.T, before func(*cluster), elections bool, f func(*cluster)) {
	t.Helper()
	inFakeTime(t, func(t *testing.T) {
		c := &cluster{t: t, net: simbroker.NewMemory(), brokers: map[int32]*simbroker.Broker{}}
		c.server = testcluster.ServeInFakeTime(t, c.net, zooKeeper)
		c.zk = testcluster.ConnectInFakeTime(t, c.net, zooKeeper, client)
		before(c)
		for id := int32(1); id <= 3; id++ {
			c.startBroker(id, elections, nil)
		}
		f(c)
	})
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) brokerOptions(id int32, session time.Duration) simbroker.Options {
	return testcluster.OnHost(c.net, brokerHost(int(id)), testcluster.Options(id, zooKeeper+":2181", session))
}

func (c *cluster) startBroker(id int32, elections bool, configs map[string]string) {
	o := c.brokerOptions(id, 4*time.Second)
	if o.Configs = configs; c.equip != nil {
		c.equip(&o)
	}
	if elections {
		o.Election = func(simbroker.Elected) {}
	}
	if old := c.brokers[id]; old != nil {
		o.Disk = old.Disk()
	}
	c.brokers[id] = testcluster.StartBroker(c.t, o)
}

// put writes a znode and creates its parents.
func (c *cluster) put(path, data string) { testcluster.Put(c.t, c.zk, path, data) }

// get reads a znode. It returns "" if the znode does not exist.
func (c *cluster) get(path string) string {
	data, _, _ := c.zk.Get(path)
	return string(data)
}

// topic creates a topic with one partition and its state.
func (c *cluster) topic(name string, epoch int, replicas ...int32) {
	list := strings.ReplaceAll(fmt.Sprint(replicas), " ", ",")
	c.put("/brokers/topics/"+name, fmt.Sprintf(`{"version":3,"topic_id":"%sAbCdEfGhIjKlMnOpQrStU","partitions":{"0":%s},"adding_replicas":{},"removing_replicas":{}}`, name, list))
	c.put("/brokers/topics/"+name+"/partitions/0/state", fmt.Sprintf(`{"controller_epoch":%d,"leader":%d,"version":1,"leader_epoch":12,"isr":%s}`, epoch, replicas[0], list))
}

// process is a started Baton.
type process struct {
	*node.Node
	host     string
	stop     func() error // returns the result of Run
	settings []string     // Reload reads them again
	metrics  *prometheus.Registry
}

// start starts a Baton on a separate host.
func (c *cluster) start(settings ...string) *process {
	c.t.Helper()
	c.nodes++
	p := &process{host: fmt.Sprintf("10.0.1.%d", c.nodes), settings: settings}
	text := fmt.Sprintf("node.id=%d\nzookeeper.connect=%s:2181\nlisteners=PLAINTEXT://%s:9092\ncontroller.mode=active\nzookeeper.session.timeout.ms=18000\n"+
		"instance.name=baton\nadmin.listener=\nadmin.socket=\njournal.dir=\n", firstBaton, zooKeeper, p.host)
	load := func() (*config.Config, error) {
		if c.file != "" { // only a real file can name other files
			path := filepath.Join(c.t.TempDir(), "baton.properties")
			c.must(os.WriteFile(path, []byte(text+c.file), 0o600))
			cfg, _, err := config.Load(path, p.settings, nil)
			return cfg, err
		}
		cfg, _, err := config.Parse(strings.NewReader(text), "test", p.settings)
		return cfg, err
	}
	cfg, err := load()
	c.must(err)
	o := batontest.Options{Options: node.Options{Network: resolving{c.net.Host(p.host), c}, Notes: c.notes, Load: load}}
	if o.JournalDir = c.journalDir; c.journaled {
		o.JournalDir = c.t.TempDir()
	}
	b := batontest.Start(c.t, cfg, o)
	p.Node, p.metrics, p.stop = b.Node, b.Registry, b.Stop
	return p
}

// kill disconnects a Baton, as if its host had lost power. Its ZooKeeper session remains until it expires.
func (c *cluster) kill(p *process) {
	c.net.Cut(p.host, zooKeeper)
	for i := 1; i <= c.nodes+1; i++ {
		c.net.Cut(p.host, fmt.Sprintf("10.0.1.%d", i))
	}
	for id := range c.brokers {
		c.net.Cut(p.host, brokerHost(int(id)))
	}
}

// endProcess ends a Baton whose host keeps running, so the other Baton, ZooKeeper and brokers 1 to 3 see its connections closed.
func (c *cluster) endProcess(p, other *process) {
	for _, host := range []string{zooKeeper, other.host, brokerHost(1), brokerHost(2), brokerHost(3)} {
		c.net.End(p.host, host)
	}
}

// within waits until f returns true, and reports whether it did.
func (c *cluster) within(d time.Duration, f func() bool) bool {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if f() {
			return true
		}
	}
	return false
}

// active reports whether all running brokers have Baton as the controller in their metadata.
func (c *cluster) active() bool {
	for _, b := range c.brokers {
		if k, ok := b.Knowledge(); ok && k.Controller != firstBaton {
			return false
		}
	}
	return true
}

// hasLeader reports whether a broker leads the topic's partition.
func (c *cluster) hasLeader(topic string) func() bool {
	return func() bool {
		for _, b := range c.brokers {
			if k, _ := b.Knowledge(); k.Replicas[partition.ID{Topic: topic}].Role == "leads" {
				return true
			}
		}
		return false
	}
}

// epochs returns the controller epochs that occur within a time.
func (c *cluster) epochs(d time.Duration) map[string]bool {
	seen := map[string]bool{}
	c.within(d, func() bool { seen[c.get("/controller_epoch")] = true; return false })
	return seen
}

func noSetup(*cluster) {}

func TestTwoProcessesWithOneID(t *testing.T) {
	for name, settings := range map[string][]string{"same instance.name": nil, "another instance.name": {"instance.name=two"}, "a standby": {"controller.mode=standby"}} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, noSetup, false, func(c *cluster) {
				first := c.start()
				if !c.within(10*time.Second, c.active) {
					t.Fatal("the first Baton is not active")
				}
				second := c.start(settings...)
				if seen := c.epochs(time.Minute); len(seen) != 1 {
					t.Errorf("controller epochs %v", seen)
				}
				if ready, why := second.Ready(); ready || !strings.Contains(why, "id 2000001 is in use") {
					t.Errorf("the second Baton is ready: %v, %q", ready, why)
				}
				if ready, why := first.Ready(); !ready {
					t.Errorf("the first Baton is not ready: %s", why)
				}
			})
		})
	}
}

// A killed Baton that restarts becomes active without waiting until its old session has expired.
func TestAKilledBatonBecomesActiveAgain(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		first := c.start()
		if !c.within(10*time.Second, c.active) {
			t.Fatal("the Baton is not active")
		}
		before := c.get("/controller_epoch")
		c.kill(first)
		start := time.Now()
		c.start()
		if !c.within(30*time.Second, func() bool { return c.get("/controller_epoch") != before && c.active() }) {
			t.Fatal("the restarted Baton is not active")
		}
		if took := time.Since(start); took >= time.Second { // fake time, so it does not depend on the machine
			t.Errorf("the restarted Baton is active after %v", took)
		}
	})
}

// KAFKA-13153: a Baton starts with a copy of a broker's configuration, and so with its id.
func TestABatonWithTheIDOfABroker(t *testing.T) {
	for name, stopped := range map[string]bool{"a live broker": false, "a stopped broker": true} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster) {
				c.topic("t", 1, 1, 2)
				c.topic("alone", 1, 1)
				c.put("/baton/ids/1", `{"name":"baton","version":"65c4023"}`) // left from an earlier start
			}, false, func(c *cluster) {
				before := c.get("/brokers/topics/t") + c.get("/brokers/topics/alone")
				if stopped {
					c.must(c.brokers[1].Crash(simbroker.CrashOptions{}))
					if !c.within(time.Minute, func() bool { return c.get("/brokers/ids/1") == "" }) {
						t.Fatal("the session of broker 1 does not expire")
					}
				}
				wrong := c.start("node.id=1")
				time.Sleep(10 * time.Second)
				if err := wrong.stop(); err == nil || !strings.Contains(err.Error(), "node.id=1 is the id of a broker") {
					t.Errorf("Run returned %v", err)
				}
				c.start()
				if !c.within(10*time.Second, c.active) {
					t.Error("a Baton with an unused id is not active")
				}
				time.Sleep(10 * time.Second)
				if after := c.get("/brokers/topics/t") + c.get("/brokers/topics/alone"); after != before {
					t.Errorf("assignments have changed:\n%s\n%s", before, after)
				}
			})
		})
	}
}

// KAFKA-20488: a rolled-back migration to KRaft leaves states with a higher controller epoch, and /migration.
func TestAfterARolledBackMigration(t *testing.T) {
	for name, elections := range map[string]bool{"no active controller": false, "a broker is the controller": true} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster) {
				c.put("/controller_epoch", "5")
				c.put("/migration", `{"version":0,"kraft_metadata_offset":1234,"kraft_controller_id":3000,"kraft_metadata_epoch":7,"kraft_controller_epoch":9}`)
				c.topic("t", 500, 1, 2, 3)
			}, elections, func(c *cluster) {
				c.start()
				if !c.within(5*time.Second, func() bool { return c.active() && c.hasLeader("t")() }) {
					t.Fatal("t has no leader")
				}
				if seen := c.epochs(time.Minute); len(seen) != 1 || !seen["501"] {
					t.Errorf("controller epochs %v", seen)
				}
			})
		})
	}
}

// /controller_epoch was deleted, so only the brokers know which epochs were used.
func TestADeletedControllerEpoch(t *testing.T) {
	inCluster(t, func(c *cluster) { c.put("/controller_epoch", "4000") }, false, func(c *cluster) {
		first := c.start()
		if !c.within(10*time.Second, c.active) {
			t.Fatal("the Baton is not active")
		}
		c.must(first.stop())
		c.must(c.zk.Delete("/controller_epoch", -1))
		c.topic("t", 1, 1, 2, 3)
		c.start()
		if !c.within(10*time.Second, c.hasLeader("t")) {
			t.Errorf("t has no leader after 10 s, with controller epoch %s", c.get("/controller_epoch"))
		}
		if seen := c.epochs(time.Minute); len(seen) != 1 {
			t.Errorf("controller epochs %v", seen)
		}
	})
}

// No claim can exceed the controller epoch of this state. So a broker's controller stays active, if there is one.
func TestAStateOfTheHighestEpoch(t *testing.T) {
	for name, elections := range map[string]bool{"no active controller": false, "a broker is the controller": true} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster) { c.topic("t", 2147483647, 1, 2, 3); c.topic("u", 1, 2, 3) }, elections, func(c *cluster) {
				if elections && !c.within(10*time.Second, func() bool { return c.get("/controller") != "" }) {
					t.Fatal("no broker is the controller")
				}
				before := c.get("/controller")
				p := c.start()
				if !elections {
					if !c.within(10*time.Second, c.hasLeader("u")) || c.hasLeader("t")() {
						t.Error("expected a leader of u, and none of t")
					}
					return
				}
				time.Sleep(time.Minute)
				if after := c.get("/controller"); after != before {
					t.Errorf("/controller has changed from %s to %s", before, after)
				}
				st, err := p.Status(context.Background())
				c.must(err)
				if !strings.Contains(st.Instance.Why, "controller epoch 2147483647") {
					t.Errorf("the status has %q", st.Instance.Why)
				}
			})
		})
	}
}

// Baton resigns when a broker starts in migration mode, and claims again when no broker is in this mode any more.
func TestABrokerInMigrationMode(t *testing.T) {
	inCluster(t, noSetup, true, func(c *cluster) {
		c.start()
		if !c.within(10*time.Second, c.active) {
			t.Fatal("the Baton is not active")
		}
		restart := func(flag string) {
			_, err := c.brokers[2].Stop(context.Background())
			c.must(err)
			c.startBroker(2, true, map[string]string{"zookeeper.metadata.migration.enable": flag})
		}
		ours := func() bool { return strings.Contains(c.get("/controller"), `"baton"`) }
		restart("true")
		if !c.within(30*time.Second, func() bool { return c.get("/controller") != "" && !ours() }) {
			t.Fatal("no broker has become the controller")
		}
		if c.within(time.Minute, ours) {
			t.Error("a Baton has claimed /controller during the migration")
		}
		restart("false")
		if !c.within(time.Minute, ours) {
			t.Error("no Baton has claimed /controller after the migration was rolled back")
		}
	})
}

// startWithStandby starts an active Baton, and a standby that watches it.
func (c *cluster) startWithStandby(settings ...string) (active, standby *process) {
	c.t.Helper()
	active = c.start(settings...)
	// After a restart, the brokers still name this Baton before it has claimed the role, and the standby could claim first.
	hasClaimed := func() bool {
		st, err := active.Status(c.t.Context())
		return err == nil && st.Instance.Role == "active"
	}
	if !c.within(10*time.Second, func() bool { return hasClaimed() && c.active() }) {
		c.t.Fatal("the first Baton is not active")
	}
	standby = c.start(append([]string{"node.id=2000002", "controller.mode=standby"}, settings...)...)
	if !c.within(10*time.Second, func() bool { ready, _ := standby.Ready(); return ready }) {
		c.t.Fatal("the second Baton is not ready")
	}
	time.Sleep(time.Second) // it connects to the first one
	return active, standby
}

// A firewall rejects connections between two Batons, and both are alive. The standby learns that through ZooKeeper. If it could not, the role would
// move once, but not back.
func TestBatonsThatRefuseEachOther(t *testing.T) {
	tier.Need(t, tier.CI)
	inCluster(t, noSetup, false, func(c *cluster) {
		first, second := c.startWithStandby()
		c.net.Cut(first.host, second.host)
		if seen := c.epochs(10 * time.Minute); len(seen) != 1 {
			t.Errorf("controller epochs %v", seen)
		}
	})
}

func TestASlowAnswerBehindAFirewallKeepsTheRole(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		c.net.Cut("10.0.1.1", "10.0.1.2")
		first, _ := c.startWithStandby()
		epoch := c.get("/controller_epoch")
		for range 20 {
			c.net.Freeze(first.host, zooKeeper)
			time.Sleep(1500 * time.Millisecond)
			c.net.Heal(first.host, zooKeeper)
			time.Sleep(800 * time.Millisecond)
		}
		if now := c.get("/controller_epoch"); now != epoch {
			t.Errorf("the controller epoch has changed from %s to %s", epoch, now)
		}
	})
}

// The process of the active Baton ends. Its host says so at once, long before its session expires.
func TestAStandbyReplacesABatonThatHasEnded(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		first, second := c.startWithStandby()
		epoch := c.get("/controller_epoch")
		c.endProcess(first, second)
		if !c.within(time.Second, func() bool { return c.get("/controller_epoch") != epoch }) {
			t.Error("the role did not move within a second")
		}
	})
}

// A host loses a Baton and a broker. Nobody is left to confirm that the broker refuses connections, but the remaining Baton had one itself.
func TestAHostLosesABatonAndABroker(t *testing.T) {
	for _, active := range []bool{true, false} {
		t.Run(map[bool]string{true: "the active Baton", false: "the standby"}[active], func(t *testing.T) {
			inCluster(t, noSetup, false, func(c *cluster) {
				c.startBroker(4, false, nil)
				c.topic("t", 1, 4, 1, 2)
				first, second := c.startWithStandby()
				if !c.within(20*time.Second, c.hasLeader("t")) {
					t.Fatal("the partition has no leader")
				}
				lost, remains := second, first
				if active {
					lost, remains = first, second
				}
				c.endProcess(lost, remains)
				c.must(c.brokers[4].Crash(simbroker.CrashOptions{}))
				if !c.within(time.Second, func() bool { return strings.Contains(c.get("/brokers/topics/t/partitions/0/state"), `"leader":1`) }) {
					t.Errorf("no other replica leads: %s", c.get("/brokers/topics/t/partitions/0/state"))
				}
			})
		})
	}
}

// A firewall rejects new connections to a broker that is alive. The new active Baton needs one, but the broker still answers on the one that it had
// opened as a standby.
func TestABrokerThatRefusesOnlyNewConnections(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		c.topic("t", 1, 1, 2, 3)
		first, second := c.startWithStandby("broker.loss.witnesses=1")
		if !c.within(20*time.Second, c.hasLeader("t")) {
			t.Fatal("the partition has no leader")
		}
		epoch, state := c.get("/controller_epoch"), c.get("/brokers/topics/t/partitions/0/state")
		c.net.Refuse(second.host, brokerHost(1))
		c.endProcess(first, second)
		if c.within(time.Minute, func() bool { return c.get("/brokers/topics/t/partitions/0/state") != state }) {
			t.Errorf("the leader has been replaced: %s, then %s", state, c.get("/brokers/topics/t/partitions/0/state"))
		}
		if c.get("/controller_epoch") == epoch {
			t.Error("the standby has not become active")
		}
	})
}

// A standby that reaches only ZooKeeper is refused by the active Baton, too. It does not replace it: it could not send the brokers anything.
func TestAStandbyThatIsCutOffDoesNotClaim(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		first, second := c.startWithStandby()
		for id := range c.brokers {
			c.net.Cut(second.host, brokerHost(int(id)))
		}
		c.net.Cut(second.host, first.host)
		if seen := c.epochs(time.Minute); len(seen) != 1 {
			t.Errorf("controller epochs %v", seen)
		}
	})
}

// The status says until when a broker that was killed cannot register again.
func TestStatusOfAKilledBroker(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		c.startBroker(4, false, map[string]string{"zookeeper.session.timeout.ms": "4000"})
		p := c.start("broker.loss.witnesses=3") // so that the broker is not suspected
		if !c.within(10*time.Second, c.active) {
			t.Fatal("the Baton is not active")
		}
		time.Sleep(5 * time.Second) // it reads the brokers' settings
		killed := time.Now()
		c.must(c.brokers[4].Crash(simbroker.CrashOptions{}))
		var until time.Time
		if !c.within(time.Second, func() bool {
			st, err := p.Status(context.Background())
			c.must(err)
			for _, b := range st.Brokers {
				if b.ID == 4 && !b.RefusesSince.IsZero() {
					until = b.SessionExpiresBy
					if b.RefusesSince.Sub(killed) > time.Second || !strings.Contains(b.NotSuspected, "no other Baton is running") {
						t.Errorf("%+v", b)
					}
				}
			}
			return !until.IsZero()
		}) {
			t.Fatal("the status does not say until when the broker cannot register")
		}
		if !c.within(time.Until(until), func() bool { return c.get("/brokers/ids/4") == "" }) {
			t.Errorf("the session has not expired %v after the broker was killed", time.Since(killed))
		}
	})
}
