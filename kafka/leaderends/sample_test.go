package leaderends

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/kafka/wire/wiretest"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
)

// world is an image with fake brokers, which are the leaders in it.
type world struct {
	fenced []api.LeadersFenced
	mu     sync.Mutex
	im     *cluster.Image
	ends   map[partition.ID]int64
	spans  map[partition.ID][]unclean.Span // of the leader's log, the newest first
	told   map[partition.ID]int32          // the epoch that the broker knows
	hangs  map[string]bool                 // brokers that do not respond
	dials  map[string]int
	asked  map[string]int // partitions, by broker
	conns  []net.Conn
	over   bool
	busy   func() bool // whether the controller is busy, nil: never

	answered, failed int
	oldest           time.Duration
	lost             func(partition.ID, int32, int64, int64)
	leaders          *Leaders
}

func newWorld(brokers int) *world {
	w := &world{im: cluster.NewImage(nil), ends: map[partition.ID]int64{}, spans: map[partition.ID][]unclean.Span{}, told: map[partition.ID]int32{},
		hangs: map[string]bool{}, dials: map[string]int{}, asked: map[string]int{}}
	for id := range int32(brokers) {
		w.im.PutBroker(cluster.Broker{ID: id + 1, Epoch: 1, Endpoints: []cluster.Endpoint{{Listener: "IN", Host: fmt.Sprint("b", id+1), Port: 9}}})
	}
	return w
}

// topic adds a topic to the image. Each partition has the leader and the leader epoch of state.
func (w *world) topic(name string, states ...isr.LeaderAndISR) {
	w.mu.Lock()
	defer w.mu.Unlock()
	t := cluster.Topic{Name: name}
	for i, s := range states {
		s.ISR = isr.Set{max(s.Leader, 1)}
		t.Partitions = append(t.Partitions, cluster.Partition{Number: int32(i), Assignment: &partition.Assignment{Replicas: []int32{1, 2, 3}},
			State: partition.State{LeaderAndISR: s}, Known: true})
		w.told[partition.ID{Topic: name, Number: int32(i)}] = int32(s.LeaderEpoch)
	}
	w.im.PutTopic(t)
}

func led(by int32, in epoch.Leader) isr.LeaderAndISR {
	return isr.LeaderAndISR{Leader: by, LeaderEpoch: in}
}

func state(by int32, in epoch.Leader) partition.State {
	return partition.State{LeaderAndISR: led(by, in)}
}

func (w *world) view(ctx context.Context, f func(planner.View)) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.over {
		return errors.New("over")
	}
	f(planner.View{Image: w.im})
	return ctx.Err()
}

func (w *world) isBusy() bool { return w.busy != nil && w.busy() }

// Sampled implements Metrics.
func (w *world) Sampled(answered, failed int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answered, w.failed = w.answered+answered, w.failed+failed
}

// Oldest implements Metrics.
func (w *world) Oldest(age time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.oldest = age
}

func (w *world) dial(_ context.Context, addr string) (net.Conn, error) {
	ours, theirs := net.Pipe()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dials[addr]++
	w.conns = append(w.conns, theirs)
	go w.serve(addr, theirs)
	return ours, nil
}

func (w *world) serve(addr string, conn net.Conn) {
	wiretest.Serve(conn, func(req kmsg.Request) (kmsg.Response, bool) {
		w.mu.Lock()
		defer w.mu.Unlock()
		resp := w.answer(addr, req)
		if w.hangs[addr] {
			return nil, true
		}
		return resp, true
	})
}

func (w *world) code(id partition.ID, current int32) int16 {
	switch known := w.told[id]; {
	case current < known:
		return kerr.FencedLeaderEpoch.Code
	case current > known:
		return kerr.UnknownLeaderEpoch.Code
	}
	return 0
}

