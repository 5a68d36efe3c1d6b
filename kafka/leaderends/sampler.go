package leaderends

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"baton/cluster"
	"baton/cluster/leaders"
	"baton/cluster/stall"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/internal/sleep"
	"baton/isr"
	"baton/kafka/consumer"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
)

// Settings are read before each step, because they may change.
type Settings struct {
	Interval  time.Duration // the time between the starts of two rounds; 0 disables sampling
	PerSecond int           // maximum number of partitions a second
	Listener  string        // the listener of the brokers to connect to
	// LongestTransaction is the brokers' transaction.max.timeout.ms, 0 if it is unknown.
	LongestTransaction time.Duration
	NoACLs             bool // it is known that no broker has an authorizer
}

// Metrics receives measurements. It must not block.
type Metrics interface {
	// Sampled counts partitions with and without a response of their leader.
	Sampled(answered, failed int)
	// Oldest is the age of the oldest sample of an online partition, after each round.
	Oldest(time.Duration)
}

// Options configure a Sampler.
type Options struct {
	// View runs a function with access to the image. An error means that the term has ended.
	View     func(context.Context, func(planner.View)) error
	Settings func() Settings
	// Busy reports whether the controller is sending requests with many partitions. Then a round waits.
	Busy    func() bool
	Dial    func(ctx context.Context, addr string) (net.Conn, error)
	Metrics Metrics
	// Lost receives the loss when the log of an elected leader ends before the high watermark: the offset from which records are missing, and
	// their minimum number.
	Lost func(id partition.ID, leader int32, offset, records int64)
	// LostEarlier receives a loss by the election of another controller. Other Batons may find the same one. nil: not needed.
	LostEarlier func(Loss)
	// Fenced receives partitions for which their leader has another leader epoch than the controller. nil: not needed.
	Fenced func(api.LeadersFenced)
	// Book is where the samples are stored. nil: the Sampler has one of its own.
	Book *Book
	// Stalls gets the samples, and the readings of replicas that it needs. nil: not needed.
	Stalls *Stalls
	// Stalled receives the stalled brokers twice a second while there are any, and once more afterwards. nil: not needed.
	Stalled func([]stall.Broker)
	// Doubtful returns the brokers that owe an answer or are stalled, and Awaited receives those for which writes wait. nil: not needed.
	Doubtful func() map[int32]epoch.Broker
	Awaited  func(api.FollowersAwaited)
	// Leaders gets what the leaders say of themselves. nil: not needed.
	Leaders *Leaders
	// Standby is used instead of View by a Baton that is not the active controller. nil: it is the active controller.
	Standby Standby
}

// Sampler samples the logs during one term, or for a standby. Its methods may be called from any goroutine.
type Sampler struct {
	o     Options
	book  *Book
	round uint64

	wg    sync.WaitGroup // counts the goroutines that send requests
	peers map[int32]*peer

	asker     consumer.Asker
	consumers map[int32]*consumerQueue
}

// New returns a Sampler. Run starts it.
func New(o Options) *Sampler {
	s := &Sampler{o: o, book: cmp.Or(o.Book, NewBook()), peers: map[int32]*peer{}, consumers: map[int32]*consumerQueue{},
		asker: consumer.Asker{Dial: o.Dial, Timeout: brokerTimeout}}
	if o.Leaders != nil {
		s.asker.Hung = &o.Leaders.Hung
	}
	return s
}

const (
	// step is the pause between the requests of a round. A request costs Baton and the broker as much as hundreds of its partitions.
	step = 500 * time.Millisecond
	// lookEvery is how often a round that waits for a busy controller looks whether it may go on.
	lookEvery = 200 * time.Millisecond
	// slice is how many partitions are selected in one view, which blocks the controller's event loop.
	slice = 2000
	// offPause is how often the settings are read while sampling is disabled, and how often a standby without a cache looks for one.
	offPause = time.Second
	// giveWay is how long a round waits for a busy controller in total, so that there are samples even if it is always busy.
	giveWay = 2 * time.Second
)

