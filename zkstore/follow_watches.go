package zkstore

import "baton/jute"

// The requests that set and remove the watches of a standby cache. The server handles them in their order.

// startWatching sets all watches, and then lists the topics. Claims are watched all the time: a promise counts only if they are seen.
func (f *follower) startWatching(c *ownConn) error {
	if err := f.sendEach(c, jute.OpAddWatch, jute.WatchPersistent, []string{pathControllerEpoch, pathController}); err != nil {
		return err
	}
	if err := f.sendEach(c, jute.OpAddWatch, jute.WatchPersistentRecursive, f.watchedTrees()); err != nil {
		return err
	}
	return f.listTopics(c, false)
}

// pauseWatches lists the entries of the write log, and then removes the recursive watches.
func (f *follower) pauseWatches(c *ownConn) error {
	if err := f.listEntries(c); err != nil {
		return err
	}
	return f.sendEach(c, jute.OpRemoveWatches, jute.WatchAny, f.watchedTrees())
}

// restoreWatches sets them again, and then lists the entries and the topics.
func (f *follower) restoreWatches(c *ownConn) error {
	if err := f.sendEach(c, jute.OpAddWatch, jute.WatchPersistentRecursive, f.watchedTrees()); err != nil {
		return err
	}
	if err := f.listEntries(c); err != nil {
		return err
	}
	return f.listTopics(c, true)
}

// watchedTrees returns the znodes with a recursive watch.
func (f *follower) watchedTrees() []string {
	paths := []string{pathTopics, pathWrites}
	if f.s.cfg.Observe {
		paths = append(paths, observedPaths...)
	}
	return paths
}

func (f *follower) sendEach(c *ownConn, op jute.Op, kind int32, paths []string) error {
	for _, path := range paths {
		if err := f.send(c, request{op: op}, &jute.PathKindRequest{Path: f.s.abs(path), Kind: kind}); err != nil {
			return err
		}
	}
	return nil
}

func (f *follower) listEntries(c *ownConn) error {
	return f.send(c, request{op: jute.OpGetChildren2}, &jute.PathWatchRequest{Path: f.s.abs(pathWrites)})
}

func (f *follower) listTopics(c *ownConn, resumes bool) error {
	return f.send(c, request{op: jute.OpGetChildren, resumes: resumes}, &jute.PathWatchRequest{Path: f.s.abs(pathTopics)})
}
