package admin_test

import (
	"context"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/prometheus/client_golang/prometheus"

	"baton/admin"
	"baton/admin/check"
	"baton/config"
	"baton/controller/journal/entry"
	"baton/node"
	"baton/testbed/kit/batontest"
	"baton/testbed/kit/bubble"
	"baton/testbed/kit/testcluster"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

// These tests run real Batons in fake time, on hosts that cannot reach each other's admin.listener.

const zooKeeperHost = "10.0.0.1"

var ann = admin.Request{Who: "ann@desk", Why: "new disk"}

type cluster struct {
	*testing.T
	net    *simbroker.Memory
	server *simzk.Server
	zk     *zk.Conn
	batons []*baton
	drains atomic.Int32 // that a Baton has begun
	// duringDrain runs once, after a Baton has carried out a drain and before it answers.
	duringDrain atomic.Pointer[func()]
}

type baton struct {
	*node.Node
	c       *cluster
	id      int32
	host    string
	server  *admin.Server
	client  *admin.Client
	metrics *prometheus.Registry
}

func (b *baton) Drain(ctx context.Context, d admin.Drain, req admin.Request) error {
	err := b.Node.Drain(ctx, d, req)
	if !admin.IsNotBegun(err) {
		b.c.drains.Add(1)
		if f := b.c.duringDrain.Swap(nil); f != nil {
			(*f)()
		}
	}
	return err
}

// inCluster starts three brokers with the topic orders, and three Batons. The first is active, unless the brokers take part in elections.
func inCluster(t *testing.T, brokersElect bool, f func(c *cluster, first, second, third *baton)) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		c := &cluster{T: t, net: simbroker.NewMemory()}
		c.server = testcluster.ServeInFakeTime(t, c.net, zooKeeperHost)
		c.zk = testcluster.ConnectInFakeTime(t, c.net, zooKeeperHost, "10.0.0.2")
		c.put("/brokers/topics/orders", `{"version":2,"partitions":{"0":[1,2,3]}}`)
		c.put("/brokers/topics/orders/partitions/0/state", `{"controller_epoch":0,"leader":1,"version":1,"leader_epoch":1,"isr":[1,2,3]}`)
		for id := int32(1); id <= 3; id++ {
			o := testcluster.OnHost(c.net, fmt.Sprint("10.0.2.", id), testcluster.Options(id, zooKeeperHost+":2181", 6*time.Second))
			if brokersElect {
				o.Election = func(simbroker.Elected) {}
			}
			testcluster.StartBroker(t, o)
		}
		f(c, c.start(), c.start(), c.start())
	})
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// put writes a znode and creates its parents.
func (c *cluster) put(path, data string) { testcluster.Put(c.T, c.zk, path, data) }

func (c *cluster) start() *baton {
	n := len(c.batons) + 1
	b := &baton{c: c, id: int32(2_000_000 + n), host: fmt.Sprint("10.0.1.", n)}
	cfg := batontest.Config(c, fmt.Sprint("node.id=", b.id), fmt.Sprint("instance.name=n", n), "zookeeper.connect="+zooKeeperHost+":2181",
		"listeners=PLAINTEXT://"+b.host+":9092", "controller.mode=standby", "zookeeper.session.timeout.ms=18000",
		"admin.listener=", "admin.socket=", "controller.loss.witness=session") // so that a failover takes long enough to look at it
	host := c.net.Host(b.host)
	passes := func(context.Context, *config.Config) check.Report { return check.Report{} }
	process := batontest.New(c, cfg, batontest.Options{Options: node.Options{Network: host, Check: passes}, JournalDir: c.TempDir()})
	b.Node, b.metrics = process.Node, process.Registry
	l, err := host.Listen(":1")
	c.must(err)
	b.server = admin.NewServer(b, admin.Options{Gatherer: b.metrics})
	b.client = b.server.SocketOver(l, func(ctx context.Context) (net.Conn, error) { return host.Dial(ctx, b.host+":1") })
	process.Go(b.server.Run)
	process.Start()
	c.batons = append(c.batons, b)
	time.Sleep(3 * time.Second)
	return b
}

// kill cuts a Baton off from ZooKeeper. Its session remains until it expires.
func (b *baton) kill() { b.c.net.Cut(b.host, zooKeeperHost) }

func (b *baton) drain(ctx context.Context, broker int32) error {
	return b.client.Drain(ctx, admin.Drain{Brokers: []int32{broker}, PerSecond: 100}, ann)
}

func (b *baton) status() admin.Status {
	b.c.Helper()
	st, err := b.client.Status(b.c.Context())
	b.c.must(err)
	return st
}

// commands returns the commands in the Baton's own journal whose text begins with a word.
func (b *baton) commands(word string) []entry.Entry {
	time.Sleep(2 * time.Second) // the journal is written in the background
	a, err := b.History(b.c.Context(), entry.Filter{}, true)
	b.c.must(err)
	return slices.DeleteFunc(a.Entries, func(e entry.Entry) bool { return e.Kind != entry.Command || !strings.HasPrefix(e.Text, word) })
}

