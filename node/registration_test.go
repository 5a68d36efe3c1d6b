package node

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"baton/cluster"
	"baton/epoch"
)

// Baton is in /brokers/ids while a broker up to 2.8 is live, and not after its term.
func TestRegistrationForOldBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		s, err := w.connect(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		live := map[int32]bool{1: true, 2: true}
		start := func(fence int32) *registration {
			ctx, cancel := context.WithCancel(context.Background())
			r := &registration{s: s, fence: func() epoch.Fence { return epoch.Fence{Version: fence} }, log: zap.NewNop(), wake: make(chan struct{}, 1), done: make(chan struct{}),
				old: map[int32]bool{}, stop: cancel}
			r.view = func(context.Context) (cluster.Broker, map[int32]bool, error) { return cluster.Broker{ID: 7}, live, nil }
			go r.run(ctx)
			return r
		}
		is := func(when string, want ...int32) {
			t.Helper()
			synctest.Wait()
			w.mu.Lock()
			defer w.mu.Unlock()
			if !slices.Equal(w.asBroker, want) {
				t.Errorf("%s: registered %v, want %v", when, w.asBroker, want)
			}
		}
		newer, older := map[int16][2]int16{allocateProducerIDsKey: {}}, map[int16][2]int16{4: {0, 4}}

		r := start(5)
		r.sawVersions(1, newer)
		is("new brokers only")
		w.failing("register broker", 1)
		r.sawVersions(2, older)
		is("refused")
		time.Sleep(2 * time.Second)
		is("tried again", 7)
		r.sawVersions(1, newer)
		is("still one old broker", 7)
		r.sawVersions(2, newer)
		is("upgraded")
		r.sawVersions(2, older)
		is("downgraded", 7)
		live = map[int32]bool{1: true}
		r.sawVersions(1, newer)
		is("the old broker is gone")
		live = map[int32]bool{1: true, 2: true}
		r.sawVersions(2, older)
		is("back", 7)
		w.failing("unregister broker", 1)
		r.end()
		r.end()
		time.Sleep(2 * time.Second)
		is("the term is over")

		r = start(4)
		r.sawVersions(2, older)
		time.Sleep(5 * time.Second)
		is("under an old fence")
		r.end()
		s.expire()
	})
}

// For a partition with fewer replicas than min.insync.replicas, brokers older than 3.7 reject acks=all, and later ones do not.
func TestStrictMinISR(t *testing.T) {
	h := newHosts()
	strict := func() bool { is, _ := h.strictMinISR(); return is }
	h.sawVersions(1, map[int16][2]int16{fetchKey: {0, 17}})
	if strict() {
		t.Error("3.9 is taken for a release before 3.7")
	}
	h.sawVersions(2, map[int16][2]int16{fetchKey: {0, 15}})
	if !strict() {
		t.Error("3.6 is not recognised")
	}
	if h.sawBrokers([]cluster.Broker{{ID: 1}}, "", time.Now()); strict() {
		t.Error("an offline broker counts")
	}
}
