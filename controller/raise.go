package controller

import (
	"context"
	"errors"
	"fmt"

	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
)

// ReclaimError is an ErrReclaim with the epoch that the next claim has to exceed.
type ReclaimError struct{ Above epoch.Controller }

func (e *ReclaimError) Error() string {
	return fmt.Sprintf("a partition state has controller epoch %d; claiming again above it", e.Above)
}

// Unwrap returns ErrReclaim.
func (e *ReclaimError) Unwrap() error { return ErrReclaim }

// raise sets the controller epoch above those of all loaded partition states. A higher epoch there does not prove that there is a newer
// controller: KRaft writes its own epoch there, and /controller_epoch may have been deleted or restored. A newer controller has changed
// /controller_epoch, and then the write fails.
func (t *Term) raise(ctx context.Context, loaded *api.Claimed) error {
	top := planner.HighestEpoch(loaded.States)
	if top < t.Fence().Epoch {
		return nil
	}
	next := top + 1
	t.raising.Store(int32(next))
	fence, err := t.store.Raise(ctx, next)
	if err != nil {
		return fmt.Errorf("a partition state has controller epoch %d: %w", top, err)
	}
	t.fence.Store(&fence)
	loaded.Fence = fence
	return nil
}

// Raising returns the higher controller epoch that this term writes or has written after its claim, 0 if there is none.
func (t *Term) Raising() epoch.Controller { return epoch.Controller(t.raising.Load()) }

// reclaim returns the error for a term whose epoch is too low.
func reclaim(above epoch.Controller) error {
	if above == 0 {
		return ErrReclaim
	}
	return &ReclaimError{Above: above}
}

// Above returns the epoch that the next claim has to exceed after a term has ended with err, 0 if it is unknown.
func Above(err error) epoch.Controller {
	var e *ReclaimError
	if errors.As(err, &e) {
		return e.Above
	}
	return 0
}
