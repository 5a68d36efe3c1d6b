package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/testbed/kit/testcluster"
	"baton/testbed/simbroker"
)

// awaitLoss waits until a Baton reports some certainly lost records of a topic, in its newest loss.
func (c powerFailure) awaitLoss(p *process, topic string, records int64) {
	c.t.Helper()
	c.await("the report of the loss", func() bool {
		all, err := p.Losses(c.t.Context())
		for _, l := range all.Losses {
			if err == nil && l.Topic == topic && l.Records == records {
				return true
			}
		}
		return false
	})
}

// fillSingle writes to the topic s, whose only replica is on broker 2, and lets the Batons sample it.
func (c powerFailure) fillSingle(records int) {
	c.t.Helper()
	c.awaitSingle(`"leader":2`)
	cl := c.client()
	defer cl.Close()
	for range records {
		c.must(cl.ProduceSync(c.t.Context(), &kgo.Record{Topic: "s"}).FirstErr())
	}
	time.Sleep(20 * time.Second)
}

func (c powerFailure) createSingle() {
	c.put("/brokers/topics/s", `{"version":1,"partitions":{"0":[2]}}`)
}

func (c powerFailure) awaitSingle(text string) {
	c.t.Helper()
	c.await(text, func() bool { return strings.Contains(c.get("/brokers/topics/s/partitions/0/state"), text) })
}

// All replicas lack the same records, and no process remembers them. The file of the last Baton proves the loss.
func TestStoredSamplesProveALoss(t *testing.T) {
	inPowerFailure(t, nil, func(c powerFailure) {
		dir := "journal.dir=" + t.TempDir()
		c.must(c.second.stop())
		c.second = c.start("node.id=2000002", dir)
		time.Sleep(time.Minute)
		c.powerOffWithBatons()
		c.brokers[1].Disk().LoseTail(nil)
		next := c.start("node.id=2000002", dir)
		c.awaitOutage()
		c.powerOn(1, 2, 3)
		c.awaitLoss(next, "t", 5)
	})
}

// The role moves before the first sample after the election, to a Baton that has started during the outage.
func TestLossOfASingleReplicaOutlivesAFailover(t *testing.T) {
	inPowerFailure(t, nil, func(c powerFailure) {
		c.createSingle()
		c.fillSingle(7)
		c.must(c.second.stop())
		c.powerOff(2)
		c.awaitSingle(`"leader":-1`)
		c.second = c.start("node.id=2000002", "controller.mode=standby")
		time.Sleep(20 * time.Second)
		c.powerOn(2)
		c.awaitSingle(`"leader":2`)
		c.killActive()
		c.awaitLoss(c.second, "s", 7)
	})
}

// A broker leads with an empty disk for a while. Its old disk then has a longer log, without the records of that time.
func TestOlderDiskLosesTheNewerRecords(t *testing.T) {
	inPowerFailure(t, nil, func(c powerFailure) {
		restartWith := func(disk *simbroker.Disk) {
			_, err := c.brokers[2].Stop(t.Context())
			c.must(err)
			c.brokers[2].Close()
			o := c.brokerOptions(2, 6*time.Second)
			o.Disk = disk
			c.brokers[2] = testcluster.StartBroker(c.t, o)
		}
		c.createSingle()
		c.fillSingle(10)
		old := c.brokers[2].Disk()
		restartWith(simbroker.NewDisk(1))
		c.awaitLoss(c.first, "s", 10)
		c.fillSingle(4)
		restartWith(old)
		c.awaitLoss(c.first, "s", 4)
	})
}

// Another controller elects a short log, and no Baton has a sample. The intact replica shows the loss before it truncates its log.
func TestReturningReplicaShowsTheLossOfAnotherController(t *testing.T) {
	inPowerFailure(t, nil, func(c powerFailure) {
		_, err := c.brokers[1].Stop(t.Context()) // so that its disk has the high watermark
		c.must(err)
		c.powerOn(1)
		c.awaitISR(3)
		c.powerOffWithBatons()
		c.powerOn(2)
		c.put("/controller_epoch", "20")
		c.put("/brokers/topics/t/partitions/0/state", `{"controller_epoch":20,"leader":2,"version":1,"leader_epoch":40,"isr":[2]}`)
		first := c.start()
		c.awaitISR(1)
		second := c.start("node.id=2000002")
		time.Sleep(2 * time.Minute)
		c.newTerm(secondBaton, func() { c.kill(first) })
		c.powerOn(1)
		c.awaitLoss(second, "t", 5)
	})
}

