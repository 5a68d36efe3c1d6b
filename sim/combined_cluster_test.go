package sim

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/base/sleep"
	"baton/internal/base/units"
	"baton/partition"
	"baton/simbroker"
	"baton/wire"
)

// This file builds the cluster of a combined seed, and writes to it.

const (
	// brokerSession is the shortest session time-out, and so the shortest time in which a stall can be proved.
	brokerSession = 6 * time.Second
	writeEvery    = 2 * time.Second
	writeTimeout  = 4 * time.Second

	// pairTopic has one partition with two replicas. So has jobTopic, which allows unclean elections here.
	pairTopic = "p"
)

// combined is a cluster in which all of Baton's mechanisms are at work.
type combined struct {
	*world
	costs     simbroker.Costs
	operator  *jobs
	servers   []*server
	created   map[partition.ID][]int32 // the first replicas
	focus     partition.ID             // most events hit its replicas
	logBytes  int64
	automatic bool                     // repair.auto.enable
	equip     func(*simbroker.Options) // changes the options of each broker; it may be nil

	disks waitingLock // held to read or change the logs of brokers that may not run
	watch *watch
}

// server is the host of a broker.
type server struct {
	*machine
	copyRate   int64
	flushEvery time.Duration

	down      atomic.Bool  // from the beginning of a shutdown until the broker has started again
	changedAt atomic.Int64 // when down has changed, in Unix nanoseconds
	drainedAt atomic.Int64 // likewise; 0 if it is not drained
	stalledAt atomic.Int64 // when its last stall began, likewise
}

func (s *server) setDown(down bool) {
	s.down.Store(down)
	s.changedAt.Store(time.Now().UnixNano())
}

func (s *server) isStalled() bool { return s.stallsUntil.Load() > time.Now().UnixNano() }

// worksSince reports whether the broker has run without a stall from some time until now.
func (s *server) worksSince(t time.Time) bool {
	return !s.down.Load() && max(s.changedAt.Load(), s.stallsUntil.Load()) <= t.UnixNano()
}

func (s *server) works() bool { return s.worksSince(time.Now()) }

func (c *combined) server(id int32) *server { return c.servers[id-1] }

func oneOf[T any](rng *rand.Rand, all ...T) T { return all[rng.IntN(len(all))] }

// slowCosts are those of the brokers in every fourth seed. A seed has few partitions, so each costs far more than on a real
// broker. No number is drawn for this, so that the seed keeps its faults.
var slowCosts = simbroker.Costs{Request: 20 * time.Millisecond, State: 100 * time.Millisecond, NewLog: 500 * time.Millisecond}

func newCombined(cfg Config) *combined {
	rng := rand.New(rand.NewPCG(cfg.Seed, 21))
	w := &world{cfg: cfg, rng: rng, variety: newVariety(cfg.Seed),
		mix: mix{brokers: 4 + rng.IntN(2), batons: 2, minISR: 1 + rng.IntN(2), latency: oneOf(rng, 300*time.Microsecond, 3*time.Millisecond)}}
	c := &combined{world: w, created: map[partition.ID][]int32{}, disks: newWaitingLock(), automatic: rng.IntN(3) > 0,
		logBytes: oneOf[int64](rng, 20, 60, 120) * units.MB}
	c.operator = &jobs{disks: &disks{world: w}, rng: rand.New(rand.NewPCG(cfg.Seed, 22)), rate: 20 * units.MB}
	w.settings = fmt.Sprintf("log.comparison.min.wait.ms=%d\nload.interval.ms=10000\nrepair.auto.enable=%t\nrepair.auto.delay.ms=%d\n"+
		"broker.stall.replace.enable=%t\nleader.imbalance.check.interval.seconds=%d\nleader.rebalance.settled.ms=%d\n",
		minWait.Milliseconds(), c.automatic, repairDelay.Milliseconds(), rng.IntN(4) > 0, oneOf(rng, 10, 300), oneOf(rng, 0, 10_000))
	if w.mix.uncleanTopic = jobTopic; rng.IntN(3) == 0 {
		w.mix.uncleanTopic, w.mix.recoveryTopics = "", jobTopic+"=longest"
	}
	n := int32(w.mix.brokers)
	for i := range n {
		c.servers = append(c.servers, &server{machine: &machine{host: brokerHost(int(i + 1)), up: true, mu: newWaitingLock()},
			copyRate: oneOf[int64](rng, 1, 100) * units.MB, flushEvery: oneOf[time.Duration](rng, 5, 20) * time.Second})
		c.created[partition.ID{Topic: topicName, Number: i}] = []int32{i + 1, (i+1)%n + 1, (i+2)%n + 1}
	}
	first := rng.Int32N(n)
	c.created[partition.ID{Topic: jobTopic}] = []int32{first + 1, (first+2)%n + 1}
	c.created[partition.ID{Topic: pairTopic}] = []int32{(first+1)%n + 1, first + 1}
	c.focus = partition.ID{Topic: oneOf(rng, topicName, jobTopic, pairTopic)}
	if cfg.Seed%4 == 0 {
		c.costs = slowCosts
	}
	c.watch = newWatch(c)
	return c
}

