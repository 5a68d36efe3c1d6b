package sample

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"baton/internal/sleep"
	"baton/isr"
	"baton/partition"
	"baton/planner"
	"baton/recovery"
)

// Settings are read before each step, because they may change.
type Settings struct {
	Interval  time.Duration // between the starts of two rounds; 0 disables sampling
	PerSecond int           // maximum number of partitions a second
	Listener  string        // the listener of the brokers to connect to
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
	// Fenced receives partitions for which their leader has another leader epoch than the controller. nil: not needed.
	Fenced func(planner.LeadersFenced)
}

// Sampler samples the logs during one term. Its methods may be called from any goroutine.
type Sampler struct {
	o     Options
	book  *book
	round uint64

	wg    sync.WaitGroup // of the goroutines that send requests
	peers map[int32]*peer
}

// New returns a Sampler. Run starts it.
func New(o Options) *Sampler {
	return &Sampler{o: o, book: newBook(), peers: map[int32]*peer{}}
}

const (
	// step is the pause between the requests of a round.
	step = 200 * time.Millisecond
	// slice is how many partitions are selected in one view, which blocks the controller's event loop.
	slice = 2000
	// offPause is how often the settings are read while sampling is disabled.
	offPause = time.Second
	// giveWay is how long a round waits for a busy controller in total, so that there are samples even if it is always busy.
	giveWay = 2 * time.Second
)

// leader is one partition of a request.
type leader struct {
	id            partition.ID
	broker, epoch int32
	before        int32 // the epoch whose end has to be read, if asks is true
	asks          bool
}

// Lost returns the last sample of an offline partition's leader, nil if there is none.
func (s *Sampler) Lost(id partition.ID) *recovery.Sample { return s.book.of(id) }

// Committed returns the last known high watermark of a partition, nil if there is none. It also works on a nil Sampler.
func (s *Sampler) Committed(id partition.ID) *recovery.HighWatermark {
	w, _ := s.LastCommitted(id)
	return w
}

// LastCommitted returns the same as Committed, and how long ago the leader was asked for it.
func (s *Sampler) LastCommitted(id partition.ID) (*recovery.HighWatermark, time.Duration) {
	if s == nil {
		return nil, 0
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

// Led returns the last samples of a topic's leaders by partition number.
func (s *Sampler) Led(topic string) map[int32]Led { return s.book.led(topic, time.Now()) }

// Moved processes a state change that ZooKeeper has acknowledged. It does not block.
func (s *Sampler) Moved(id partition.ID, from, to partition.State) {
	s.book.moved(id, from, to)
}

// Run samples until ctx or the term ends.
func (s *Sampler) Run(ctx context.Context) {
	defer s.close()
	for {
		begun, set := time.Now(), s.o.Settings()
		wait := offPause
		if set.Interval > 0 {
			if !s.goRound(ctx) {
				return
			}
			wait = max(time.Until(begun.Add(set.Interval)), 0)
		}
		if !sleep.For(ctx, wait) {
			return
		}
	}
}

// close waits for the open requests, which end with ctx.
func (s *Sampler) close() {
	s.wg.Wait()
	for _, p := range s.peers {
		p.close()
	}
	s.o.Metrics.Oldest(0)
}

// goRound samples all partitions once, in steps. It returns false when ctx or the term has ended.
func (s *Sampler) goRound(ctx context.Context) bool {
	s.round++
	r := round{number: s.round}
	if s.o.View(ctx, func(v planner.View) { r.topics = v.Image.TopicNames() }) != nil {
		return false
	}
	slices.Sort(r.topics) // the same order in each round, so that the interval between the samples of a partition is constant
	for {
		for r.waited < giveWay && s.o.Busy() {
			if r.waited += step; !sleep.For(ctx, step) {
				return false
			}
		}
		begun, set := time.Now(), s.o.Settings()
		for n := max(set.PerSecond/int(time.Second/step), 1); n > 0 && len(r.topics) > 0; n -= slice {
			some := batches{}
			if s.o.View(ctx, func(v planner.View) { s.choose(v, &r, some, min(n, slice), set.Listener) }) != nil {
				return false
			}
			s.ask(ctx, some)
		}
		if len(r.topics) == 0 {
			s.o.Metrics.Oldest(r.oldest)
			s.book.forget(r.number)
			s.dropPeers(r.number)
			return true
		}
		if !sleep.For(ctx, time.Until(begun.Add(step))) {
			return false
		}
	}
}

// round is the progress of a round.
type round struct {
	number uint64
	topics []string // the remaining topics; of the first one, the partitions from next on
	next   int
	waited time.Duration // for a busy controller, in total
	oldest time.Duration // age of the oldest sample of its partitions
}

// batches are the partitions of the next requests by broker.
type batches map[int32]*batch

type batch struct {
	addr string
	logs []leader
}

// choose selects the next partitions of a round. It runs on the controller's event loop.
func (s *Sampler) choose(v planner.View, r *round, out batches, limit int, listener string) {
	s.book.mu.Lock()
	defer s.book.mu.Unlock()
	now := s.book.since(time.Now())
	for ; limit > 0 && len(r.topics) > 0; limit-- {
		t := v.Image.Topic(r.topics[0])
		if t == nil || r.next >= len(t.Partitions) {
			r.topics, r.next = r.topics[1:], 0
			continue
		}
		p := &t.Partitions[r.next]
		if r.next++; r.next == 1 {
			s.book.see(t.Name, len(t.Partitions), r.number)
		}
		id := partition.ID{Topic: t.Name, Number: p.Number}
		m := s.book.find(id)
		if m == nil || !p.Known || p.State.Leader == isr.NoLeader {
			continue
		}
		if m.at != 0 {
			r.oldest = max(r.oldest, now-m.at)
		}
		b := v.Image.Broker(p.State.Leader)
		if b == nil {
			continue
		}
		if out[b.ID] == nil {
			out[b.ID] = &batch{}
			if e, ok := b.Endpoint(listener); ok {
				out[b.ID].addr = e.Address()
			}
		}
		l := leader{id: id, broker: b.ID, epoch: int32(p.State.LeaderEpoch)}
		l.before, l.asks = m.next(l.broker, l.epoch)
		out[b.ID].logs = append(out[b.ID].logs, l)
	}
}
