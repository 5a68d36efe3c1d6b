package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/admin"
	"baton/partition"
	losses "baton/partition/loss"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

// Elections after an outage, with whole Batons: which log leads, how long a partition waits, and what is reported afterwards.

var ofT = partition.ID{Topic: "t"}

// inOutage runs a test with brokers that compete for the controller role, and write their logs to disk only when they stop.
// All replicas of t-0 have its first 5 records on disk.
func inOutage(t *testing.T, brokers int32, settings []string, f func(powerFailure)) {
	inCluster(t, noSetup, false, func(base *cluster) {
		c := powerFailure{cluster: base}
		for _, b := range c.brokers {
			b.Close()
		}
		c.await("the end of the sessions", func() bool { ids, _, _ := c.zk.Children("/brokers/ids"); return len(ids) == 0 })
		c.topic("t", 1, 1, 2, 3)
		for id := int32(1); id <= brokers; id++ {
			o := c.brokerOptions(id, 4*time.Second)
			o.FlushEvery, o.Election = 24*time.Hour, func(simbroker.Elected) {}
			c.brokers[id] = testcluster.StartBroker(c.t, o)
		}
		c.first, c.second = c.startWithStandby(settings...)
		c.produce(5)
		for id := int32(1); id <= 3; id++ {
			c.shutDown(id)
			c.powerOn(id)
			c.awaitISR(3)
		}
		c.lead(1)
		f(c)
	})
}

func (c powerFailure) shutDown(ids ...int32) {
	for _, id := range ids {
		_, err := c.brokers[id].Stop(c.t.Context())
		c.must(err)
	}
}

func (c powerFailure) awaitLeader(id int32) {
	c.t.Helper()
	c.await(fmt.Sprint("leader ", id), func() bool { k, _ := c.brokers[id].Knowledge(); return k.Replicas[ofT].Role == "leads" })
}

// lead gives the leadership to an in-sync replica.
func (c powerFailure) lead(id int32) {
	c.t.Helper()
	if !strings.Contains(c.state(), fmt.Sprintf(`"leader":%d,`, id)) {
		_, stat, err := c.zk.Get("/brokers/topics/t/partitions/0/state")
		c.must(err)
		_, err = c.first.Elect(c.t.Context(), admin.Choice{Topic: "t", Leader: id, PartitionEpoch: stat.Version}, operator)
		c.must(err)
	}
	c.awaitLeader(id)
}

// appendTo writes records to the leader, and returns them. With acks=1 they need no follower.
func (c powerFailure) appendTo(leader int32, acks kgo.Acks, records int) (written []simbroker.Record) {
	c.t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokerHost(int(leader))+":9092"), kgo.DefaultProduceTopic("t"), kgo.DisableIdempotentWrite(),
		kgo.RequiredAcks(acks), kgo.RecordDeliveryTimeout(time.Minute),
		kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) { return c.net.Host(client).Dial(ctx, addr) }))
	c.must(err)
	defer cl.Close()
	epochs, _, _ := c.brokers[leader].Leads()
	for range records {
		r, err := cl.ProduceSync(c.t.Context(), kgo.StringRecord("x")).First()
		c.must(err)
		written = append(written, simbroker.Record{Epoch: epochs[ofT], Offset: r.Offset})
	}
	return written
}

// expectRecords waits for an ISR, and checks that its logs end with some records.
func (c powerFailure) expectRecords(records []simbroker.Record, isr ...int32) {
	c.t.Helper()
	last := records[len(records)-1]
	if end := c.awaitISR(len(isr)); end != last.Offset+1 {
		c.t.Fatalf("the leader's log ends at %d, want %d; the state is %s", end, last.Offset+1, c.state())
	}
	for _, id := range isr {
		if i := slices.IndexFunc(records, func(r simbroker.Record) bool { return !c.brokers[id].Has(ofT, r) }); i >= 0 {
			c.t.Fatalf("broker %d lacks %+v; the state is %s", id, records[i], c.state())
		}
	}
}

