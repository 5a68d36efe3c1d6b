package sim

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/partition"
	"baton/testbed/simbroker"
)

// storing is a cluster in which broker 2 cannot carry out the deletion of topic t.
type storing struct {
	advised
	baton *process
}

func (c *storing) until(what string, done func() bool) {
	c.t.Helper()
	if !c.within(2*time.Minute, func() bool { time.Sleep(time.Second); return done() }) {
		c.t.Fatalf("waiting for %s: %s", what, c.get("/baton/brokers"))
	}
}

func (c *storing) deleteTopic() {
	c.put("/admin/delete_topics/t", "")
	c.until("the deletion", func() bool { return c.get("/brokers/topics/t") == "" })
}

func (c *storing) failOver(pause time.Duration) {
	c.kill(c.baton)
	time.Sleep(pause)
	c.baton = c.start()
	c.until("the claim", func() bool { return c.get("/controller") != "" })
	time.Sleep(10 * time.Second)
}

func (c *storing) hasNoOrders() bool { return !strings.Contains(c.get("/baton/brokers"), "deletions") }

// restartBroker reports whether broker 2 had a log when it stopped.
func (c *storing) restartBroker(repaired bool) (hadLog bool) {
	c.crash(2)
	disk := c.brokers[2].Disk()
	if repaired {
		disk.Repair()
	}
	hadLog = len(slices.Concat(disk.Logs()...)) > 0
	c.run(2)
	time.Sleep(10 * time.Second)
	return hadLog
}

func TestDeletionDoesNotWaitForAFailedDisk(t *testing.T) {
	const failover = 25 * time.Second
	createAgain := func(c *storing) {
		c.put("/brokers/topics/t", `{"version":3,"topic_id":"uAbCdEfGhIjKlMnOpQrStQ","partitions":{"0":[1,2]}}`)
		time.Sleep(10 * time.Second)
	}
	for name, story := range map[string]struct {
		meanwhile func(*storing)
		hasLog    bool
	}{
		"a failover":                     {func(c *storing) { c.failOver(failover) }, false},
		"a restart with the broken disk": {func(c *storing) { c.restartBroker(false); c.failOver(failover) }, false},
		"a record that may be a backup":  {func(c *storing) { c.failOver(11 * time.Minute) }, true},
		"a later topic":                  {func(c *storing) { createAgain(c); c.failOver(failover) }, true},
		"a later topic, and a restart":   {func(c *storing) { createAgain(c); c.restartBroker(false); c.failOver(failover) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, false, func(in *cluster) {
				c := &storing{advised: advised{cluster: in}}
				c.rebuild(2, func(o *simbroker.Options) { o.Disk = simbroker.NewDisk(2) })
				c.baton = c.start()
				c.until("the log", func() bool { return c.brokers[2].HasWorkingLog(partition.ID{Topic: "t"}) })
				c.must(c.brokers[2].FailDir(c.brokers[2].DirOf("t", 0)))
				c.deleteTopic()
				story.meanwhile(c)
				if !c.restartBroker(true) {
					c.t.Fatal("the repaired disk has no log")
				}
				if c.until("the end of the order", c.hasNoOrders); c.get("/brokers/topics/t") != "" {
					c.until("the later topic to be in sync", c.isrHas(2))
				}
				if has := c.restartBroker(true); has != story.hasLog {
					c.t.Errorf("broker 2 has a log: %t", has)
				}
			})
		})
	}
}

