package sim

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/admin"
	"baton/internal/sleep"
	"baton/kafka/wire"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

// Common incidents, with whole Batons and their default waits: each gets its leader in time, and a report that follows the evidence.

// certainlyLost returns how many records a Baton reports as certainly lost.
func (c powerFailure) certainlyLost(p *process) (records int64) {
	c.t.Helper()
	all, err := p.Losses(c.t.Context())
	c.must(err)
	for _, e := range all.Losses {
		records += e.Records
	}
	return records
}

// expectNoReport fails the test if a Baton reports a loss within a minute, even a possible one.
func (c powerFailure) expectNoReport(p *process) {
	c.t.Helper()
	if c.within(time.Minute, func() bool { cause, _ := (advised{c.cluster, "records-lost"}).find(p); return cause != nil }) {
		c.t.Errorf("nothing is lost, but the verdict is\n%s/baton/losses is %s", p.verdict(), c.get("/baton/losses"))
	}
}

// writeTo writes to a broker with acks=all until the context ends. Unlike a real client, it never asks for another leader.
func (c powerFailure) writeTo(ctx context.Context, broker int32) {
	c.t.Helper()
	nc, err := c.net.Host(client).Dial(ctx, brokerHost(int(broker))+":9092")
	c.must(err)
	go func() {
		conn := wire.NewConn(nc)
		defer conn.Close()
		for sleep.For(ctx, 500*time.Millisecond) {
			writeOne(ctx, conn, ofT, acksAll)
		}
	}()
}

// The power fails for all brokers and both Batons, so there is no sample. Only the high watermark on the disk of broker 3 shows that the
// other logs are short. Nothing shows that its own log is.
func TestPowerFailureWithAShortLogIsReported(t *testing.T) {
	for name, loses := range map[string]bool{"all logs lose their ends": true, "no log loses anything": false} {
		t.Run(name, func(t *testing.T) {
			inOutage(t, 3, nil, func(c powerFailure) {
				c.produce(5)
				c.awaitSamples(c.first) // the followers learn the high watermark meanwhile
				c.shutDown(3)
				c.powerOn(3)
				c.produce(5)
				c.kill(c.first)
				c.kill(c.second)
				for _, b := range c.brokers {
					c.must(b.Crash(simbroker.CrashOptions{LoseTail: loses}))
				}
				c.await("the end of all sessions", func() bool {
					ids, _, _ := c.zk.Children("/brokers/ids")
					return len(ids) == 0 && c.get("/controller") == ""
				})
				c.newTerm(firstBaton, func() { c.first = c.start() })
				c.powerOn(1, 2, 3)
				if end, want := c.awaitISR(3), map[bool]int64{true: 10, false: 15}[loses]; end != want {
					c.t.Fatalf("the leader's log ends at %d, want %d", end, want)
				}
				if !loses {
					c.expectNoReport(c.first)
					return
				}
				advised{c.cluster, "records-lost"}.awaitCause(c.first, true, time.Minute)
				if n := c.certainlyLost(c.first); n != 0 {
					c.t.Errorf("%d records are called lost, but no high watermark shows that", n)
				}
			})
		})
	}
}

