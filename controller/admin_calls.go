package controller

import (
	"context"
	"sync"
	"time"

	"baton/controller/api"
)

// The end of a term leaves the outcome of a write in flight unknown. So before a planned end, the open calls of admin clients and operators
// end, and new ones do not begin. These wait for the end instead of getting NOT_CONTROLLER at once: there is no other controller yet, and
// some clients retry only a few times.

// adminCalls counts these calls, and holds new ones back.
type adminCalls struct {
	mu   sync.Mutex
	open int
	idle chan struct{} // closed when open falls to 0
	// paused is done when new calls may begin, which resume brings forward. Both are nil before the first pause.
	paused context.Context
	resume context.CancelFunc
}

// servedToTheEnd reports whether a call is a broker's, or creates a topic as brokers do. It is safe to repeat these.
func servedToTheEnd(body api.CallBody) bool {
	switch b := body.(type) {
	case api.AlterPartition, api.ControlledShutdown, api.AllocateProducerIDs:
		return true
	case api.CreateTopics:
		return b.Automatic
	}
	return false
}

// isPaused needs a.mu.
func (a *adminCalls) isPaused() bool { return a.paused != nil && a.paused.Err() == nil }

// begin waits until a call may begin, or the term has ended. Without an error, end has to follow.
func (a *adminCalls) begin(ctx context.Context, ended <-chan struct{}) error {
	a.mu.Lock()
	for a.isPaused() {
		resumed := a.paused.Done()
		a.mu.Unlock()
		select {
		case <-resumed:
		case <-ended:
			return api.ErrNotActive
		case <-ctx.Done():
			return ctx.Err()
		}
		a.mu.Lock()
	}
	defer a.mu.Unlock()
	if a.open++; a.open == 1 {
		a.idle = make(chan struct{})
	}
	return nil
}

func (a *adminCalls) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.open--; a.open == 0 {
		close(a.idle)
	}
}

// FinishCalls waits until the open calls of admin clients have their replies, or ctx ends. New ones wait for the end of the term, for
// ResumeCalls, or until the pause is over. Brokers are still served.
func (t *Term) FinishCalls(ctx context.Context, pause time.Duration) {
	a := &t.admin
	a.mu.Lock()
	if a.resume != nil {
		a.resume() // the waiting calls find the new pause
	}
	a.paused, a.resume = context.WithTimeout(context.Background(), pause)
	open, idle := a.open, a.idle
	a.mu.Unlock()
	if open > 0 {
		select {
		case <-idle:
		case <-ctx.Done():
		}
	}
}

// ResumeCalls ends the pause of FinishCalls, because the term continues.
func (t *Term) ResumeCalls() {
	t.admin.mu.Lock()
	defer t.admin.mu.Unlock()
	if t.admin.resume != nil {
		t.admin.resume()
	}
}

// Finishing reports whether the pause of FinishCalls lasts.
func (t *Term) Finishing() bool {
	t.admin.mu.Lock()
	defer t.admin.mu.Unlock()
	return t.admin.isPaused()
}