// build starts the cluster and its producers.
func (c *combined) build(ctx context.Context) (err error) {
	c.trace.add("step: the focus is %v on %v, logs have %d bytes, unclean: %q %q, settings: %q, costs: %+v", c.focus, c.created[c.focus],
		c.logBytes, c.mix.uncleanTopic, c.mix.recoveryTopics, c.settings, c.costs)
	// The stall may have ended while the end of a job was being written.
	c.history.Stalled = func(id int32) bool { return c.server(id).stallsUntil.Load() > time.Now().Add(-decideTime).UnixNano() }
	c.history.Crashed = func(id int32) bool { return c.server(id).isDown() }
	c.history.CheckJobs()
	c.history.AllowUnclean(partition.ID{Topic: jobTopic}, true)
	for i, s := range c.servers {
		s.b = simbroker.New(c.brokerOptions(int32(i + 1)))
		c.brokers = append(c.brokers, s.machine)
		if err := s.b.Start(ctx); err != nil {
			return err
		}
	}
	for i := range int32(c.mix.batons) {
		c.batons = append(c.batons, &baton{id: firstBaton + i})
		if err := c.startBaton(c.batons[i]); err != nil {
			return err
		}
		time.Sleep(time.Second)
	}
	if c.admin, err = kgo.NewClient(append(c.clientOptions(), kgo.MetadataMaxAge(time.Hour))...); err != nil {
		return err
	}
	if err := c.createTopics(ctx); err != nil {
		return err
	}
	for id := range c.created {
		c.wg.Go(func() { c.write(ctx, id) })
	}
	time.Sleep(22 * time.Second) // all logs are flushed once, and Baton knows their sizes
	for id := range c.created {
		if _, ok := c.records.newest(id); !ok {
			return fmt.Errorf("%v has acknowledged no record before the faults", id)
		}
	}
	return nil
}

func (c *combined) createTopics(ctx context.Context) error {
	for _, topic := range []string{topicName, jobTopic, pairTopic} {
		var lists [][]int32
		for id := (partition.ID{Topic: topic}); c.created[id] != nil; id.Number++ {
			lists = append(lists, c.created[id])
		}
		c.create(ctx, topic, lists)
	}
	// The requests share a connection, so each waits until slow brokers have created the logs of the one before it.
	began := time.Now()
	for time.Sleep(decideTime); len(c.history.Partitions()) < len(c.created); time.Sleep(decideTime) {
		if time.Since(began) > time.Minute {
			return fmt.Errorf("%d of %d partitions were created", len(c.history.Partitions()), len(c.created))
		}
	}
	if c.mix.uncleanTopic == "" {
		return nil
	}
	return c.configure(ctx, "topics/"+c.mix.uncleanTopic, func(set map[string]string) { set["unclean.leader.election.enable"] = "true" })
}

func (c *combined) brokerOptions(id int32) simbroker.Options {
	s := c.server(id)
	o := simbroker.Options{ID: id, Network: c.net.Host(s.host), MinISR: c.mix.minISR,
		Listeners: []simbroker.Listener{{Name: "PLAINTEXT", Addr: s.host + ":9092"}},
		ZooKeeper: simbroker.ZooKeeper{Servers: []string{zooKeeper + ":2181"}, SessionTimeout: brokerSession},
		Configs:   map[string]string{"zookeeper.session.timeout.ms": fmt.Sprint(brokerSession.Milliseconds())},
		Release:   c.varies().release(int(id)), Protocol: c.varies().protocol(),
		LagTime: 3 * brokerSession, FetchWait: 2 * time.Second, RequestTimeout: 8 * time.Second, ShutdownTries: 1, ShutdownPause: time.Second,
		FlushEvery: s.flushEvery, CopyRate: s.copyRate, Costs: c.costs,
		LogSize:      func(_ partition.ID, bytes int64) int64 { return c.logBytes + bytes },
		Acknowledged: c.records.acknowledged,
		Leading:      func(p partition.ID, epoch int32, has func(simbroker.Record) bool) { c.leads(id, p, epoch, has) }}
	if c.cfg.Full {
		o.Logf = c.trace.add
	}
	if c.equip != nil {
		c.equip(&o)
	}
	return o
}

// write is a producer with acks=all for one partition. After an error, it connects to the leader that ZooKeeper names. A real client would
// cost most of the time of a run.
func (c *combined) write(ctx context.Context, id partition.ID) {
	for sleep.For(ctx, time.Second) {
		p, _ := c.history.Partition(id)
		if !p.Led() {
			continue
		}
		nc, err := c.net.Host(client).Dial(ctx, c.server(p.State.Leader).host+":9092")
		if err != nil {
			continue
		}
		conn := wire.NewConn(nc)
		for writeOne(ctx, conn, id) && sleep.For(ctx, writeEvery) {
		}
		conn.Close()
	}
}

// writeOne reports whether a record was acknowledged.
func writeOne(ctx context.Context, conn *wire.Conn, id partition.ID) bool {
	const beforeLength, beforeAttributes = 12, 21
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{Magic: 2, FirstTimestamp: now, MaxTimestamp: now, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		NumRecords: 1, Records: (&kmsg.Record{Length: 6}).AppendTo(nil)}
	raw := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[beforeLength-4:], uint32(len(raw)-beforeLength))
	binary.BigEndian.PutUint32(raw[beforeAttributes-4:], crc32.Checksum(raw[beforeAttributes:], crc32.MakeTable(crc32.Castagnoli)))
	ctx, cancel := context.WithTimeout(ctx, writeTimeout+time.Second)
	defer cancel()
	resp, err := conn.Ask(ctx, &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: int32(writeTimeout.Milliseconds()),
		Topics: []kmsg.ProduceRequestTopic{{Topic: id.Topic,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: id.Number, Records: raw}}}}})
	return err == nil && resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0
}

// running returns the servers that are not down.
func (c *combined) running(ids []int32) (out []*server) {
	for _, s := range c.servers {
		if !s.down.Load() && (ids == nil || slices.Contains(ids, s.b.ID())) {
			out = append(out, s)
		}
	}
	return out
}
