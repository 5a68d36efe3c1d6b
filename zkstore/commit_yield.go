package zkstore

import (
	"context"
	"sync"
	"time"

	"baton/internal/sleep"
)

// ZooKeeper answers a session in order, and an election needs a dozen round trips: for the brokers, and for its writes. While many topics
// are created or deleted, each of them would wait for all multis in flight. So these multis pause from the first sign of a failure.

const (
	// electionGap is the longest time between two signs of one election.
	electionGap = 50 * time.Millisecond
	// During elections that go on, a pause of longestYield takes turns with as much time without one.
	longestYield = time.Second
	yieldCheck   = 5 * time.Millisecond
)

// elections knows whether an election is in progress. Its methods may be called from any goroutine.
type elections struct {
	mu          sync.Mutex
	parts       int // reads and writes in progress
	began, last time.Time
}

// begin is called before a read or a write that an election waits for, and end after it.
func (e *elections) begin() (end func()) {
	e.add(1, time.Now())
	return func() { e.add(-1, time.Now()) }
}

func (e *elections) add(parts int, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.goOn(now) {
		e.began = now
	}
	e.parts, e.last = e.parts+parts, now
}

// goOn needs e.mu.
func (e *elections) goOn(now time.Time) bool { return e.parts > 0 || now.Sub(e.last) < electionGap }

func (e *elections) comeFirst(now time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.goOn(now) && now.Sub(e.began)%(2*longestYield) < longestYield
}

// task is a part of a commit. It is one multi if all goes well.
type task struct {
	run func(context.Context) error
	// yields: it creates or deletes many znodes of topics. A client that creates a small topic does not wait for elections.
	yields bool
}

// isMany reports whether a task with so many operations on the znodes of topics yields.
func (st *Store) isMany(ops int) bool { return ops*smallPart >= st.s.cfg.MaxBatch }

// takeSlot waits until a task may start, and returns what ends its turn. The slots belong to the store, so that concurrent commits share
// them. Tasks that yield get only half of them, because an election has to wait for the multis that ZooKeeper has received.
func (st *Store) takeSlot(ctx context.Context, t task) (release func(), _ error) {
	if !t.yields {
		return st.take(ctx, st.slots)
	}
	endTurn, err := st.take(ctx, st.yieldingSlots)
	if err != nil {
		return nil, err
	}
	for st.elections.comeFirst(time.Now()) && sleep.For(ctx, yieldCheck) {
	}
	freeSlot, err := st.take(ctx, st.slots)
	if err != nil {
		endTurn()
		return nil, err
	}
	return func() { freeSlot(); endTurn() }, nil
}

// take takes no slot if ctx has ended.
func (st *Store) take(ctx context.Context, slots chan struct{}) (release func(), _ error) {
	select {
	case slots <- struct{}{}:
		if ctx.Err() == nil {
			return func() { <-slots }, nil
		}
		<-slots
	case <-ctx.Done():
	case <-st.s.Done():
		return nil, st.s.conn.Err()
	}
	return nil, context.Cause(ctx)
}
