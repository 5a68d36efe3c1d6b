package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"

	"baton/config"
	"baton/e2e/load"
	"baton/journal"
	"baton/jute"
	"baton/metrics"
	"baton/node"
	"baton/partition"
	"baton/sim/history"
	"baton/simbroker"
	"baton/zkserver"
)

// Config configures a run.
type Config struct {
	Seed uint64
	// Full also traces requests to brokers and the logs of Batons and brokers.
	Full bool
	// Situation is the name of the situation, "": as chosen by the seed.
	Situation string
}

const (
	// Hosts are named like IP addresses, so that no code looks them up in DNS.
	zooKeeper = "10.0.0.100"
	client    = "10.0.0.200"

	firstBaton = 2000001
	topicName  = "t"
	partitions = 4
)

// world has everything that belongs to a run. It runs in one synctest bubble.
type world struct {
	cfg          Config
	rng          *rand.Rand
	mix          mix
	trace        *trace
	net          *simbroker.Memory
	zk           *zkserver.Server
	history      *history.History
	brokers      []*machine
	batons       []*baton
	faults       []*zkserver.Fault
	cuts         map[[2]string]bool
	records      *records
	load         *load.Producer
	admin        *kgo.Client   // the operator's client
	acked        int           // number of acknowledged records, set when the producer stops
	recoveryTime time.Duration // see Result.Well
	wg           sync.WaitGroup

	foreignWrites sync.Map        // foreignWrite: states that no Baton has written
	states        []written       // in order; guarded by the history's lock. checkJournals removes those of foreignWrites
	journals      []*bytes.Buffer // one for each start of a Baton
	registries    []*prometheus.Registry

	secured    *secured // nil: PLAINTEXT
	variety    *variety // nil: usualVariety
	settings   string   // of the Batons; they override the others
	misleading misleading
	forgetting *forgetting
	yardstick  *yardstick
	moves      *roleMoves
	chosen     chosen
	jobs       *jobs    // nil: the run has no job
	crashPoint *stepper // nil unless the run is one

	onRecursiveWatch func(zkserver.Request) bool // if set, ZooKeeper calls it for each recursive watch
	onTxn            func(*zkserver.Txn)         // likewise for each transaction

	mu         sync.Mutex
	refused    sync.Map // ids of Batons that were killed, or cut off from another Baton
	expired    sync.Map // sessions that a fault has expired early
	violations []string // violations found by the simulation, in addition to those of history
	requested  requested
}

// expiredEarly reports whether a fault expired a session before its time-out. The Baton cannot know that such a session has expired.
func (w *world) expiredEarly(session int64) bool {
	_, early := w.expired.Load(session)
	return early
}

// expireSession expires a session before its time-out.
func (w *world) expireSession(session int64) {
	w.expired.Store(session, true)
	w.zk.Expire(session)
}

func (w *world) violate(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.violations) < 20 {
		w.violations = append(w.violations, fmt.Sprintf(format, args...))
	}
}

// machine is a broker with the state of its process.
type machine struct {
	b          *simbroker.Broker
	host       string
	up         bool
	paused     atomic.Bool // atomic, because mu is held during a crash and some readers must not wait
	ended      atomic.Bool // the process was killed, and has not been started again
	missedLogs atomic.Bool // a directory has failed before its start or just after it, so it does not know the logs in it
	staysAway  atomic.Bool // it is not started again
	changing   bool        // the broker is starting or stopping
	loss       loss        // data that is lost before the next start
	mu         waitingLock

	loadsUntil  atomic.Int64 // when the broker can have processed its first LeaderAndIsr, in Unix nanoseconds
	silentUntil atomic.Int64 // when it begins to accept connections, likewise
	stallsUntil atomic.Int64 // when its last stall ends, likewise
	startedAt   atomic.Int64 // when its process was last started again, likewise
	starting    atomic.Bool  // that process has not registered yet
	blank       atomic.Bool  // a disaster has emptied all its disks
}

// isDown reports whether the broker has no process that could answer. ZooKeeper may still have the registration of an earlier one.
func (m *machine) isDown() bool { return m.ended.Load() || m.starting.Load() }

// waitingLock is a mutex that can be held while simulated time passes. The clock of a synctest bubble stands still while a goroutine waits for a
// sync.Mutex.
type waitingLock chan struct{}