// The setting alone measures no log. The first sample of the new leader gives the number, although no in-sync replica returns.
func TestUncleanElectionByTheSettingIsCounted(t *testing.T) {
	inPowerFailure(t, nil, func(c powerFailure) {
		c.put("/config/topics/t", `{"version":1,"config":{"unclean.leader.election.enable":"true"}}`)
		c.powerOff(2, 3)
		c.awaitISR(1)
		c.powerOff(1)
		c.awaitOutage()
		c.powerOn(2)
		c.awaitLoss(c.first, "t", 5)
		c.await("the metric", func() bool { return c.first.counter("baton_lost_records_total") == 5 })
	})
}

// leadAlone lets broker 1 commit 9 records that the other two cannot fetch. Both Batons sample them.
func (c powerFailure) leadAlone() {
	c.t.Helper()
	c.appendTo(1, kgo.LeaderAck(), 9)
	c.awaitISR(1)
	c.awaitSamples(c.first)
	c.awaitSamples(c.second)
}

// afterUncleanRecovery runs a test as soon as broker 2 leads without those 9 records. The other brokers are offline.
func afterUncleanRecovery(t *testing.T, f func(powerFailure)) {
	inOutage(t, 3, []string{"unclean.recovery.strategy=longest"}, func(c powerFailure) {
		c.shutDown(2, 3)
		c.leadAlone()
		c.shutDown(1)
		c.awaitOutage()
		c.powerOn(2)
		c.awaitLeader(2)
		f(c)
	})
}

// The election, a sample and the old leader's log all show the same 9 records.
func TestMetricCountsAnUncleanElectionOnce(t *testing.T) {
	for name, meanwhile := range map[string]func(powerFailure){
		"the new leader restarts before its first sample": func(c powerFailure) {
			c.shutDown(2)
			c.awaitOutage()
			c.powerOn(2)
		},
		"the role moves before the old leader returns": powerFailure.killActive,
	} {
		t.Run(name, func(t *testing.T) {
			afterUncleanRecovery(t, func(c powerFailure) {
				meanwhile(c)
				c.powerOn(3)
				c.awaitISR(2)
				time.Sleep(20 * time.Second)
				c.powerOn(1)
				c.awaitISR(3)
				time.Sleep(20 * time.Second)
				const lost = "baton_lost_records_total"
				if first, second := c.first.counter(lost), c.second.counter(lost); first+second != 9 {
					c.t.Errorf("the Batons count %v and %v records, want 9 in all", first, second)
				}
			})
		})
	}
}

// The partition has a leader again, but broker 1 still has the only copy of 9 records.
func TestForgetPlanHasTheLossOfAnUncleanElection(t *testing.T) {
	afterUncleanRecovery(t, func(c powerFailure) {
		c.awaitReport(c.first, "t-0 has lost at least 9 records")
		plan, err := c.first.ForgetPlan(c.t.Context(), 1)
		c.must(err)
		if len(plan.GivenUp) != 1 || plan.GivenUp[0].Records != 9 {
			c.t.Errorf("the plan is %+v", *plan)
		}
	})
}

// Broker 1 has only lost its session. The candidate fetches the 9 records from it between the plan and the election.
func TestRecordsThatACandidateHasFetchedAreNotLost(t *testing.T) {
	inOutage(t, 3, nil, func(c powerFailure) {
		c.net.Cut(brokerHost(1), brokerHost(2))
		c.net.Cut(brokerHost(1), brokerHost(3))
		c.leadAlone()
		c.net.Cut(brokerHost(1), zooKeeper)
		c.await("an offline partition", c.offline)
		plan := c.longest()
		c.net.Heal(brokerHost(1), brokerHost(int(plan.Leader)))
		c.await("the copy on the candidate", func() bool { return c.brokers[plan.Leader].LogEnd(ofT) == 14 })
		_, err := c.first.Elect(c.t.Context(), plan.Choice(), operator)
		c.must(err)
		time.Sleep(20 * time.Second)
		c.awaitReport(c.first, "t-0 may have lost records")
	})
}
