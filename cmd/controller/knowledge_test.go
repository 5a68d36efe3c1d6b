package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin/facts/brokerview"
	"baton/testbed/kit/testcluster"
	"baton/testbed/simzk"
	"baton/zkstore"
)

// An answer says only what its source has shown, and fits the controller that the cluster has.

func (r result) without(t *testing.T, parts ...string) result {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(r.out, part) {
			t.Errorf("the answer has %q:\n%s", part, r.out)
		}
	}
	return r
}

func (r result) refusesInOneLine(t *testing.T, code int, why string) {
	t.Helper()
	if r.want(t, code, why); r.out != "" || strings.Count(r.errs, "\n") != 1 {
		t.Errorf("expected one line: %+v", r)
	}
}

// bothSources returns how to ask with and without ZooKeeper.
func bothSources(t *testing.T, c *scriptedCluster) []func(string) result {
	return []func(string) result{asking(t, "--zookeeper", c.zooKeeper), c.alone(t, 1)}
}

// heldBaton starts a Baton after a handback, and returns how to ask it once it has the sizes of all brokers.
func (c *scriptedCluster) heldBaton(t *testing.T) func(string) result {
	testcluster.Put(t, c.znodes, "/baton/hold", `{"version":1,"who":"test","why":"migration","when":"2026-01-01T00:00:00Z"}`)
	dir := shortTempDir(t)
	a, ended := &app{out: io.Discard, errs: t.Output(), environ: []string{"XDG_STATE_HOME=" + dir}}, make(chan int)
	withConnections(a)
	file := filepath.Join(dir, "baton.properties")
	if err := os.WriteFile(file, []byte("node.id=2000001\nlisteners=PLAINTEXT://127.0.0.1:0\nadmin.listener=\ncontroller.mode=standby\n"+
		"admin.socket="+dir+"/admin.sock\n"+
		"inter.broker.protocol.version=3.9\nlog.level=error\nload.interval.ms=1000\nzookeeper.connect="+c.zooKeeper), 0o600); err != nil {
		t.Fatal(err)
	}
	go func() { ended <- a.main(t.Context(), []string{"run", "--config", file}) }()
	t.Cleanup(func() { <-ended })
	ask := asking(t, "--socket", filepath.Join(dir, "admin.sock"))
	(&pageSite{T: t}).eventually("sizes", func() error {
		if r := ask("load -o json"); strings.Count(r.out, `"/data"`) < len(c.online) {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
	return ask
}

func TestBrokerInKRaftModeIsOnline(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.controller, s.kraft = kraftID, []int32{1}
	s.topics["single"] = []scriptedPartition{{1, []int32{1}, []int32{1}}}
	c := startScript(t, s)
	for _, ask := range append(bothSources(t, c), c.heldBaton(t)) {
		ask("status --exit-code").without(t, "broker 3000", "ALARM").want(t, 0, "All is well", "KRaft controller", "the brokers, because")
		ask("can-stop 1").want(t, 1, "single-0", "pair-0")
		ask("can-stop 3").want(t, 0, "can be stopped")
		ask("topics").without(t, "offline (").want(t, 0, "single")
		ask("partitions").want(t, 0, "offline: 0")
		ask("restart-order").without(t, "Start these").want(t, 0, "STEP")
		ask("balance -o kafka").refusesInOneLine(t, 3, "a migration to KRaft has begun")
	}
	for _, line := range []string{"whatif --fail 1", "explain pair-0", "explain --offline", "snapshot", "config init"} {
		asking(t, "--zookeeper", c.zooKeeper)(line).refusesInOneLine(t, 1, "KRaft mode")
	}
}

// A KRaft controller leaves a stopped broker in the lists of the brokers in ZooKeeper mode.
func TestStoppedBrokerDuringAMigration(t *testing.T) {
	t.Parallel()
	for _, kraft := range [][]int32{nil, {2}} {
		s := healthyScript()
		s.controller, s.kraft, s.lists = kraftID, kraft, map[int32][]int32{1: {1, 2, 3}, 2: {1, 2, 3}}
		if s.stop(3); kraft != nil {
			delete(s.lists, 2)
		}
		c := serveScript(t, s, "")
		c.ended.Store(3)
		ask := c.alone(t, 1)
		ask("status").want(t, 0, "Needs attention. Broker 3 is offline.", "the KRaft controllers")
		ask("can-stop 3").want(t, 0, "offline already")
	}
}

func TestAfterTheMigration(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.controller, s.kraft, s.leftover = kraftID, s.online, "deleted"
	ask := asking(t, "--bootstrap-server", serveScript(t, s, "").listeners[2].Addr().String())
	ask("status --exit-code").want(t, 0, "All is well", "a KRaft controller", "3 of 3 brokers alone")
	ask("replication-factor pair 3 -o kafka").want(t, 0, `"replicas":[1,2,3]`)
	ask("load").want(t, 0, "deleted-0")
	ask("whatif --fail 1").refusesInOneLine(t, 1, "KRaft mode")
}

func TestNoControllerCanElect(t *testing.T) {
	t.Parallel()
	t.Run("the KRaft controllers are stopped", func(t *testing.T) {
		s := healthyScript()
		s.controller = -1
		c := startScript(t, s)
		for _, ask := range append(bothSources(t, c), c.heldBaton(t)) {
			ask("status --exit-code").want(t, 6, "Unknown. It is unknown whether a controller works", "finish-rollback")
			ask("can-stop 3").want(t, 1, "whether a controller works")
		}
	})
	t.Run("partitions have a higher epoch", func(t *testing.T) {
		s := healthyScript()
		s.stateEpoch = 40
		c := startScript(t, s)
		for _, ask := range []func(string) result{asking(t, "--zookeeper", c.zooKeeper), c.heldBaton(t)} {
			ask("status --exit-code").want(t, 7, "cannot elect leaders", "2 partitions", "finish-rollback")
			ask("can-stop 3").want(t, 1, "cannot elect leaders")
			ask("explain pair-0").want(t, 1, "elects no leader for 1 partition")
			ask("whatif --fail 1").refusesInOneLine(t, 1, "finish-rollback")
			ask("balance -o kafka").refusesInOneLine(t, 3, "finish-rollback")
		}
	})
	t.Run("the znode names no broker", func(t *testing.T) {
		s := healthyScript()
		s.controller = noBroker
		for _, ask := range bothSources(t, startScript(t, s)) {
			ask("status").without(t, "All is well", "Needs attention").want(t, 0, "controller")
			ask("can-stop 3").want(t, 1, "controller")
		}
	})
	t.Run("a controller without replicas has ended", func(t *testing.T) {
		s := healthyScript()
		s.controller, s.minISR = 3, nil
		delete(s.topics, "orders")
		c := startScript(t, s)
		c.ended.Store(3)
		for _, ask := range bothSources(t, c) {
			ask("status").want(t, 0, "Unknown. ", "Broker 3 does not answer")
			ask("can-stop 1").want(t, 1, "controller")
		}
	})
}

func TestMissingKnowledgeLimitsTheHeadline(t *testing.T) {
	t.Parallel()
	for denied, want := range map[string]string{"settings": "how many replicas", "cluster": "whether disks are full"} {
		s := healthyScript()
		s.denied = []string{denied}
		s.stop(3)
		for _, ask := range bothSources(t, startScript(t, s)) {
			ask("status --exit-code").without(t, "accept writes").want(t, 6, "Unknown. ", want, "Broker 3 is offline", "2 of 3 brokers")
		}
	}
}

func TestBrokersAloneAgreeOnNoGuess(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*script){
		"their metadata lacks: pair":          func(s *script) { s.hidden = []string{"pair"} },
		"lacks DescribeConfigs on the topic":  func(s *script) { s.denied = []string{"orders"} },
		"brokers' min.insync.replicas":        func(s *script) { s.denied = []string{"settings"} },
		"ACLs can hide topics":                func(s *script) { s.denied = []string{"settings", "cluster"} },
		"list of broker 2 differs":            func(s *script) { s.lists = map[int32][]int32{2: {1, 2}} },
		"lacks broker 3, but the ISRs do not": func(s *script) { s.lists = map[int32][]int32{1: {1, 2}, 2: {1, 2}} },
	} {
		s := healthyScript()
		change(&s)
		ask := serveScript(t, s, "").alone(t, 1)
		ask("status").without(t, "All is well", "Needs attention").want(t, 0, want)
		ask("can-stop 3").want(t, 1, want)
		ask("load").without(t, s.hidden...) // their logs are no leftovers
	}
}

func TestBothSourcesAgree(t *testing.T) {
	t.Parallel()
	needsZooKeeper := regexp.MustCompile(`(?m)^(  note: .* registered less than|Show the cause).*\n`)
	common := func(r result) string { return needsZooKeeper.ReplaceAllString(r.out, "") }
	for _, stopped := range []int32{0, 2, 3} {
		s := healthyScript()
		s.lists = map[int32][]int32{stopped: {1, 2, 3}} // it is cut off, and still answers
		if s.stop(stopped); stopped == 3 {
			s.topics["single"] = []scriptedPartition{{-1, []int32{3}, []int32{3}}}
		}
		c := startScript(t, s)
		zooKeeper, brokers := asking(t, "--zookeeper", c.zooKeeper), c.alone(t, 2)
		for _, line := range []string{"topics", "partitions --all", "can-stop 1", "can-stop 2", "can-stop 3", "restart-order"} {
			if z, b := zooKeeper(line), brokers(line); z.code != b.code || common(z) != common(b) ||
				!strings.Contains(b.errs, "brokers alone") {
				t.Errorf("%s without broker %d:\n%+v\n%+v", line, stopped, z, b)
			}
		}
		brokers("whatif --fail 1").refusesInOneLine(t, 5, "this command needs ZooKeeper")
	}
}

func TestBrokersAloneShowReassignments(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.topics["pair"][0].replicas = []int32{1, 2, 3}
	s.moves = []kmsg.ListPartitionReassignmentsResponseTopic{{Topic: "pair",
		Partitions: []kmsg.ListPartitionReassignmentsResponseTopicPartition{{Replicas: []int32{1, 2, 3}, AddingReplicas: []int32{3}}}}}
	ask := serveScript(t, s, "").alone(t, 2)
	ask("can-stop 3").want(t, 1, "being reassigned")
	ask("balance -o kafka").want(t, 3, "a reassignment of pair-0 is running")
}

func TestMinimumOfOneBrokerOverridesTheDynamicDefault(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.minISR = map[string]string{"2": "2"}
	c := startScript(t, s)
	testcluster.Put(t, c.znodes, "/config/brokers/<default>", `{"version":1,"config":{"min.insync.replicas":"1"}}`)
	for _, ask := range bothSources(t, c) {
		ask("can-stop 1").want(t, 1, "under min.insync.replicas", "pair-0")
	}
}

// A broker's server.properties is an address, and lacks the dynamic settings.
func TestStaticSettingsDoNotHideTheBrokersAnswer(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.minISR, s.unclean = map[string]string{"2": "2"}, true
	s.topics["late"] = []scriptedPartition{{3, []int32{3, 2}, []int32{3}}}
	for _, ask := range bothSources(t, startScript(t, s)) {
		ask("can-stop 1 --set min.insync.replicas=1").want(t, 1, "under min.insync.replicas", "pair-0")
		if r := ask("can-stop 1 --set min.insync.replicas=3"); !strings.Contains(r.out, "pair-0") || strings.Contains(r.out, "orders-0") {
			t.Errorf("only the brokers decide: %s", r.out)
		}
		ask("can-stop 3 --accept-offline late --set unclean.leader.election.enable=false").want(t, 1, "lose records")
	}
}

func TestBrokerInKRaftModeIsOnlineWithoutTheZnode(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.controller, s.kraft = kraftID, s.online
	c := startScript(t, s)
	if err := c.znodes.Delete("/controller", -1); err != nil {
		t.Fatal(err)
	}
	asking(t, "--zookeeper", c.zooKeeper, "--bootstrap-server", c.listeners[1].Addr().String())("can-stop 1").want(t, 1, "pair-0")
}

func TestUnregisteredBrokerMayRunInKRaftMode(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.controller, s.kraft = kraftID, []int32{1}
	c := startScript(t, s)
	sources := []func(string) result{asking(t, "--zookeeper", c.zooKeeper), c.heldBaton(t)}
	if err := c.znodes.Delete("/controller", -1); err != nil {
		t.Fatal(err)
	}
	for _, ask := range sources {
		(&pageSite{T: t}).eventually("a refusal", func() error {
			r := ask("can-stop 1").without(t, "offline already")
			if r.code != 1 || !strings.Contains(r.out, "broker 1 may run in KRaft mode") {
				return fmt.Errorf("%+v", r)
			}
			return nil
		})
	}
}

func TestRunningBatonAssumesNoMinimumUnderKRaft(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.controller, s.denied, s.minISR = kraftID, []string{"settings"}, map[string]string{"1": "2"}
	startScript(t, s).heldBaton(t)("can-stop 2").want(t, 1, "min.insync.replicas is unknown")
}

func TestLeaderWithoutTheListenerIsNotOffline(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.controller, s.kraft, s.lists = kraftID, s.online, map[int32][]int32{1: {1, 2}, 2: {1, 2}}
	s.topics["orders"] = []scriptedPartition{{3, []int32{3}, []int32{3}}}
	serveScript(t, s, "").alone(t, 1)("can-stop 3").want(t, 1, "a listener that all brokers have")
}

func TestAdvisedUncleanElectionIsOnlyForItsPartition(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.stop(3)
	s.topics["too-late"] = []scriptedPartition{{-1, []int32{3, 1}, []int32{3}}}
	serveScript(t, s, "").alone(t, 1)("status").want(t, 0, "elect unclean --topic too-late --partition 0")
}

func TestNoPromiseOfBatonUnderKafkasController(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.stop(2)
	s.stop(3)
	s.topics["ledger"] = []scriptedPartition{{-1, []int32{2, 3}, []int32{2}}}
	s.topics["late"] = []scriptedPartition{{-1, []int32{2, 1}, []int32{2}}}
	sources := bothSources(t, startScript(t, s))
	for _, ask := range sources {
		ask("status").without(t, "limited time", "forget-broker", "--candidate").
			want(t, 0, "2 partitions have no leader", "compares no logs", "elect unclean", "If the process of an offline broker")
	}
	sources[0]("explain late-0").without(t, "forget-broker", "--candidate longest").want(t, 0, "elect unclean --topic late")
}

// Some releases send no ISR for a partition without a leader.
func TestOfflinePartitionWithoutAnISR(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.stop(3)
	s.topics["ledger"] = []scriptedPartition{{-1, []int32{3, 2}, nil}}
	ask := serveScript(t, s, "").alone(t, 1)
	ask("status").want(t, 0, "Broker 3 is offline, and ledger-0 has no leader")
	ask("partitions").want(t, 0, "ledger-0")
	ask("can-stop 2").want(t, 1, "ledger-0")
}

func TestLeaveNamesLeftoverLogs(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.leftover = "deleted"
	asking(t, "--zookeeper", startScript(t, s).zooKeeper)("check --leave").
		want(t, 3, "broker 2 has 1 log that no assignment names: /data/deleted-0", "partition.metadata")
}

// Each request for the settings of a topic occupies a request handler for as long as ZooKeeper is offline.
func TestBrokersWithoutZooKeeperAreNotBlocked(t *testing.T) {
	t.Parallel()
	c := serveScript(t, healthyScript(), "")
	r := brokerview.Reader{Dial: func(_ context.Context, addr string) (net.Conn, error) { return net.Dial("tcp", addr) }}
	v, err := r.Read(t.Context(), []string{c.listeners[1].Addr().String()}, "abc")
	if err != nil {
		t.Fatal(err)
	}
	read := func(wait time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), wait)
		defer cancel()
		_, err := v.ReadFacts(ctx, zkstore.FactsWanted{Topics: []string{"orders", "pair"}})
		return err
	}
	c.topicSettings.Lock()
	for range 5 {
		if err := read(100 * time.Millisecond); err == nil || !strings.Contains(err.Error(), "ZooKeeper is probably offline") {
			t.Errorf("without ZooKeeper: %v", err)
		}
	}
	if n := c.askedSettings.Load(); n > 1 {
		t.Errorf("%d request handlers are blocked", n)
	}
	c.topicSettings.Unlock()
	(&pageSite{T: t}).eventually("settings", func() error { return read(time.Minute) })
}

