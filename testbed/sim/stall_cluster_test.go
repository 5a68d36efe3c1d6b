package sim

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/partition"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

const replaceStalled = "broker.stall.replace.enable=true"

// busyCluster has the topic b, with three replicas and one partition for each broker to lead. Clients write to each one every second.
type busyCluster struct {
	advised
	busyOptions

	mu      sync.Mutex
	acked   map[partition.ID][]simbroker.Record // with acks=all
	ackedAt map[partition.ID]time.Time
}

type busyOptions struct {
	size      int32
	session   time.Duration
	release   string
	minISR    int
	elections bool
	proxies   bool // all brokers are behind proxies
}

// busy replaces the brokers by some with Kafka's default time-outs. It comes before the first Baton.
func (c advised) busy(o busyOptions) *busyCluster {
	o.size, o.session, o.minISR = cmp.Or(o.size, 3), cmp.Or(o.session, 18*time.Second), cmp.Or(o.minISR, 2)
	b := &busyCluster{advised: c, busyOptions: o, acked: map[partition.ID][]simbroker.Record{}, ackedAt: map[partition.ID]time.Time{}}
	c.crash(1, 2, 3)
	var lists []string
	for id := int32(1); id <= o.size; id++ {
		x := c.brokerOptions(id, o.session)
		x.Release, x.MinISR, x.Acknowledged = o.release, o.minISR, b.acknowledged
		x.LagTime, x.FetchWait, x.FlushEvery = o.session+12*time.Second, 2*time.Second, time.Minute
		x.Configs = map[string]string{"zookeeper.session.timeout.ms": fmt.Sprint(o.session.Milliseconds()),
			"leader.imbalance.check.interval.seconds": "10"}
		if o.elections {
			x.Election = func(simbroker.Elected) {}
		}
		if o.proxies {
			c.net.Proxy(brokerHost(int(id)))
		}
		c.brokers[id] = testcluster.StartBroker(c.t, x)
		lists = append(lists, fmt.Sprintf(`"%d":[%d,%d,%d]`, id-1, id, b.after(id), b.after(b.after(id))))
	}
	c.put("/brokers/topics/b", `{"version":1,"partitions":{`+strings.Join(lists, ",")+`}}`)
	return b
}

// after returns the first follower of the partition that a broker leads.
func (c *busyCluster) after(id int32) int32 { return id%c.size + 1 }

// begin starts the active Baton, and returns when it has sampled some writes.
func (c *busyCluster) begin(settings ...string) *process {
	p := c.baton(settings...)
	time.Sleep(2 * time.Second)
	c.produce(kgo.AllISRAcks())
	c.awaitWrites()
	time.Sleep(max(c.session, 10*time.Second))
	return p
}

func (c *busyCluster) baton(settings ...string) *process {
	settings = append(settings, fmt.Sprint("node.id=", firstBaton+c.nodes), "leader.rebalance.settled.ms=0")
	if c.release != "" {
		settings = append(settings, "inter.broker.protocol.version="+c.release[:3])
	}
	return c.start(settings...)
}

const clientTimeout = 10 * time.Second

// timedConn ends a write to a frozen link, which ignores deadlines. A client would otherwise never leave a leader that is cut off.
type timedConn struct{ net.Conn }

func (c timedConn) Write(b []byte) (int, error) {
	timer := time.AfterFunc(clientTimeout, func() { _ = c.Close() })
	defer timer.Stop()
	return c.Conn.Write(b)
}

func (c *busyCluster) produce(acks kgo.Acks) {
	network := c.net.Host(client)
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokerHost(1)+":9092"), kgo.RequiredAcks(acks), kgo.DisableIdempotentWrite(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMaxAge(time.Minute),
		kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, clientTimeout)
			defer cancel()
			conn, err := network.Dial(ctx, addr)
			if err != nil {
				return nil, err
			}
			return timedConn{conn}, nil
		}))
	c.must(err)
	c.t.Cleanup(cl.Close)
	go func() {
		for ctx := c.t.Context(); ctx.Err() == nil; time.Sleep(time.Second) {
			for n := range c.size {
				cl.Produce(ctx, &kgo.Record{Topic: "b", Partition: n}, nil)
			}
		}
	}()
}

