package client

import (
	"context"
	"strings"
	"sync"

	"baton/zkstore/jute"
)

// watches records which one-shot watches are set. Each *W call of the library allocates a channel that lives until the watch fires.
// So a path that is watched is read without another watch. Otherwise each reconciliation would leak one channel for each topic.
type watches struct {
	mu sync.Mutex
	m  map[watchKey]*watch // the watches that are set or pending, and no others
}

type watchKey struct {
	path     string
	children bool
}

type watch struct {
	// set: the server has the watch and has not fired it. A wrong false costs a channel; a wrong true misses changes until a poll.
	set     bool
	pending int  // the number of reads in progress that set the watch
	fired   bool // an event arrived during these reads
}

// begin reports whether the watch is set. If not, the caller sets it and calls end.
func (ws *watches) begin(k watchKey) (set bool) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.m == nil {
		ws.m = map[watchKey]*watch{}
	}
	w := ws.m[k]
	if w == nil {
		w = &watch{}
		ws.m[k] = w
	}
	if w.set {
		return true
	}
	if w.pending == 0 {
		w.fired = false
	}
	w.pending++
	return false
}

func (ws *watches) end(k watchKey, ok bool) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w := ws.m[k]
	w.pending--
	// The event may arrive before this goroutine continues.
	w.set = w.set || (ok && !w.fired)
	if !w.set && w.pending == 0 {
		delete(ws.m, k)
	}
}

func (ws *watches) fired(ev Event) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	switch ev.Type {
	case jute.EventCreated, jute.EventDataChanged:
		ws.clear(watchKey{ev.Path, false})
	case jute.EventChildrenChanged:
		ws.clear(watchKey{ev.Path, true})
	case jute.EventDeleted:
		ws.clear(watchKey{ev.Path, false})
		ws.clear(watchKey{ev.Path, true})
	}
}

func (ws *watches) clear(k watchKey) {
	w := ws.m[k]
	if w == nil {
		return
	}
	w.set = false
	if w.pending > 0 {
		w.fired = true
	} else {
		delete(ws.m, k)
	}
}

// ForgetWatches makes the next reads set watches again, because these did not report a change. It applies to the paths and, with
// withChildren, to everything below them.
func (s *Session) ForgetWatches(withChildren bool, paths ...string) {
	ws := &s.watches
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, p := range paths {
		ws.clear(watchKey{p, false})
		ws.clear(watchKey{p, true})
		for k := range ws.m {
			if withChildren && strings.HasPrefix(k.path, p+"/") {
				ws.clear(k)
			}
		}
	}
}

// Watch reads a znode and watches its creation, change and deletion.
func (s *Session) Watch(ctx context.Context, path string) (jute.Znode, error) {
	k := watchKey{path, false}
	for {
		n, err := s.WatchExisting(ctx, path)
		if err != nil || n.Exists {
			return n, err
		}
		if s.watches.begin(k) {
			return s.Read(ctx, path)
		}
		exists, err := retryCall(ctx, s, "exists", path, func(c Library) (bool, error) {
			exists, _, _, err := c.ExistsW(s.cfg.Chroot.Abs(path))
			return exists, err
		})
		s.watches.end(k, err == nil)
		if err != nil || !exists {
			return jute.Znode{}, err
		}
	}
}

// WatchExisting is Watch for a znode whose creation the watch of its parent reports. A watch for its creation would be leaked for each
// deleted znode.
func (s *Session) WatchExisting(ctx context.Context, path string) (jute.Znode, error) {
	k := watchKey{path, false}
	if s.watches.begin(k) {
		return s.Read(ctx, path)
	}
	n, err := retryCall(ctx, s, "get", path, func(c Library) (jute.Znode, error) {
		data, stat, _, err := c.GetW(s.cfg.Chroot.Abs(path))
		n, err := znodeOf(data, stat, err)
		return s.saw(path, n), err
	})
	s.watches.end(k, n.Exists)
	return n, err
}

// WatchList is List with a watch of the list. If the znode does not exist, it watches its creation.
func (s *Session) WatchList(ctx context.Context, path string) ([]string, error) {
	k := watchKey{path, true}
	if s.watches.begin(k) {
		return s.List(ctx, path)
	}
	names, err := retryCall(ctx, s, "list", path, func(c Library) ([]string, error) {
		names, _, _, err := c.ChildrenW(s.cfg.Chroot.Abs(path))
		return names, err
	})
	s.watches.end(k, err == nil)
	if Classify(err) == NoNode {
		_, err = s.Watch(ctx, path) // watches its creation
		return nil, err
	}
	return names, err
}
