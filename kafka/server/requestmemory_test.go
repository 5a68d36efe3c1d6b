package server

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

// A large request gets its turn, and a canceled one leaves nothing behind.
func TestBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget(4)
		type result struct {
			release func()
			err     error
		}
		acquire := func(ctx context.Context, n int) chan result {
			done := make(chan result, 1)
			go func() {
				release, err := b.acquire(ctx, n)
				done <- result{release, err}
			}()
			synctest.Wait()
			return done
		}
		first := <-acquire(t.Context(), 3)
		ctx, cancel := context.WithCancel(t.Context())
		canceled, all, one := acquire(ctx, 2), acquire(t.Context(), 100), acquire(t.Context(), 1)
		cancel()
		if r := <-canceled; !errors.Is(r.err, context.Canceled) {
			t.Error(r.err)
		}
		if synctest.Wait(); len(all)+len(one) > 0 {
			t.Fatal("a request did not wait for its turn")
		}
		first.release()
		first.release() // a second call changes nothing
		large := <-all
		if synctest.Wait(); len(one) > 0 {
			t.Fatal("a request got units that are in use")
		}
		large.release()
		(<-one).release()
		if !b.units.TryAcquire(4) {
			t.Error("units are missing")
		}
	})
}
