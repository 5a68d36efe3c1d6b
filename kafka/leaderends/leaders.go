package leaderends

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/cluster/leaders"
	"baton/internal/sleep"
	"baton/isr"
	"baton/kafka/consumer"
	"baton/partition"
)

// This file does the asking for package leaders. The rounds find the partitions in doubt, and only those cost further requests.

const (
	// askAgainEvery is how often the leaders of partitions in doubt are asked, perRequest of them at most.
	askAgainEvery = time.Second
	// wordLasts is how long the answers count while no sampler runs.
	wordLasts = 10 * time.Second
	// answerPoll is how often a wait for the first round looks whether it has ended.
	answerPoll = 20 * time.Millisecond
)

// Leaders knows which leaders do not lead. It belongs to a process, so a change of the role loses nothing. Its methods may be called from
// any goroutine.
type Leaders struct {
	mu      sync.Mutex
	watch   *leaders.Watch
	updated time.Time

	// Hung is for all questions of this process.
	Hung consumer.Hung

	consumers      *leaders.Consumers
	consumersAsked time.Time     // when a round has last begun to ask for all partitions as a consumer
	longest        time.Duration // Settings.LongestTransaction at the last answer

	askedAll bool      // a round has ended, and the samples have not paused for longer than wordLasts before the last one began
	firstEnd time.Time // when askedAll has become true
	sampler  *Sampler  // the one that has begun the last round; nil if it has paused or ended
	paused   time.Time // when it has
}

// AskedAll reports whether the findings cover each leader. They do not until the end of the first round after a start or a long pause.
func (x *Leaders) AskedAll() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.coversAll(time.Now())
}

// Settled is AskedAll, but false until the leaders that have refused in the first round can have refused twice.
func (x *Leaders) Settled() (settled bool) {
	x.with(func(w *leaders.Watch, now time.Time) {
		settled = x.coversAll(now) && (!w.Open() && !x.consumers.Open() || now.Sub(x.firstEnd) > leaders.Patience+2*askAgainEvery)
	})
	return settled
}

func (x *Leaders) coversAll(now time.Time) bool {
	return x.askedAll && (x.sampler != nil || now.Sub(x.paused) <= wordLasts)
}

// AwaitFirstRound returns when each leader has been asked once, or ctx has ended.
func (x *Leaders) AwaitFirstRound(ctx context.Context) {
	for !x.AskedAll() && sleep.For(ctx, answerPoll) {
	}
}

// noteBegin is called when a sampler begins a round.
func (x *Leaders) noteBegin(s *Sampler) {
	x.with(func(_ *leaders.Watch, now time.Time) {
		if x.askedAll && !x.coversAll(now) {
			x.askedAll, x.consumers = false, leaders.NewConsumers()
		}
		x.sampler = s
	})
}

// notePause is called while a sampler asks no leader. A process has one sampler for each role, so another one may be asking.
func (x *Leaders) notePause(s *Sampler) {
	x.with(func(_ *leaders.Watch, now time.Time) {
		if x.sampler == s {
			x.sampler, x.paused = nil, now
		}
	})
}

// noteQuestion doubts one partition of each request in the first round, so that a leader counts as unknown until it has answered.
func (x *Leaders) noteQuestion(b *batch) {
	if x != nil && !x.AskedAll() && len(b.logs) > 0 {
		x.with(func(w *leaders.Watch, now time.Time) { w.Doubt(b.logs[0].named(), now) })
	}
}

// noteRound is called when a round has sent its last request. After the first one, it waits briefly for the answers.
func (s *Sampler) noteRound(ctx context.Context) {
	x := s.o.Leaders
	if x == nil || x.AskedAll() {
		return
	}
	for end := time.Now().Add(step); (s.awaitsAnswers() || s.awaitsConsumers()) && time.Now().Before(end) && sleep.For(ctx, answerPoll); {
	}
	x.with(func(w *leaders.Watch, now time.Time) {
		w.Backdate()
		x.consumers.Backdate()
		x.askedAll, x.firstEnd = true, now
	})
}

// Findings returns what speaks against leaders.
func (x *Leaders) Findings() (found leaders.Findings) {
	x.with(func(w *leaders.Watch, now time.Time) {
		if found = w.Findings(now); x.coversAll(now) {
			x.consumers.AddTo(&found, x.longest, now)
			found.Withheld = x.consumers.Withholds(consumersEvery, now)
		}
	})
	return found
}