// longest waits until two brokers can be measured, and returns what `elect unclean --candidate longest` proposes.
func (c powerFailure) longest() (m admin.Measurement) {
	c.t.Helper()
	c.await("the logs of two brokers", func() bool {
		var err error
		m, err = c.first.Measure(c.t.Context(), admin.Question{Topic: "t", Candidate: "longest"})
		return err == nil && len(slices.DeleteFunc(slices.Clone(m.Replicas), func(r admin.Measured) bool { return r.Log == nil })) == 2
	})
	return m
}

// recorded returns /baton/losses.
func (c powerFailure) recorded() losses.Record {
	var znode struct{ Data losses.Record }
	if data := c.get("/baton/losses"); data != "" {
		c.must(json.Unmarshal([]byte(data), &znode))
	}
	return znode.Data
}

// awaitReport waits until the verdict's cause for lost records has a title. An empty one stands for no such cause.
func (c powerFailure) awaitReport(p *process, want string) {
	c.t.Helper()
	var title string
	if !c.within(2*time.Minute, func() bool {
		title = ""
		if cause, _ := (advised{c.cluster, "records-lost"}).find(p); cause != nil {
			title = cause.Title
		}
		return title == want
	}) {
		c.t.Fatalf("the verdict has %q, want %q; /baton/losses is %.500s", title, want, c.get("/baton/losses"))
	}
}

// diverge lets broker 2 lead for a moment without followers, and fail. It keeps some uncommitted records of a newer leader epoch.
// At the same offsets, brokers 1 and 3 commit the four records of an older epoch that diverge returns.
func (c powerFailure) diverge(uncommitted int) (committed []simbroker.Record) {
	c.t.Helper()
	for _, other := range []int{1, 3} {
		c.net.Cut(brokerHost(2), brokerHost(other))
	}
	committed = c.appendTo(1, kgo.LeaderAck(), 4)
	c.await("the copy on broker 3", func() bool { return c.brokers[3].LogEnd(ofT) == 9 })
	c.lead(2)
	abandoned := c.appendTo(2, kgo.LeaderAck(), uncommitted)
	if abandoned[0].Offset != committed[0].Offset || abandoned[0].Epoch <= committed[0].Epoch {
		c.t.Fatalf("the logs do not diverge: %v and %v", committed, abandoned)
	}
	c.must(c.brokers[2].Crash(simbroker.CrashOptions{}))
	for _, other := range []int{1, 3} {
		c.net.Heal(brokerHost(2), brokerHost(other))
	}
	c.awaitLeader(1)
	c.expectRecords(committed, 1, 3)
	c.awaitSamples(c.first)
	return committed
}

// awaitSamples waits until a Baton has begun and ended a round of samples.
func (c powerFailure) awaitSamples(p *process) {
	c.t.Helper()
	for range 2 {
		before := p.counter("baton_leader_log_samples_total")
		c.await("a sample", func() bool { return p.counter("baton_leader_log_samples_total") > before })
	}
}

// Retention has emptied the log of broker 3, so the epoch of its last record is unknown. It still ends before that of broker 2.
func TestLongestCandidateIsNotAnEmptiedLog(t *testing.T) {
	inOutage(t, 3, nil, func(c powerFailure) {
		c.shutDown(3)
		records := c.appendTo(1, kgo.AllISRAcks(), 6)
		c.shutDown(2)
		c.powerOff(1)
		c.awaitOutage()
		c.brokers[3].Disk().LoseOldest(ofT, 5)
		c.powerOn(2, 3)
		m := c.longest()
		if m.Leader != 2 {
			c.t.Fatalf("the candidate is broker %d, want 2", m.Leader)
		}
		_, err := c.first.Elect(c.t.Context(), m.Choice(), operator)
		c.must(err)
		c.expectRecords(records, 2, 3)
	})
}

// No disk loses anything. The log of broker 2 is the longest and has the newest epoch, but the in-sync replica contradicts it.
func TestLongerDivergedLogLosesToAnInSyncReplica(t *testing.T) {
	inOutage(t, 3, nil, func(c powerFailure) {
		committed := c.diverge(6)
		c.shutDown(3, 1)
		c.awaitOutage()
		c.powerOn(2, 1, 3)
		c.expectRecords(committed, 1, 2, 3)
		c.awaitReport(c.first, "")
	})
}