func (w *world) answer(addr string, req kmsg.Request) kmsg.Response {
	switch r := req.(type) {
	case *kmsg.ApiVersionsRequest:
		return &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.Fetch.Int16(), MaxVersion: 12}}}
	case *kmsg.FetchRequest:
		return r.ResponseKind()
	case *kmsg.ListOffsetsRequest:
		resp := r.ResponseKind().(*kmsg.ListOffsetsResponse)
		for _, t := range r.Topics {
			out := kmsg.NewListOffsetsResponseTopic()
			out.Topic = t.Topic
			for _, p := range t.Partitions {
				if r.ReplicaID == debugging {
					w.asked[addr]++
				}
				id := partition.ID{Topic: t.Topic, Number: p.Partition}
				a := kmsg.NewListOffsetsResponseTopicPartition()
				a.Partition, a.Offset, a.ErrorCode = p.Partition, w.ends[id], w.code(id, p.CurrentLeaderEpoch)
				out.Partitions = append(out.Partitions, a)
			}
			resp.Topics = append(resp.Topics, out)
		}
		return resp
	case *kmsg.OffsetForLeaderEpochRequest:
		resp := r.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
		for _, t := range r.Topics {
			out := kmsg.NewOffsetForLeaderEpochResponseTopic()
			out.Topic = t.Topic
			for _, p := range t.Partitions {
				id := partition.ID{Topic: t.Topic, Number: p.Partition}
				a := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
				a.Partition, a.ErrorCode = p.Partition, w.code(id, p.CurrentLeaderEpoch)
				a.LeaderEpoch, a.EndOffset = w.epochEnd(id, p.LeaderEpoch)
				out.Partitions = append(out.Partitions, a)
			}
			resp.Topics = append(resp.Topics, out)
		}
		return resp
	}
	return nil
}

// epochEnd returns the same as a broker: the newest epoch up to the requested one, and the start of the next one.
func (w *world) epochEnd(id partition.ID, asked int32) (int32, int64) {
	end := w.ends[id]
	for _, s := range w.spans[id] {
		if s.Epoch <= asked {
			return s.Epoch, end
		}
		end = s.Start
	}
	if len(w.spans[id]) == 0 {
		return -1, -1
	}
	return asked, end
}

// sampling runs f while a Sampler runs.
func (w *world) sampling(t *testing.T, set Settings, f func(s *Sampler)) {
	t.Helper()
	set.Listener = "IN"
	s := New(Options{View: w.view, Settings: func() Settings { return set }, Dial: w.dial, Metrics: w, Busy: w.isBusy, Lost: w.lost,
		Fenced: func(e api.LeadersFenced) { w.set(func() { w.fenced = append(w.fenced, e) }) }, Leaders: w.leaders})
	ctx, stop := context.WithCancel(t.Context())
	over := make(chan struct{})
	go func() { defer close(over); s.Run(ctx) }()
	synctest.Wait()
	f(s)
	stop()
	<-over
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.conns {
		_ = c.Close()
	}
}

func (w *world) set(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// A leader that has another leader epoch than the controller is reported.
func TestFencedLeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(3)
		w.topic("t", led(1, 7), led(1, 7))
		w.told[one] = 9
		w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(*Sampler) {})
		if len(w.fenced) == 0 || w.fenced[0].Broker != 1 || !slices.Equal(w.fenced[0].Partitions, []api.FencedLeader{{ID: one, Epoch: 7}}) {
			t.Errorf("%+v", w.fenced)
		}
	})
}

var one = partition.ID{Topic: "t", Number: 0}

const often = 5 * time.Second

// TestALostLeader: a leader writes ten records a second, and fails two seconds after the last sample.
func TestALostLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(3)
		w.topic("t", led(1, 7))
		w.ends[one], w.spans[one] = 100, []unclean.Span{{Epoch: 7, Start: 90}, {Epoch: 4, Start: 50}, {Epoch: 3, Start: 20}, {Epoch: 0, Start: 0}}
		w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(s *Sampler) {
			if got := s.Led("t")[0]; got != (Led{1, 100, 0}) {
				t.Errorf("after the first round: %v", got)
			}
			if s.Lost(one) != nil {
				t.Error("a leader that is there has a lost one's sample")
			}
			w.set(func() { w.ends[one] = 150 })
			time.Sleep(often)
			synctest.Wait()
			w.set(func() { w.ends[one] = 160 })
			time.Sleep(often)
			synctest.Wait()
			time.Sleep(2 * time.Second)
			s.Moved(one, state(1, 7), state(-1, 8))
			want := unclean.Sample{End: 160, Most: 180, PaceMS: 10_000, AgeMS: 2000, Epoch: 7, History: []unclean.Span{{Epoch: 7, Start: 90}, {Epoch: 4, Start: 50}, {Epoch: 3, Start: 20}}}
			if got := s.Lost(one); got == nil || fmt.Sprint(*got) != fmt.Sprint(want) {
				t.Errorf("%+v, want %+v", got, want)
			}
			if got := s.Led("t"); len(got) > 0 {
				t.Errorf("a lost leader leads: %v", got)
			}
			w.topic("t", led(-1, 8))
			time.Sleep(10 * often)
			if got := s.Lost(one); got == nil || got.AgeMS != 2000 {
				t.Errorf("some time later: %+v", got)
			}
			s.Moved(one, state(-1, 8), state(2, 9))
			if got := s.Lost(one); got != nil {
				t.Errorf("after an election: %+v", got)
			}
		})
		if w.dials["b1:9"] != 1 || w.failed != 0 || w.answered != 3 {
			t.Errorf("%d connections, %d answered, %d failed", w.dials["b1:9"], w.answered, w.failed)
		}
	})
}

