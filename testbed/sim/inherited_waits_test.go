package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/testbed/simbroker"
)

// The seeds allow a Baton that takes over an outage any wait within the bound of class B. In these cases it has no reason for a longer one.

func (c powerFailure) crash(ids ...int32) {
	for _, id := range ids {
		c.must(c.brokers[id].Crash(simbroker.CrashOptions{}))
	}
}

func (c powerFailure) awaitWait(p *process) {
	c.t.Helper()
	c.await("the wait", func() bool { st, err := p.Status(c.t.Context()); return err == nil && st.Awaiting > 0 })
}

// Broker 3 has failed long before the others. A log of another topic is short, and the role moves before an in-sync replica of t is online.
func TestFailoverBeforeAnyMeasurementAddsNoWait(t *testing.T) {
	inOutage(t, 6, []string{"leader.log.sample.interval.ms=0"}, func(c powerFailure) {
		c.put("/brokers/topics/u", `{"version":1,"partitions":{"0":[4,5,6]}}`)
		c.await("the leader of u", c.hasLeader("u"))
		cl := c.client()
		c.must(cl.ProduceSync(c.t.Context(), &kgo.Record{Topic: "u"}).FirstErr())
		cl.Close()
		c.shutDown(3, 4)
		c.powerOn(4)
		time.Sleep(2 * longAgo)
		c.crash(1, 2, 4, 5, 6)
		c.awaitOutage()
		c.brokers[5].Disk().LoseTail(nil)
		c.powerOn(4, 5)
		c.await("the record of a short log", func() bool { return strings.Contains(c.get("/baton/brokers"), "loss_ms") })
		c.killActive()
		c.powerOn(1, 2)
		if !c.within(reaction, func() bool { return !c.offline() }) {
			c.t.Errorf("t-0 has no leader, and the verdict is\n%s", c.second.verdict())
		}
	})
}

// The active Baton ends just after a wait in which a measured broker has failed again, so that doubt is still in ZooKeeper.
func TestEndedWaitDoesNotProlongTheNextOne(t *testing.T) {
	inOutage(t, 3, nil, func(c powerFailure) {
		c.crash(1, 2, 3)
		c.awaitOutage()
		c.powerOn(2, 3)
		c.longest()
		c.awaitWait(c.first)
		c.crash(3)
		c.await("the record of the doubt", func() bool { return strings.Contains(c.get("/baton/brokers"), "in_doubt") })
		doubt := c.get("/baton/brokers")
		c.powerOn(1, 3)
		c.awaitISR(3)
		time.Sleep(20 * time.Second) // for a sample of the new leader
		c.kill(c.first)
		c.put("/baton/brokers", doubt)
		c.crash(1, 2, 3)
		c.newTerm(secondBaton, func() {})
		c.awaitOutage()
		c.first = c.start("controller.mode=standby")
		c.powerOn(2, 3)
		c.awaitWait(c.second)
		c.newTerm(firstBaton, func() { c.must(c.second.Handover(c.t.Context(), firstBaton, operator, func(string) {})) })
		if !c.within(minWait+reaction, func() bool { return !c.offline() }) {
			c.t.Errorf("t-0 has no leader, and the verdict is\n%s", c.first.verdict())
		}
	})
}
