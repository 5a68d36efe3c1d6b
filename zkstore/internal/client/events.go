package client

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"baton/zkstore/jute"

	"github.com/go-zookeeper/zk"
)

// Event reports that a watched znode has changed, or that the session is connected again.
type Event struct {
	Type jute.EventType
	Path string
}

// Reconnected is the type of the event for each connection of the session. Events may have been missed before it.
const Reconnected = jute.EventType(zk.EventSession)

// subscribers get the events of a session. After cancel has returned, a subscriber is not called any more.
type subscribers struct {
	mu   sync.RWMutex
	list []*func(Event)
}

func (l *subscribers) notify(ev Event) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, f := range l.list {
		(*f)(ev)
	}
}

// Subscribe passes every event to f, which must not block.
func (s *Session) Subscribe(f func(Event)) (cancel func()) {
	l := &s.subscribers
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = append(l.list, &f)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.list = slices.DeleteFunc(l.list, func(other *func(Event)) bool { return other == &f })
	}
}

// Signal wakes the receiver of a channel with one slot. Signals that arrive while it is busy count as one.
func Signal(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// WakeOn returns a channel that is signalled by each reconnect, and by each event of a znode or, with withChildren, of its children.
func (s *Session) WakeOn(path string, withChildren bool) (wake chan struct{}, cancel func()) {
	wake = make(chan struct{}, 1)
	return wake, s.Subscribe(func(ev Event) {
		if ev.Type == Reconnected || ev.Path == path || withChildren && isChild(ev.Path, path) {
			Signal(wake)
		}
	})
}

func isChild(path, parent string) bool {
	name, below := strings.CutPrefix(path, parent+"/")
	return below && !strings.Contains(name, "/")
}

// WatchLoop calls read at once and after each signal. Unless poll is 0, it also calls it at that interval, with polled set, in case a
// watch did not report a change. It returns when read fails, ctx is done or the session has ended.
//
// The caller subscribes first and read sets the watches, so every change after a read is followed by another read.
func (s *Session) WatchLoop(ctx context.Context, wake <-chan struct{}, poll time.Duration, read func(polled bool) error) error {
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
			return s.Err()
		}
	}
}
