package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/kafka/wire"
	"baton/partition"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

var clientSteps = []firstStep{
	// The broker that is the controller has not sent the new leader epoch of t-0.
	{kind: "consumers-refused", elections: true, run: func(c advised) {
		p := c.start()
		c.awaitRole("Baton is active", c.active)
		time.Sleep(5 * time.Second)
		c.must(p.stop())
		c.put(stateOfT, `{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":20,"isr":[1,2]}`)
		p = c.start("controller.mode=standby", "node.id=2000002")
		c.mustHave(c.says(p, "baton takeover"), verdict.ClientErrors, "_LEADER_EPOCH for t-0")
		c.takeover(p)
		c.ends(p)
	}},
	{kind: "hanging-transaction", run: func(c advised) {
		c.coordinates(simbroker.Transaction{TransactionalID: "job", ProducerID: 7, State: "CompleteCommit"})
		p, _ := c.settled()
		c.openTransaction(7, time.Now())
		cause := c.says(p, "describe-producers --topic t --partition 0")
		c.mustHave(cause, verdict.ClientErrors, "from offset 0")
		if last := cause.Steps[len(cause.Steps)-1]; !last.Loses || !strings.HasSuffix(last.Command, "--start-offset 0") {
			c.t.Errorf("the last step is %+v", last)
		}
		_, err := c.toLeader().Ask(c.t.Context(), markerRequest(t0, 7))
		c.must(err)
		c.ends(p)
	}},
	{kind: "listener-missing", run: func(c advised) {
		p, _ := c.settled("verdict.ignored.listeners=" + clientListener)
		c.equip = func(o *simbroker.Options) { o.Listeners = bothListeners(o.ID) }
		c.restartOneByOne(p, 1, 2, 3)
		c.equip = nil
		c.bounce(2)
		c.equip = func(o *simbroker.Options) { o.Listeners = bothListeners(o.ID) }
		c.bounce(1)
		c.mustHave(c.says(p, "Add CLIENT to listeners"), verdict.ClientErrors, "find no leader for 1 partition")
		c.bounce(2)
		c.ends(p)
	}},
	{kind: "internal-topic", run: func(c advised) {
		p, _ := c.settled()
		factor := func(n string) {
			c.equip = func(o *simbroker.Options) { o.Configs = map[string]string{"offsets.topic.replication.factor": n} }
			for id := int32(1); id <= 3; id++ {
				c.bounce(id)
			}
		}
		factor("4")
		c.says(p, "set offsets.topic.replication.factor=3")
		if _, all := c.find(p); all.Headline != "Consumer groups cannot work" {
			c.t.Error(all.Headline)
		}
		factor("3")
		c.ends(p)
	}},
}

func (c advised) mustHave(cause verdict.Cause, impact verdict.Impact, detail string) {
	c.t.Helper()
	if cause.Impact != impact || !strings.Contains(strings.Join(cause.Details, " "), detail) {
		c.t.Errorf("want %s and %q: %+v", impact, detail, cause)
	}
}

// bounce restarts a broker in order, with the options of equip.
func (c advised) bounce(id int32) {
	c.t.Helper()
	c.shutDown(id)
	if c.startBroker(id, false, nil); !c.within(time.Minute, c.isrHas(2)) {
		c.t.Fatalf("broker %d is not in sync: %s", id, c.get(stateOfT))
	}
}

// restartOneByOne restarts brokers in order, as another tool does. The verdict must not get the cause meanwhile.
func (c advised) restartOneByOne(p *process, ids ...int32) {
	c.t.Helper()
	for _, id := range ids {
		c.bounce(id)
		c.staysWithout(p, 10*time.Second)
	}
}

func (c advised) staysWithout(p *process, long time.Duration) {
	c.t.Helper()
	for end := time.Now().Add(long); time.Now().Before(end); time.Sleep(2 * time.Second) {
		c.awaitCause(p, false, 0)
	}
}

// restartWith restarts all brokers with other options, before a Baton runs.
func (c advised) restartWith(equip func(*simbroker.Options)) {
	c.equip = equip
	c.crash(1, 2, 3)
	for id := int32(1); id <= 3; id++ {
		c.startBroker(id, false, nil)
	}
}

