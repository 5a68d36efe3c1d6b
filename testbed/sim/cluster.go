package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/simbroker"
)

// This file builds the cluster of a world. All families of seeds share it, and differ in their layout.

// layout is what a family chooses about its cluster, besides its mix. The zero value is that of the ordinary seeds.
type layout struct {
	timing  timing
	waits   judge.Limits
	created map[partition.ID][]int32 // the first replicas; nil: they are drawn for the producer's topic
	clients clientKind
	equip   func(*simbroker.Options) // changes the options of each broker
	// settings are those of the Batons, and override the others.
	settings string
	// imbalanceCheck is leader.imbalance.check.interval.seconds of the brokers; 0: the default.
	imbalanceCheck int
}

// timing has the brokers' time-outs. Those that are zero are Kafka's defaults.
type timing struct {
	session, lag, fetchWait, flushEvery, request time.Duration
	shutdownTries                                int
}

// quickBrokers let many faults and their ends fit into a short run.
var quickBrokers = timing{session: 4 * time.Second, lag: 5 * time.Second, fetchWait: 500 * time.Millisecond, flushEvery: 5 * time.Second,
	request: 8 * time.Second, shutdownTries: 2}

// calmBrokers ask each other seldom, so that long waits are cheap. Their session time-out is the shortest in which a stall can be proved.
var calmBrokers = timing{session: 6 * time.Second, fetchWait: 2 * time.Second, flushEvery: time.Minute, shutdownTries: 1}

func (w *world) times() timing { return cmp.Or(w.timing, quickBrokers) }

// limits returns the Batons' waits. If no broker can lose records, it is wrong to wait for an offline replica that no log shows a need for.
func (w *world) limits() judge.Limits {
	if w.waits == (judge.Limits{}) && !w.mix.losesRecords() {
		return judge.Limits{Long: longWait}
	}
	return cmp.Or(w.waits, judge.Limits{Short: minWait, Long: longWait})
}

// machine returns the host of a broker, nil if the id is that of a Baton or of no broker. Unlike brokers, it may be used in any goroutine.
func (w *world) machine(id int32) *machine {
	if id < 1 || int(id) > len(w.machines) {
		return nil
	}
	return w.machines[id-1]
}

// start starts brokers and Batons, and creates the topics.
func (w *world) start(ctx context.Context) (err error) {
	if err := w.secured.createUser(ctx, w.net.Host(client)); err != nil {
		return err
	}
	for _, m := range w.machines[:w.mix.brokers] {
		w.install(m)
		w.beginLenient(m)
		if err := m.b.Start(ctx); err != nil {
			return err
		}
		m.up = true
	}
	for i := range int32(w.mix.batons) {
		w.batons = append(w.batons, &baton{id: firstBaton + i})
	}
	for _, b := range w.batons { // the pauses decide the order of the claims
		if w.clients == realProducer {
			time.Sleep(upTo(w.rng, 100*time.Millisecond))
		}
		if err := w.startBaton(b); err != nil {
			return err
		}
		if w.clients != realProducer {
			time.Sleep(time.Second)
		}
	}
	w.becomeStrict(ctx)
	options := w.clientOptions()
	if w.clients != realProducer {
		options = append(options, kgo.MetadataMaxAge(time.Hour))
	}
	if w.admin, err = kgo.NewClient(options...); err != nil {
		return err
	}
	return w.createTopics(ctx)
}

// install gives a machine its broker, which does not run yet.
func (w *world) install(m *machine) {
	t := w.times()
	o := simbroker.Options{ID: m.id, Network: w.net.Host(m.host), MinISR: w.mix.minISR, Disk: simbroker.NewDisk(directories),
		Listeners: []simbroker.Listener{{Name: w.secured.name(), Addr: m.host + ":9092"}}, Security: w.secured.brokerSettings(),
		ZooKeeper: simbroker.ZooKeeper{Servers: []string{zooKeeper + ":2181"}, SessionTimeout: t.session},
		Release:   w.varies().release(int(m.id)), Protocol: w.varies().protocol(),
		LagTime: t.lag, FetchWait: t.fetchWait, FlushEvery: t.flushEvery, RequestTimeout: t.request, ShutdownTries: t.shutdownTries,
		ShutdownPause:     time.Second,
		FirstLeaderAndISR: m.firstLeaderAndISR, FirstConnection: m.firstConnection, LeaderAndISRDelay: m.leaderAndISRDelay,
		Acknowledged: w.records.acknowledged, Committed: w.reports.onCommit, OutOfSequence: w.records.outOfSequence,
		Leading: func(p partition.ID, epoch int32, has func(simbroker.Record) bool) { w.leads(m.id, p, epoch, has) },
		Changed: func(c simbroker.Condition) { w.noteProcess(m.id, c) },
		Delayed: func(takes time.Duration) { w.conditions.Delay(m.id, takes) }}
	o.Configs = map[string]string{"offsets.topic.replication.factor": "1"} // the cluster may shrink, and has no groups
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
	if w.equip != nil {
		w.equip(&o)
	}
	m.b, w.brokers = simbroker.New(o), append(w.brokers, m)
	if w.imbalanceCheck > 0 {
		m.b.Edit("leader.imbalance.check.interval.seconds", fmt.Sprint(w.imbalanceCheck))
	}
}

// reportSession lets a broker tell Baton its session time-out, which is how long the proof of a stall takes.
func reportSession(o *simbroker.Options) {
	o.Configs = map[string]string{"zookeeper.session.timeout.ms": fmt.Sprint(o.ZooKeeper.SessionTimeout.Milliseconds())}
}

// drawTopic chooses the replicas of the producer's topic. Baton's own assignments would start with a random broker.
func (w *world) drawTopic() {
	w.created = map[partition.ID][]int32{}
	factor := 2 + w.rng.IntN(2)
	for n := range int32(partitions) {
		id := partition.ID{Topic: topicName, Number: n}
		for _, i := range w.rng.Perm(len(w.brokers))[:factor] {
			w.created[id] = append(w.created[id], w.brokers[i].id)
		}
		if w.mix.lists != nil {
			w.created[id] = w.mix.lists[n]
		}
	}
}

func (w *world) createTopics(ctx context.Context) error {
	if w.created == nil {
		w.drawTopic()
	}
	var topics []string
	for id, replicas := range w.created {
		if w.mayEnd(id, replicas); id.Number == 0 {
			topics = append(topics, id.Topic)
		}
	}
	slices.Sort(topics)
	for _, topic := range topics {
		if err := w.createTopic(ctx, topic); err != nil {
			return judge.C.Errorf("creating topic %s: %w", topic, err)
		}
	}
	if w.mix.uncleanTopic == "" {
		return nil
	}
	return w.configure(ctx, "topics/"+w.mix.uncleanTopic, func(set map[string]string) { set["unclean.leader.election.enable"] = "true" })
}

// createTopic creates a topic of the layout, and waits for it.
func (w *world) createTopic(ctx context.Context, topic string) (err error) {
	var lists [][]int32
	for id := (partition.ID{Topic: topic}); w.created[id] != nil; id.Number++ {
		lists = append(lists, w.created[id])
	}
	req := createRequest(topic, lists)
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
	return err
}
