package leaderends

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
)

// written is a state that was written at a zxid. Its znode's version is the leader epoch, unless a test changes it.
func written(zxid int64, leader int32, in epoch.Leader, inSync ...int32) lastState {
	return lastState{isr.LeaderAndISR{Leader: leader, LeaderEpoch: in, PartitionEpoch: epoch.Partition(in), ISR: inSync}, zxid}
}

func (s lastState) withVersion(v epoch.Partition) lastState {
	s.PartitionEpoch = v
	return s
}

func TestElectionsThatMayAcceptALoss(t *testing.T) {
	healthy, offline := written(100, 1, 7, 1, 2, 3), written(100, -1, 7, 2)
	before := registrations{1: {11}, 2: {12}, 3: {13}}
	with := func(broker int32, epochs ...epoch.Broker) registrations {
		r := maps.Clone(before)
		for _, e := range epochs {
			r.add([]cluster.Broker{{ID: broker, Epoch: e}})
		}
		return r
	}
	for _, c := range []struct {
		name     string
		from, to lastState
		brokers  registrations
		want     bool
	}{
		{"no change", healthy, healthy, nil, false},
		{"the leader has shrunk the ISR", healthy, written(200, 1, 7, 1).withVersion(9), nil, false},
		{"offline in one step", healthy, written(200, -1, 8, 1, 2, 3), nil, false},
		{"a damaged replica was removed", written(100, -1, 7, 1, 2), written(200, -1, 8, 1), nil, false},
		{"a clean election", healthy, written(200, 2, 8, 2, 3), before, false},
		{"the brokers failed one by one", healthy, written(200, -1, 10, 3), before, false},
		{"the same, and the earlier ISR was restored", written(100, 2, 7, 2, 3), written(200, -1, 9, 1, 2, 3), before, false},
		{"the same, and a broker has returned since", healthy, written(200, -1, 10, 3), with(3, 300), false},
		{"the same, and a broker without a replica has restarted", healthy, written(200, -1, 10, 3), with(4, 14, 150), false},
		{"a restarted replica may have led", healthy, written(200, -1, 10, 3), with(3, 150), true},
		{"the same, and it has returned since", healthy, written(200, -1, 10, 3), with(3, 150, 300), true},
		{"the same, and it has returned twice", healthy, written(200, -1, 10, 3), with(3, 150, 300, 400), true},
		{"registrations may have been missed", healthy, written(200, -1, 10, 3), registrations{}, true},
		{"the time of the first state is unknown", written(0, 1, 7, 1, 2, 3), written(200, -1, 10, 3), before, true},
		{"an unclean election", written(100, 1, 7, 1), written(200, 2, 8, 2), before, true},
		{"an unclean election, and offline again", written(100, 1, 7, 1, 2), written(200, -1, 9, 3), before, true},
		{"an ISR shrink may hide an unclean election", healthy, written(200, -1, 9, 3).withVersion(10), before, true},
		{"more elections than the ISR explains", healthy, written(200, -1, 11, 3), before, true},
		{"an operator may have elected a damaged replica", offline, written(200, 2, 8, 2), before, true},
		{"the same, and offline again", offline, written(200, -1, 9, 2), before, true},
		{"a leader was written by hand", healthy, written(200, 2, 7, 2).withVersion(8), before, true},
		{"ZooKeeper was restored", healthy, written(90, 1, 6, 1, 2, 3), before, true},
	} {
		if got := c.brokers.mayAcceptLoss(c.from, c.to); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

// created is the czxid of the topic of partition one.
const created = 50

// sampledTerm runs a term in which partition one has the leader 1 in epoch 7, and a high watermark. It returns the term's Sampler.
func sampledTerm(t *testing.T, high int64) *Sampler {
	t.Helper()
	w := newWorld(1)
	w.topic("t", led(1, 7))
	w.im.Topic("t").Created = created
	w.ends[one], w.spans[one] = high, []unclean.Span{{Epoch: 7, Start: 0}}
	var out *Sampler
	w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(s *Sampler) { out = s })
	return out
}

// claim returns the Sampler of the next term, which finds partition one in a state.
func claim(b *Book, created int64, s partition.State) *Sampler {
	b.Claimed(&api.Claimed{
		Topics: []api.TopicRead{{Name: "other", Created: 1}, {Name: "t", Created: created}},
		States: []api.StateRead{{ID: partition.ID{Topic: "other"}, Exists: true}, {ID: one, Exists: true, State: s, Zxid: 200}},
	})
	return New(Options{Book: b})
}

func TestHighWatermarksInTheNextTerm(t *testing.T) {
	nothing := func(*Sampler) {}
	offline := func(s *Sampler) { s.Moved(one, state(1, 7), state(-1, 8)) }
	elected := func(s *Sampler) { offline(s); s.Moved(one, state(-1, 8), state(1, 9)) }
	for _, c := range []struct {
		name    string
		high    int64
		inTerm  func(*Sampler)
		between time.Duration
		created int64
		found   partition.State
		kept    bool
	}{
		{"no change", 100, nothing, time.Hour, created, state(1, 7), true},
		{"offline in the term", 100, offline, time.Hour, created, state(-1, 8), true},
		{"offline since the term", 100, nothing, time.Hour, created, state(-1, 8), true},
		{"the topic was recreated", 100, nothing, 0, created + 1, state(1, 7), false},
		{"elections of another controller", 100, nothing, 0, created, state(-1, 10), false},
		{"an election of the term may have accepted a loss", 100, elected, 0, created, state(1, 9), false},
		{"empty a moment ago", 0, nothing, emptyFor, created, state(1, 7), true},
		{"empty long ago", 0, nothing, emptyFor + time.Second, created, state(-1, 8), false},
		{"empty, and offline ever since", 0, offline, time.Hour, created, state(-1, 8), true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := sampledTerm(t, c.high)
			c.inTerm(s)
			time.Sleep(c.between)
			last := claim(s.book, c.created, c.found).LastCommitted(one)
			got, age := last.HighWatermark, last.Age
			if (got != nil) != c.kept || c.kept && (got.End != c.high || got.Epoch != 7 || age != c.between) {
				t.Errorf("%s: %+v, %v old", c.name, got, age)
			}
		})
	}
}