// TestTheOnlyLeaderSoFar: the follower fails first, which starts leader epoch 1. Then the leader fails before the next sample. Its log starts with
// epoch 0, so the follower's log is a part of it, and the loss is the difference.
func TestTheOnlyLeaderSoFar(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(2)
		w.topic("t", led(1, 0))
		w.ends[one], w.spans[one] = 6000, []unclean.Span{{Epoch: 0, Start: 0}}
		w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(s *Sampler) {
			for range 3 {
				time.Sleep(often)
				synctest.Wait()
			}
			s.Moved(one, state(1, 0), state(1, 1))
			time.Sleep(2 * time.Second)
			s.Moved(one, state(1, 1), state(-1, 2))
			follower := unclean.Candidate{ID: 2, Log: &election.Log{End: 5900, Last: election.KnownEpoch(0)}}
			if got := unclean.EstimateLoss(follower, nil, s.Lost(one)); got.Min != 100 || got.Max != 100 {
				t.Errorf("loss %v, want 100; by %+v", got, s.Lost(one))
			}
		})
	})
}

// The same high watermark in a later epoch is a newer one: replicas that were offline then have no record above it.
func TestHighWatermarkOfAnIdleLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		w.topic("t", led(1, 7))
		w.ends[one], w.spans[one] = 100, []unclean.Span{{Epoch: 7, Start: 0}}
		w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(s *Sampler) {
			s.Moved(one, state(1, 7), state(1, 8))
			w.topic("t", led(1, 8))
			time.Sleep(often)
			synctest.Wait()
			if got := s.LastCommitted(one); got.HighWatermark == nil || got.End != 100 || got.Epoch != 8 || got.Age > 2*often {
				t.Errorf("committed: %+v, %v ago", got.HighWatermark, got.Age)
			}
		})
	})
}

// TestALeaderThatLostItsRecords: the only replica restarts with an empty disk and is the leader again. New records do not hide the loss.
func TestALeaderThatLostItsRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		w.topic("t", led(1, 7))
		w.ends[one], w.spans[one] = 100, []unclean.Span{{Epoch: 7, Start: 0}}
		var lost []string
		w.lost = func(id partition.ID, leader int32, offset, records int64) {
			lost = append(lost, fmt.Sprintf("%v by %d: %d from %d on", id, leader, records, offset))
		}
		w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(s *Sampler) {
			if got := s.Committed(one); got == nil || got.End != 100 || got.Epoch != 7 {
				t.Errorf("committed: %+v", got)
			}
			s.Moved(one, state(1, 7), state(-1, 8))
			s.Moved(one, state(-1, 8), state(1, 9))
			if got := s.Committed(one); got == nil || got.End != 100 {
				t.Errorf("committed, after the leader's return: %+v", got)
			}
			w.set(func() { w.ends[one], w.spans[one] = 300, []unclean.Span{{Epoch: 9, Start: 0}} })
			w.topic("t", led(1, 9))
			time.Sleep(2 * often)
			synctest.Wait()
		})
		if fmt.Sprint(lost) != "[t-0 by 1: 100 from 0 on]" {
			t.Errorf("%v", lost)
		}
	})
}

