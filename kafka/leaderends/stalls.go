package leaderends

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/cluster/stall"
	"baton/epoch"
	"baton/internal/sleep"
	"baton/isr"
)

// This file does the reading for package stall.

const (
	// readEvery is how often replicas are read while writes may have stopped.
	readEvery = 500 * time.Millisecond
	// lateAfter is how long a broker may take before its followers are read.
	lateAfter = time.Second
	// anyEpoch also gets an answer from a broker that has not processed its last LeaderAndIsr.
	anyEpoch int32 = -1
)

// Stalls knows whether writes go on. It belongs to a process, so a standby keeps its proof when it becomes active. Its methods may be
// called from any goroutine.
type Stalls struct {
	session func() time.Duration
	connect func(ctx context.Context, addr string) (net.Conn, error)

	mu     sync.Mutex
	watch  *stall.Watch
	found  stall.Findings
	judged time.Time
}

// NewStalls returns Stalls without readings. session returns the brokers' session time-out. connect uses neither TLS nor a login.
func NewStalls(session func() time.Duration, connect func(ctx context.Context, addr string) (net.Conn, error)) *Stalls {
	return &Stalls{session: session, connect: connect, watch: stall.NewWatch()}
}

// Findings returns the last judgement, unless it is outdated.
func (x *Stalls) Findings() (found stall.Findings) {
	x.with(func(_ *stall.Watch, now time.Time) {
		if now.Sub(x.judged) < stall.Fresh {
			found = x.found
		}
	})
	return found
}

// with does nothing if x is nil.
func (x *Stalls) with(use func(w *stall.Watch, now time.Time)) {
	if x != nil {
		x.mu.Lock()
		defer x.mu.Unlock()
		use(x.watch, time.Now())
	}
}

func (l leader) key() stall.Key { return stall.Key{ID: l.id, Created: l.created, Leader: l.broker} }

// listOffsets sends one request, and notes whether the broker answers. The answers replace those in out.
func (s *Sampler) listOffsets(ctx context.Context, p *peer, b *batch, logs []leader, replica int32, out *[]offset) error {
	broker := b.broker // the timer may fire after the batch has been used again
	late := time.AfterFunc(lateAfter, func() { s.o.Stalls.with(func(w *stall.Watch, _ time.Time) { w.Late(broker) }) })
	err := p.listOffsets(ctx, s.o.Dial, b.addr, logs, replica, out)
	late.Stop()
	if err != nil {
		s.o.Stalls.with(func(w *stall.Watch, _ time.Time) { w.Failed(broker) })
		return err
	}
	s.o.Stalls.with(func(w *stall.Watch, now time.Time) { w.Answered(broker, now) })
	return nil
}

// eachOffset calls take with the index in the request of each partition that has an offset in a response.
func eachOffset(answers []offset, take func(i int, offset int64)) {
	for _, o := range answers {
		switch {
		case o.known():
			take(int(o.log), o.value)
		case o.code == kerr.OffsetNotAvailable.Code:
			take(int(o.log), stall.Withheld)
		}
	}
}

// before returns what the book has of some leaders, before their next samples replace it. It reuses out.
func (b *Book) before(out []stall.Sample, logs []leader) []stall.Sample {
	b.mu.Lock()
	defer b.mu.Unlock()
	var t *marks
	out = slices.Grow(out[:0], len(logs))[:len(logs)]
	clear(out)
	for i := range logs {
		l, was := &logs[i], &out[i]
		if i == 0 || l.id.Topic != logs[i-1].id.Topic {
			t = b.topics[l.id.Topic]
		}
		if m := t.find(l.id.Number); m != nil && m.leader == l.broker && m.at != 0 {
			was.At, was.End, was.High, was.Alone = b.begun.Add(m.at), m.end, stall.Withheld, len(m.last.ISR) < 2
			if m.committedIn == l.epoch {
				was.High = m.committed - 1
			}
		} else if m != nil && m.committed > 0 {
			was.High, was.Inherited = m.committed-1, true
		}
	}
	return out
}

