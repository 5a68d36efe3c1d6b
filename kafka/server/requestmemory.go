package server

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"
)

// requestMemory limits the memory of requests larger than largeBody.
type requestMemory struct {
	frames   *budget // bytes of frames, from the start of reading until the response is sent
	decoding *budget // decodingSlots, taken while a request is decoded and handled
}

const (
	largeBody     = 256 << 10
	hugeBody      = 4 << 20
	decodingSlots = 4
)

func newRequestMemory(maxFrame int) requestMemory {
	return requestMemory{frames: newBudget(max(maxFrame, decodingSlots*hugeBody)), decoding: newBudget(decodingSlots)}
}

func isBrokerAPI(key kmsg.Key) bool { return slices.Contains(brokerAPIs, key) }

func (s *Server) memoryFor(key kmsg.Key) requestMemory {
	if isBrokerAPI(key) {
		return s.brokerMemory
	}
	return s.clientMemory
}

// startDecoding waits until a request may be decoded: immediately up to largeBody, a few at a time up to hugeBody,
// and one at a time above.
func (m requestMemory) startDecoding(ctx context.Context, size int, limit time.Duration) (end func(), err error) {
	switch {
	case size <= largeBody:
		return func() {}, nil
	case size <= hugeBody:
		return m.decoding.acquireWithin(ctx, 1, limit)
	}
	return m.decoding.acquireWithin(ctx, decodingSlots, limit)
}

// budget limits the total weight of concurrent requests. It serves them in their order, so a large request does
// not wait forever.
type budget struct {
	size  int
	units *semaphore.Weighted
}

func newBudget(size int) *budget { return &budget{size, semaphore.NewWeighted(int64(size))} }

// acquireWithin is acquire with a limit for the wait.
func (b *budget) acquireWithin(ctx context.Context, n int, limit time.Duration) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return b.acquire(ctx, n)
}

// acquire waits for n units, or for all units if n is larger. release returns them, and may be called several times.
func (b *budget) acquire(ctx context.Context, n int) (release func(), err error) {
	units := int64(min(n, b.size))
	if err := b.units.Acquire(ctx, units); err != nil {
		return nil, err
	}
	return sync.OnceFunc(func() { b.units.Release(units) }), nil
}