// TestTheLossOfAnUncleanElection: the minimum loss is known, even if the old leader has lost the records when it is online again.
func TestTheLossOfAnUncleanElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(2)
		w.topic("t", led(1, 7))
		w.ends[one], w.spans[one] = 100, []unclean.Span{{Epoch: 7, Start: 0}}
		w.lost = func(partition.ID, int32, int64, int64) { t.Error("an accepted loss is reported as if it was none") }
		w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(s *Sampler) {
			from := state(-1, 8)
			from.ISR = isr.Set{1}
			s.Moved(one, state(1, 7), from)
			s.Moved(one, from, state(2, 9))
			w.set(func() { w.ends[one], w.spans[one] = 60, []unclean.Span{{Epoch: 7, Start: 0}} })
			w.topic("t", led(2, 9))
			time.Sleep(2 * often)
			synctest.Wait()
			if got := s.LeastLost(one); got != 40 {
				t.Errorf("at least %d are lost", got)
			}
		})
	})
}

// TestTheLossBeforeTheNewLeaderIsSampled: a replica can be online again and measured before the first sample.
func TestTheLossBeforeTheNewLeaderIsSampled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(2)
		w.topic("t", led(1, 7))
		w.ends[one], w.spans[one] = 100, []unclean.Span{{Epoch: 7, Start: 0}}
		w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(s *Sampler) {
			from := state(-1, 8)
			from.ISR = isr.Set{1}
			s.Moved(one, state(1, 7), from)
			s.Moved(one, from, state(2, 9))
			s.Elected(one, -1) // the leader does not return it
			if got := s.LeastLost(one); got != 0 {
				t.Errorf("at least %d are lost, and the end of the leader's log is unknown", got)
			}
			s.Elected(one, 60)
			s.Elected(one, 70) // only the first value is from the election
			if got := s.LeastLost(one); got != 40 {
				t.Errorf("at least %d are lost", got)
			}
		})
	})
}

// TestTheLossOfAnIdleLeaderIsExact: writes long ago do not count for the growth rate. The rate is used only for a third of the observed time.
func TestTheLossOfAnIdleLeaderIsExact(t *testing.T) {
	for _, c := range []struct {
		idle, gap time.Duration
		atMost    int64
	}{
		{0, 2 * time.Second, 7000},
		{10 * time.Second, 4 * time.Second, 9000}, // in the same interval as the writes
		{20 * time.Second, 4 * time.Second, 5000},
		{20 * time.Second, 24 * time.Second, unclean.Unbounded},
		{85 * time.Second, 24 * time.Second, 5000},
		{3 * time.Hour, 45 * time.Second, 5000},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(3)
			w.topic("t", led(1, 7))
			w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(s *Sampler) {
				time.Sleep(2*often - time.Second)
				w.set(func() { w.ends[one] = 5000 })
				time.Sleep(time.Second + c.idle)
				synctest.Wait()
				w.set(func() { w.over = true }) // no more samples
				time.Sleep(c.gap)
				s.Moved(one, state(1, 7), state(-1, 8))
				got := s.Lost(one)
				if got.End != 5000 || got.Most != c.atMost || got.AgeMS != c.gap.Milliseconds() {
					t.Errorf("idle for %v: %+v, want at most %d", c.idle, got, c.atMost)
				}
				if got.Most != unclean.Unbounded && got.PaceMS < watched*got.AgeMS {
					t.Errorf("watched for too short: %+v", got)
				}
			})
		})
	}
}

// TestATimeWithoutALeaderIsNotWatched: the time without a leader does not count for the growth rate.
func TestATimeWithoutALeaderIsNotWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(3)
		w.topic("t", led(1, 7))
		w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(s *Sampler) {
			time.Sleep(2*often + time.Second)
			s.Moved(one, state(1, 7), state(-1, 8))
			w.topic("t", led(-1, 8))
			time.Sleep(time.Hour)
			s.Moved(one, state(-1, 8), state(2, 9))
			w.topic("t", led(2, 9))
			time.Sleep(2 * often)
			w.set(func() { w.over = true })
			time.Sleep(often - time.Second)
			s.Moved(one, state(2, 9), state(-1, 10))
			if got := s.Lost(one); got == nil || got.PaceMS != 15_000 {
				t.Errorf("%+v, want 15 s: 10 of the one leader, 5 of the other", got)
			}
		})
	})
}