func TestLaterTopicWithoutAnIDWaitsForTheRepairedDisk(t *testing.T) {
	create := func(c *cluster) { c.put("/brokers/topics/t", `{"version":2,"partitions":{"0":[1,2]}}`) }
	inCluster(t, create, false, func(in *cluster) {
		c := &storing{advised: advised{cluster: in}}
		c.rebuild(2, func(o *simbroker.Options) { o.Disk = simbroker.NewDisk(2) })
		c.start("inter.broker.protocol.version=2.7")
		hasLog := func() bool { return c.brokers[2].HasWorkingLog(partition.ID{Topic: "t"}) }
		c.until("the log", hasLog)
		c.must(c.brokers[2].FailDir(c.brokers[2].DirOf("t", 0)))
		c.deleteTopic()
		c.restartBroker(false)
		create(in)
		c.until("the replica to be offline", c.isrHas(1))
		if time.Sleep(10 * time.Second); hasLog() || c.hasNoOrders() {
			c.t.Fatalf("broker 2 has a second log, or no order: %s", c.get("/baton/brokers"))
		}
		c.restartBroker(true)
		c.until("the later topic to be in sync", func() bool { return c.isrHas(2)() && c.hasNoOrders() })
	})
}

// Kafka 2.8 compares a topic's id only with that of an open log, so it would follow the later topic with the old log.
func TestKafka28DeletesItsOldLogAfterAFailover(t *testing.T) {
	t.Run("the log has no id", func(t *testing.T) { recreateBesideKafka28(t, false) })
	t.Run("the log has an id, and another controller was active", func(t *testing.T) { recreateBesideKafka28(t, true) })
}

func recreateBesideKafka28(t *testing.T, otherController bool) {
	create := func(c *cluster, id, replicas string) {
		c.put("/brokers/topics/t", `{"version":3,"topic_id":"`+id+`AbCdEfGhIjKlMnOpQrStQ","partitions":{"0":[`+replicas+`]}}`)
	}
	inCluster(t, func(c *cluster) { create(c, "t", "1,2") }, false, func(in *cluster) {
		c := &storing{advised: advised{cluster: in}}
		c.rebuild(2, func(o *simbroker.Options) { o.Release = "2.8.2" })
		c.baton = c.start("inter.broker.protocol.version=2.8")
		id := partition.ID{Topic: "t"}
		c.until("the log", func() bool { return c.brokers[2].HasWorkingLog(id) })
		c.write()
		if otherController {
			c.failOver(25 * time.Second) // the broker writes the id at its second request
		}
		c.crash(2)
		c.put("/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1]}]}`)
		c.until("the reassignment", func() bool { return c.get("/admin/reassign_partitions") == "" })
		c.deleteTopic()
		create(in, "u", "1,2,3")
		c.until("the later topic", c.isrHas(2))
		cl := powerFailure{cluster: in}.client()
		defer cl.Close()
		c.must(cl.UpdateSeedBrokers(brokerHost(1)+":9092", brokerHost(2)+":9092"))
		c.must(cl.ProduceSync(c.t.Context(), kgo.StringRecord("later")).FirstErr())
		if otherController {
			c.kill(c.baton)
			c.put("/controller_epoch", "50")
		}
		c.failOver(25 * time.Second)
		c.crash(3) // with a leader epoch that it has missed, broker 2 can join the ISR without another one
		c.until("the ISR to shrink", c.isrHas(1))
		c.run(2)
		c.until("broker 2 to be in sync", func() bool { return c.isrHas(2)() && c.hasNoOrders() })
		c.crash(1)
		c.until("broker 2 to lead", func() bool { all, _ := c.brokers[2].Replicas(); return all[id].Leads })
		cl.AddConsumeTopics("t")
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
		defer cancel()
		var got []string
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
		if !slices.Equal(got, []string{"later"}) {
			t.Errorf("broker 2 has the records %q, want only that of the later topic", got)
		}
	})
}

func TestMissedDeletionOutlastsAFailover(t *testing.T) {
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1) }, false, func(in *cluster) {
		c := &storing{advised{cluster: in}, in.start()}
		listsTopic := func() bool { k, _ := c.brokers[2].Knowledge(); return len(k.Cache) > 0 }
		c.until("the metadata", listsTopic)
		c.must(c.brokers[2].Pause())
		c.until("the end of the session", func() bool { return c.get("/brokers/ids/2") == "" })
		c.deleteTopic()
		c.failOver(25 * time.Second)
		c.must(c.brokers[2].Resume())
		c.until("broker 2 to drop the topic", func() bool { return !listsTopic() && c.hasNoOrders() })
	})
}