func (b *baton) has(metric string) bool {
	families, err := b.metrics.Gather()
	b.c.must(err)
	for _, f := range families {
		if f.GetName() == metric {
			return true
		}
	}
	return false
}

func (c *cluster) wantError(err error, kind admin.Kind, text string) {
	c.Helper()
	if err == nil || admin.KindOf(err) != kind || !strings.Contains(err.Error(), text) {
		c.Fatalf("got %v of kind %s, want kind %s and %q", err, admin.KindOf(err), kind, text)
	}
}

// settled checks how many drains were begun, after all that was delayed has arrived, and that no request is left in ZooKeeper.
func (c *cluster) settled(drains int32) {
	c.Helper()
	time.Sleep(40 * time.Second)
	left, _, err := c.zk.Children("/baton/requests")
	if c.drains.Load() != drains || len(left) > 0 || err != nil {
		c.Errorf("%d drains were begun, want %d; requests left: %q, %v", c.drains.Load(), drains, left, err)
	}
}

func TestCommandsOnAStandby(t *testing.T) {
	inCluster(t, true, func(c *cluster, active, standby, _ *baton) {
		ctx := c.Context()
		c.wantError(standby.client.Drain(ctx, admin.Drain{Brokers: []int32{1}}, ann), admin.KindUnreachable, "needs `baton takeover` first")
		c.must(active.client.Takeover(ctx, ann, nil))
		c.drains.Store(0)
		time.Sleep(5 * time.Second) // of fake time, which passes only after the states of the takeover are written

		d, err := standby.client.Snapshot(ctx)
		if c.must(err); d.Controller.ID != active.id || d.Controller.Watching {
			c.Errorf("the snapshot is from %+v", d.Controller)
		}
		p := d.Topic("orders").Partition(0)
		elected, err := standby.client.Elect(ctx, admin.Choice{Topic: "orders", Leader: 2, PartitionEpoch: p.PartitionEpoch}, ann)
		if c.must(err); elected.Leader != 2 {
			c.Errorf("elected: %+v", elected)
		}
		c.must(standby.drain(ctx, 3))
		c.wantError(standby.drain(ctx, 9), admin.KindUsage, "9")
		_, err = standby.client.ForgetPlan(ctx, 1)
		c.wantError(err, admin.KindRefused, "nothing was changed")

		done := active.commands("drain 3")
		if len(done) != 1 || !strings.HasPrefix(done[0].Who, "ann@desk via Baton 2000002 (n2) on ") || done[0].Why != ann.Why {
			c.Errorf("the journal of the active Baton has %+v", done)
		}
		if twice := standby.commands("drain"); len(twice) > 0 {
			c.Errorf("the journal of the standby has %+v", twice)
		}

		// Simulated brokers send no UpdateMetadata, for which a hand-back waits at its end.
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		var progress []string
		_, err = standby.client.Handback(ctx, ann, func(text string) { progress = append(progress, text) })
		st := standby.status()
		if !slices.Contains(progress, "/controller released") || st.Holder.Kind != admin.HolderBroker || !strings.Contains(st.Hold.Who, "via") {
			c.Errorf("hand-back: %v, after %q; %+v", err, progress, st)
		}
		c.settled(2)
	})
}

func TestCommandsDuringHandovers(t *testing.T) {
	inCluster(t, false, func(c *cluster, _, second, _ *baton) {
		c.net.Delay(1, 5*time.Millisecond)
		const rounds = 24
		for round := range rounds {
			var moving sync.WaitGroup
			moving.Go(func() {
				to := c.batons[(round+1)%3]
				if err := to.Handover(c.Context(), to.id, ann, func(string) {}); err != nil {
					c.Error(err)
				}
			})
			time.Sleep(time.Duration(round) * 5 * time.Millisecond)
			if round%2 == 0 { // as for a plan
				_, err := second.client.Snapshot(c.Context())
				c.must(err)
			}
			c.must(second.drain(c.Context(), int32(round%2+1)))
			moving.Wait()
			time.Sleep(time.Second)
		}
		c.settled(rounds)
	})
}

// The successor is slow, so the active Baton has consented and is still active when the command arrives.
func TestACommandWaitsForTheSuccessor(t *testing.T) {
	inCluster(t, false, func(c *cluster, first, second, third *baton) {
		c.net.Freeze(third.host, zooKeeperHost)
		go func() { _ = first.client.Handover(c.Context(), third.id, ann, nil) }()
		time.Sleep(time.Second)
		time.AfterFunc(2*time.Second, func() { c.net.Heal(third.host, zooKeeperHost) })
		c.must(second.drain(c.Context(), 1))
		if before, after := first.commands("drain"), third.commands("drain"); len(before) != 0 || len(after) != 1 {
			c.Errorf("the first Baton has recorded %+v, its successor %+v", before, after)
		}
		c.settled(1)
	})
}

func TestFailoverBeforeACommandBegins(t *testing.T) {
	inCluster(t, false, func(c *cluster, active, standby, _ *baton) {
		active.kill()
		c.must(standby.drain(c.Context(), 1))
		c.net.Heal(active.host, zooKeeperHost)
		c.settled(1)
	})
}