func TestActiveBatonIsNoBroker(t *testing.T) {
	t.Parallel()
	newAddressSite(t, false, func(s *addressSite) {
		ask := askingAlone(t, s.seed())
		s.eventually("Baton as the controller", func() error {
			if r := ask("status"); !strings.Contains(r.out, "Baton 2000001") {
				return fmt.Errorf("%+v", r)
			}
			return nil
		})
		ask("restart-order").without(t, "2000001").want(t, 0, "STEP", "of 3 brokers alone")
	})
}

func TestSilentInSyncReplicaIsNotOK(t *testing.T) {
	t.Parallel()
	c := startScript(t, healthyScript())
	c.ended.Store(3)
	for _, ask := range bothSources(t, c) {
		ask("topics orders").without(t, " ok").want(t, 0, "unknown (1)", "writes may fail")
		ask("partitions --all --topic orders").without(t, " ok").want(t, 0, "orders-0   unknown")
		ask("status").without(t, "answer Baton", "Baton's connection").want(t, 0, "Broker 3 does not answer.")
		ask("can-stop 1").without(t, "answer Baton").want(t, 1, "does not answer")
		ask("topics pair").want(t, 0, " ok\n")
	}
}

func TestZooKeeperOfRunningBrokersIsEmpty(t *testing.T) {
	t.Parallel()
	for _, chroot := range []string{"", "/kafka"} {
		c := serveScript(t, healthyScript(), testcluster.ZooKeeper(t, testcluster.AnyPort, simzk.Options{})+chroot)
		asking(t, "--bootstrap-server", c.listeners[1].Addr().String())("status").
			want(t, 1, "the brokers run", "probably lost its data", "Do not restart brokers", "restore FILE")
		asking(t, "--zookeeper", c.zooKeeper)("status").want(t, 1, "chroot", "If the address is right", "restore FILE")
	}
}

func TestRestoreUnderKafkasController(t *testing.T) {
	t.Parallel()
	c := startScript(t, healthyScript())
	for _, ask := range []func(string) result{asking(t, "--zookeeper", c.zooKeeper), c.heldBaton(t)} {
		await := func(text string) {
			(&pageSite{T: t}).eventually(text, func() error {
				if r := ask("status"); !strings.Contains(r.out, text) {
					return fmt.Errorf("%+v", r)
				}
				return nil
			})
		}
		testcluster.Put(t, c.znodes, "/baton/restored", `{"version":1,"when":"2026-01-01T00:00:00Z"}`)
		await("Unknown. ZooKeeper was restored")
		await("delete /baton/restored")
		if err := c.znodes.Delete("/baton/restored", -1); err != nil {
			t.Fatal(err)
		}
		await("All is well")
	}
}