// The only in-sync replica stays offline. The last record of broker 2 has the newer epoch, but broker 3 has the committed ones.
func TestUncleanElectionsPreferCommittedRecordsToANewerEpoch(t *testing.T) {
	for _, strategy := range []string{"none", "wait"} {
		t.Run(strategy, func(t *testing.T) {
			settings := []string{"unclean.recovery.strategy=" + strategy, "unclean.recovery.wait.minutes=1"}
			inOutage(t, 3, settings, func(c powerFailure) {
				committed := c.diverge(1)
				c.shutDown(3)
				c.powerOff(1)
				c.awaitOutage()
				c.powerOn(2, 3)
				m := c.longest()
				if m.Leader != 3 {
					c.t.Errorf("the candidate is broker %d, want 3", m.Leader)
				}
				if strategy == "none" {
					_, err := c.first.Elect(c.t.Context(), m.Choice(), operator)
					c.must(err)
				}
				c.expectRecords(committed, 2, 3)
			})
		})
	}
}

// An unclean election has given up records of broker 1. Broker 2 has the ones that were committed since, but no high watermark on disk that
// says so. No running Baton has a sample either. Only the state has one.
func TestLongestCandidateAfterARestartOfBaton(t *testing.T) {
	inOutage(t, 3, nil, func(c powerFailure) {
		c.shutDown(2, 3)
		c.appendTo(1, kgo.AllISRAcks(), 9)
		c.shutDown(1)
		c.awaitOutage()
		c.powerOn(2, 3)
		unclean := c.longest()
		_, err := c.first.Elect(c.t.Context(), unclean.Choice(), operator)
		c.must(err)
		c.awaitISR(2)
		c.lead(3)
		c.appendTo(3, kgo.AllISRAcks(), 2)
		c.awaitSamples(c.first)
		c.must(c.brokers[2].Crash(simbroker.CrashOptions{}))
		c.awaitISR(1)
		c.powerOff(3)
		c.awaitOutage()
		c.must(errors.Join(c.second.stop(), c.first.stop()))
		c.first = c.start()
		c.powerOn(1, 2)
		if m := c.longest(); m.Leader != 2 {
			c.t.Errorf("the candidate is broker %d, want 2", m.Leader)
		}
	})
}

// Broker 3 is not in sync, and returns long before the damaged in-sync replica. Its log is measured for another topic then.
// The wait for broker 2 begins with the return of the in-sync replica, for the next Baton too.
func TestHandoverDoesNotShortenAWait(t *testing.T) {
	const wait = 100 * time.Second
	inOutage(t, 5, []string{"log.comparison.min.wait.ms=10000", fmt.Sprint("log.comparison.wait.ms=", wait.Milliseconds())},
		func(c powerFailure) {
			c.put("/brokers/topics/u", `{"version":1,"partitions":{"0":[4,5,3]}}`)
			c.await("the leader of u", c.hasLeader("u"))
			cl := c.client()
			c.must(cl.ProduceSync(c.t.Context(), &kgo.Record{Topic: "u"}).FirstErr())
			cl.Close()
			c.net.Cut(brokerHost(3), brokerHost(1))
			c.appendTo(1, kgo.LeaderAck(), 1)
			c.awaitISR(2)
			records := c.appendTo(1, kgo.AllISRAcks(), 5)
			c.awaitSamples(c.first)
			c.shutDown(2)
			for _, id := range []int32{1, 3, 4, 5} {
				c.must(c.brokers[id].Crash(simbroker.CrashOptions{LoseTail: true}))
			}
			c.net.Heal(brokerHost(3), brokerHost(1))
			c.awaitOutage()
			c.await("the end of all sessions", func() bool { return c.get("/brokers/ids/4")+c.get("/brokers/ids/5") == "" })

			c.powerOn(3, 4)
			if c.within(wait-20*time.Second, c.hasLeader("u")) {
				c.t.Fatal("u does not wait for broker 5")
			}
			before := c.state()
			c.powerOn(1)
			returned := time.Now()
			c.await("the proof of the damage in the state", func() bool { return c.state() != before && c.offline() })
			c.newTerm(secondBaton, func() { c.must(c.first.Handover(c.t.Context(), secondBaton, operator, func(string) {})) })
			if c.within(time.Until(returned.Add(wait-5*time.Second)), func() bool { return !c.offline() }) {
				c.t.Fatalf("the wait has ended after %v, want %v; the state is %s", time.Since(returned), wait, c.state())
			}
			c.powerOn(2)
			c.expectRecords(records, 1, 2, 3)
		})
}

