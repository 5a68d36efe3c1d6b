package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A client decides how long its response stays in memory, so the large responses of all clients share two budgets. Brokers need neither.

const (
	// smallResponse needs no budget, because the socket takes it at once.
	smallResponse = 32 << 10
	// awaitedBytes is for the responses that wait for their memory before they are made: Metadata, and those of brokers.
	awaitedBytes = 64 << 20
	// otherBytes is for the others. They exist already, so they cannot wait.
	otherBytes = 32 << 20
	// responseWait is how long Metadata waits for its memory. A broker then answers it.
	responseWait = 5 * time.Second
)

var errNoResponseMemory = errors.New("slow clients occupy the memory for responses")

type responseMemory struct{ awaited, other *budget }

// reservation is the part of a budget that the current response of a connection has.
type reservation struct {
	of    *budget
	units int
}

// shareOf returns what a response of n bytes takes from a budget. It is at most a quarter, so that one client cannot stop the others.
func shareOf(b *budget, n int) int { return min(n, b.size/4) }

// await replaces the reservation by one for n bytes.
func (r *reservation) await(ctx context.Context, b *budget, n int, limit time.Duration) error {
	r.shrink(0)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := b.units.Acquire(ctx, int64(shareOf(b, n))); err != nil {
		return fmt.Errorf("%w: %w", errNoResponseMemory, err)
	}
	r.of, r.units = b, shareOf(b, n)
	return nil
}

func (r *reservation) shrink(n int) {
	if n < r.units {
		r.of.units.Release(int64(r.units - n))
		r.units = n
	}
}

// respond sends the encoded response to a request, and holds no more of a budget than its bytes meanwhile.
func (c *conn) respond(key kmsg.Key, response []byte) error {
	r, other := &c.reserved, c.responses.other
	r.shrink(cap(response))
	if n := shareOf(other, cap(response)); r.units == 0 && len(response) > smallResponse && !isBrokerAPI(key) {
		if !other.units.TryAcquire(int64(n)) {
			return errNoResponseMemory
		}
		r.of, r.units = other, n
	}
	return c.write(response)
}
