package verdict

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/partition"
)

// shop is a healthy cluster with four brokers, two Batons and three ZooKeeper servers.
func shop() *Facts {
	d := document(4)
	d.Topics = []snapshot.Topic{topic("ledger", 1, led(2, []int32{2, 3}, 2, 3)), topic("orders", 2, led(1, []int32{1, 2, 3}, 1, 2, 3), led(2, []int32{1, 2, 3}, 2, 3, 1))}
	f := &Facts{Now: d.Taken, Cluster: d, Brokers: map[int32]BrokerFacts{}, Control: &Control{Self: "a", SelfID: 1, Active: "a",
		Batons:    []Baton{{ID: 1, Name: "a", Host: "host-a", Active: true}, {ID: 2, Name: "b", Host: "host-b"}},
		ZooKeeper: []ZooKeeperServer{{Address: "zk1", Role: "leader"}, {Address: "zk2", Role: "follower"}, {Address: "zk3", Role: "follower"}}}}
	for _, b := range d.Brokers {
		f.Brokers[b.ID] = BrokerFacts{Host: fmt.Sprint("kafka", b.ID), Rack: fmt.Sprint("r", b.ID%3)}
	}
	return f
}

func TestVerdicts(t *testing.T) {
	const well = "All is well: No problems: all partitions have a leader, and all replicas are in sync."
	ledger := func(f *Facts) *snapshot.Partition { return &f.Cluster.Topics[0].Partitions[0] }
	noZooKeeper := func(f *Facts) {
		f.Control.NoSession, f.Control.ZooKeeper = "no connection", []ZooKeeperServer{{Address: "zk1"}, {Address: "zk2", Offline: true}, {Address: "zk3", Offline: true}}
	}
	stuck := func(r StuckReplica) func(*Facts) {
		return func(f *Facts) {
			ledger(f).ISR, f.Stuck = []int32{2}, map[partition.ID]StuckReplica{{Topic: "ledger"}: r}
		}
	}
	silent := func(since time.Duration, leads ...partition.ID) func(*Facts) {
		return func(f *Facts) {
			f.Brokers[2] = BrokerFacts{Host: "kafka2", Silent: f.Now.Add(-since), Pending: 3, Unconfirmed: leads}
		}
	}
	for _, c := range []struct {
		name   string
		change func(*Facts)
		want   string // the start of headline, summary and advice
		detail string // anywhere in the causes
	}{
		{"healthy", func(*Facts) {}, well, ""},
		{"another leader than the preferred one", func(f *Facts) { ledger(f).Leader = 3 }, well, ""},
		{"ZooKeeper is offline", noZooKeeper, "Leaders cannot be elected: ZooKeeper is offline. If a broker fails now, its partitions stop. Start ZooKeeper on 1 of these servers: zk2, zk3.", ""},
		{"brokers cannot start before ZooKeeper", func(f *Facts) { noZooKeeper(f); stop(f.Cluster, 2, 3) }, "Clients get errors: ZooKeeper is offline.", "Brokers 2 and 3 are offline"},
		{"only this Baton has no session", func(f *Facts) { f.Control.NoSession, f.Cluster = "wrong password", nil }, "Leaders cannot be elected: Baton 1 (a) has no ZooKeeper session", "Wrong password"},
		{"one server is offline", func(f *Facts) { f.Control.ZooKeeper[2] = ZooKeeperServer{Address: "zk3", Offline: true} }, "Needs attention: 1 of 3 ZooKeeper servers does not respond. Start ZooKeeper on zk3.", ""},
		{"no controller", func(f *Facts) { f.Control.Active, f.Control.Batons[0].Active = "", false }, "Leaders cannot be elected: There is no active controller.", ""},
		{"the cluster is not loaded", func(f *Facts) { f.Cluster, f.NoCluster = nil, "loading" }, "Unknown: The state of the cluster is unknown.", "Loading"},
		{"the active Baton does not answer", func(f *Facts) { f.Control.Unasked = "refused" }, "Unknown: The active controller, Baton 1 (a), cannot be asked. Run this command on host-a", ""},
		{"it cannot log in", func(f *Facts) { f.Control.Batons[0].CannotLead = "wrong password" }, "Leaders cannot be elected: Baton 1 (a) cannot work with the brokers.", "host-a"},
		{"the standby cannot", func(f *Facts) { f.Control.Batons[1].CannotLead = "wrong password" }, "Needs attention: Baton 2 (b) cannot work with the brokers.", "host-b"},
		{"a test fails", func(f *Facts) { f.ConnectionDoubts = []string{"no DNS"} },
			"Needs attention: A connection test of Baton 1 (a) fails.", "No DNS"},
		{"a follower is stuck", stuck(StuckReplica{Follower: 3}),
			"Needs attention: Broker 3 does not get in sync with its leader, broker 2. " +
				"Check the connection from broker 3 on kafka3 to broker 2 on kafka2.", "no client writes"},
		{"it fetches", stuck(StuckReplica{Follower: 3, Fetches: true}),
			"Needs attention: Broker 3 does not get in sync with its leader, broker 2. " +
				"Check the connection from broker 2 on kafka2 to the controller.", "does not report"},
		{"no standby", func(f *Facts) { f.Control.Batons[1].Offline = at }, "Needs attention: No other Baton can take over from Baton 1 (a). Start Baton on host-b.", ""},
		{"one Baton watches", func(f *Facts) { f.Control.Active, f.Control.Batons = "broker 1", []Baton{{Name: "a", Watches: true}} }, well, ""},
		{"a certificate", func(f *Facts) { f.Control.Batons[1].Expires = f.Now.Add(130 * time.Hour) }, "Needs attention: The certificate of Baton 2 (b) expires within 6 days. Replace the key store on host-b.", ""},
		{"a listener", func(f *Facts) {
			f.Control.Batons[1].Offline = at
			f.Listeners = []LimitedListener{{"APPS", "clients", "Baton has no such listener", false}, {"WEB", "clients", "accepted", true}}
		}, "Some clients cannot create topics: Clients of listener APPS cannot reach the controller.", "Baton has no such listener"},
		{"an ignored listener", func(f *Facts) { f.Listeners = []LimitedListener{{Name: "WEB", Ignored: true}} }, well, ""},
		{"a new certificate", func(f *Facts) { f.Control.Batons[1].Expires = f.Now.AddDate(0, 0, 15) }, well, ""},
		{"an invalid znode", func(f *Facts) { f.Invalid = []string{"/admin/broken: no JSON"} }, "Needs attention: 1 znode is invalid.", "/admin/broken"},
		{"an alarm", func(f *Facts) {
			f.Alarms = []Alarm{{When: f.Now.Add(-2 * time.Hour), Text: "old"}, {When: f.Now, Text: "new"}}
		}, "Needs attention: Alarm: new.", "new"},
		{"a loss", func(f *Facts) { f.Losses = []Loss{{Topic: "ledger", Records: 50, Exact: true}} }, "Records were lost: ledger-0 has lost 50 records.", "baton confirm-loss ledger-0"},
		{"two losses", func(f *Facts) { f.Losses = []Loss{{Topic: "ledger", Records: 50, Exact: true}, {Topic: "orders"}} },
			"Records were lost: ledger-0 has lost at least 50 records, and 1 other may have lost some.", "--all"},
		{"a request is on its way", silent(time.Second, partition.ID{Topic: "ledger"}), well, ""},
		{"a leader does not confirm", silent(4*time.Second, partition.ID{Topic: "ledger"}), "Clients get errors: Broker 2 does not answer Baton, and 1 partition has no confirmed leader. Check broker 2 on kafka2", ""},
		{"a follower does not", silent(11 * time.Second), "Unknown: Broker 2 does not answer Baton. Check", "3 partitions"},
		{"a broker is offline", func(f *Facts) { stop(f.Cluster, 2) }, "Needs attention: Broker 2 is offline. All partitions accept writes. Start broker 2 on kafka2.", ""},
		{"and another does not know it", func(f *Facts) { stop(f.Cluster, 1); silent(time.Second)(f) }, "Needs attention: Broker 1 is offline. Start", ""},
		{"it has only a topic that is being deleted", func(f *Facts) {
			f.Cluster.Topics = append(f.Cluster.Topics, topic("z", 1, led(4, []int32{4}, 4)))
			f.Cluster.Topics[2].Deleting, ledger(f).Leader = true, 3
			stop(f.Cluster, 4)
		}, "Needs attention: Broker 4 is offline. All partitions accept writes. Start broker 4 on kafka4.", ""},
		{"its session is still open", func(f *Facts) {
			f.Cluster.Brokers[2].Suspected, f.Brokers[3] = true, BrokerFacts{Host: "kafka3", Refuses: f.Now, SessionEnds: f.Now.Add(18 * time.Second)}
			ledger(f).ISR = []int32{2}
			for i := range f.Cluster.Topics[1].Partitions {
				f.Cluster.Topics[1].Partitions[i].ISR = []int32{1, 2}
			}
		}, "Needs attention: Broker 3 is offline. All partitions accept writes. Start broker 3 on kafka3 after 08:08:27 UTC, when its old ZooKeeper session has expired.", ""},
		{"and it is still in ISRs", func(f *Facts) { f.Brokers[3] = BrokerFacts{Refuses: f.Now} },
			"Clients get errors: Broker 3 is offline, and writes with acks=all wait. Start broker 3 when", "acks=all wait"},
		{"and it still leads", func(f *Facts) { f.Brokers[2] = BrokerFacts{Refuses: f.Now} }, "Clients get errors: Broker 2 is offline, and 2 partitions have no confirmed leader.", ""},
		{"and it cannot leave the ISRs", func(f *Facts) { noZooKeeper(f); f.Brokers[2] = BrokerFacts{Refuses: f.Now} },
			"Clients get errors: ZooKeeper is offline.", "only where all in-sync replicas run|fail or wait on at least 3 partitions"},
		{"a rack", func(f *Facts) { stop(f.Cluster, 1, 4) }, "Needs attention: Rack r1 is offline. All partitions accept writes. Start broker 1 on kafka1 first.", "power"},
		{"all brokers", func(f *Facts) { stop(f.Cluster, 1, 2, 3, 4) }, "Clients get errors: All 4 brokers are offline, and 3 partitions have no leader.", ""},
		{"elections wait", func(f *Facts) {
			for i := range f.Cluster.Topics[1].Partitions {
				p := &f.Cluster.Topics[1].Partitions[i]
				p.Leader, p.Rescue = -1, &snapshot.Rescue{Comparing: true, Until: f.Now.Add(time.Minute)}
			}
			stop(f.Cluster, 1)
		}, "Clients get errors: Broker 1 is offline, and 2 partitions have no leader. Start broker 1 on kafka1. Then 2 partitions", "until 08:09:09 UTC|baton elect unclean --offline --candidate longest"},
		{"a log directory", func(f *Facts) { p := ledger(f); p.ISR, p.FailedDirs, p.Offline = []int32{2}, []int32{3}, []int32{3} }, "Needs attention: A log directory of broker 3 has failed. Repair the disk of broker 3 on kafka3", ""},
		{"a lost disk", func(f *Facts) { p := ledger(f); p.Leader, p.LostRecords = -1, true }, "Clients get errors: ledger-0 has no leader. Bring back the old disks", "baton elect unclean ledger-0"},
		{"a long name", func(f *Facts) { f.Cluster.Topics[0].Name, ledger(f).ISR = strings.Repeat("l", 249), []int32{2} }, "Needs attention: 1 partition is under-replicated. Wait", ""},
		{"few replicas on an old broker", func(f *Facts) { f.Cluster.Static.StrictMinISR, f.Cluster.Topics[0].MinISR.Value = true, 3 }, "Clients get errors: ledger-0 rejects writes with acks=all. Add replicas", ""},
		{"and on a new one", func(f *Facts) {
			f.Cluster.Static.StrictMinISR, f.Cluster.Topics[0].MinISR.Value, f.Cluster.Brokers[1].LenientMinISR = true, 3, true
		}, well, ""},
	} {
		f := shop()
		c.change(f)
		r := Judge(f, 0)
		if got := r.Headline + ": " + r.Summary + " " + r.Advice; !strings.HasPrefix(got, c.want) || (r.Severity == OK) != (len(r.Causes) == 0) {
			t.Errorf("%s:\n%s\nwant\n%s", c.name, got, c.want)
		}
		for detail := range strings.SplitSeq(c.detail, "|") {
			if !strings.Contains(fmt.Sprint(r.Causes), detail) {
				t.Errorf("%s: no %q in %+v", c.name, detail, r.Causes)
			}
		}
	}
}