func (c advised) coordinates(known ...simbroker.Transaction) {
	c.restartWith(func(o *simbroker.Options) {
		if o.ID == 3 {
			o.Transactions = func() []simbroker.Transaction { return known }
		}
	})
}

// toLeader connects to the leader of t-0.
func (c advised) toLeader() *wire.Conn {
	for id, b := range c.brokers {
		if k, _ := b.Knowledge(); k.Replicas[t0].Role == "leads" {
			nc, err := c.net.Host(client).Dial(c.t.Context(), brokerHost(int(id))+":9092")
			c.must(err)
			c.t.Cleanup(func() { nc.Close() })
			return wire.NewConn(nc)
		}
	}
	c.t.Fatal("t-0 has no leader")
	return nil
}

func (c advised) openTransaction(producer int64, written time.Time) {
	c.must(writeBatch(c.t.Context(), c.toLeader(), t0, acksAll,
		kmsg.RecordBatch{Attributes: transactionalBatch, ProducerID: producer, FirstTimestamp: written.UnixMilli()}))
}

func withCause(t *testing.T, name, kind string, run func(advised)) {
	t.Run(name, func(t *testing.T) {
		inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, false, func(c *cluster) { run(advised{c, kind}) })
	})
}

func TestWhenAnOpenTransactionIsACause(t *testing.T) {
	tier.Need(t, tier.CI)
	ongoing := func(topic string) []simbroker.Transaction {
		return []simbroker.Transaction{{TransactionalID: "job", ProducerID: 7, State: "Ongoing",
			Topics: []kmsg.DescribeTransactionsResponseTransactionStateTopic{{Topic: topic, Partitions: []int32{0}}}}}
	}
	committing := []simbroker.Transaction{{TransactionalID: "j", ProducerID: 7, State: "PrepareCommit"}}
	const soon, afterTheLimit = false, true
	for name, c := range map[string]struct {
		release string
		known   []simbroker.Transaction
		hidden  bool          // ACLs hide the transactional ids
		age     time.Duration // of the record's timestamp
		late    bool
	}{
		"it goes on, with old timestamps":   {"", ongoing("t"), false, 48 * time.Hour, afterTheLimit},
		"its markers are on their way":      {"", committing, false, 0, true},
		"the next one is elsewhere":         {"", ongoing("other"), false, 0, soon},
		"no coordinator has an old one":     {"", nil, false, time.Hour, soon},
		"ACLs hide its coordinator's entry": {"", ongoing("t"), true, time.Hour, afterTheLimit},
		"Kafka 2.4 cannot be asked":         {"2.4.1", nil, false, time.Hour, afterTheLimit},
	} {
		withCause(t, name, "hanging-transaction", func(a advised) {
			a.restartWith(func(o *simbroker.Options) {
				o.Release, o.Configs = c.release, map[string]string{"transaction.max.timeout.ms": "120000"}
				if c.hidden {
					o.Configs["authorizer.class.name"] = "kafka.security.authorizer.AclAuthorizer"
				}
				o.Protocol = o.Release[:min(len(o.Release), len("2.4"))]
				o.Transactions = func() []simbroker.Transaction { return c.known }
				o.Allows = func(x simbroker.Access) bool { return !c.hidden || x.Type != kmsg.ACLResourceTypeTransactionalId }
			})
			var settings []string
			if c.hidden {
				settings = []string{"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "allow.everyone.if.no.acl.found=true"}
			}
			p := a.start(settings...)
			a.awaitRole("t-0 has a leader", a.hasLeader("t"))
			time.Sleep(30 * time.Second)
			a.openTransaction(7, time.Now().Add(-c.age))
			limit := 40 * time.Second
			if c.late {
				a.staysWithout(p, 3*time.Minute)
				limit = 2 * time.Minute
			}
			a.awaitCause(p, true, limit)
		})
	}
}

func TestALogWithAnotherTopicIDRefusesConsumers(t *testing.T) {
	withCause(t, "active", "consumers-refused", func(c advised) {
		c.topic("u", 1, 3)
		p, _ := c.settled()
		c.brokers[3].SwapTopicID(partition.ID{Topic: "u"}, [16]byte{15: 5})
		c.mustHave(c.says(p, "adopt-logs u"), verdict.ClientErrors, "INCONSISTENT_TOPIC_ID for u-0")
	})
}

// A tool has copied the state znode, so its version is lower than the leader knows, and that ignores the next leader epoch.
func TestBatonRepairsALeaderInAnOlderEpoch(t *testing.T) {
	withCause(t, "copied", "consumers-refused", func(c advised) {
		state := func(epoch int) string {
			return fmt.Sprintf(`{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":%d,"isr":[1,2]}`, epoch)
		}
		for range 5 {
			c.put(stateOfT, state(12))
		}
		p := c.start()
		c.awaitRole("t-0 has a leader", c.hasLeader("t"))
		c.must(p.stop())
		c.must(c.zk.Delete(stateOfT, -1))
		c.put(stateOfT, state(13))
		p = c.start()
		c.awaitRole("the Baton is active", c.active) // before that, the first step is to give it the role
		c.says(p, "Wait a minute")
		c.ends(p)
		if epochs, _, _ := c.brokers[1].Leads(); epochs[t0] < 13 {
			c.t.Errorf("broker 1 leads in %v, and ZooKeeper has %s", epochs, c.get(stateOfT))
		}
	})
}

func TestABrokerThatKeepsStopping(t *testing.T) {
	tier.Need(t, tier.CI)
	withCause(t, "in order", "broker-crashes", func(c advised) {
		p, _ := c.settled()
		c.restartOneByOne(p, 1, 2, 3, 1, 2, 3, 1, 2, 3)
		c.bounce(2)
		cause := c.says(p, "liveness probe")
		c.refusesStop(p, 1, "broker 2")
		c.endsAt(p, cause)
	})
	withCause(t, "every five minutes", "broker-crashes", func(c advised) {
		p, _ := c.settled()
		for range 3 {
			c.crashAndReturn(2)
			time.Sleep(5 * time.Minute)
		}
		c.endsAt(p, c.says(p, "why it ends"))
	})
	withCause(t, "drained", "broker-crashes", func(c advised) {
		p, _ := c.settled()
		c.must(p.Drain(c.t.Context(), admin.Drain{Brokers: []int32{2}, PerSecond: 10}, operator))
		c.restartOneByOne(p, 2, 2, 2, 2, 2)
	})
}

func TestAdviceAfterAWrongDisk(t *testing.T) {
	u0 := partition.ID{Topic: "u"}
	// replace gives broker 3 an empty disk, after it has written to u-0.
	replace := func(c advised, disk func(o *simbroker.Options)) (p *process) {
		c.topic("u", 1, 3)
		p, _ = c.settled()
		nc, err := c.net.Host(client).Dial(c.t.Context(), brokerHost(3)+":9092")
		c.must(err)
		defer nc.Close()
		c.must(tryWrite(c.t.Context(), wire.NewConn(nc), u0, acksAll))
		time.Sleep(15 * time.Second)
		c.shutDown(3)
		delete(c.brokers, 3)
		c.equip = disk
		c.startBroker(3, false, nil)
		return p
	}
	withCause(t, "empty", "records-lost", func(c advised) {
		p := replace(c, nil)
		cause := c.says(p, "Stop broker 3")
		if text := fmt.Sprint(cause); strings.Contains(text, "again from 2") || !strings.Contains(text, "all its records are missing") {
			c.t.Error(text)
		}
	})
	withCause(t, "empty, with a new id", "brokers-offline", func(c advised) {
		p := replace(c, func(o *simbroker.Options) { o.ID = 1002 })
		c.within(time.Minute, func() bool { return c.get("/brokers/ids/1002") != "" })
		time.Sleep(5 * time.Second)
		c.says(p, "Stop broker 1002, mount the disks of broker 3, set broker.id=3")
	})
}