// Only broker 1 has the last five records, no sample shows that, and the election stops waiting for it.
// Whatever happens before its return, the report stays until an operator confirms it.
func TestNothingHidesAPossibleLoss(t *testing.T) {
	const possible = "t-0 may have lost records"
	for name, test := range map[string]struct {
		settings  []string
		meanwhile func(powerFailure) (active *process) // it starts broker 1
		want      string
	}{
		"a failover": {nil, func(c powerFailure) *process {
			c.killActive()
			c.awaitReport(c.second, possible)
			c.powerOn(1) // its high watermark on disk is below these records
			c.await("the comparison", func() bool { return strings.Contains(c.get("/baton/losses"), `"ahead":[{"broker":1,"records":5}]`) })
			return c.second
		}, possible},
		"an automatic repair": {[]string{"repair.auto.enable=true", "repair.auto.delay.ms=30000"}, func(c powerFailure) *process {
			c.await("the repair", func() bool { return strings.Contains(c.get("/brokers/topics/t"), `"0":[4,2,3]`) })
			c.awaitReport(c.first, possible)
			c.killActive()
			c.powerOn(1)
			c.await("the deletion of the old log", func() bool { k, ok := c.brokers[1].Knowledge(); return ok && len(k.Logs) == 0 })
			return c.second
		}, possible},
		// Broker 1 truncates its log under Kafka's controller. A later comparison would find no difference.
		"a hand-back": {nil, func(c powerFailure) *process {
			ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
			defer cancel()
			// The controller of a simulated broker sends no requests, so the command waits in vain, and the test truncates the log.
			if _, err := c.first.Handback(ctx, operator, func(string) {}); admin.KindOf(err) != admin.KindPartly || c.controller() > 4 {
				c.t.Fatalf("the controller is %d: %v", c.controller(), err)
			}
			c.awaitReport(c.first, possible)
			c.brokers[1].Disk().LoseTail(nil)
			c.powerOn(1)
			c.must(c.first.Takeover(c.t.Context(), operator, func(string) {}))
			return c.first
		}, possible},
	} {
		t.Run(name, func(t *testing.T) {
			settings := append([]string{"leader.log.sample.interval.ms=0", "log.comparison.min.wait.ms=10000"}, test.settings...)
			inOutage(t, 4, settings, func(c powerFailure) {
				c.produce(5)
				c.powerOff(1, 2, 3)
				c.awaitOutage()
				c.powerOn(2, 3)
				c.awaitReport(c.first, possible)
				c.awaitISR(2)
				active := test.meanwhile(c)
				if end := c.awaitISR(3); end != 5 {
					c.t.Fatalf("the log ends at %d, want 5", end)
				}
				c.awaitReport(active, test.want)
				if c.within(30*time.Second, func() bool { return len(c.recorded().List) != 1 }) {
					c.t.Fatalf("/baton/losses has become %s", c.get("/baton/losses"))
				}
				shown, err := active.Losses(c.t.Context())
				c.must(err)
				c.must(active.ConfirmLosses(c.t.Context(), shown, operator))
				c.awaitReport(active, "")
			})
		})
	}
}

