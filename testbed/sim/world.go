package sim

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"baton/controller/api"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/kit/load"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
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
	cfg Config
	rng *rand.Rand
	mix mix
	// afterRestore has the ids of the partitions that may wait for brokers or for an operator, because ZooKeeper was restored.
	afterRestore sync.Map
	// leftovers has the logs that Kafka's controller has left behind, each as a replicaOn.
	leftovers sync.Map
	layout
	trace        *trace
	net          *simbroker.Memory
	zk           *simzk.Server
	history      *zkhistory.History
	conditions   *judge.Record // of the brokers
	machines     []*machine    // also those that are not installed yet
	brokers      []*machine
	batons       []*baton
	faults       []*simzk.Fault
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
	edits      *edits
	misleading misleading
	forgetting *forgetting
	yardstick  *yardstick
	moves      *roleMoves
	oldest     *oldestRecords
	reports    *reports
	chosen     chosen
	jobs       *jobs    // nil: the run has no job
	crashPoint *stepper // nil unless the run is one

	onRecursiveWatch func(simzk.Request) bool      // if set, ZooKeeper calls it for each recursive watch
	onTxn            func(*simzk.Txn)              // likewise for each transaction
	onNote           func(epoch int32, n api.Note) // if set, the Batons call it for each of their notes

	logs waitingLock // held to read or change the logs of brokers that may not run

	batonHosts sync.Map // by id, the host of each Baton's last process
	linksMu    sync.Mutex
	claimed    time.Time // when a Baton last became active
	activeHost string    // of the Baton that has /controller, "" if none has

	mu         sync.Mutex
	refused    sync.Map // ids of Batons that were killed, or cut off from another Baton
	expired    sync.Map // sessions that a fault has expired early
	violations []string // violations found by the simulation, in addition to those of history
	requested  requested
	counts     map[string]int
	isLate     bool   // something has taken longer than it should
	phase      string // begins the text of each failure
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

// count notes that something has happened which the seeds are for.
func (w *world) count(what string, n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counts[what] += n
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
	w.trace, w.net, w.history = newTrace(), simbroker.NewMemory(), zkhistory.New()
	w.conditions, w.logs, w.counts = judge.NewRecord(time.Now), newWaitingLock(), map[string]int{}
	if w.machines == nil {
		w.machines = newMachines(w.mix.brokers)
	}
	w.yardstick, w.moves, w.oldest = newYardstick(w), &roleMoves{world: w}, newOldestRecords(w)
	w.cuts, w.requested, w.records = map[[2]string]bool{}, newRequested(), newRecords()
	w.forgetting, w.reports = newForgetting(), newReports(w)
	w.history.DemandFence()
	if w.jobs != nil || w.clients != realProducer {
		w.history.CheckJobs()
	}
	if w.mix.uncleanTopic != "" {
		w.history.AllowUnclean(partition.ID{Topic: w.mix.uncleanTopic}, true)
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
	w.history.OnState = func(id partition.ID, s zkhistory.State) {
		if !s.ByLeader {
			w.states = append(w.states, written{id, s})
		}
		w.yardstick.onState(id, s)
		if w.forgetting.onState(id, s) {
			w.count("election that a plan to forget has announced", 1)
		}
		w.records.onState(id, s)
		w.reports.onState(s)
	}
	w.history.OnEvent = func(e zkhistory.Event) {
		w.noteZnode(e)
		w.forgetting.onEvent(e)
	}
	w.history.Record = w.conditions
	w.net.OnChange(w.noteLinks)
	w.history.Refused = func(id int32) bool { _, refused := w.refused.Load(id); return refused }
	w.net.Delay(w.cfg.Seed, w.mix.latency)
	if id := w.misleading.proxied; id != 0 {
		w.net.Proxy(brokerHost(int(id)))
	}
	w.trace.add("seed %d: %v; %v; %v", w.cfg.Seed, w.mix, w.varies(), w.jobs)
	zk, err := simzk.New(simzk.Options{TickTime: time.Second, OnTxn: func(x *simzk.Txn) {
		w.trace.txn(x)
		before := w.history.Role()
		w.history.Apply(x)
		w.reports.onTxn(x)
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
		zk.Inject(simzk.Fault{Op: jute.OpAddWatch, Match: w.onRecursiveWatch})
	}
	l, err := w.net.Host(zooKeeper).Listen(":2181")
	if err != nil {
		return err
	}
	w.wg.Go(func() { _ = zk.Serve(l) })
	return nil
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
