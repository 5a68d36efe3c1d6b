package standby

import (
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// The requests that set and remove the watches of a standby cache. The server handles them in their order.

// startWatching sets all watches, and then lists the topics. Claims are watched all the time: a promise counts only if they are seen.
func (sc *standbyCache) startWatching(c *client.SideConn) error {
	if err := sc.sendEach(c, jute.OpAddWatch, jute.WatchPersistent, []string{znode.PathControllerEpoch, znode.PathController}); err != nil {
		return err
	}
	if err := sc.sendEach(c, jute.OpAddWatch, jute.WatchPersistentRecursive, sc.watchedTrees()); err != nil {
		return err
	}
	return sc.listTopics(c, false)
}

// pauseWatches lists the entries of the write log, and then removes the recursive watches.
func (sc *standbyCache) pauseWatches(c *client.SideConn) error {
	if err := sc.listEntries(c); err != nil {
		return err
	}
	return sc.sendEach(c, jute.OpRemoveWatches, jute.WatchAny, sc.watchedTrees())
}

// resumeWatches sets the recursive watches again, and then lists the entries and the topics.
func (sc *standbyCache) resumeWatches(c *client.SideConn) error {
	if err := sc.sendEach(c, jute.OpAddWatch, jute.WatchPersistentRecursive, sc.watchedTrees()); err != nil {
		return err
	}
	if err := sc.listEntries(c); err != nil {
		return err
	}
	return sc.listTopics(c, true)
}

// watchedTrees returns the znodes with a recursive watch.
func (sc *standbyCache) watchedTrees() []string {
	paths := []string{znode.PathTopics, znode.PathWrites}
	if sc.k.observe {
		paths = append(paths, observedPaths...)
	}
	return paths
}

func (sc *standbyCache) sendEach(c *client.SideConn, op jute.Op, kind int32, paths []string) error {
	for _, path := range paths {
		if err := sc.send(c, request{op: op}, &jute.PathKindRequest{Path: sc.k.tree.Abs(path), Kind: kind}); err != nil {
			return err
		}
	}
	return nil
}

func (sc *standbyCache) listEntries(c *client.SideConn) error {
	return sc.send(c, request{op: jute.OpGetChildren2}, &jute.PathWatchRequest{Path: sc.k.tree.Abs(znode.PathWrites)})
}

func (sc *standbyCache) listTopics(c *client.SideConn, resumes bool) error {
	return sc.send(c, request{op: jute.OpGetChildren, resumes: resumes}, &jute.PathWatchRequest{Path: sc.k.tree.Abs(znode.PathTopics)})
}