// leader is one partition of a request.
type leader struct {
	id            partition.ID
	created       int64 // the czxid of the topic's znode, which tells a recreated topic from the earlier one
	topicID       cluster.TopicID
	broker, epoch int32
	before        int32 // the epoch whose end has to be read, if asks is true
	asks          bool
}

// Lost returns the last sample of an offline partition's leader, nil if there is none.
func (s *Sampler) Lost(id partition.ID) *unclean.Sample { return s.book.of(id) }

// Committed returns the last known high watermark of a partition, nil if there is none. It also works on a nil Sampler.
func (s *Sampler) Committed(id partition.ID) *election.HighWatermark {
	return s.LastCommitted(id).HighWatermark
}

// LastCommitted returns the same as Committed, and from when it is.
func (s *Sampler) LastCommitted(id partition.ID) Committed {
	if s == nil {
		return Committed{}
	}
	return s.book.lastCommitted(id)
}

// LeastLost returns the minimum number of committed records that the last unclean election of a partition has lost, 0 if it is unknown.
func (s *Sampler) LeastLost(id partition.ID) int64 {
	if s == nil {
		return 0
	}
	return s.book.leastLost(id)
}

// Elected stores the measured end of a leader's log at its election. It is needed if the leader has not been sampled since.
func (s *Sampler) Elected(id partition.ID, end int64) {
	if s != nil && end >= 0 {
		s.book.elected(id, end)
	}
}

// Expect has the log of a partition's new leader checked against a high watermark, also after an unclean election. Options.Lost gets what
// it lacks. Call it after Moved.
func (s *Sampler) Expect(id partition.ID, committed election.HighWatermark) {
	s.book.mu.Lock()
	defer s.book.mu.Unlock()
	s.book.expected[id] = committed
}

// Led returns the last samples of a topic's leaders by partition number.
func (s *Sampler) Led(topic string) map[int32]Led { return s.book.led(topic, time.Now()) }

// Moved processes a state change that ZooKeeper has acknowledged. It does not block.
func (s *Sampler) Moved(id partition.ID, from, to partition.State) {
	s.book.moved(id, from, to)
}

// Run samples until ctx or the term ends.
func (s *Sampler) Run(ctx context.Context) {
	defer s.close()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if s.o.Stalls != nil {
		s.wg.Go(func() { s.watchStalls(ctx) })
	}
	if s.o.Doubtful != nil {
		s.wg.Go(func() { s.watchDoubts(ctx) })
	}
	if s.o.Leaders != nil {
		s.wg.Go(func() { s.watchLeaders(ctx) })
	}
	for {
		begun, set := time.Now(), s.o.Settings()
		wait := offPause
		if set.Interval > 0 {
			if s.goRound(ctx) {
				s.noteRound(ctx)
				wait = max(time.Until(begun.Add(set.Interval)), 0)
			} else if s.o.Standby == nil {
				return
			} else {
				s.rest()
			}
		} else {
			s.o.Leaders.notePause(s)
		}
		if !sleep.For(ctx, wait) {
			return
		}
	}
}

// rest frees what a standby does not need while it has nothing to sample.
func (s *Sampler) rest() {
	s.o.Leaders.notePause(s)
	s.dropPeers(0)
	s.asker.Close()
	if s.o.Book == nil {
		s.book.forget(0)
	}
}

// close waits for the open requests, which end with ctx.
func (s *Sampler) close() {
	s.o.Leaders.notePause(s)
	s.wg.Wait()
	s.asker.Close()
	for _, p := range s.peers {
		p.close()
	}
	s.o.Metrics.Oldest(0)
}