// TestWhoseSampleItIs: a sample stays valid when an ISR shrink raises the leader epoch, but not for another leader.
func TestWhoseSampleItIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(3)
		w.topic("t", led(1, 7), led(1, 7), led(1, 7), led(1, 7))
		id := func(n int32) partition.ID { return partition.ID{Topic: "t", Number: n} }
		w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(s *Sampler) {
			s.Moved(id(0), state(1, 7), state(1, 8)) // a follower failed
			s.Moved(id(0), state(1, 8), state(1, 9))
			s.Moved(id(0), state(1, 9), state(-1, 10))
			s.Moved(id(1), state(1, 7), state(2, 8))
			s.Moved(id(1), state(2, 8), state(-1, 9))
			s.Moved(id(2), state(1, 9), state(-1, 10)) // two elections were missed
			s.Moved(id(3), state(1, 7), state(-1, 8))
			s.Moved(id(3), state(-1, 8), state(-1, 9))
			s.Moved(partition.ID{Topic: "new"}, state(-1, 0), state(1, 0))
			for n, want := range []bool{true, false, false, true} {
				if got := s.Lost(id(int32(n))); (got != nil) != want {
					t.Errorf("%d: %+v", n, got)
				}
			}
			if got := s.Lost(id(0)); got != nil && got.Epoch != 9 {
				t.Errorf("its last epoch is %d", got.Epoch)
			}
			w.topic("other", led(1, 0))
			w.set(func() { w.im.RemoveTopic("t") })
			time.Sleep(2 * often)
			synctest.Wait()
			if got := s.Led("t"); len(got) > 0 {
				t.Errorf("a deleted topic still has samples: %v", got)
			}
			if len(s.Led("other")) != 1 {
				t.Error("a new topic is not sampled")
			}
		})
	})
}

// TestOneSampleSaysNothingOfThePace: one sample has no growth rate. A request with an epoch that the broker does not know returns no sample.
func TestOneSampleSaysNothingOfThePace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(3)
		w.topic("t", led(1, 7), led(1, 7))
		other := partition.ID{Topic: "t", Number: 1}
		w.told[other] = 6
		w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(s *Sampler) {
			s.Moved(one, state(1, 7), state(-1, 8))
			s.Moved(other, state(1, 7), state(-1, 8))
			if got := s.Lost(one); got == nil || got.Most != unclean.Unbounded {
				t.Errorf("%+v", got)
			}
			if got := s.Lost(other); got != nil {
				t.Errorf("a sample of nothing: %+v", got)
			}
		})
		if w.answered != 1 || w.failed != 1 {
			t.Errorf("%d answered, %d failed", w.answered, w.failed)
		}
	})
}

// TestBoundedPace: the number of partitions a second is limited, for large and small topics. A broker that hangs does not delay the others.
func TestBoundedPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(3)
		for n := range 30 {
			var states []isr.LeaderAndISR
			for i := range 1 + 40*(n%3) {
				states = append(states, led(int32(1+i%3), 1))
			}
			w.topic(fmt.Sprint("t", n), states...)
		}
		total := w.im.PartitionCount() // 1230
		w.hangs["b3:9"] = true
		w.sampling(t, Settings{Interval: often, PerSecond: 100}, func(*Sampler) {
			for range 20 {
				before := w.sum()
				time.Sleep(time.Second)
				synctest.Wait()
				if n := w.sum() - before; n > 100 {
					t.Errorf("%d asked for in a second", n)
				}
			}
			w.set(func() {
				if w.asked["b1:9"] < total/3 || w.asked["b2:9"] < total/3 || w.dials["b1:9"] != 1 {
					t.Errorf("of %d partitions %v were asked for over %v", total, w.asked, w.dials)
				}
				if w.failed == 0 || w.answered < w.asked["b1:9"]+w.asked["b2:9"] {
					t.Errorf("%d answered, %d failed of %v", w.answered, w.failed, w.asked)
				}
				w.hangs["b3:9"] = false
			})
			time.Sleep(time.Minute)
			w.set(func() { w.failed = 0 })
			time.Sleep(time.Minute)
			synctest.Wait()
			w.set(func() {
				if w.failed != 0 || w.oldest > 15*time.Second {
					t.Errorf("%d failed a minute after it answers again, the oldest is %v", w.failed, w.oldest)
				}
			})
		})
		if w.oldest != 0 {
			t.Errorf("an age of %s when the term is over", w.oldest)
		}
	})
}

func (w *world) sum() (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, k := range w.asked {
		n += k
	}
	return n
}

