package zkstore

import (
	"context"
	"strings"
	"sync"

	"github.com/go-zookeeper/zk"
)

// watches records which one-shot watches are set. Each *W call of the library allocates a channel that lives until the watch fires.
// So a path that is watched is read without another watch. Otherwise each reconciliation would leak one channel for each topic.
type watches struct {
	mu sync.Mutex
	m  map[watchKey]*watch // has only watches that are set or pending
}

type watchKey struct {
	path     string
	children bool
}

type watch struct {
	set     bool // the server has it and has not fired it. A wrong false costs a channel; a wrong true misses changes until a poll
	pending int  // reads in progress that set the watch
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

func (ws *watches) fired(ev zk.Event) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	switch ev.Type {
	case zk.EventNodeCreated, zk.EventNodeDataChanged:
		ws.clear(watchKey{ev.Path, false})
	case zk.EventNodeChildrenChanged:
		ws.clear(watchKey{ev.Path, true})
	case zk.EventNodeDeleted:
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

// forget marks watches as not set, because they did not report a change: those of the paths and, with withChildren, of everything
// below.
func (ws *watches) forget(withChildren bool, paths ...string) {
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

// getW reads a znode and watches its creation, change and deletion.
func (s *Session) getW(ctx context.Context, path string) (node, error) {
	k := watchKey{path, false}
	for {
		n, err := s.getExistingW(ctx, path)
		if err != nil || n.exists {
			return n, err
		}
		if s.watches.begin(k) {
			return s.get(ctx, path)
		}
		exists, err := retryCall(ctx, s, "exists", path, func(c zkConn) (bool, error) {
			exists, _, _, err := c.ExistsW(s.abs(path))
			return exists, err
		})
		s.watches.end(k, err == nil)
		if err != nil || !exists {
			return node{}, err
		}
	}
}

// getExistingW is getW for a znode whose creation the watch of its parent reports. A watch for its creation would be leaked for each
// deleted znode.
func (s *Session) getExistingW(ctx context.Context, path string) (node, error) {
	k := watchKey{path, false}
	if s.watches.begin(k) {
		return s.get(ctx, path)
	}
	n, err := retryCall(ctx, s, "get", path, func(c zkConn) (node, error) {
		data, stat, _, err := c.GetW(s.abs(path))
		return nodeOf(data, stat, err)
	})
	s.watches.end(k, n.exists)
	return n, err
}

// childrenW is children with a watch of the list.
func (s *Session) childrenW(ctx context.Context, path string) ([]string, error) {
	return sorted(s.listW(ctx, path))
}

// listW is childrenW in any order.
func (s *Session) listW(ctx context.Context, path string) ([]string, error) {
	k := watchKey{path, true}
	if s.watches.begin(k) {
		return s.list(ctx, path)
	}
	names, err := retryCall(ctx, s, "list", path, func(c zkConn) ([]string, error) {
		names, _, _, err := c.ChildrenW(s.abs(path))
		return names, err
	})
	s.watches.end(k, err == nil)
	if classify(err) == classNoNode {
		_, err = s.getW(ctx, path) // watches its creation
		return nil, err
	}
	return names, err
}
