package parallel

import (
	"context"
	"sync"

	"baton/internal/sleep"
)

// Queue holds work for a limited number of goroutines. Adding never blocks, so the caller has to limit how much it adds.
type Queue[T any] struct {
	mu      sync.Mutex
	waiting []T
	added   chan struct{} // one slot: waiting may have items
}

// NewQueue returns an empty queue.
func NewQueue[T any]() *Queue[T] { return &Queue[T]{added: make(chan struct{}, 1)} }

// Add appends items to the queue.
func (q *Queue[T]) Add(items ...T) {
	if len(items) == 0 {
		return
	}
	q.mu.Lock()
	q.waiting = append(q.waiting, items...)
	q.mu.Unlock()
	sleep.Wake(q.added)
}

// Run calls f for each item in the order of the queue, at most limit calls at a time. When ctx ends, it drops the items that still wait,
// and returns after the last call.
func (q *Queue[T]) Run(ctx context.Context, limit int, f func(T)) {
	var wg sync.WaitGroup
	defer wg.Wait()
	slots := make(chan struct{}, limit)
	for {
		select {
		case <-ctx.Done():
			return
		case <-q.added:
		}
		q.mu.Lock()
		items := q.waiting
		q.waiting = nil
		q.mu.Unlock()
		for _, item := range items {
			select {
			case <-ctx.Done():
				return
			case slots <- struct{}{}:
			}
			wg.Go(func() {
				defer func() { <-slots }()
				f(item)
			})
		}
	}
}