// A broker with more partitions than the record lists returns after the wait, under the same Baton or the next one. Nothing is lost.
func TestLargeIncidentIsBoundedAndEndsByItself(t *testing.T) {
	tier.Need(t, tier.CI)
	const partitions = losses.MaxUncompared + 50
	for name, failover := range map[string]bool{"one Baton": false, "a failover": true} {
		t.Run(name, func(t *testing.T) {
			inOutage(t, 3, []string{"log.comparison.min.wait.ms=10000"}, func(c powerFailure) {
				lists := make([]string, partitions-1) // and t-0
				for n := range lists {
					lists[n] = fmt.Sprintf(`"%d":[1,2]`, n)
				}
				c.put("/brokers/topics/wide", `{"version":1,"partitions":{`+strings.Join(lists, ",")+`}}`)
				c.await("the logs of the new topic", func() bool { k, _ := c.brokers[2].Knowledge(); return len(k.Logs) == partitions })
				c.awaitSamples(c.first)
				for id := int32(1); id <= 3; id++ {
					c.must(c.brokers[id].Crash(simbroker.CrashOptions{}))
				}
				c.awaitOutage()
				c.powerOn(2, 3)
				c.await("the elections", func() bool { led, _, _ := c.brokers[2].Leads(); return len(led) >= partitions-1 && !c.offline() })
				if r := c.recorded(); len(r.List) != losses.MaxUncompared || len(r.Unlisted) != 1 || r.Unlisted[0].Broker != 1 || r.Incomplete {
					c.t.Fatalf("%d entries, unlisted %+v, incomplete %t", len(r.List), r.Unlisted, r.Incomplete)
				}
				if failover {
					c.killActive()
				}
				active, _ := c.roles()
				c.awaitReport(active, "1,000 partitions may have lost records")
				c.powerOn(1)
				c.awaitReport(active, "")
				c.await("an empty /baton/losses", func() bool { r := c.recorded(); return len(r.List) == 0 && !r.HasMore() })
			})
		})
	}
}

// The only in-sync replica does not return. The next Baton has not seen it fail, and still knows how many records the others lack.
func TestUncleanElectionAfterAHandoverReportsItsLoss(t *testing.T) {
	inOutage(t, 3, nil, func(c powerFailure) {
		c.shutDown(2, 3)
		c.awaitISR(1)
		c.appendTo(1, kgo.LeaderAck(), 9)
		c.awaitSamples(c.first)
		c.awaitSamples(c.second)
		c.powerOff(1)
		c.awaitOutage()
		c.powerOn(2, 3)
		c.newTerm(secondBaton, func() { c.must(c.first.Handover(c.t.Context(), secondBaton, operator, func(string) {})) })
		c.first = c.second
		m := c.longest()
		if l := m.Replicas[1].Log.Loss(); !l.Known || l.Min != 9 {
			c.t.Errorf("the loss with broker 2 is %v, want at least 9", l)
		}
		_, err := c.second.Elect(c.t.Context(), m.Choice(), operator)
		c.must(err)
		c.awaitReport(c.second, "t-0 has lost at least 9 records")
	})
}

// The controller of a simulated broker elects nothing, so the test writes the state that Kafka's would.
func TestHandbackDuringAWaitIsAPossibleLoss(t *testing.T) {
	const possible = "t-0 may have lost records"
	for elected, want := range map[bool]string{true: possible, false: ""} {
		inOutage(t, 4, []string{"leader.log.sample.interval.ms=0"}, func(c powerFailure) {
			c.produce(5)
			c.powerOff(1, 2, 3)
			c.awaitOutage()
			c.powerOn(2)
			c.await("the wait", func() bool { st, err := c.first.Status(c.t.Context()); return err == nil && st.Awaiting == 1 })
			ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
			defer cancel()
			if _, err := c.first.Handback(ctx, operator, func(string) {}); admin.KindOf(err) != admin.KindPartly {
				c.t.Fatal(err)
			}
			c.awaitReport(c.second, possible)
			if elected {
				state := fmt.Sprintf(`{"controller_epoch":%s,"leader":2,"version":1,"leader_epoch":99,"isr":[2]}`, c.get("/controller_epoch"))
				_, err := c.zk.Set("/brokers/topics/t/partitions/0/state", []byte(state), -1)
				c.must(err)
			}
			c.must(c.second.Takeover(c.t.Context(), operator, func(string) {}))
			c.awaitReport(c.second, want)
		})
	}
}

func TestLateBrokerWithoutMoreRecordsLeavesNoAlarm(t *testing.T) {
	tier.Need(t, tier.CI)
	inOutage(t, 4, nil, func(c powerFailure) {
		c.powerOff(1, 2, 3)
		c.awaitOutage()
		c.powerOn(1, 3)
		c.awaitReport(c.first, "t-0 may have lost records")
		c.powerOn(2)
		c.awaitReport(c.first, "")
		if cause, _ := (advised{c.cluster, "alarm"}).find(c.first); cause != nil {
			c.t.Errorf("the verdict still has %+v", cause)
		}
	})
}
