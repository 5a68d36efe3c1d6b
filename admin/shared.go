package admin

import (
	"context"
	"time"

	"baton/internal/base/cached"
)

// A result serves for sharedFactor times as long as it took, within these limits.
const (
	sharedFactor = 30
	sharedMin    = time.Second
	sharedMax    = 5 * time.Second
)

// shared returns a result that all requests get for a while, so that pages that are open in many browsers cost no more than one.
func shared[T any](s *Server, compute func(context.Context) (T, error)) *cached.Value[T] {
	validFor := func(took time.Duration) time.Duration { return min(max(sharedMin, sharedFactor*took), sharedMax) }
	return &cached.Value[T]{Read: compute, Timeout: queryTime, Life: s.stopping, ValidFor: validFor}
}

// awaitShared returns a current result for a request.
func awaitShared[T any](ctx context.Context, result *cached.Value[T]) (T, error) {
	v, err := result.Get(ctx)
	if err != nil && err == ctx.Err() {
		err = Unreachable("timed out waiting for the cluster state: %w", err)
	}
	return v, err
}