// A response that was under way must not bring back what the claim has dropped.
func TestLateResponses(t *testing.T) {
	for name, c := range map[string]struct {
		created int64
		found   partition.State
	}{"elections": {created, state(-1, 10)}, "a recreated topic": {created + 1, state(1, 7)}} {
		synctest.Test(t, func(t *testing.T) {
			s := claim(sampledTerm(t, 100).book, c.created, c.found)
			s.book.see("t", c.created, 1, 1)
			l := leader{id: one, created: created, broker: 1, epoch: 7}
			s.book.take([]leader{l}, []offset{{value: 100}}, time.Now(), (*mark).sampled)
			s.book.take([]leader{l}, []offset{{value: 100}}, time.Now(), (*mark).high)
			if got := s.Committed(one); got != nil {
				t.Errorf("%s: %+v", name, got)
			}
		})
	}
}

// standbyOf is a standby whose cache is the image of a world. It has none while the world is over.
type standbyOf struct{ w *world }

func (x standbyOf) View(use func(Cache, []cluster.Broker)) bool {
	return x.w.view(context.Background(), func(v planner.View) {
		var brokers []cluster.Broker
		for _, b := range v.Image.Brokers() {
			brokers = append(brokers, *b)
		}
		use(termSource{v.Image}, brokers)
	}) == nil
}

// A standby follows a partition through more changes than a claim alone could judge, and outlasts a time without a cache.
func TestAStandbySamples(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		w.topic("t", led(1, 7))
		w.ends[one], w.spans[one], w.over = 100, []unclean.Span{{Epoch: 7, Start: 0}}, true
		s := New(Options{Standby: standbyOf{w}, Dial: w.dial, Metrics: w, Busy: w.isBusy,
			Settings: func() Settings { return Settings{Interval: often, PerSecond: 1000, Listener: "IN"} }})
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go s.Run(ctx)
		time.Sleep(time.Minute)
		w.set(func() { w.over = false })
		for _, e := range []epoch.Leader{8, 9, 10} {
			time.Sleep(often + offPause)
			w.topic("t", led(-1, e))
		}
		time.Sleep(often)
		if got := s.Committed(one); got == nil || got.End != 100 {
			t.Errorf("while the partition is offline: %+v", got)
		}
		w.set(func() { w.hangs["b1:9"] = true })
		w.topic("t", led(1, 11))
		time.Sleep(often)
		if got := s.Committed(one); got != nil {
			t.Errorf("after an election of another controller: %+v", got)
		}
		w.set(func() { w.over = true })
		time.Sleep(3 * often)
		w.set(func() {
			if slices.ContainsFunc(w.conns, func(c net.Conn) bool { return c.SetDeadline(time.Time{}) == nil }) {
				t.Error("a connection stays open without a cache")
			}
		})
	})
}