func newWaitingLock() waitingLock { return make(waitingLock, 1) }

// Lock implements sync.Locker.
func (l waitingLock) Lock() { l <- struct{}{} }

// TryLock returns false if the lock is held.
func (l waitingLock) TryLock() bool {
	select {
	case l <- struct{}{}:
		return true
	default:
		return false
	}
}

// Unlock implements sync.Locker.
func (l waitingLock) Unlock() { <-l }

// baton is a Baton process. It has a new address after each start.
type baton struct {
	id     int32
	life   atomic.Int32 // number of starts
	node   *node.Node
	net    *processNetwork
	cancel context.CancelFunc

	running atomic.Pointer[processNetwork] // net, nil while the process does not run

	endedSession atomic.Int64 // that owned /controller when a process of this Baton ended last

	stopped atomic.Pointer[stoppedProcess] // the last process that got SIGTERM
}

// stoppedProcess is a process of a Baton that may still be shutting down, with the session that had its id.
type stoppedProcess struct {
	host    string
	session int64
}

func (b *baton) host() string { return fmt.Sprintf("10.0.%d.%d", b.id-firstBaton+1, b.life.Load()) }

// apart reports whether a Baton cannot send requests to a broker.
func (w *world) apart(id, broker int32) bool {
	i := slices.IndexFunc(w.batons, func(b *baton) bool { return b.id == id })
	return i >= 0 && w.net.Apart(w.batons[i].host(), brokerHost(int(broker)))
}

func brokerHost(id int) string { return fmt.Sprintf("10.0.0.%d", id) }

func newWorld(cfg Config) *world {
	w := &world{cfg: cfg, rng: rand.New(rand.NewPCG(cfg.Seed, 0)), misleading: newMisleading(cfg.Seed)}
	w.mix = newMix(w.rng)
	w.chosen = chooseSituation(cfg)
	if cfg.Seed%2 == 0 {
		w.mix.recoveryTopics = "u*=longest" // not the topic with the producer
	}
	return w
}

// open creates the network and starts ZooKeeper.
func (w *world) open() error {
	w.trace, w.net, w.history = newTrace(), simbroker.NewMemory(), history.New()
	w.yardstick, w.moves = newYardstick(w), &roleMoves{world: w}
	w.cuts, w.requested, w.records = map[[2]string]bool{}, newRequested(), newRecords()
	w.forgetting = newForgetting()
	w.history.DemandFence()
	if w.jobs != nil {
		w.history.CheckJobs()
	}
	if w.varies().leadersWriteISR() {
		w.history.LeadersWriteISR()
	}
	if w.mix.recoveryTopics != "" {
		for _, topic := range otherTopics {
			for n := range int32(partitions + 3) {
				w.history.AllowUnclean(partition.ID{Topic: topic, Number: n}, true)
			}
		}
	}
	w.history.OnState = func(id partition.ID, s history.State) {
		if !s.ByLeader {
			w.states = append(w.states, written{id, s})
		}
		w.yardstick.onState(id, s)
		w.forgetting.onState(id, s)
		w.records.onState(id, s)
	}
	w.history.OnEvent = func(e history.Event) {
		w.yardstick.onEvent(e)
		w.forgetting.onEvent(e)
		w.records.onEvent(e)
	}
	w.history.Apart = w.apart
	w.history.Stalled = func(id int32) bool { return int(id) <= len(w.brokers) && w.brokers[id-1].firstLeaderAndISR() > 0 }
	w.history.Refused = func(id int32) bool { _, refused := w.refused.Load(id); return refused }
	w.net.Delay(w.cfg.Seed, w.mix.latency)
	w.trace.add("seed %d: %v; %v; %v", w.cfg.Seed, w.mix, w.varies(), w.jobs)
	zk, err := zkserver.New(zkserver.Options{TickTime: time.Second, OnTxn: func(x *zkserver.Txn) {
		w.trace.txn(x)
		before := w.history.Role()
		w.history.Apply(x)
		w.moves.check(x, before, w.history.Role())
		if w.onTxn != nil {
			w.onTxn(x)
		}
	}})
	if err != nil {
		return err
	}
	w.zk = zk
	if w.onRecursiveWatch != nil {
		zk.Inject(zkserver.Fault{Op: jute.OpAddWatch, Match: w.onRecursiveWatch})
	}
	l, err := w.net.Host(zooKeeper).Listen(":2181")
	if err != nil {
		return err
	}
	w.wg.Go(func() { _ = zk.Serve(l) })
	return nil
}

