package sim

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"baton/admin"
	"baton/analysis/compare"
	"baton/analysis/verdict"
	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/localkdc"
	"baton/testbed/kit/securetest"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

// roleSteps are the causes in the Batons and the controller role.
var roleSteps = []firstStep{
	{kind: "unknown-state", run: func(c advised) {
		c.net.Delay(1, 20*time.Millisecond)
		p := c.start()
		c.says(p, "Look again in ten seconds")
		time.Sleep(10 * time.Second)
		c.awaitCause(p, false, 0)
	}},
	{kind: "no-controller", run: func(c advised) {
		p := c.start("controller.mode=observe")
		time.Sleep(5 * time.Second)
		c.says(p, "baton takeover")
		c.refusesStop(p, 3, "There is no active controller")
		c.takeover(p)
		c.ends(p)
	}},
	// Simulated brokers do no work as the controller.
	{kind: "controller-idle", elections: true, run: func(c advised) {
		c.put(stateOfT, c.get(stateOfT)) // after the brokers have registered
		p := c.watcher()
		c.crash(1)
		c.says(p, "baton takeover")
		if r, err := p.Compare(c.t.Context(), compare.Query{}); err != nil || r.Missing != 1 || r.Different != 1 || len(r.Longest) != 1 {
			c.t.Errorf("%+v, %v", r, err)
		}
		c.takeover(p)
		if c.ends(p); !c.within(5*time.Second, c.hasLeader("t")) {
			c.t.Error("the partition has no leader")
		}
	}},
	{kind: "controller-idle", elections: true, run: func(c advised) {
		p := c.watcher()
		c.put("/brokers/topics/unplaced", `{"version":1,"partitions":{"0":[9]}}`) // no controller could elect a leader
		time.Sleep(30 * time.Second)
		c.put("/brokers/topics/u", `{"version":1,"partitions":{"0":[9,2]}}`)
		time.Sleep(20 * time.Second)
		c.awaitCause(p, false, 0)
		c.says(p, "baton takeover")
		c.takeover(p)
		c.ends(p)
		if !c.within(5*time.Second, c.hasLeader("u")) {
			c.t.Error("the new partition has no leader")
		}
	}},
	{kind: "replaced-by-broker", elections: true, run: func(c advised) {
		p := c.watcher()
		c.takeover(p)
		for range 2 { // the second time, Baton waits before it takes the role back
			time.Sleep(5 * time.Second)
			c.must(p.stop())
			time.Sleep(time.Second)
			p = c.start("controller.mode=observe")
		}
		c.says(p, "baton takeover")
		c.takeover(p)
		c.awaitCause(p, false, time.Second)
	}},
	{kind: "no-standby", run: func(c advised) {
		p := c.start()
		c.says(p, "Start a second Baton")
		c.start("node.id=2000002")
		c.well(p)
	}},
	{kind: "baton-unreachable", run: func(c advised) {
		p, standby := c.settled()
		c.kill(standby)
		c.says(p, "Start Baton on")
		time.Sleep(20 * time.Second)
		c.start("node.id=2000002")
		c.well(p)
	}},
	{kind: "cannot-lead", run: func(c advised) {
		p, standby := c.settled()
		c.each(func(b string) { c.net.Freeze(standby.host, b) })
		c.says(p, "Check the network")
		c.each(func(b string) { c.net.Heal(standby.host, b) })
		c.well(p)
	}},
	// Some hosts cannot connect to their own published address, although all others can. That is only a warning, also without a standby.
	{kind: "connection-test", run: func(c advised) {
		p, standby := c.settled()
		c.net.Freeze(p.host, p.host)
		c.must(standby.stop())
		if _, all := c.awaitCause(p, true, time.Minute); all.Severity != verdict.Warning || c.moves(time.Minute) != 0 {
			c.t.Errorf("%+v", all)
		}
		c.net.Heal(p.host, p.host) // its first step is to check the firewall
		c.ends(p)
	}},
	{kind: "alarm", run: func(c advised) {
		first, second := c.settled()
		c.net.Cut(first.host, brokerHost(3))
		time.Sleep(20 * time.Second) // the role moves
		c.net.Heal(first.host, brokerHost(3))
		c.endsAt(second, c.says(second, "this warning lasts for an hour"))
	}},
	{kind: "listener", run: func(c advised) {
		for id := range c.brokers {
			c.rebuild(id, func(o *simbroker.Options) {
				o.Listeners = append(o.Listeners, simbroker.Listener{Name: "APPS", Addr: brokerHost(int(id)) + ":9093"})
			})
		}
		p := c.start()
		c.says(p, "Correct what Baton lacks")
		c.stores(fmt.Sprint("/baton/members/", firstBaton), `"limited":[{"name":"APPS"`, true) // for commands with only an address
		c.must(p.stop())
		p = c.start("listeners=PLAINTEXT://10.0.1.2:9092,APPS://10.0.1.2:9093",
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,APPS:PLAINTEXT")
		if time.Sleep(10 * time.Second); !strings.HasPrefix(p.verdict(), "no-standby") {
			c.t.Error(p.verdict())
		}
	}},
	{kind: "certificate", run: func(c advised) {
		ca, err := securetest.NewCA("ca")
		c.must(err)
		dir := c.t.TempDir()
		write := func(days int) securetest.Files {
			pair, err := ca.Issue(securetest.Options{Hosts: []string{"10.0.1.1"}, NotAfter: time.Now().AddDate(0, 0, days)})
			c.must(err)
			files, err := pair.Write(dir, "baton", securetest.PEM, "")
			c.must(err)
			return files
		}
		settings := []string{"listeners=PLAINTEXT://10.0.1.1:9092,SSL://10.0.1.1:9093"}
		for key, value := range write(3).Settings() {
			settings = append(settings, key+"="+value)
		}
		p := c.start(settings...)
		c.awaitRole("a verdict that knows of the claim", func() bool { return strings.Contains(p.verdict(), "no-standby") })
		c.says(p, "Baton uses the new one within a minute")
		write(365)
		c.ends(p)
	}},
}

// outsideSteps are the causes outside of Kafka.
var outsideSteps = []firstStep{
	{kind: "dns", run: func(c advised) {
		p, _ := c.settled()
		c.noDNS.Store(true)
		c.says(p, "Repair DNS")
		time.Sleep(time.Minute)
		c.says(p, "do not restart brokers or Batons")
		c.refusesStop(p, 3, "DNS does not resolve")
		c.noDNS.Store(false)
		c.well(p)
	}},
	{kind: "new-connections", run: func(c advised) {
		p, standby := c.settled()
		c.each(func(b string) { c.net.Refuse(p.host, b); c.net.Refuse(standby.host, b) })
		c.says(p, "Check the firewall")
		c.refusesStop(p, 3, "cannot open a new connection")
		c.each(func(b string) { c.net.Heal(p.host, b); c.net.Heal(standby.host, b) })
		c.well(p)
	}},
	{kind: "zookeeper-offline", run: func(c advised) {
		p := c.start()
		time.Sleep(5 * time.Second)
		c.net.Cut(p.host, zooKeeper)
		c.says(p, "Start ZooKeeper on "+zooKeeper)
		c.net.Heal(p.host, zooKeeper)
		c.ends(p)
	}},
	{kind: "zookeeper-server", run: func(c advised) {
		const follower = "Zookeeper version: 3.8.4\nMode: follower\n"
		c.standInForZooKeeper("10.0.0.101").Store(new(follower))
		third := c.standInForZooKeeper("10.0.0.102")
		third.Store(new("This ZooKeeper instance is not currently serving requests\n"))
		p, _ := c.startWithStandby("zookeeper.connect=" + zooKeeper + ":2181,10.0.0.101:2181,10.0.0.102:2181")
		c.says(p, "Read the log of ZooKeeper on 10.0.0.102:2181")
		third.Store(new(follower))
		c.well(p)
	}},
}

// standInForZooKeeper starts a server that only answers srvr, with the text that is stored in the result.
func (c advised) standInForZooKeeper(host string) *atomic.Pointer[string] {
	l, err := c.net.Host(host).Listen(":2181")
	c.must(err)
	c.t.Cleanup(func() { _ = l.Close() })
	answer := new(atomic.Pointer[string])
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			word := make([]byte, 4)
			if _, _ = io.ReadFull(conn, word); string(word) == "srvr" {
				_, _ = io.WriteString(conn, *answer.Load())
			}
			_ = conn.Close()
		}
	}()
	return answer
}

