package sim

import (
	"fmt"
	"strings"
	"time"

	"baton/analysis/compare"
	"baton/analysis/explain"
	"baton/config"
	"baton/testbed/simbroker"
)

// brokerSteps are the causes in brokers and partitions. The topic t has one partition on the brokers 1 and 2.
var brokerSteps = []firstStep{
	{kind: "brokers-offline", run: func(c advised) {
		p, _ := c.settled()
		c.crash(2)
		c.says(p, "Start broker 2")
		c.run(2)
		c.ends(p)
	}},
	// The wait of an election has a reason, and ends at the announced time.
	{kind: "brokers-offline", run: func(c advised) {
		p, _ := c.settled()
		c.write()
		c.crash(1, 2)
		c.run(1)
		time.Sleep(5 * time.Second)
		cause := c.says(p, "Start broker 2")
		if !strings.Contains(fmt.Sprint(cause.Details), "log.comparison.min.wait.ms") {
			c.t.Errorf("no reason for the wait: %+v", cause)
		}
		if c.within(time.Until(cause.Until)-time.Second, c.hasLeader("t")) || !c.within(3*time.Second, c.hasLeader("t")) {
			c.t.Errorf("the wait should end at %v, and it is %v", cause.Until, time.Now())
		}
	}},
	{kind: "broker-forgotten", run: func(c advised) {
		p, _ := c.settled()
		c.crash(2)
		c.must(p.ForgetBroker(c.t.Context(), 2, nil, operator))
		c.says(p, "baton repair")
		c.put("/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,3]}]}`)
		c.ends(p)
	}},
	{kind: "log-directory", run: func(c advised) {
		c.rebuild(2, func(o *simbroker.Options) { o.Disk = simbroker.NewDisk(2) })
		p, _ := c.settled()
		c.must(c.brokers[2].FailDir(c.brokers[2].DirOf("t", 0)))
		c.says(p, "Repair the disk of broker 2")
		c.crash(2)
		c.brokers[2].Disk().Repair()
		c.run(2)
		c.well(p)
	}},
	{kind: "broker-silent", run: func(c advised) {
		p, standby := c.settled()
		c.net.Freeze(p.host, brokerHost(2))
		c.net.Freeze(standby.host, brokerHost(2))
		time.Sleep(5500 * time.Millisecond)
		c.refusesStop(p, 1, "broker 2, which does not answer Baton")
		c.says(p, "Baton's connection to it")
		c.net.Heal(p.host, brokerHost(2))
		c.ends(p)
	}},
	{kind: "login-refused", run: func(c advised) {
		login := func(password string) string {
			return "security.inter.broker.protocol=SASL_PLAINTEXT\nsasl.mechanism.inter.broker.protocol=PLAIN\nsasl.enabled.mechanisms=PLAIN\n" +
				"listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
				"username=broker password=secret user_broker=" + password + ";\n"
		}
		accept := func(id int32, password string) {
			file := "node.id=1\nzookeeper.connect=z\nlisteners=SASL_PLAINTEXT://h:1\n" + login(password)
			cfg, _, err := config.Parse(strings.NewReader(file), "test", nil)
			c.must(err)
			c.rebuild(id, func(o *simbroker.Options) {
				o.Listeners[0].Name, o.Security = "SASL_PLAINTEXT", []config.ListenerSecurity{cfg.ListenerSecurity("SASL_PLAINTEXT")}
			})
		}
		for id := range c.brokers {
			accept(id, "secret")
		}
		c.file = login("secret")
		p := c.start("listeners=SASL_PLAINTEXT://10.0.1.1:9092")
		time.Sleep(10 * time.Second)
		accept(3, "another")
		c.says(p, "correct the password")
		accept(3, "secret")
		time.Sleep(20 * time.Second)
		c.awaitCause(p, false, 0)
	}},
	{kind: "replicas-lost-records", run: func(c advised) {
		p, _ := c.settled()
		c.write()
		c.crash(2)
		old := c.brokers[1].Disk()
		c.rebuild(1, func(*simbroker.Options) {})
		c.says(p, "Start broker 2, and bring back the old disks")
		c.rebuild(1, func(o *simbroker.Options) { o.Disk = old })
		c.run(2)
		c.ends(p)
		// A log was short, and no in-sync replica has kept running. No comparison can end that report.
		advised{c.cluster, "records-lost"}.awaitCause(p, true, time.Minute)
		shown, err := p.Losses(c.t.Context())
		c.must(err)
		c.must(p.ConfirmLosses(c.t.Context(), shown, operator))
		c.well(p)
	}},
	{kind: "no-leader", run: func(c advised) {
		valid := c.get(stateOfT)
		c.put(stateOfT, "no JSON")
		p, _ := c.startWithStandby()
		c.says(p, "baton explain t-0")
		d, err := p.Snapshot(c.t.Context(), []string{"t"})
		c.must(err)
		if e, err := explain.Partition(d, "t", 0); err != nil || !strings.Contains(fmt.Sprint(e.Doubts), stateOfT+" is invalid") {
			c.t.Errorf("%+v, %v", e, err)
		}
		c.put(stateOfT, valid)
		c.ends(p)
	}},
	{kind: "few-replicas", run: func(c advised) {
		for id := range c.brokers {
			c.rebuild(id, func(o *simbroker.Options) { o.Release = "3.5.2" })
		}
		c.put("/config/topics/t", `{"version":1,"config":{"min.insync.replicas":"3"}}`)
		p, _ := c.startWithStandby("inter.broker.protocol.version=3.5")
		c.says(p, "reduce min.insync.replicas")
		c.put("/config/topics/t", `{"version":1,"config":{"min.insync.replicas":"2"}}`)
		c.ends(p)
	}},
	{kind: "replica-stuck", run: func(c advised) {
		p, _ := c.settled()
		c.keepWriting()
		c.restartFollower(2, func() { c.net.Refuse(brokerHost(2), brokerHost(1)) })
		c.says(p, "Check the connection from broker 2")
		c.net.Heal(brokerHost(2), brokerHost(1))
		c.well(p)
	}},
	{kind: "catching-up", run: func(c advised) {
		p, _ := c.settled()
		c.restartFollower(2, func() { c.net.Freeze(brokerHost(2), brokerHost(1)) })
		time.AfterFunc(5*time.Second, func() { c.net.Heal(brokerHost(2), brokerHost(1)) })
		c.says(p, "Wait until the replicas have caught up")
		c.well(p)
	}},
	{kind: "records-lost", run: func(c advised) {
		c.put("/config/topics/t", `{"version":1,"config":{"unclean.leader.election.enable":"true"}}`)
		p, _ := c.settled()
		c.crash(1)
		c.write()
		c.crash(2)
		c.run(1)
		c.says(p, "baton confirm-loss t-0")
		shown, err := p.Losses(c.t.Context())
		c.must(err)
		c.must(p.ConfirmLosses(c.t.Context(), shown, operator))
		c.ends(p)
	}},
	{kind: "invalid-znodes", run: func(c advised) {
		p, _ := c.settled()
		c.put("/admin/reassign_partitions", "no JSON")
		c.says(p, "Correct or delete it")
		c.must(c.zk.Delete("/admin/reassign_partitions", -1))
		c.ends(p)
	}},
	// Both replicas restart, and Kafka's controller elects the first one that returns.
	{kind: "risky-election", elections: true, run: func(c advised) {
		c.crash(1, 2) // so that broker 3 is the controller
		c.run(1, 2)
		epoch := c.get("/controller_epoch")
		decide := func(leader, leaderEpoch int, isr string) {
			c.put(stateOfT, fmt.Sprintf(`{"controller_epoch":%s,"leader":%d,"version":1,"leader_epoch":%d,"isr":[%s]}`,
				epoch, leader, leaderEpoch, isr))
		}
		decide(1, 13, "1,2")
		p := c.watcher("leader.log.sample.interval.ms=0") // no leader is sent the states that this test writes
		c.crash(2)
		decide(1, 14, "1")
		c.crash(1)
		decide(-1, 15, "1")
		c.run(1, 2)
		decide(1, 16, "1")
		time.Sleep(time.Second)
		decide(1, 16, "1,2")
		cause := c.says(p, "baton compare")
		if r, err := p.Compare(c.t.Context(), compare.Query{}); err != nil || r.Risky != 1 || r.RiskyElections[0].Partition != "t-0" {
			c.t.Errorf("%+v, %v", r, err)
		}
		c.endsAt(p, cause)
	}},
}