func (w *world) start(ctx context.Context) (err error) {
	if err := w.secured.createUser(ctx, w.net.Host(client)); err != nil {
		return err
	}
	for id := 1; id <= w.mix.brokers; id++ {
		host := brokerHost(id)
		m := &machine{host: host, up: true, mu: newWaitingLock()}
		o := simbroker.Options{ID: int32(id), Network: w.net.Host(host), MinISR: w.mix.minISR, LagTime: 5 * time.Second, FlushEvery: 5 * time.Second,
			Listeners: []simbroker.Listener{{Name: w.secured.name(), Addr: host + ":9092"}}, Security: w.secured.brokerSettings(),
			Disk: simbroker.NewDisk(directories), Acknowledged: w.records.acknowledged, OutOfSequence: w.records.outOfSequence,
			Release: w.varies().release(id), Protocol: w.varies().protocol(), FirstLeaderAndISR: m.firstLeaderAndISR,
			FirstConnection: m.firstConnection,
			Leading: func(p partition.ID, epoch int32, has func(simbroker.Record) bool) {
				w.leads(int32(id), p, epoch, has)
			},
			RequestTimeout: 8 * time.Second, ShutdownTries: 2, ShutdownPause: time.Second,
			ZooKeeper: simbroker.ZooKeeper{Servers: []string{zooKeeper + ":2181"}, SessionTimeout: 4 * time.Second}}
		if w.secured != nil {
			o.Logf = w.checkLogins
		}
		if w.cfg.Full {
			o.Logf = w.trace.add
		}
		if w.mix.elections {
			o.Election = func(simbroker.Elected) {}
		}
		if w.jobs != nil {
			w.jobs.equip(&o)
		}
		m.b = simbroker.New(o)
		w.brokers = append(w.brokers, m)
		if err := m.b.Start(ctx); err != nil {
			return err
		}
	}
	for i := range w.mix.batons {
		time.Sleep(time.Duration(w.rng.Int64N(int64(100 * time.Millisecond)))) // otherwise the order of the claims would be random
		b := &baton{id: firstBaton + int32(i)}
		w.batons = append(w.batons, b)
		if err := w.startBaton(b); err != nil {
			return err
		}
	}
	if w.admin, err = kgo.NewClient(w.clientOptions()...); err != nil {
		return err
	}
	return w.createTopic(ctx)
}

// mode returns the controller.mode of a Baton. In some runs both are active. Such a Baton takes the role from brokers, but not from
// another Baton.
func (w *world) mode(b *baton) string {
	if b.id == firstBaton || w.mix.twoActives {
		return "active"
	}
	return "standby"
}

func (w *world) startBaton(b *baton) error {
	b.life.Add(1)
	w.moves.started()
	text := fmt.Sprintf("node.id=%d\nzookeeper.connect=%s:2181\nlisteners=%s://%s:9092\ncontroller.mode=%s\nzookeeper.session.timeout.ms=4000\n"+
		"instance.name=sim-%d\nadmin.listener=\nadmin.socket=\nmin.insync.replicas=%d\nrequest.timeout.ms=8000\n",
		b.id, zooKeeper, w.secured.name(), b.host(), w.mode(b), b.id, w.mix.minISR) + w.secured.batonSettings()
	text += w.misleading.settings() + "inter.broker.protocol.version=" + w.varies().protocol() + "\n"
	if w.jobs != nil {
		text += w.jobs.settings()
	}
	if !w.mix.losesRecords() {
		text += "log.comparison.min.wait.ms=0\n"
	}
	if w.mix.recoveryTopics != "" {
		text += "unclean.recovery.wait.minutes=1\nunclean.recovery.strategy.topics=" + w.mix.recoveryTopics + "\n"
	}
	cfg, _, err := config.Parse(strings.NewReader(text+w.settings), "sim", nil)
	if err != nil {
		return err
	}
	registry := prometheus.NewRegistry()
	w.registries = append(w.registries, registry)
	set, err := metrics.New(registry, nil, metrics.Build{})
	if err != nil {
		return err
	}
	log := zap.NewNop()
	if w.cfg.Full {
		log = traceLogger(w.trace, b.host())
	}
	b.net = &processNetwork{Network: w.net.Host(b.host()), w: w, host: b.host()}
	records := &bytes.Buffer{} // owned by the journal until the node has stopped
	w.journals = append(w.journals, records)
	n := node.New(cfg, node.Options{Log: log, Metrics: set, Level: zap.NewAtomicLevel(), Network: b.net, MaxBatch: w.mix.maxBatch,
		Journal: journal.New(journal.Options{Sink: records, Baton: b.id, Log: log, Metrics: set.Journal()})})
	ctx, cancel := context.WithCancel(context.Background())
	w.wg.Go(func() {
		if err := n.Run(ctx); err != nil {
			w.trace.add("%s: %v", b.host(), err)
		}
	})
	b.node, b.net.node, b.cancel = n, n, cancel
	b.running.Store(b.net)
	return nil
}

