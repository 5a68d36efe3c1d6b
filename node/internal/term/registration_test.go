package term

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/epoch"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// brokerIDs is /brokers/ids under the fence with version 5.
type brokerIDs struct {
	done chan struct{}

	mu       sync.Mutex
	asBroker []int32
	failures int // how many of the next writes fail
}

func (b *brokerIDs) write(change func()) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.failures > 0 {
		b.failures--
		return errors.New("no connection")
	}
	change()
	return nil
}

func (b *brokerIDs) failOnce() { b.write(func() { b.failures = 1 }) }

func (b *brokerIDs) RegisterBroker(_ context.Context, f epoch.Fence, self cluster.Broker, _ znode.BatonInfo) error {
	if f.Version != 5 {
		return epoch.ErrFenced
	}
	return b.write(func() { b.asBroker = append(b.asBroker, self.ID) })
}

func (b *brokerIDs) UnregisterBroker(_ context.Context, id int32) error {
	return b.write(func() { b.asBroker = slices.DeleteFunc(b.asBroker, func(other int32) bool { return other == id }) })
}

func (b *brokerIDs) Done() <-chan struct{} { return b.done }

// Baton is in /brokers/ids while a broker up to 2.8 is live, and not after its term.
func TestRegistrationForOldBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, end := &brokerIDs{done: make(chan struct{})}, func() {}
		live := map[int32]bool{1: true, 2: true}
		start := func(fence int32) *registration {
			ctx, cancel := context.WithCancel(context.Background())
			r := &registration{s: w, fence: func() epoch.Fence { return epoch.Fence{Version: fence} }, log: zap.NewNop(),
				wake: make(chan struct{}, 1), old: map[int32]bool{}}
			r.view = func(context.Context) (cluster.Broker, map[int32]bool, error) { return cluster.Broker{ID: 7}, live, nil }
			var running sync.WaitGroup
			running.Go(func() { r.run(ctx) })
			end = func() { cancel(); running.Wait() }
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
		w.failOnce()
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
		w.failOnce()
		end()
		time.Sleep(2 * time.Second)
		is("the term is over")

		r = start(4)
		r.sawVersions(2, older)
		time.Sleep(5 * time.Second)
		is("under an old fence")
		end()
		close(w.done)
	})
}
