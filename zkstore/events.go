package zkstore

import (
	"context"
	"slices"
	"sync"
	"time"

	"baton/internal/sleep"

	"github.com/go-zookeeper/zk"
)

// subscribers get the events of a session. After cancel has returned, a subscriber is not called any more.
type subscribers struct {
	mu   sync.RWMutex
	list []*func(zk.Event)
}

func (l *subscribers) notify(ev zk.Event) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, f := range l.list {
		(*f)(ev)
	}
}

// subscribe hands every watch event, and every (re)connection as a session event, to f, which must not block.
func (s *Session) subscribe(f func(zk.Event)) (cancel func()) {
	l := &s.subscribers
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = append(l.list, &f)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.list = slices.DeleteFunc(l.list, func(other *func(zk.Event)) bool { return other == &f })
	}
}

// signal wakes the receiver of a channel with one slot. Signals that arrive while it is busy count as one.
func signal(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// wakeOn returns a channel that is signalled by each reconnect, and by each event of a znode or, with withChildren, of its children.
func (s *Session) wakeOn(path string, withChildren bool) (wake chan struct{}, cancel func()) {
	wake = make(chan struct{}, 1)
	return wake, s.subscribe(func(ev zk.Event) {
		if ev.Type == zk.EventSession || ev.Path == path || withChildren && parentOf(ev.Path) == path {
			signal(wake)
		}
	})
}

// watchLoop is the loop of everything that follows znodes. It calls read at once, after each signal, and every poll without a signal (polled), in case
// a watch did not report a change. poll 0 is never. It returns when read fails, ctx is done or the session has ended.
//
// The caller subscribes first and read sets the watches, so every change after a read is followed by another read.
func (s *Session) watchLoop(ctx context.Context, wake <-chan struct{}, poll time.Duration, read func(polled bool) error) error {
	tick := time.Tick(poll)
	for polled := false; ; {
		if err := read(polled); err != nil {
			return err
		}
		select {
		case <-wake:
			polled = false
		case <-tick:
			polled = true
		case <-ctx.Done():
			return ctx.Err()
		case <-s.Done():
			return s.sessionError()
		}
	}
}

// watchChildren is watchLoop for the names of a znode's children.
func (s *Session) watchChildren(ctx context.Context, path string, f func(names []string) error) error {
	wake, cancel := s.wakeOn(path, false)
	defer cancel()
	return s.watchLoop(ctx, wake, 0, func(bool) error {
		names, err := s.childrenW(ctx, path)
		if err != nil {
			return err
		}
		return f(names)
	})
}

// serveChildren is watchChildren until the session ends. It passes errors to report and begins again.
func (s *Session) serveChildren(path string, f func(names []string) error, report func(error)) {
	for !s.ended() {
		if err := s.watchChildren(s.life, path, f); !s.ended() {
			report(err)
			sleep.For(s.life, time.Second)
		}
	}
}