func (w *world) seeds() (out []string) {
	for _, m := range w.brokers {
		out = append(out, m.host+":9092")
	}
	return out
}

func (w *world) clientOptions() []kgo.Opt {
	network := w.net.Host(client)
	return w.secured.client([]kgo.Opt{
		kgo.SeedBrokers(w.seeds()...), kgo.MetadataMinAge(200 * time.Millisecond), kgo.MetadataMaxAge(5 * time.Second),
		kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) { return network.Dial(ctx, addr) }),
		kgo.AlwaysRetryEOF(), // otherwise franz-go assumes that a crashed broker requires SASL
		kgo.RetryBackoffFn(func(int) time.Duration { return 250 * time.Millisecond }),
	}, network.Dial)
}

func (w *world) createTopic(ctx context.Context) error {
	var lists [][]int32 // fixed assignments, because Baton's own start with a random broker
	factor := 2 + w.rng.IntN(2)
	for n := range int32(partitions) {
		var list []int32
		for _, i := range w.rng.Perm(len(w.brokers))[:factor] {
			list = append(list, w.brokers[i].b.ID())
		}
		if w.mix.lists != nil {
			list = w.mix.lists[n]
		}
		lists = append(lists, list)
		w.mayEnd(partition.ID{Topic: topicName, Number: n}, list)
	}
	req := createRequest(topicName, lists)
	var err error
	for range 100 {
		var resp *kmsg.CreateTopicsResponse
		if resp, err = req.RequestWith(ctx, w.admin); err == nil {
			err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
		}
		if err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
			return nil
		}
		time.Sleep(250 * time.Millisecond)
	}
	return fmt.Errorf("creating the topic: %w", err)
}

// produce starts the producer and waits for the first acknowledgement. From then on the client keeps its producer id.
func (w *world) produce(ctx context.Context, to []load.Target) (err error) {
	if w.load, err = w.startProducer(to); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return w.load.WaitMore(ctx, 1)
}

func (w *world) startProducer(to []load.Target) (*load.Producer, error) {
	return load.Start(load.Options{Seeds: w.seeds(), Targets: to, Rate: 8, Size: w.varies().size,
		Client: append(w.clientOptions(), kgo.RetryTimeout(time.Hour), kgo.ProduceRequestTimeout(5*time.Second),
			kgo.ProducerBatchCompression(kgo.NoCompression()))})
}

// close stops everything. When it returns, only the network's goroutines remain in the bubble.
func (w *world) close() {
	w.moves.excuse(time.Hour)
	w.zk.Thaw()
	w.healHosts()
	w.resumeBatons()
	if w.admin != nil {
		w.admin.Close()
	}
	for _, b := range w.batons {
		if b.node != nil {
			b.cancel()
		}
	}
	for _, m := range w.brokers {
		_ = m.b.Resume()
		w.wg.Go(m.b.Close)
	}
	time.Sleep(30 * time.Second) // of fake time: a Baton that stops waits for a handover, and for ZooKeeper
	_ = w.zk.Close()
	w.wg.Wait()
	for _, m := range w.brokers {
		m.b.Close() // a broker that had just started
	}
}