// TestConnectionsThatEnd: a broker closes an idle connection, restarts with another address, and goes offline.
func TestConnectionsThatEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(3)
		w.topic("t", led(1, 7))
		w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(*Sampler) {
			w.set(func() { _ = w.conns[0].Close() })
			time.Sleep(often + time.Second)
			w.set(func() {
				if w.dials["b1:9"] != 2 || w.failed != 0 {
					t.Errorf("%d connections, %d failed", w.dials["b1:9"], w.failed)
				}
				w.im.PutBroker(cluster.Broker{ID: 1, Epoch: 2, Endpoints: []cluster.Endpoint{{Listener: "IN", Host: "new", Port: 9}}})
			})
			time.Sleep(often)
			w.set(func() {
				if w.dials["new:9"] != 1 || w.failed != 0 {
					t.Errorf("%v, %d failed", w.dials, w.failed)
				}
				w.im.PutBroker(cluster.Broker{ID: 1, Epoch: 3})
			})
			time.Sleep(often)
			w.set(func() {
				if w.failed != 1 {
					t.Errorf("%d failed without a listener", w.failed)
				}
				w.im.RemoveBroker(1)
			})
			time.Sleep(often)
		})
	})
}

// TestSwitchedOffAndOn, and the end of a term.
// TestABusyControllerGoesFirst: brokers are sent no requests while the controller is busy, unless it is always busy.
func TestABusyControllerGoesFirst(t *testing.T) {
	for name, c := range map[string]struct{ busy, from time.Duration }{"for a second": {time.Second, time.Second}, "always": {time.Hour, giveWay}} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(1)
			w.topic("t", led(1, 7))
			begun := time.Now()
			w.busy = func() bool { return time.Since(begun) < c.busy }
			w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(*Sampler) {
				time.Sleep(c.from - time.Millisecond)
				if n := w.sum(); n != 0 {
					t.Errorf("%s: %d asked for meanwhile", name, n)
				}
				time.Sleep(step)
				if n := w.sum(); n == 0 {
					t.Errorf("%s: nothing asked for afterwards", name)
				}
			})
		})
	}
}

func TestSwitchedOffAndOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		w.topic("t", led(1, 7))
		var mu sync.Mutex
		set := Settings{Interval: 0, PerSecond: 1000, Listener: "IN"}
		s := New(Options{View: w.view, Dial: w.dial, Metrics: w, Busy: w.isBusy, Settings: func() Settings {
			mu.Lock()
			defer mu.Unlock()
			return set
		}})
		over := make(chan struct{})
		go func() { defer close(over); s.Run(t.Context()) }()
		time.Sleep(time.Minute)
		if n := w.sum(); n != 0 {
			t.Errorf("%d asked for while it is off", n)
		}
		mu.Lock()
		set.Interval = often
		mu.Unlock()
		time.Sleep(2 * time.Second)
		if n := w.sum(); n != 1 {
			t.Errorf("%d asked for since it is on", n)
		}
		w.set(func() { w.over = true })
		<-over
		_ = w.conns[0].Close()
	})
}

// BenchmarkChoose measures how long the controller's event loop is blocked, for 2000 of 100,000 partitions on ten brokers.
func BenchmarkChoose(b *testing.B) {
	w := newWorld(10)
	var states []isr.LeaderAndISR
	for i := range 10 {
		states = append(states, led(int32(1+i), 3))
	}
	for n := range 10_000 {
		w.topic(fmt.Sprint("t", n), states...)
	}
	s := New(Options{})
	v := termSource{w.im}
	r := round{}
	b.ReportAllocs()
	for b.Loop() {
		if len(r.topics) == 0 {
			r = round{topics: w.im.TopicNames()}
		}
		s.choose(v, &r, batches{}, slice, "IN")
	}
}

// TestAnswersInAnyOrder: only the partitions of the request are found, in any order.
func TestAnswersInAnyOrder(t *testing.T) {
	id := func(n int32) partition.ID { return partition.ID{Topic: "t", Number: n} }
	for name, order := range map[string][]int32{"as asked": {0, 1, 2, 3}, "backwards": {3, 2, 1, 0}, "with others": {1, 9, 2, 0, 0, 3}, "some": {2}} {
		a := asked{}
		for n := range int32(4) {
			a.logs = append(a.logs, leader{id: id(n), epoch: 10 + n})
		}
		for _, n := range order {
			if l, ok := a.find("t", n); ok != (n < 4) || ok && l.epoch != 10+n {
				t.Errorf("%s: %d is %+v, %v", name, n, l, ok)
			}
		}
		if _, ok := a.find("u", 0); ok {
			t.Errorf("%s: another topic's", name)
		}
	}
}
