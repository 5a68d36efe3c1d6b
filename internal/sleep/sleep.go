// Package sleep waits in a way that can be ended.
package sleep

import (
	"context"
	"time"
)

// For waits for d. It returns false, and returns at once, when ctx ends before.
func For(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		return true
	}
}

// Wake wakes the goroutine that waits for a channel with one slot. It never blocks: if the slot is full, that goroutine wakes anyway.
func Wake(slot chan<- struct{}) {
	select {
	case slot <- struct{}{}:
	default:
	}
}
