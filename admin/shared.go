package admin

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"baton/analysis/snapshot"
	"baton/internal/cached"
	"baton/internal/sleep"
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

// inTurn lets the computations for pages run one at a time, because each has a copy of most of the cluster.
func inTurn[T any](s *Server, compute func(context.Context) (T, error)) func(context.Context) (T, error) {
	return func(ctx context.Context) (zero T, _ error) {
		end, err := s.node.TakeTurn(ctx)
		if err != nil {
			return zero, Unreachable("timed out waiting for other queries: %w", err)
		}
		defer end()
		s.givingWay(calmWait)()
		return compute(ctx)
	}
}

const (
	calmEvery = 100 * time.Millisecond
	// calmWait limits the pause before a computation: operators need the page most during a change, and a standby waits for 10 s.
	calmWait = 3 * time.Second
)

// givingWay returns a function that leaves the processor and the event loop to a large change, for a limited time in all its calls.
func (s *Server) givingWay(left time.Duration) func() {
	return func() {
		for left > 0 && s.node.Busy() && sleep.For(s.stopping, calmEvery) {
			left -= calmEvery
		}
	}
}

// awaitShared returns a current result for a request.
func awaitShared[T any](ctx context.Context, result *cached.Value[T]) (T, error) {
	v, err := result.Get(ctx)
	if err != nil && err == ctx.Err() {
		err = Unreachable("timed out waiting for the cluster state: %w", err)
	}
	return v, err
}

// maxSharedAnswers limits the answers that are kept for pages, and those that are being computed.
const maxSharedAnswers = 32

// sharedAnswers has the answers to the last questions of pages, by the hash of their address.
type sharedAnswers struct {
	mu         sync.Mutex
	byQuestion map[[sha256.Size]byte]*cached.Value[any]
	computing  atomic.Int32 // a computation outlives the request that has started it
}

// isShared reports whether a request accepts the answer to an earlier one with the same address, by ?share=TEXT. A page derives that text
// from what it shows of the cluster, so it gets no answer from before a change that it has seen. All other requests get an answer of their
// own: a script stops a broker because of it.
func isShared(r *http.Request) bool { return r.URL.Query().Get("share") != "" }

// sharedAnswer returns the result of compute, or that for an earlier request if isShared allows it.
func sharedAnswer[T any](ctx context.Context, s *Server, r *http.Request, compute func(context.Context) (T, error)) (T, error) {
	if !isShared(r) {
		return compute(ctx)
	}
	question := fmt.Sprint(isRemotePlaintext(r), r.URL.RequestURI()) // a remote client is not told what other Batons have
	answer := shared(s, func(ctx context.Context) (any, error) {
		defer s.answers.computing.Add(-1)
		if s.answers.computing.Add(1) > maxSharedAnswers {
			return nil, kindf(KindBusy, "%d queries of pages are waiting; try again", maxSharedAnswers)
		}
		return compute(ctx)
	})
	v, err := awaitShared(ctx, s.answers.keep(question, answer))
	result, _ := v.(T) // there is none after a time-out
	return result, err
}

// simulation returns what do makes of the cluster state that it needs to let some brokers stop.
func simulation[T any](ctx context.Context, s *Server, r *http.Request, brokers []int32,
	do func(*snapshot.Document) (T, error)) (T, error) {
	compute := func(ctx context.Context) (T, error) {
		return withCopy(ctx, s, func() (*snapshot.Document, error) { return s.node.SnapshotFor(ctx, brokers) }, do)
	}
	if isShared(r) {
		compute = inTurn(s, compute)
	}
	return sharedAnswer(ctx, s, r, compute)
}

// keep returns the answer to a question, which is the given one if the question is new.
func (a *sharedAnswers) keep(question string, answer *cached.Value[any]) *cached.Value[any] {
	key := sha256.Sum256([]byte(question))
	a.mu.Lock()
	defer a.mu.Unlock()
	if known := a.byQuestion[key]; known != nil {
		return known
	}
	if a.byQuestion == nil || len(a.byQuestion) == maxSharedAnswers { // most are about states that have passed
		a.byQuestion = map[[sha256.Size]byte]*cached.Value[any]{}
	}
	a.byQuestion[key] = answer
	return answer
}
