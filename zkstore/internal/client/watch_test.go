package client

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/jute"

	"github.com/go-zookeeper/zk"
)

func TestWatches(t *testing.T) {
	var a watches
	k := watchKey{"/x", false}
	if a.begin(k) {
		t.Fatal("set at first")
	}
	a.end(k, true)
	if !a.begin(k) {
		t.Fatal("not set after a read")
	}
	a.fired(Event{Type: jute.EventDataChanged, Path: "/x"})
	if a.begin(k) {
		t.Fatal("set after the event")
	}
	// The event arrives before the reader continues.
	a.fired(Event{Type: jute.EventDeleted, Path: "/x"})
	a.end(k, true)
	if a.begin(k) {
		t.Fatal("set, but it has fired")
	}
	a.end(k, false)
	if len(a.m) != 0 {
		t.Errorf("left behind: %v", a.m)
	}
}

// Each change of a watched znode is reported, and a znode that is watched already gets no second watch.
func TestWatchesAreSetOnce(t *testing.T) {
	withServer(t, nil, func(t *testing.T, z *simzk.Server, _ *network, cfg Config) {
		cfg.Chroot = "/kafka"
		s, ctx := open(t, cfg), t.Context()
		create(t, s, "/", "")
		events := make(chan Event, 100)
		cancel := s.Subscribe(func(ev Event) { events <- ev })
		library := &countedWatches{Library: s.Library}
		synctest.Wait()
		s.Library = library
		remove := func(path string) func() {
			return func() {
				s.Write(ctx, "delete", path, jute.MultiOp{Op: jute.OpDelete, Request: &jute.PathVersionRequest{Path: "/kafka" + path, Version: -1}})
			}
		}
		for i, step := range []struct {
			do      func()
			want    string
			watches int // the requests that set a watch before the next step
		}{
			{func() {}, "", 3},
			{func() { create(t, s, "/a", "") }, "created /a", 2},
			{func() {}, "", 0},
			{func() { create(t, s, "/a/b", "") }, "children changed /a", 1},
			{func() { s.Write(ctx, "set", "/a", set("/kafka/a", -1)) }, "data changed /a", 1},
			{func() { s.ForgetWatches(false, "/a") }, "", 2},
			{func() { s.ForgetWatches(true, "/a/b", "/ab") }, "", 0},
			{func() { s.ForgetWatches(false, "") }, "", 0},
			{func() { s.ForgetWatches(true, "") }, "", 2},
			{remove("/a/b"), "children changed /a", 1},
			{remove("/a"), "deleted /a", 3},
			{func() { cancel(); create(t, s, "/a", "") }, "", 2},
		} {
			step.do()
			synctest.Wait()
			var got string
			for len(events) > 0 {
				ev := <-events
				got = fmt.Sprint(ev.Type, " ", ev.Path)
			}
			library.n = 0
			_, err1 := s.WatchList(ctx, "/a")
			_, err2 := s.Watch(ctx, "/a")
			if err := errors.Join(err1, err2); err != nil || got != step.want || library.n != step.watches {
				t.Errorf("step %d: event %q, then %d watches, %v", i, got, library.n, err)
			}
		}
	})
}

type countedWatches struct {
	Library
	n int
}

func (c *countedWatches) GetW(path string) ([]byte, *zk.Stat, <-chan zk.Event, error) {
	c.n++
	return c.Library.GetW(path)
}

func (c *countedWatches) ExistsW(path string) (bool, *zk.Stat, <-chan zk.Event, error) {
	c.n++
	return c.Library.ExistsW(path)
}

func (c *countedWatches) ChildrenW(path string) ([]string, *zk.Stat, <-chan zk.Event, error) {
	c.n++
	return c.Library.ChildrenW(path)
}

func TestWakeOn(t *testing.T) {
	s := New(Config{})
	itself, _ := s.WakeOn("/a", false)
	withChildren, _ := s.WakeOn("/a", true)
	for ev, want := range map[Event]string{
		{Type: Reconnected}: "1 1", {Path: "/a"}: "1 1", {Path: "/a/b"}: "0 1", {Path: "/a/b/c"}: "0 0", {Path: "/ab"}: "0 0", {}: "0 0",
	} {
		if s.subscribers.notify(ev); fmt.Sprint(len(itself), len(withChildren)) != want {
			t.Errorf("%+v: signals %d and %d", ev, len(itself), len(withChildren))
		}
		for _, ch := range []chan struct{}{itself, withChildren} {
			Signal(ch)
			<-ch
		}
	}
}

func TestWatchLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, wake := New(testConfig(time.Second)), make(chan struct{}, 1)
		var reads []bool
		err := s.WatchLoop(t.Context(), wake, time.Minute, func(polled bool) error {
			if reads = append(reads, polled); len(reads) == 3 {
				s.Close()
			} else if polled {
				Signal(wake)
			}
			return nil
		})
		if !errors.Is(err, ErrSession) || !slices.Equal(reads, []bool{false, true, false}) {
			t.Errorf("polled %v, %v", reads, err)
		}
	})
}

// A change during a disconnect is reported after it.
func TestChangeDuringADisconnect(t *testing.T) {
	withServer(t, nil, func(t *testing.T, z *simzk.Server, _ *network, cfg Config) {
		s, other := open(t, cfg), open(t, cfg)
		create(t, s, "/a", "")
		events := make(chan Event, 10)
		s.Subscribe(func(ev Event) { events <- ev })
		if _, err := s.Watch(t.Context(), "/a"); err != nil {
			t.Fatal(err)
		}
		z.Cut(s.ID())
		if err := other.Write(t.Context(), "set", "/a", set("/a", -1)); err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		for _, want := range []Event{{Type: Reconnected}, {jute.EventDataChanged, "/a"}} {
			if got := within(t, "an event", events); got != want || time.Since(begun) != time.Second {
				t.Errorf("%+v after %v, want %+v", got, time.Since(begun), want)
			}
		}
	})
}
