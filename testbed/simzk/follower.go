package simzk

import (
	"maps"
	"slices"
	"time"
)

// follower is the state of a follower that lags: a copy of the tree, and the transactions that it has not applied. The watches of its connection
// are set on the copy, so that they are triggered when the follower applies a change.
type follower struct {
	tree        *tree
	pending     []*Txn
	ignoresSync bool // a sync does not end the lag
}

// Lag has a session's connection read the present state until it sends a sync or a write, or CatchUp is called. It reads its own writes and
// everything before them, as on a real follower. Lag returns false if the session has no connection.
func (s *Server) Lag(session int64) (ok bool) {
	return s.withConn(session, func(c *conn) { s.lag(c, 0) })
}

// Strand is like Lag, but a sync does not end it: the response is about the old state. A real follower behaves so while its leader has lost its
// quorum and neither of them has noticed yet.
func (s *Server) Strand(session int64) (ok bool) {
	return s.withConn(session, func(c *conn) {
		s.lag(c, 0)
		c.follower.ignoresSync = true
	})
}

// CatchUp ends a session's lag.
func (s *Server) CatchUp(session int64) { s.withConn(session, s.endLag) }

// lag has a connection read the present state. d limits the time, if it is set.
func (s *Server) lag(c *conn, d time.Duration) {
	if c.follower != nil {
		return
	}
	f := &follower{tree: s.tree.clone()}
	c.follower, c.view = f, f.tree
	f.tree.dataWatches.takeOver(&s.tree.dataWatches, c)
	f.tree.childWatches.takeOver(&s.tree.childWatches, c)
	s.followers[f] = struct{}{}
	if d > 0 {
		time.AfterFunc(d, func() {
			s.post(func() {
				if c.follower == f {
					s.endLag(c)
				}
			})
		})
	}
}

// applyPending brings a lagging connection up to date. It lags again from then on.
func (c *conn) applyPending() {
	if c.follower == nil {
		return
	}
	for _, x := range c.follower.pending {
		// A copy, because apply writes ACLs into the changes, as it has done for the leader's tree.
		y := *x
		y.Changes = slices.Clone(x.Changes)
		c.view.apply(&y)
	}
	c.follower.pending = nil
}

// endLag has the connection read the leader's state again.
func (s *Server) endLag(c *conn) {
	if c.follower == nil {
		return
	}
	c.applyPending()
	s.tree.dataWatches.takeOver(&c.view.dataWatches, c)
	s.tree.childWatches.takeOver(&c.view.childWatches, c)
	delete(s.followers, c.follower)
	c.follower, c.view = nil, s.tree
}

// clone copies a tree without its watches.
func (t *tree) clone() *tree {
	n := &tree{
		nodes: make(map[string]*znode, len(t.nodes)), zxid: t.zxid, size: t.size,
		ephemerals: make(map[int64]map[string]struct{}, len(t.ephemerals)), containers: maps.Clone(t.containers),
		dataWatches: newWatchTable(), childWatches: newWatchTable(),
	}
	for path, node := range t.nodes {
		c := *node
		c.children = maps.Clone(node.children)
		n.nodes[path] = &c
	}
	for id, paths := range t.ephemerals {
		n.ephemerals[id] = maps.Clone(paths)
	}
	return n
}
