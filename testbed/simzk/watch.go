package simzk

import "baton/zkstore/jute"

type watchMode uint8

// The modes of ZooKeeper 3.8. It stores one mode for each connection and path, so a one-shot watch replaces a persistent one
// (ZOOKEEPER-4466, changed in 3.9).
const (
	oneShot watchMode = iota
	persistent
	recursive
)

// watchTable has all data watches, or all child watches.
type watchTable struct {
	paths     map[string]map[*conn]watchMode
	conns     map[*conn]map[string]struct{}
	recursive int // number of recursive watches
}

func newWatchTable() watchTable {
	return watchTable{paths: map[string]map[*conn]watchMode{}, conns: map[*conn]map[string]struct{}{}}
}

func (w *watchTable) add(path string, c *conn, m watchMode) {
	at := w.paths[path]
	if at == nil {
		at = map[*conn]watchMode{}
		w.paths[path] = at
	}
	w.adjustRecursive(at, c, -1)
	at[c] = m
	w.adjustRecursive(at, c, 1)
	if w.conns[c] == nil {
		w.conns[c] = map[string]struct{}{}
	}
	w.conns[c][path] = struct{}{}
}

// adjustRecursive adds by to the number of recursive watches if the connection's watch is one.
func (w *watchTable) adjustRecursive(at map[*conn]watchMode, c *conn, by int) {
	if m, ok := at[c]; ok && m == recursive {
		w.recursive += by
	}
}

func (w *watchTable) has(path string, c *conn) bool {
	_, ok := w.paths[path][c]
	return ok
}

func (w *watchTable) remove(path string, c *conn) bool {
	at := w.paths[path]
	if _, ok := at[c]; !ok {
		return false
	}
	w.adjustRecursive(at, c, -1)
	delete(at, c)
	if len(at) == 0 {
		delete(w.paths, path)
	}
	delete(w.conns[c], path)
	if len(w.conns[c]) == 0 {
		delete(w.conns, c)
	}
	return true
}

func (w *watchTable) removeConn(c *conn) {
	for path := range w.conns[c] {
		w.remove(path, c)
	}
}

// takeOver moves a connection's watches from another table to this one.
func (w *watchTable) takeOver(from *watchTable, c *conn) {
	for path := range from.conns[c] {
		w.add(path, c, from.paths[path][c])
	}
	from.removeConn(c)
}

func (w *watchTable) size() int {
	n := 0
	for _, paths := range w.conns {
		n += len(paths)
	}
	return n
}

// trigger sends an event to the connections that watch a path, except those in notified, and returns the connections that watch it. A connection
// without read permission gets no event, as in 3.8.4.
func (w *watchTable) trigger(path string, ev jute.EventType, acl []jute.ACL, notified map[*conn]bool) map[*conn]bool {
	var watching map[*conn]bool
	add := func(c *conn) {
		if watching == nil {
			watching = map[*conn]bool{}
		}
		watching[c] = true
	}
	for c, m := range w.paths[path] {
		if m == oneShot {
			w.remove(path, c)
		}
		if m != recursive || ev != jute.EventChildrenChanged {
			add(c)
		}
	}
	if w.recursive > 0 && ev != jute.EventChildrenChanged {
		for up := path; up != "/"; {
			up = parent(up)
			for c, m := range w.paths[up] {
				if m == recursive {
					add(c)
				}
			}
		}
	}
	for c := range watching {
		if !notified[c] && c.allowed(acl, jute.PermRead) {
			c.notify(ev, path)
		}
	}
	return watching
}