// Each partition that needs attention has one cause, and starting the brokers in the given order brings back the leaders that it promises.
func TestCausesAddUp(t *testing.T) {
	promised := 0
	for seed := range uint64(400) {
		d := random(rand.New(rand.NewPCG(seed, 2)))
		for i := range d.Brokers {
			d.Brokers[i].Suspected = false
		}
		for i := range d.Topics {
			d.Topics[i].Unclean.Value = false
		}
		r, list := List(d, 0), d.ListPartitions(snapshot.PartitionStates, 0).Counts
		w, err := whatif.Open(d, whatif.Options{})
		if err != nil {
			t.Fatal(err)
		}
		offline, rejecting, left := 0, 0, r.Counts.Offline
		for _, c := range r.Causes {
			offline, rejecting = offline+c.Effects.Offline, rejecting+c.Effects.RejectWrites
			for _, g := range c.Start {
				left, promised = left-g.Leaders, promised+g.Leaders
				if err := w.Return(g.Broker); err != nil || withoutLeader(d, w) != left {
					t.Fatalf("seed %d: after %+v, %d partitions are offline, want %d; %v", seed, g, withoutLeader(d, w), left, err)
				}
			}
		}
		if c := r.Counts; offline != c.Offline || rejecting != c.RejectWrites || list[snapshot.Offline] != c.Offline || list[snapshot.UnderMinISR] != c.UnderMinISR ||
			list[snapshot.NotPreferred] != c.NotPreferred || len(r.Summary) > maxSummary {
			t.Fatalf("seed %d: %+v, but the list has %v", seed, r, list)
		}
	}
	if promised < 100 {
		t.Errorf("the clusters were too simple: %d leaders were promised", promised)
	}
}

