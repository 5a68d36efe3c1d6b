// Package cached keeps the result of an expensive read for a while, so that many callers cost no more than one.
package cached

import (
	"cmp"
	"context"
	"sync"
	"time"
)

// Value is a value that is read when a caller needs it and it has expired. One read runs at a time. Callers choose between Get, which
// returns a current result or an error, and Recent, which prefers an old value to waiting. Set the exported fields before the first call.
type Value[T any] struct {
	// Read reads the value. Its context ends after Timeout or with Life, but not with a caller, because other callers may wait for it.
	Read    func(context.Context) (T, error)
	Timeout time.Duration
	Life    context.Context // may be nil
	// ValidFor returns how long a value is valid, given how long its read took. See For.
	ValidFor func(took time.Duration) time.Duration
	// RetryAfter is how long no read follows one that has failed. Without it, each caller waits for a source that is offline.
	RetryAfter time.Duration
	// Initial is what Recent and Last return until a read has succeeded.
	Initial T

	mu       sync.Mutex
	latest   *read[T]  // the read that runs, or else the one that has ended last
	running  bool      // latest has not ended
	outdated bool      // Outdate was called after latest began
	expires  time.Time // when the next read is due; zero before the first result and after Outdate
	good     *read[T]  // the last read that has succeeded
}

// read is one call of Value.Read. Its result is set when done is closed.
type read[T any] struct {
	done  chan struct{}
	value T
	err   error
}

// For is the ValidFor of a value that is always valid for the same time.
func For(d time.Duration) func(time.Duration) time.Duration {
	return func(time.Duration) time.Duration { return d }
}

// Get returns a result that has not expired, and whose read began after the last Outdate. If ctx ends first, it returns ctx.Err(), and
// the read goes on.
func (v *Value[T]) Get(ctx context.Context) (zero T, _ error) {
	for first := true; ; first = false {
		v.mu.Lock()
		r, begin := v.current()
		tooOld := first && v.outdated // a later read has begun after this call, which is recent enough
		v.mu.Unlock()
		if begin {
			go v.run(r)
		}
		select {
		case <-r.done:
			if !tooOld {
				return r.value, r.err
			}
		case <-ctx.Done():
			return zero, ctx.Err()
		}
	}
}

// Recent returns the last value that could be read. If it has expired, one caller reads it again, and the others get the old value
// meanwhile. They wait for the running read only if it is the first one, or after Outdate. So a call takes at most Timeout.
func (v *Value[T]) Recent() T {
	v.mu.Lock()
	r, begin := v.current()
	wait := v.expires.IsZero()
	v.mu.Unlock()
	if begin {
		v.run(r)
	} else if wait {
		<-r.done
	}
	return v.Last()
}

// Last returns the last value that could be read. It neither reads nor waits.
func (v *Value[T]) Last() T {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.good == nil {
		return v.Initial
	}
	return v.good.value
}

// Outdate reports that the value has changed at its source, so that it is read again.
func (v *Value[T]) Outdate() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.expires, v.outdated = time.Time{}, true
}

// current returns the read that runs or is still valid. If there is none, it returns a new one, which the caller has to run.
// The caller holds mu.
func (v *Value[T]) current() (r *read[T], begin bool) {
	if begin = !v.running && !time.Now().Before(v.expires); begin {
		v.latest, v.running, v.outdated = &read[T]{done: make(chan struct{})}, true, false
	}
	return v.latest, begin
}

func (v *Value[T]) run(r *read[T]) {
	ctx, cancel := context.WithTimeout(cmp.Or(v.Life, context.Background()), v.Timeout)
	defer cancel()
	begun := time.Now()
	r.value, r.err = v.Read(ctx)

	v.mu.Lock()
	defer v.mu.Unlock()
	valid := v.RetryAfter
	if r.err == nil {
		v.good, valid = r, v.ValidFor(time.Since(begun))
	}
	if !v.outdated {
		v.expires = time.Now().Add(valid)
	}
	v.running = false
	close(r.done)
}