func TestFailoverAfterACommandHasBegun(t *testing.T) {
	inCluster(t, false, func(c *cluster, active, standby, _ *baton) {
		c.duringDrain.Store(new(active.kill))
		c.wantError(standby.drain(c.Context(), 1), admin.KindUnreachable, "the outcome is unknown")
		if e := standby.commands("drain"); len(e) != 1 || e[0].Who != ann.Who || !strings.Contains(e[0].Error, "unknown") {
			c.Errorf("the journal of the standby has %+v", e)
		}
		c.net.Heal(active.host, zooKeeperHost)
		c.settled(1)
	})
}

func TestALostConnectionRepeatsNoCommand(t *testing.T) {
	inCluster(t, false, func(c *cluster, active, standby, _ *baton) {
		c.duringDrain.Store(new(func() {
			for _, b := range []*baton{active, standby} {
				b.kill()
				time.AfterFunc(2*time.Second, func() { c.net.Heal(b.host, zooKeeperHost) })
			}
		}))
		c.must(standby.drain(c.Context(), 1))
		c.settled(1)
	})
}

func TestACallerThatGivesUp(t *testing.T) {
	inCluster(t, false, func(c *cluster, active, standby, _ *baton) {
		c.net.Freeze(active.host, zooKeeperHost)
		ctx, cancel := context.WithTimeout(c.Context(), 2*time.Second)
		defer cancel()
		time.AfterFunc(time.Second, standby.kill) // so it cannot withdraw the request
		c.wantError(standby.drain(ctx, 1), admin.KindUnreachable, "timed out")
		c.net.Heal(active.host, zooKeeperHost)
		time.Sleep(time.Second)
		c.net.Heal(standby.host, zooKeeperHost)
		c.settled(0)
	})
}

func TestHandoverNamesABatonThatIsTooOld(t *testing.T) {
	inCluster(t, false, func(c *cluster, active, _, _ *baton) {
		c.put("/baton/members/2000002", `{"name":"n2","version":"0.6.0","mode":"standby","host":"kafka2","answers":true}`)
		time.Sleep(10 * time.Millisecond)
		c.wantError(active.client.Handover(c.Context(), 2000002, ann, nil), admin.KindRefused, "Baton 2000002 is older than 1.0.0")
	})
}

// giveWork starts a reassignment to a broker that is offline, and makes a znode of Baton invalid.
func (c *cluster) giveWork() {
	c.put("/brokers/topics/slow", `{"version":2,"partitions":{"0":[1,4]},"adding_replicas":{"0":[4]},"removing_replicas":{}}`)
	c.put("/brokers/topics/slow/partitions/0/state", `{"controller_epoch":0,"leader":1,"version":1,"leader_epoch":1,"isr":[1]}`)
	c.put("/baton/hosts", `{"oops`)
	time.Sleep(5 * time.Second)
}

func TestStatusInEveryRole(t *testing.T) {
	inCluster(t, true, func(c *cluster, active, standby, _ *baton) {
		about := func(st admin.Status) []any {
			return []any{*st.Counts, st.InProgress, st.Operations, st.BadZnodes, len(st.Drained), len(st.OfflineBrokers)}
		}
		c.giveWork()
		watching := standby.status()
		c.must(active.client.Takeover(c.Context(), ann, nil))
		time.Sleep(5 * time.Second)
		want := active.status()
		if want.Source != admin.SourceActive || !slices.Contains(want.InProgress, "1 partition being reassigned") || len(want.BadZnodes) != 1 {
			c.Fatalf("the active Baton says %+v", want)
		}
		watching.Counts.Offline = 0 // no controller has told the leader of the topic that giveWork has written
		if watching.Source != admin.SourceZooKeeper || !reflect.DeepEqual(about(watching), about(want)) {
			c.Errorf("while a broker is the controller, from %s:\n%+v, want\n%+v", watching.Source, about(watching), about(want))
		}

		c.must(active.drain(c.Context(), 3))
		time.Sleep(time.Second)
		want, got := active.status(), standby.status()
		if got.Source != admin.SourceActive || got.Instance.ID != standby.id || !reflect.DeepEqual(about(got), about(want)) ||
			!reflect.DeepEqual(got.Brokers, want.Brokers) {
			c.Errorf("the standby says\n%+v, want\n%+v", got, want)
		}
		standby.Publish(nil)
		const count = "baton_reassigning_partitions"
		if !active.has(count) || standby.has(count) || !standby.has("baton_bad_znode_info") {
			c.Errorf("only the active Baton must have %s, and the standby must name the invalid znode", count)
		}

		c.net.Freeze(active.host, zooKeeperHost)
		if got = standby.status(); got.Source != admin.SourceZooKeeper || !reflect.DeepEqual(about(got), about(want)) {
			c.Errorf("while the active Baton hangs, from %s:\n%+v, want\n%+v", got.Source, about(got), about(want))
		}
		c.net.Heal(active.host, zooKeeperHost)
		standby.kill()
		time.Sleep(time.Second)
		if got = standby.status(); got.Source != admin.SourceUnknown || got.Counts != nil || got.SourceWhy == "" {
			c.Errorf("without ZooKeeper: %+v", got)
		}
	})
}