func withoutLeader(d *snapshot.Document, w *whatif.World) (n int) {
	for _, t := range d.Topics {
		for _, p := range t.Partitions {
			if !w.Led(partition.ID{Topic: t.Name, Number: p.Number}) {
				n++
			}
		}
	}
	return n
}

// Nine of 24 brokers are offline, and all lists are long.
func TestReportIsSmall(t *testing.T) {
	f, rnd := shop(), rand.New(rand.NewPCG(1, 1))
	f.Cluster = document(24)
	for i := range 1000 {
		name, all := fmt.Sprintf("%0249d", i), make([]snapshot.Partition, 100)
		for j := range all {
			p := rnd.Perm(24)
			r := []int32{int32(p[0]) + 1, int32(p[1]) + 1, int32(p[2]) + 1}
			all[j] = led(r[0], r, r...)
		}
		f.Cluster.Topics, f.Losses = append(f.Cluster.Topics, topic(name, 2, all...)), append(f.Losses, Loss{Topic: name})
		f.Invalid, f.Work, f.Alarms = append(f.Invalid, name), append(f.Work, name), append(f.Alarms, Alarm{Text: strings.Repeat(name, 99)})
	}
	for _, id := range []int32{1, 2, 3, 4, 5, 6, 8, 9, 7} {
		stop(f.Cluster, id)
	}
	r := Judge(f, 0)
	if text, _ := json.Marshal(r); len(text) > 20_000 || len(r.Causes) != 4 || !strings.HasPrefix(r.Summary, "9 of 24 brokers are offline") || !strings.HasPrefix(r.Advice, "Start broker 7 first.") {
		t.Errorf("%d bytes, %d causes: %s %s", len(text), len(r.Causes), r.Summary, r.Advice)
	}
}

func TestNoLossIsAdvisedWithoutTheLogsOfARestore(t *testing.T) {
	for _, restored := range []bool{false, true} {
		f := shop()
		f.Cluster.Topics[0].Partitions[0].ISR = []int32{2}
		stop(f.Cluster, 2)
		f.Cluster.Controller.Watching, f.Cluster.Controller.Kind = true, snapshot.BatonController
		f.Control.FromAddress, f.Control.Restored = true, restored
		r := Judge(f, 10)
		text := fmt.Sprint(r.Causes, r.Problems)
		if strings.Contains(text, "elect unclean") == restored || strings.HasPrefix(r.Advice, "Ask the active controller") != restored {
			t.Errorf("restored: %t: %s", restored, text)
		}
	}
}

func TestNoBrokerIsStartedWhileBatonReadsARestoredCluster(t *testing.T) {
	f := shop()
	for len(f.Cluster.Brokers) > 0 {
		stop(f.Cluster, f.Cluster.Brokers[0].ID)
	}
	f.Control.Active, f.Control.Starting, f.Control.Restored = "", true, true
	if r := Judge(f, 10); !strings.HasPrefix(r.Advice, "Look again") {
		t.Errorf("the advice is %q", r.Advice)
	}
}
