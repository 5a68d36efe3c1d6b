package node

import (
	"context"
	"sync"
	"time"
)

// fresh is a cached value that is read again when it is outdated. One caller reads it. The others wait for the first read; during later
// reads they get the last value. After a failure, nothing is read for a while: otherwise each client would wait while ZooKeeper is offline.
type fresh[T any] struct {
	good time.Duration // how long a value is valid
	// read returns false if the value could not be read. There is one call at a time.
	read func(context.Context) (T, bool)

	mu sync.Mutex
	// value is the result of the last read that succeeded. A failed read never changes it.
	value    T
	next     time.Time     // when it is read again; zero: at the next call
	outdated bool          // the value has changed since the current read started
	reading  chan struct{} // closed when the current read has ended; nil: none
}

// get returns the value, or the zero value if it could not be read yet. It takes at most five seconds.
func (f *fresh[T]) get() T {
	f.mu.Lock()
	defer f.mu.Unlock()
	if reading := f.reading; reading != nil && f.next.IsZero() {
		f.mu.Unlock()
		<-reading
		f.mu.Lock()
		return f.value
	}
	if f.reading != nil || time.Now().Before(f.next) {
		return f.value
	}
	f.reading, f.outdated = make(chan struct{}), false
	f.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	v, ok := f.read(ctx)

	f.mu.Lock()
	close(f.reading)
	f.reading, f.next = nil, time.Now().Add(directoryAge)
	if ok {
		f.value, f.next = v, time.Now().Add(f.good)
	}
	if f.outdated {
		f.next = time.Time{}
	}
	return f.value
}

// last returns the value without reading it.
func (f *fresh[T]) last() T {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.value
}

// outdate reports that the value has changed. The next call of get reads it again.
func (f *fresh[T]) outdate() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.next, f.outdated = time.Time{}, true
}