// The package's documentation promises this size.
func TestSizeOfAMark(t *testing.T) {
	if size := unsafe.Sizeof(mark{}); size > 256 {
		t.Errorf("%d bytes", size)
	}
}

// BenchmarkClaimed measures what the samples of 200,000 partitions add to a claim.
func BenchmarkClaimed(b *testing.B) {
	book, c := NewBook(), &api.Claimed{}
	for n := range 4000 {
		name := fmt.Sprint("topic-", n)
		book.see(name, created, 50, 1)
		c.Topics = append(c.Topics, api.TopicRead{Name: name, Created: created})
		for i := range int32(50) {
			c.States = append(c.States, api.StateRead{ID: partition.ID{Topic: name, Number: i}, Exists: true, State: state(1, 7)})
		}
	}
	for b.Loop() {
		book.Claimed(c)
	}
	b.ReportMetric(float64(unsafe.Sizeof(mark{})), "B/partition")
}

// The predecessor has stored a high watermark in the offline state. The sample of this Baton is older, or it has none.
func TestStoredHighWatermarkShowsALoss(t *testing.T) {
	for name, c := range map[string]struct{ sampled, start, lost int64 }{
		"an older sample": {90, 95, 5}, "below both": {90, 80, 20}, "no sample": {0, 95, 5}, "nothing is lost": {90, 100, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, offline := NewBook(), state(-1, 8)
			if offline.Committed = (&election.HighWatermark{End: 100, Epoch: 7}); c.sampled > 0 {
				b = sampledTerm(t, c.sampled).book
			}
			claim(b, created, offline).Moved(one, offline, state(1, 9))
			m := b.see("t", created, 1, 1).find(0)
			for i, want := range []int64{c.lost, 0} { // it is reported once
				if got := b.began(leader{id: one, broker: 1, epoch: 9 + int32(i)}, m, epochEnd{newest: 7, end: c.start}).Records; got != want {
					t.Errorf("%s: %d records are lost, want %d", name, got, want)
				}
			}
		})
	}
}

func TestExpectedHighWatermarkShowsTheLossOfAnUncleanElection(t *testing.T) {
	for start, lost := range map[int64]int64{90: 10, 100: 0} {
		synctest.Test(t, func(t *testing.T) {
			s, from := sampledTerm(t, 100), state(-1, 8)
			from.ISR = isr.Set{1}
			s.Moved(one, from, state(2, 9))
			s.Expect(one, election.HighWatermark{End: 100, Epoch: 7})
			if got := s.book.began(leader{id: one, broker: 2, epoch: 9}, s.book.find(one), epochEnd{newest: 7, end: start}).Records; got != lost {
				t.Errorf("the epoch begins at %d: %d records are lost, want %d", start, got, lost)
			}
		})
	}
}

// The second unclean election chooses a replica with the records that the first leader has lacked.
func TestLaterLeaderBringsRecordsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := sampledTerm(t, 100)
		for i, c := range []struct{ end, lost int64 }{{0, 100}, {100, 0}} {
			from, to := state(-1, 8+2*epoch.Leader(i)), state(2+int32(i), 9+2*epoch.Leader(i))
			from.ISR = isr.Set{1 + int32(i)}
			s.Moved(one, from, to)
			if s.Elected(one, c.end); s.LeastLost(one) != c.lost {
				t.Errorf("election %d: %d records are lost, want %d", i, s.LeastLost(one), c.lost)
			}
		}
	})
}