func (c *busyCluster) acknowledged(id partition.ID, r simbroker.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.acked[id], c.ackedAt[id] = append(c.acked[id], r), time.Now()
}

func (c *busyCluster) await(what string, limit time.Duration, holds func() bool) {
	c.t.Helper()
	for end := time.Now().Add(limit); !holds(); time.Sleep(time.Second) {
		if time.Now().After(end) {
			c.t.Fatalf("not within %v: %s; the states are %v", limit, what, c.states())
		}
	}
}

// awaitWrites waits until each partition has acknowledged another record with acks=all, and checks that none was lost.
func (c *busyCluster) awaitWrites() {
	c.t.Helper()
	var acked map[partition.ID][]simbroker.Record
	begun := time.Now()
	c.await("all partitions accept writes", 5*time.Minute, func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		acked = maps.Clone(c.acked)
		return len(acked) == int(c.size) && !slices.ContainsFunc(slices.Collect(maps.Values(c.ackedAt)), begun.After)
	})
	states := c.states()
	for id, records := range acked {
		for _, r := range records {
			if leader := states[id.Number].Leader; !c.brokers[leader].Has(id, r) {
				c.t.Fatalf("%v: leader %d lacks the acknowledged record %v", id, leader, r)
			}
		}
	}
}

type busyState struct {
	Leader int32
	ISR    []int32
}

func (c *busyCluster) states() []busyState {
	out := make([]busyState, c.size)
	for n := range out {
		c.must(json.Unmarshal([]byte(c.get(fmt.Sprintf("/brokers/topics/b/partitions/%d/state", n))), &out[n]))
	}
	return out
}

func (c *busyCluster) inNoISR(id int32) func() bool {
	return func() bool {
		return !slices.ContainsFunc(c.states(), func(s busyState) bool { return slices.Contains(s.ISR, id) })
	}
}

func (c *busyCluster) allInSync() bool {
	return !slices.ContainsFunc(c.states(), func(s busyState) bool { return len(s.ISR) < 3 })
}

func (c *busyCluster) stallDisks(ids ...int32) {
	for _, id := range ids {
		c.must(c.brokers[id].SetStall(simbroker.Stall{Disk: true}))
	}
}

// isolate drops the packets between a broker and all other brokers, and some more hosts.
func (c *busyCluster) isolate(id int32, hosts ...string) {
	for other := c.after(id); other != id; other = c.after(other) {
		hosts = append(hosts, brokerHost(int(other)))
	}
	for _, host := range hosts {
		c.net.Freeze(brokerHost(int(id)), host)
	}
}

// repair ends all faults of a broker.
func (c *busyCluster) repair(id int32, p *process) {
	_ = c.brokers[id].SetStall(simbroker.Stall{}) // a broker that was killed has none
	heal := func(host string) { c.net.Heal(brokerHost(int(id)), host) }
	c.each(heal)
	heal(client)
	heal(p.host)
}

// A round of samples takes 10 s here, so the disk stalls at several points of one. The times are simulated.
func TestStallAmong100000Partitions(t *testing.T) {
	tier.Need(t, tier.Release)
	inBusyCluster(t, busyOptions{}, func(c *busyCluster) {
		var lists []string
		for n := range 1000 {
			lists = append(lists, fmt.Sprintf(`"%d":[%d]`, n, n%3+1))
		}
		for n := range 100 {
			c.put(fmt.Sprint("/brokers/topics/idle", n), `{"version":1,"partitions":{`+strings.Join(lists, ",")+`}}`)
		}
		p, begun := c.begin(), time.Now()
		for i := range time.Duration(5) {
			time.Sleep(time.Until(begun.Add(10*time.Second + i*52*time.Second)))
			c.stallDisks(2)
			stalled := time.Now()
			time.Sleep(c.session)
			_, all := c.awaitCause(p, true, 30*time.Second-c.session)
			c.t.Logf("among %d partitions, the stall is named after %v", all.Counts.Partitions, time.Since(stalled))
			c.repair(2, p)
			c.ends(p)
		}
	})
}
