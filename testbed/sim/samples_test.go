package sim

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/kafka/replicalogs"
	"baton/partition"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

// powerFailure is a cluster whose brokers write their logs to disk only when they stop. It has the topic t with one partition.
type powerFailure struct {
	*cluster
	first, second *process // the active Baton and the standby at the start
}

// inPowerFailure runs a test with brokers that have 5 records on disk, and 5 more in memory. Both Batons have had time to sample them.
func inPowerFailure(t *testing.T, settings []string, f func(powerFailure)) {
	inCluster(t, noSetup, false, func(base *cluster) {
		c := powerFailure{cluster: base}
		for id := int32(1); id <= 3; id++ {
			c.brokers[id].Close()
			o := c.brokerOptions(id, time.Duration(2+2*id)*time.Second)
			o.FlushEvery = 24 * time.Hour
			c.brokers[id] = testcluster.NewBroker(c.t, o)
		}
		time.Sleep(10 * time.Second) // the sessions of the replaced brokers expire
		c.powerOn(1, 2, 3)
		c.topic("t", 1, 1, 2, 3)
		c.first, c.second = c.startWithStandby(settings...)
		c.produce(5)
		for id := int32(3); id >= 2; id-- {
			_, err := c.brokers[id].Stop(context.Background())
			c.must(err)
			c.powerOn(id)
			c.awaitISR(3)
		}
		c.produce(5)
		time.Sleep(time.Minute)
		f(c)
	})
}

func (c powerFailure) powerOn(ids ...int32) {
	for _, id := range ids {
		c.must(c.brokers[id].Start(context.Background()))
	}
}

// powerOff ends the brokers. Only broker 1 keeps the records that it had in memory.
func (c powerFailure) powerOff(ids ...int32) {
	for _, id := range ids {
		c.must(c.brokers[id].Crash(simbroker.CrashOptions{LoseTail: id != 1}))
	}
}

// powerOffWithBatons ends all processes but ZooKeeper, and waits until their sessions have expired.
func (c powerFailure) powerOffWithBatons() {
	c.kill(c.first)
	c.kill(c.second)
	c.powerOff(1, 2, 3)
	_, _ = c.first.stop(), c.second.stop()
	c.await("the end of all sessions", func() bool { return c.get("/controller")+c.get("/baton/members/2000002") == "" })
}

func (c powerFailure) state() string { return c.get("/brokers/topics/t/partitions/0/state") }

func (c powerFailure) offline() bool { return strings.Contains(c.state(), `"leader":-1`) }

func (c powerFailure) await(what string, f func() bool) {
	c.t.Helper()
	if !c.within(2*time.Minute, f) {
		c.t.Fatalf("waited in vain for %s; the state is %s", what, c.state())
	}
}

// awaitOutage waits until no broker is registered, and the partition is offline.
func (c powerFailure) awaitOutage() {
	c.t.Helper()
	c.await("the outage", func() bool {
		return c.get("/brokers/ids/1")+c.get("/brokers/ids/2")+c.get("/brokers/ids/3") == "" && c.offline()
	})
}

// awaitISR waits for a leader with an ISR of a size, and returns the end of its log.
func (c powerFailure) awaitISR(size int) int64 {
	c.t.Helper()
	id, leader := partition.ID{Topic: "t"}, ""
	c.await("the ISR", func() bool {
		for _, b := range c.brokers {
			if k, _ := b.Knowledge(); k.Replicas[id].Role == "leads" && len(k.Replicas[id].ISR) == size {
				leader = b.Addr("PLAINTEXT")
			}
		}
		return leader != ""
	})
	wanted := []replicalogs.Wanted{{Addr: leader, Logs: []replicalogs.Partition{{ID: id, Epoch: 1 << 20}}}}
	got := replicalogs.Measurer{Dial: c.net.Host(client).Dial}.Measure(context.Background(), wanted)[0][0]
	if got.Log == nil {
		c.t.Fatal(got.Silent)
	}
	return got.Log.End
}

func (c powerFailure) client() *kgo.Client {
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokerHost(2)+":9092"), kgo.DefaultProduceTopic("t"), kgo.DisableIdempotentWrite(),
		kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) { return c.net.Host(client).Dial(ctx, addr) }))
	c.must(err)
	return cl
}

func (c powerFailure) produce(records int) {
	c.t.Helper()
	c.awaitISR(3)
	cl := c.client()
	defer cl.Close()
	for range records {
		c.must(cl.ProduceSync(context.Background(), kgo.StringRecord("x")).FirstErr())
	}
}

// newTerm runs f, and waits until a Baton has claimed the role after that.
func (c powerFailure) newTerm(baton int, f func()) {
	c.t.Helper()
	before := c.get("/controller_epoch")
	f()
	c.await("the next term", func() bool { return c.get("/controller_epoch") != before && c.controller() == baton })
}

// roles returns the active Baton, and the id of the other one.
func (c powerFailure) roles() (active *process, standby int) {
	if c.controller() == secondBaton {
		return c.second, firstBaton
	}
	return c.first, secondBaton
}

func (c powerFailure) killActive() {
	active, standby := c.roles()
	c.newTerm(standby, func() { c.kill(active) })
}