// noteSamples passes the responses of a round to the watch.
func (s *Sampler) noteSamples(logs []leader, before []stall.Sample, ends, highs []offset) {
	s.o.Stalls.with(func(w *stall.Watch, now time.Time) {
		var end [perRequest]int64
		eachOffset(ends, func(i int, offset int64) { end[i] = offset })
		next := stall.Sample{At: now}
		eachOffset(highs, func(i int, high int64) {
			next.End, next.High = end[i], high
			w.Sampled(logs[i].key(), &before[i], &next)
		})
	})
}

// states implements stall.Cluster.
type states struct{ source }

// Registration implements stall.Cluster.
func (x states) Registration(id int32) epoch.Broker {
	if b := x.broker(id); b != nil {
		return b.Epoch
	}
	return 0
}

// ISR implements stall.Cluster.
func (x states) ISR(k stall.Key) isr.Set {
	if created, n := x.Topic(k.ID.Topic); created != k.Created || int(k.ID.Number) >= n {
		return nil
	}
	if p := x.State(k.ID.Topic, int(k.ID.Number)); p.ID == k.ID && p.Exists && p.State.Leader == k.Leader {
		return p.State.ISR
	}
	return nil
}

// Assigns implements stall.Cluster.
func (x states) Assigns(k stall.Key, broker int32) bool {
	return x.assigns(k.ID.Topic, int(k.ID.Number), broker)
}

// watchStalls reads replicas while writes may have stopped, and has them judged, until ctx ends.
func (s *Sampler) watchStalls(ctx context.Context) {
	var all readers
	defer all.close()
	reported := false
	for sleep.For(ctx, readEvery) {
		next := s.judgeStalls(ctx)
		if stalled := s.o.Stalls.Findings().Stalled; s.o.Stalled != nil && (reported || len(stalled) > 0) {
			s.o.Stalled(stalled)
			reported = len(stalled) > 0
		}
		all.read(next, func(p *peer, b *batch) { s.readReplicas(ctx, p, b) })
	}
}

// judgeStalls updates the findings, and returns what to read next.
func (s *Sampler) judgeStalls(ctx context.Context) batches {
	x, set, session, concerned := s.o.Stalls, s.o.Settings(), s.o.Stalls.session(), false
	x.with(func(w *stall.Watch, now time.Time) {
		w.SetLimit(session)
		if concerned = set.Interval > 0 && w.Concerned(now); !concerned {
			x.found = stall.Findings{}
		}
	})
	if !concerned {
		return nil
	}
	next := batches{}
	s.view(ctx, func(from source) {
		x.with(func(w *stall.Watch, now time.Time) {
			for id, keys := range w.Choose(states{from}, now) {
				b := next.to(from.broker(id), set.Listener)
				for _, k := range keys {
					b.logs = append(b.logs, leader{id: k.ID, created: k.Created, broker: k.Leader, epoch: anyEpoch})
				}
			}
			x.found, x.judged = w.Judge(now), now
		})
	})
	return next
}

// readReplicas asks a broker for its log ends, and then for its high watermarks.
func (s *Sampler) readReplicas(ctx context.Context, p *peer, b *batch) {
	x, begun := s.o.Stalls, time.Now()
	limited, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	led := slices.DeleteFunc(slices.Clone(b.logs), func(l leader) bool { return l.broker != b.broker })
	err := s.listOffsets(limited, p, b, b.logs, debugging, &p.ends)
	if err == nil {
		err = s.listOffsets(limited, p, b, led, asConsumer, &p.highs)
	}
	if err != nil {
		hangs := time.Since(begun) >= brokerTimeout && x.accepts(ctx, b.addr)
		x.with(func(w *stall.Watch, _ time.Time) { w.Hangs(b.broker, hangs) })
		sleep.For(ctx, time.Until(begun.Add(brokerTimeout))) // a broker that refuses a login must not get two attempts a second
		return
	}
	x.with(func(w *stall.Watch, now time.Time) {
		eachOffset(p.ends, func(i int, end int64) { w.End(b.logs[i].key(), b.broker, end, now) })
		eachOffset(p.highs, func(i int, high int64) { w.High(led[i].key(), high, now) })
	})
}

func (x *Stalls) accepts(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, lateAfter)
	defer cancel()
	c, err := x.connect(ctx, addr)
	return err == nil && c.Close() == nil
}
