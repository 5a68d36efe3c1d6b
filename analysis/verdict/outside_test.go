package verdict

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/analysis/whatif"
)

func noKDC(expire time.Duration) func(*Facts) {
	return func(f *Facts) {
		f.Tickets = &Tickets{Since: f.Now, Expire: f.Now.Add(expire), NoKDC: true, Why: "no KDC answers", Failure: "kdc"}
		f.Alarms = []Alarm{{Text: "cannot renew the tickets: the KDCs are silent", Failure: "kdc"}}
	}
}

// failing makes new connections to some brokers fail. If silent is set, the open ones do not work either.
func failing(x Failure, silent bool, ids ...int32) func(*Facts) {
	return func(f *Facts) {
		for _, id := range ids {
			b := f.Brokers[id]
			if b.New, b.New.Since, b.New.Why = x, f.Now.Add(-time.Minute), "the error"; silent {
				b.Silent = b.New.Since
			}
			f.Brokers[id] = b
		}
	}
}

func both(changes ...func(*Facts)) func(*Facts) {
	return func(f *Facts) {
		for _, change := range changes {
			change(f)
		}
	}
}

// watching has broker 4 as the controller since an hour.
func watching(f *Facts) {
	f.Control.Active, f.Control.Batons, f.Cluster.Controller.Watching = "broker 4", []Baton{{ID: 1, Name: "a", Watches: true}}, true
}