// A KDC is a real process, so this test runs in real time. Only a listener of the Baton has Kerberos.
func TestFirstStepsWithAKDC(t *testing.T) {
	tier.Need(t, tier.CI, tier.RealClock)
	kdc := kdctest.Start(t, localkdc.Options{Lifetime: 30 * time.Second})
	t.Parallel()
	base := &cluster{t: t, net: simbroker.NewMemory(), brokers: map[int32]*simbroker.Broker{}}
	srv, err := simzk.New(simzk.Options{})
	base.must(err)
	l, err := base.net.Host(zooKeeper).Listen(":2181")
	base.must(err)
	go func() { _ = srv.Serve(l) }()
	t.Cleanup(func() { _ = srv.Close() })
	base.startBroker(1, false, nil)
	host := localkdc.LoopbackHost()
	principal := "kafka/" + host
	keytab := kdc.Keytab(principal)
	base.file = "listener.name.sasl_plaintext.gssapi.sasl.jaas.config=" + localkdc.LoginModule(principal, keytab) + "\n"
	p := base.start("listeners=PLAINTEXT://10.0.1.1:9092,SASL_PLAINTEXT://10.0.1.1:9093",
		"advertised.listeners=PLAINTEXT://10.0.1.1:9092,SASL_PLAINTEXT://"+host+":9093", "sasl.kerberos.service.name=kafka",
		"java.security.krb5.conf="+kdc.Conf)
	if !base.within(time.Minute, func() bool { return base.active() && strings.Contains(kdc.Log(), "TGS_REQ") }) {
		t.Fatal("Baton has no ticket, or is not active: ", p.verdict(), kdc.Log())
	}

	c := advised{base, "kdc-offline"}
	kdc.Stop()
	cause := c.says(p, "do not restart brokers or Batons")
	c.refusesStop(p, 1, "The KDC does not answer")
	time.Sleep(time.Until(cause.Until))
	if _, all := c.find(p); all.Severity != verdict.Critical || all.Causes[0].Kind != c.kind || strings.Contains(p.verdict(), "alarm") {
		t.Errorf("when the tickets have expired: %+v", all.Causes)
	}
	c.must(kdc.Start())
	c.ends(p)

	c.kind = "kerberos-login"
	current := keytab + ".new"
	kdc.Do("ktadd -k " + current + " " + principal) // this creates new keys
	c.says(p, "opy the current keytab")
	c.must(os.Rename(current, keytab))
	c.ends(p)
}

func TestADrainedBrokerIsShown(t *testing.T) {
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, false, func(c *cluster) {
		p, _ := advised{cluster: c}.settled()
		c.must(p.Drain(c.t.Context(), admin.Drain{Brokers: []int32{1}, PerSecond: 10}, operator))
		time.Sleep(time.Minute)
		r := p.Problems(c.t.Context(), 0, "")
		if r.Summary != "No problems. Broker 1 is drained." || !strings.Contains(strings.Join(r.Work, ""), "baton undrain 1") {
			t.Errorf("%+v", r)
		}
		p.Publish(&r)
		families, err := p.metrics.Gather()
		c.must(err)
		for _, f := range families {
			if f.GetName() == "baton_broker_drained_seconds" && int(f.GetMetric()[0].GetGauge().GetValue()) == 60 {
				return
			}
		}
		t.Error("the metric is missing, or is not 60")
	})
}