// goRound samples all partitions once, in steps. It returns false when ctx or the term has ended, or a standby has no cache.
func (s *Sampler) goRound(ctx context.Context) bool {
	s.round++
	r := round{number: s.round}
	if !s.view(ctx, func(from source) { s.begin(from, &r) }) {
		return false
	}
	slices.Sort(r.topics) // the same order in each round, so that the interval between the samples of a partition is constant
	for {
		for r.waited < giveWay && s.o.Busy() {
			if r.waited += lookEvery; !sleep.For(ctx, lookEvery) {
				return false
			}
		}
		begun, set, some := time.Now(), s.o.Settings(), batches{}
		for n := max(set.PerSecond/int(time.Second/step), 1); n > 0 && len(r.topics) > 0; n -= slice {
			if !s.view(ctx, func(from source) { s.choose(from, &r, some, min(n, slice), set.Listener) }) {
				return false
			}
		}
		for _, b := range some {
			s.askAsConsumer(ctx, b, r.consumers)
		}
		s.ask(ctx, some)
		if len(r.topics) == 0 {
			if s.o.Standby == nil {
				s.o.Metrics.Oldest(r.oldest)
			}
			s.book.forget(r.number)
			s.dropPeers(r.number)
			return true
		}
		if !sleep.For(ctx, time.Until(begun.Add(step))) {
			return false
		}
	}
}

func (s *Sampler) begin(from source, r *round) {
	r.topics = from.TopicNames()
	s.o.Leaders.noteBegin(s)
	r.consumers = s.beginConsumers(from)
	s.o.Stalls.with(func(w *stall.Watch, _ time.Time) { w.Prune(states{from}) })
	s.o.Leaders.with(func(w *leaders.Watch, _ time.Time) {
		w.DropDeleted(func(topic string) bool { _, partitions := from.Topic(topic); return partitions > 0 })
	})
}

// round is the progress of a round.
type round struct {
	number uint64
	topics []string // the topics that remain; the first one continues at partition next
	next   int
	waited time.Duration // how long the round has waited for a busy controller, in total
	oldest time.Duration // the age of the oldest sample among the round's partitions
	// consumers: the leaders are also asked as a consumer.
	consumers bool
}

// batches are the partitions of the next requests by broker.
type batches map[int32]*batch

type batch struct {
	broker       int32
	registration epoch.Broker
	addr         string
	logs         []leader
}

// spareBatches has those that were answered, for the memory of their lists.
var spareBatches = sync.Pool{New: func() any { return new(batch) }}

func (all batches) to(b *cluster.Broker, listener string) *batch {
	to := all[b.ID]
	if to == nil {
		to = spareBatches.Get().(*batch)
		*to = batch{broker: b.ID, registration: b.Epoch, addr: addressOf(b, listener), logs: to.logs[:0]}
		all[b.ID] = to
	}
	return to
}

// choose selects the next partitions of a round. It blocks the controller's event loop, or the standby cache.
func (s *Sampler) choose(from source, r *round, out batches, limit int, listener string) {
	s.book.mu.Lock()
	defer s.book.mu.Unlock()
	now := s.book.since(time.Now())
	for ; limit > 0 && len(r.topics) > 0; limit-- {
		created, partitions := from.Topic(r.topics[0])
		if partitions > 0 {
			t, topicID := s.book.see(r.topics[0], created, partitions, r.number), from.TopicID(r.topics[0])
			for ; limit > 0 && r.next < partitions; limit, r.next = limit-1, r.next+1 {
				p := from.State(r.topics[0], r.next)
				m := t.find(p.ID.Number)
				if m == nil {
					continue
				}
				if !s.look(m, &p, now) {
					s.o.Leaders.noteLeaderless(p.ID, created)
					continue
				}
				if m.at != 0 {
					r.oldest = max(r.oldest, now-m.at)
				}
				if b := from.broker(p.State.Leader); b != nil {
					l := leader{id: p.ID, created: created, topicID: topicID, broker: b.ID, epoch: int32(p.State.LeaderEpoch)}
					l.before, l.asks = m.next(l.broker, l.epoch)
					to := out.to(b, listener)
					to.logs = append(to.logs, l)
				} else {
					s.o.Leaders.noteLeaderless(p.ID, created)
				}
			}
		}
		if r.next >= partitions {
			r.topics, r.next = r.topics[1:], 0
		}
	}
}

// look notes the state of a partition in its mark, and reports whether the partition has a leader.
func (s *Sampler) look(m *mark, p *api.StateRead, now time.Duration) bool {
	if s.o.Standby != nil {
		s.book.inherit(m, p, now)
	} else if p.Exists {
		m.last = lastState{p.State.LeaderAndISR, p.Zxid}
	}
	return p.Exists && p.Bad == "" && p.State.Leader != isr.NoLeader
}