// Each row is the verdict for some facts, and whether broker 1 may be stopped then.
func TestCausesOutsideOfKafka(t *testing.T) {
	offline := func(f *Facts) { stop(f.Cluster, 2, 3) }
	noSession := func(f *Facts) {
		f.Cluster, f.Control.NoSession, f.Control.Starting, f.Control.Active, f.Control.Batons = nil, "no session", true, "", nil
	}
	unnoticed := func(since time.Duration) func(*Facts) {
		return func(f *Facts) {
			f.Cluster.Brokers = slices.Delete(f.Cluster.Brokers, 1, 2)
			f.Cluster.Away = []snapshot.Away{{ID: 2, Since: f.Now.Add(-since)}}
			for _, p := range f.Cluster.AllPartitions() {
				p.Offline = []int32{2}
			}
		}
	}
	for name, c := range map[string]struct {
		change       func(*Facts)
		want, detail string // the start of headline, summary and advice; a text anywhere in the causes
		kinds        string
		stop         string // a part of the first reason against it; empty: it can be stopped
	}{
		"no KDC": {noKDC(time.Hour), "New connections may fail: The KDC does not answer. Tickets expire at 09:08:09 UTC. Start the KDC",
			"do not restart brokers or Batons", "kdc-offline", "The KDC does not answer"},
		"the tickets have expired": {both(noKDC(-time.Second), failing(Failure{}, false, 1, 2, 3, 4)),
			"Leader elections may fail: The KDC does not answer. Tickets have expired.", "expired at 08:08:08", "kdc-offline", "The KDC"},
		"brokers cannot start without it": {both(noKDC(time.Hour), offline), "Clients get errors: The KDC does not answer.",
			"do not start or restart a broker before the KDC answers again", "kdc-offline brokers-offline", "The KDC"},
		"nor can one that hangs": {both(noKDC(time.Hour), failing(Failure{}, true, 4)), "New connections may fail: The KDC",
			"do not start or restart a broker before", "kdc-offline broker-silent", "The KDC"},
		"a Baton starts without it": {both(noSession, func(f *Facts) { f.Tickets = &Tickets{NoKDC: true, Why: "no KDC answers"} }),
			"Unknown: The KDC does not answer. Start the KDC", "has no ZooKeeper session", "kdc-offline", ""},
		"the KDC refuses": {func(f *Facts) {
			f.Tickets = &Tickets{Expire: f.Now.Add(time.Hour), Why: "wrong key", Fix: "copy the keytab"}
		},
			"New connections may fail: Baton gets no Kerberos tickets. Tickets expire at 09:08:09 UTC. Copy the keytab.", "Wrong key",
			"kerberos-login", "no Kerberos tickets"},
		"no DNS": {both(noKDC(time.Hour), failing(Failure{NoName: true}, false, 1, 2, 3, 4)),
			"New connections may fail: DNS does not resolve the names of the brokers. Repair DNS.", "with: the error", "dns", "DNS"},
		"all brokers refuse logins": {failing(Failure{Refused: true}, false, 1, 2, 3, 4),
			"New connections may fail: All brokers refuse new logins of Baton.", "password",
			"new-connections login-refused login-refused login-refused login-refused", "All brokers refuse"},
		"no new connection to ZooKeeper": {func(f *Facts) { f.Control.ZooKeeper = []ZooKeeperServer{{Address: "zk1", Offline: true}} },
			"New connections may fail: Baton cannot open a new connection to ZooKeeper.", "zk1", "new-connections", "ZooKeeper"},
		"a refused login is no hang": {failing(Failure{Refused: true}, true, 2), "New connections may fail: Broker 2 refuses Baton's login.",
			"do not restart the broker", "login-refused", "broker 2, which refuses Baton's login"},
		"this broker refuses new logins": {failing(Failure{Refused: true}, false, 1), "New connections may fail: Broker 1 refuses",
			"open connection to it works", "login-refused", "could not reach broker 1 after its restart"},
		"a broker with the same partitions hangs": {failing(Failure{}, true, 3), "Unknown: Broker 3 does not answer Baton.",
			"restart broker 3", "broker-silent", "also have a replica on broker 3, which does not answer Baton"},
		"another one hangs": {failing(Failure{}, true, 4), "Needs attention: Broker 4 does not answer", "", "broker-silent", ""},
		"a ZooKeeper server does not serve": {func(f *Facts) { f.Control.ZooKeeper[2] = ZooKeeperServer{Address: "zk3", NotServing: true} },
			"Needs attention: 1 of 3 ZooKeeper servers runs, but serves no requests. Read the log of ZooKeeper on zk3.",
			"The next failure of one stops it", "zookeeper-server", ""},
		"the name of a ZooKeeper server is unknown": {
			func(f *Facts) { f.Control.ZooKeeper[2] = ZooKeeperServer{Address: "zk3", Offline: true, NoName: true} },
			"Needs attention: 1 of 3 ZooKeeper servers has an unknown name. Correct zookeeper.connect or DNS", "", "zookeeper-server", ""},
		"an invalid registration": {func(f *Facts) { f.BadZnodes = []BadZnode{{"/brokers/ids/7", "no JSON"}} },
			"Needs attention: 1 znode", "",
			"invalid-znodes", "a broker that starts ends"},
		"the controller does nothing": {both(watching, unnoticed(time.Minute)),
			"Clients get errors: Broker 4 is the controller, but makes no decisions. Give the role to Baton.",
			"broker 2 is offline, but still the leader of ledger-0", "controller-idle brokers-offline", "makes no decisions"},
		"it still has time": {both(watching, unnoticed(20*time.Second)), "Clients get errors: Broker 2 is offline", "",
			"brokers-offline", "would"},
		"a Baton starts": {both(noSession, func(f *Facts) { f.Started = f.Now }), "Unknown: Baton 1 (a) has not read the cluster yet.", "",
			"unknown-state", ""},
		"a standby has no session": {noSession, "Unknown: Baton 1 (a) has no ZooKeeper session.", "may be working", "zookeeper-offline", ""},
		"Baton can no longer look": {both(noSession,
			func(f *Facts) { f.Before = &Report{Severity: Critical, Impact: ClientErrors, Summary: "Bad."} }),
			"Clients get errors: Baton 1 (a) has no ZooKeeper session.", "the verdict was: Bad.", "zookeeper-offline", ""},
		"a doubt": {func(f *Facts) { f.Cluster.Unread = "no answer" }, "Unknown: The state of the cluster may be incomplete", "no answer",
			"unknown-state", "cannot read"},
		"a Baton was killed": {func(f *Facts) { f.Control.Batons[1].CannotLead, f.Control.Batons[1].Unreachable = "refused", true },
			"Needs attention: Baton 2 (b) accepts no connections. Start Baton on host-b.", "", "baton-unreachable", ""},
		"a failed directory while Baton watches": {both(watching, func(f *Facts) {
			f.Brokers[3] = BrokerFacts{FailedDir: true}
			f.Cluster.Topics[1].Name, f.Cluster.Topics[1].Partitions[0].ISR = "__transaction_state", []int32{1, 2}
			slices.Reverse(f.Cluster.Topics)
		}), "Unknown: A log directory of broker 3 has failed. Transactions and groups may hang. Stop broker 3 now", "", "log-directory", "would"},
		"a drained broker": {func(f *Facts) { f.Cluster.Drained = []int32{4} }, "All is well: No problems. Broker 4 is drained.", "", "", ""},
	} {
		f := shop()
		c.change(f)
		r, kinds := Judge(f, 0), []string{}
		for _, cause := range r.Causes {
			kinds = append(kinds, cause.Kind)
		}
		got := r.Headline + ": " + r.Summary + " " + r.Advice
		if !strings.HasPrefix(got, c.want) || !strings.Contains(fmt.Sprint(r.Causes), c.detail) || strings.Join(kinds, " ") != c.kinds {
			t.Errorf("%s:\n%s\n%+v", name, got, r.Causes)
		}
		if f.Cluster == nil {
			continue
		}
		Annotate(f)
		v, err := whatif.CanStopTogether(f.Cluster, []int32{1}, whatif.Accept{OfflineBrokers: []int32{2, 3}})
		if err != nil || v.OK != (c.stop == "") || !v.OK && !strings.Contains(v.Reasons[0].Text, c.stop) {
			t.Errorf("%s: can-stop says %+v, %v", name, v, err)
		}
		if b := Brokers(f.Cluster); b[slices.IndexFunc(b, func(b Broker) bool { return b.ID == 1 })].CanStop && c.stop != "" {
			t.Errorf("%s: the list of brokers has %+v", name, b)
		}
		if o := whatif.RestartOrder(f.Cluster, 0); len(f.Cluster.Obstacles) > 0 && len(o.Obstacles) == 0 {
			t.Errorf("%s: restart-order says %+v", name, o)
		}
	}
}

// No other broker can be stopped before the one with a failed log directory has its replicas again.
func TestAFailedDirectoryIsRepairedFirst(t *testing.T) {
	d := shop().Cluster
	p := &d.Topics[1].Partitions[1]
	p.Leader, p.ISR, p.FailedDirs, p.Offline = 3, []int32{3, 1}, []int32{2}, []int32{2}
	if o := whatif.RestartOrder(d, 0); !slices.Equal(o.Steps[0].Brokers, []int32{2}) || len(o.Steps) != 4 {
		t.Errorf("%+v", o)
	}
	v, err := whatif.CanStop(d, 1)
	if err != nil || !strings.Contains(fmt.Sprint(v.Reasons[len(v.Reasons)-1].First), "broker 2, and restart") {
		t.Errorf("%+v, %v", v, err)
	}
	if v, err = whatif.CanStop(d, 2); err != nil || !v.OK {
		t.Errorf("%+v, %v", v, err)
	}
}