// with does nothing if x is nil.
func (x *Leaders) with(use func(w *leaders.Watch, now time.Time)) {
	if x == nil {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	now := time.Now()
	if x.watch == nil {
		x.watch, x.consumers = leaders.NewWatch(), leaders.NewConsumers()
	} else if x.watch.Open() && now.Sub(x.updated) > wordLasts {
		x.watch = leaders.NewWatch()
	}
	if !x.watch.Open() {
		x.updated = now
	}
	use(x.watch, now)
}

func (l *leader) named() leaders.Named {
	return leaders.Named{ID: l.id, Created: l.created, Leader: l.broker, Epoch: l.epoch}
}

// noteAnswers passes on a broker's answers to a consumer's request.
func (x *Leaders) noteAnswers(broker int32, logs []leader, answers []offset) {
	x.with(func(w *leaders.Watch, now time.Time) {
		w.EndSilence(broker)
		for _, o := range answers {
			switch l := &logs[o.log]; {
			case o.code == 0 && w.Empty():
			case o.code == kerr.FencedLeaderEpoch.Code || o.code == kerr.UnknownLeaderEpoch.Code:
				w.Doubt(l.named(), now) // producers send no leader epoch, so it may serve them
			default:
				w.Answered(l.named(), o.code, now)
			}
		}
	})
}

// noteLeaderless passes on that a partition has no leader to ask.
func (x *Leaders) noteLeaderless(id partition.ID, created int64) {
	x.with(func(w *leaders.Watch, now time.Time) {
		n := leaders.Named{ID: id, Created: created, Leader: isr.NoLeader}
		w.Doubt(n, now)
		x.consumers.Doubt(n, now)
	})
}

// noteFailure passes on that a broker has not answered. One of its partitions serves to ask it again.
func (x *Leaders) noteFailure(ctx context.Context, b *batch, asked time.Time, err error) {
	if ctx.Err() != nil {
		return // the sampler ends
	}
	x.with(func(w *leaders.Watch, now time.Time) {
		if w.Failed(b.broker, b.registration, err.Error(), asked, now); len(b.logs) > 0 {
			w.Doubt(b.logs[0].named(), now)
		}
	})
}

// watchLeaders asks again for the partitions in doubt, until ctx ends.
func (s *Sampler) watchLeaders(ctx context.Context) {
	var all readers
	defer all.close()
	for sleep.For(ctx, askAgainEvery) {
		all.read(s.chooseDoubted(ctx), func(p *peer, b *batch) { s.askAgain(ctx, p, b) })
		s.askConsumersAgain(ctx)
	}
}

// chooseDoubted returns the current leaders of some partitions in doubt, and the brokers that have not answered.
func (s *Sampler) chooseDoubted(ctx context.Context) batches {
	x, set, open := s.o.Leaders, s.o.Settings(), false
	x.with(func(w *leaders.Watch, _ time.Time) { open = w.Open() })
	if !open || set.Interval == 0 {
		return nil
	}
	next := batches{}
	s.view(ctx, func(from source) {
		x.with(func(w *leaders.Watch, now time.Time) {
			x.updated = now
			for _, id := range w.Failing() {
				if b := from.broker(id); b != nil {
					next.to(b, set.Listener)
				} else {
					w.EndSilence(id)
				}
			}
			next.addCurrent(from, w.Doubted(perRequest), set.Listener, w.Forget)
		})
	})
	return next
}

// addCurrent adds the current leaders of some partitions. It calls deleted for those that do not exist any more.
func (all batches) addCurrent(from source, some []leaders.Named, listener string, deleted func(partition.ID)) {
	for _, n := range some {
		created, partitions := from.Topic(n.ID.Topic)
		if created != n.Created || int(n.ID.Number) >= partitions {
			deleted(n.ID)
			continue
		}
		p := from.State(n.ID.Topic, int(n.ID.Number))
		if b := from.broker(p.State.Leader); b != nil && p.ID == n.ID && p.Exists && p.Bad == "" {
			to := all.to(b, listener)
			to.logs = append(to.logs,
				leader{id: n.ID, created: created, topicID: from.TopicID(n.ID.Topic), broker: b.ID, epoch: int32(p.State.LeaderEpoch)})
		}
	}
}

// pause follows a failed request. A broker that refuses a login must not get an attempt each second.
func pause(ctx context.Context, begun time.Time) {
	sleep.For(ctx, time.Until(begun.Add(brokerTimeout)))
}

// askAgain asks a broker without leader epochs.
func (s *Sampler) askAgain(ctx context.Context, p *peer, b *batch) {
	begun := time.Now()
	limited, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	slices.SortFunc(b.logs, func(x, y leader) int { return partition.Compare(x.id, y.id) })
	asked := slices.Clone(b.logs)
	for i := range asked {
		asked[i].epoch = anyEpoch
	}
	if err := p.listOffsets(limited, s.o.Dial, b.addr, asked, asConsumer, &p.highs); err != nil {
		s.o.Leaders.noteFailure(ctx, b, begun, err)
		pause(ctx, begun)
		return
	}
	s.o.Leaders.noteAnswers(b.broker, b.logs, p.highs)
}
