package cached

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var errOffline = errors.New("offline")

// source is a value whose reads take a second and return their number.
type source struct {
	Value[int32]
	reads   atomic.Int32
	offline atomic.Bool
}

func newSource() *source {
	s := &source{Value: Value[int32]{Timeout: 5 * time.Second, ValidFor: For(time.Minute), Initial: -1}}
	s.Read = func(context.Context) (int32, error) {
		n := s.reads.Add(1)
		if time.Sleep(time.Second); s.offline.Load() {
			return 0, errOffline
		}
		return n, nil
	}
	return s
}

// beginRead lets another caller begin a read.
func (s *source) beginRead() {
	go s.Recent()
	synctest.Wait()
}

func TestRecent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource()
		s.RetryAfter = 2 * time.Second
		want := func(what string, value, reads int32) {
			t.Helper()
			if got := s.Recent(); got != value || s.reads.Load() != reads {
				t.Errorf("%s: %d after %d reads, want %d after %d", what, got, s.reads.Load(), value, reads)
			}
		}
		if s.beginRead(); s.Last() != -1 {
			t.Errorf("Last is %d before the first result, want the initial value", s.Last())
		}
		want("waits for the first read", 1, 1)
		time.Sleep(59 * time.Second)
		want("still valid", 1, 1)
		time.Sleep(time.Second)
		s.beginRead()
		want("the old value, while another caller reads", 1, 2)
		time.Sleep(2 * time.Second)
		want("the new value", 2, 2)
		s.offline.Store(true)
		time.Sleep(time.Minute)
		want("the old value after a failure", 2, 3)
		time.Sleep(time.Second)
		want("no read during the pause", 2, 3)
		time.Sleep(time.Second)
		want("a read after the pause", 2, 4)
		s.offline.Store(false)
		s.Outdate()
		want("outdated", 5, 5)
		s.Outdate()
		s.beginRead()
		s.Outdate()
		want("outdated during a read", 6, 6)
		want("that result is not kept", 7, 7)
	})
}

func TestGet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource()
		s.ValidFor = func(took time.Duration) time.Duration { return 30 * took }
		want := func(what string, value int32, wantErr error) {
			t.Helper()
			if got, err := s.Get(t.Context()); got != value || !errors.Is(err, wantErr) {
				t.Errorf("%s: %d, %v; want %d, %v", what, got, err, value, wantErr)
			}
		}
		impatient, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := s.Get(impatient); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a caller that gives up: %v", err)
		}
		want("its read goes on", 1, nil)
		time.Sleep(29 * time.Second)
		want("still valid", 1, nil)
		time.Sleep(time.Second)
		s.beginRead()
		want("waits instead of returning an expired value", 2, nil)
		s.Outdate()
		s.beginRead()
		s.Outdate()
		want("outdated during a read", 4, nil)
		s.offline.Store(true)
		s.Outdate()
		want("a failure", 0, errOffline)
		s.offline.Store(false)
		want("a failure is not kept", 6, nil)
	})
}

func TestReadsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		life, stop := context.WithCancel(t.Context())
		v := Value[int]{Timeout: time.Second, Life: life, Read: func(ctx context.Context) (int, error) {
			<-ctx.Done()
			return 0, ctx.Err()
		}}
		if _, err := v.Get(t.Context()); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a read that hangs: %v", err)
		}
		stop()
		if _, err := v.Get(t.Context()); !errors.Is(err, context.Canceled) {
			t.Errorf("a read after the end of Life: %v", err)
		}
	})
}
