package admin

import (
	"context"
	"sync"
	"time"
)

// shared computes one result at a time, and gives it to all requests for a while. So pages that are open in many browsers cost no more than one.
type shared[T any] struct {
	mu   sync.Mutex
	last *sharedCall[T]
}

// sharedCall is a result that is being computed until done is closed.
type sharedCall[T any] struct {
	done  chan struct{}
	value T
	err   error
	until time.Time // when it is outdated

	begun, stale bool // guarded by shared.mu
}

// A result serves for sharedFactor times as long as it took, within these limits.
const (
	sharedFactor = 30
	sharedMin    = time.Second
	sharedMax    = 5 * time.Second
)

func (c *sharedCall[T]) outdated() bool {
	select {
	case <-c.done:
		return c.err != nil || time.Now().After(c.until)
	default:
		return false
	}
}

// get returns the current result, or computes the next one. That goes on until server ends, because other requests may wait for it, too.
func (s *shared[T]) get(ctx, server context.Context, compute func(context.Context) (T, error)) (zero T, _ error) {
	s.mu.Lock()
	c := s.last
	if before := c; c == nil || c.stale || c.outdated() {
		c = &sharedCall[T]{done: make(chan struct{})}
		s.last = c
		go func() {
			defer close(c.done)
			if before != nil {
				<-before.done
			}
			s.mu.Lock()
			c.begun = true
			s.mu.Unlock()
			ctx, cancel := context.WithTimeout(server, queryTime)
			defer cancel()
			begun := time.Now()
			c.value, c.err = compute(ctx)
			c.until = time.Now().Add(min(max(sharedMin, sharedFactor*time.Since(begun)), sharedMax))
		}()
	}
	s.mu.Unlock()
	select {
	case <-c.done:
		return c.value, c.err
	case <-ctx.Done():
		return zero, Unreachable("timed out waiting for the cluster state: %w", ctx.Err())
	}
}

// outdate makes the next request get a result whose computation begins after this call.
func (s *shared[T]) outdate() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last != nil && s.last.begun {
		s.last.stale = true
	}
}