// All brokers lose power, and two return without the last records. Only a sampled high watermark shows that, so it has to outlive the term.
func TestSamplesOutliveTheTerm(t *testing.T) {
	tier.Need(t, tier.CI)
	outage := func(c powerFailure) {
		c.powerOff(1, 2, 3)
		c.awaitOutage()
	}
	killedAfter := func(c powerFailure) {
		outage(c)
		c.killActive()
	}
	for name, test := range map[string]struct {
		settings []string
		failure  func(powerFailure)
		records  int64
	}{
		"a new term of the same process": {[]string{"standby.image=cold"}, func(c powerFailure) {
			c.must(c.second.stop())
			outage(c)
			c.newTerm(firstBaton, func() { c.must(c.zk.Delete("/controller", -1)) })
		}, 10},
		"a handover": {nil, func(c powerFailure) {
			outage(c)
			active, standby := c.roles()
			c.newTerm(standby, func() {
				c.must(active.Handover(context.Background(), int32(standby), admin.Request{}, func(string) {}))
			})
		}, 10},
		"the active Baton is killed just before": {nil, func(c powerFailure) {
			c.newTerm(secondBaton, func() {
				c.kill(c.first)
				c.powerOff(1, 2, 3)
			})
			c.awaitOutage()
		}, 10},
		"the active Baton is killed afterwards": {nil, killedAfter, 10},
		// The sessions expire one by one, and the standby has no round until the partition is offline.
		"the standby misses states": {[]string{"leader.log.sample.interval.ms=50000", "broker.loss.witnesses=0"}, killedAfter, 10},
		"the Batons lose power, too": {nil, func(c powerFailure) {
			c.powerOffWithBatons()
			c.start()
			c.awaitOutage()
		}, 10},
		"without samples": {[]string{"leader.log.sample.interval.ms=0"}, killedAfter, 5},
	} {
		t.Run(name, func(t *testing.T) {
			inPowerFailure(t, test.settings, func(c powerFailure) {
				test.failure(c)
				c.powerOn(2, 3)
				time.Sleep(3 * time.Minute) // longer than log.comparison.min.wait.ms
				c.powerOn(1)
				if end := c.awaitISR(3); end != test.records {
					c.t.Errorf("%d records are left, want %d", end, test.records)
				}
			})
		})
	}
}

// The standby has sampled 10 records, and cannot ask again. The log is shorter afterwards for a good reason, so the next outage must cost
// no more than the short wait for broker 1.
func TestOutdatedSamplesProveNothing(t *testing.T) {
	tier.Need(t, tier.CI)
	for name, shorten := range map[string]func(powerFailure){
		"the topic was recreated": func(c powerFailure) {
			c.put("/admin/delete_topics/t", "")
			c.await("the deletion", func() bool { return c.get("/brokers/topics/t") == "" })
			c.put("/brokers/topics/t", `{"version":1,"partitions":{"0":[1,2,3]}}`)
			c.produce(2)
			c.powerOff(1)
		},
		"an operator has accepted the loss": func(c powerFailure) {
			c.powerOff(1, 2, 3)
			c.awaitOutage()
			c.powerOn(2, 3)
			time.Sleep(10 * time.Second)
			req := kmsg.NewPtrElectLeadersRequest()
			req.ElectionType, req.Topics = 1, []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: []int32{0}}} // unclean
			cl := c.client()
			defer cl.Close()
			_, err := req.RequestWith(context.Background(), cl)
			c.must(err)
			time.Sleep(11 * time.Minute) // for so long after a loss, all partitions have the long wait
		},
	} {
		t.Run(name, func(t *testing.T) {
			inPowerFailure(t, []string{"broker.loss.witnesses=0"}, func(c powerFailure) {
				c.each(func(broker string) { c.net.Cut(c.second.host, broker) })
				shorten(c)
				want := c.awaitISR(2)
				for _, id := range []int32{2, 3} {
					c.must(c.brokers[id].Crash(simbroker.CrashOptions{}))
				}
				c.awaitOutage()
				c.each(func(broker string) { c.net.Heal(c.second.host, broker) })
				c.killActive()
				c.powerOn(2, 3)
				if end := c.awaitISR(2); end != want || end >= 10 {
					c.t.Errorf("the log ends at %d, and before the outage at %d", end, want)
				}
			})
		})
	}
}

// A Baton that may not claim the role leaves the brokers alone.
func TestAnObserverTakesNoSamples(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		c.topic("t", 1, 1, 2, 3)
		_, standby := c.startWithStandby()
		observer := c.start("node.id=2000003", "controller.mode=observe")
		time.Sleep(time.Minute)
		const samples = "baton_leader_log_samples_total"
		if s, o := standby.counter(samples), observer.counter(samples); s == 0 || o != 0 {
			c.t.Errorf("%v samples of the standby, %v of the observer", s, o)
		}
	})
}

// counter returns the sum of a counter's series.
func (p *process) counter(name string) (sum float64) {
	families, _ := p.metrics.Gather()
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name {
				sum += m.GetCounter().GetValue()
			}
		}
	}
	return sum
}