// All brokers lose their sessions, and the role moves. The old leader stays without a session, and goes on committing with its followers.
func TestRunningFollowerLeadsAfterAFailover(t *testing.T) {
	tier.Need(t, tier.CI)
	for name, move := range map[string]func(powerFailure){
		"a crash": powerFailure.endFirst,
		"a handover": func(c powerFailure) {
			c.newTerm(secondBaton, func() { c.must(c.first.Handover(c.t.Context(), secondBaton, operator, func(string) {})) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			inOutage(t, 3, []string{"min.insync.replicas=2"}, func(c powerFailure) {
				c.writeTo(c.t.Context(), 1)
				c.each(func(broker string) { c.net.Freeze(broker, zooKeeper) })
				c.awaitOutage()
				move(c)
				for _, id := range []int32{2, 3} {
					before := c.brokers[id].LogEnd(ofT)
					c.await("more records on a follower", func() bool { return c.brokers[id].LogEnd(ofT) > before+5 })
					c.net.Heal(brokerHost(int(id)), zooKeeper)
				}
				committed := c.brokers[3].LogEnd(ofT)
				if !c.within(15*time.Second, func() bool { return !c.offline() }) {
					c.t.Fatalf("no follower leads; the state is %s, and the verdict\n%s", c.state(), c.second.verdict())
				}
				c.net.Heal(brokerHost(1), zooKeeper)
				if end := c.awaitISR(3); end < committed {
					c.t.Errorf("the leader's log ends at %d, and %d records were committed", end, committed)
				}
				c.expectNoReport(c.second)
				if brokers := c.get("/baton/brokers"); strings.Contains(brokers, "loss_ms") {
					c.t.Errorf("no log has lost records, but /baton/brokers is %s", brokers)
				}
			})
		})
	}
}

// The leader crashes with a record that it has not replicated, and returns after the wait. No high watermark has ever covered that record.
func TestUncommittedRecordIsNoCertainLoss(t *testing.T) {
	inOutage(t, 3, nil, func(c powerFailure) {
		committed := c.appendTo(1, kgo.AllISRAcks(), 5)
		c.awaitSamples(c.first)
		followers := []string{brokerHost(2), brokerHost(3)}
		for _, host := range followers {
			c.net.Freeze(brokerHost(1), host)
		}
		writing, stop := context.WithCancel(c.t.Context())
		c.writeTo(writing, 1)
		c.await("the record on the leader", func() bool { return c.brokers[1].LogEnd(ofT) > c.brokers[2].LogEnd(ofT) })
		stop()
		c.crash(1, 2, 3)
		for _, host := range followers {
			c.net.Heal(brokerHost(1), host)
		}
		c.awaitOutage()
		c.powerOn(2, 3)
		c.expectRecords(committed, 2, 3)
		c.awaitReport(c.first, "t-0 may have lost records")
		c.powerOn(1)
		c.expectRecords(committed, 1, 2, 3)
		if c.within(30*time.Second, func() bool { return c.certainlyLost(c.first) > 0 }) {
			c.t.Errorf("no acknowledged record is lost, but the verdict is\n%s", c.first.verdict())
		}
	})
}

// Broker 2 fails for good, and then broker 1, which crashes again before each short wait has ended. Broker 3 is healthy, and not in sync.
func TestCrashLoopGetsALeader(t *testing.T) {
	tier.Need(t, tier.CI)
	const runs = 45 * time.Second
	for name, failover := range map[string]bool{"one Baton": false, "a handover after each crash": true} {
		t.Run(name, func(t *testing.T) {
			inOutage(t, 3, nil, func(c powerFailure) {
				committed := c.appendTo(1, kgo.AllISRAcks(), 5)
				c.shutDown(3)
				c.awaitISR(2)
				c.crash(2, 1)
				c.awaitOutage()
				c.powerOn(3)
				limit := map[bool]time.Duration{false: minWait, true: longWait}[failover] // the next Baton does not know the measured log
				for online := time.Duration(0); ; online += runs {
					if c.powerOn(1); c.within(runs, func() bool { return !c.offline() }) {
						break
					}
					if online > limit {
						c.t.Fatalf("broker 1 has been online for %v, and the verdict is\n%s", online+runs, c.first.verdict())
					}
					c.crash(1)
					c.await("the end of its session", func() bool { return c.get("/brokers/ids/1") == "" })
					if active, standby := c.roles(); failover {
						c.newTerm(standby, func() { c.must(active.Handover(c.t.Context(), admin.AnyMember, operator, func(string) {})) })
					}
				}
				c.expectRecords(committed, 1, 3)
			})
		})
	}
}
