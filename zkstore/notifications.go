package zkstore

import (
	"context"
	"slices"

	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// notificationSlice is how many notifications are read before other pending reads. A backlog whose child list was too long for the client
// stopped Kafka's controller for good (KAFKA-6469).
const notificationSlice = 512

// notifications is what was delivered of a directory in which brokers create znodes for the controller, which deletes them.
type notifications struct {
	delivered map[string]bool // by name; all were in the last list of the directory
	bad       []api.Bad       // the unreadable ones of the last read; none of them is in delivered
}

// readNotifications passes each readable notification to decode, once, and returns their paths. An unreadable one stays in ZooKeeper and is
// watched, because an operator may correct it. changed: the caller has to deliver the paths and last.bad.
func (r *runner) readNotifications(ctx context.Context, dir string, last *notifications, decode func([]byte) error) (paths []string, changed bool, err error) {
	names, err := r.st.s.tree.WatchedChildren(ctx, dir)
	if err != nil {
		return nil, false, err
	}
	next := notifications{delivered: map[string]bool{}}
	var unread []string
	for _, name := range names {
		if last.delivered[name] {
			next.delivered[name] = true
		} else {
			unread = append(unread, znode.ChildPath(dir, name))
		}
	}
	if limit := notificationSlice + len(last.bad); len(unread) > limit {
		unread = unread[:limit]
		r.st.event(client.Event{Type: jute.EventChildrenChanged, Path: dir}) // the next step reads the rest
	}
	nodes, err := r.st.s.tree.GetAll(ctx, unread, r.st.s.conn.WatchExisting)
	if err != nil {
		return nil, false, err
	}
	for i, n := range nodes {
		if !n.Exists {
			continue
		}
		if err = n.Refused; err == nil {
			err = decode(n.Data)
		}
		if err != nil {
			next.bad = append(next.bad, api.Bad{Path: unread[i], Reason: err.Error()})
			continue
		}
		next.delivered[znode.LastElement(unread[i])] = true
		paths = append(paths, unread[i])
	}
	changed = len(paths) > 0 || !slices.Equal(next.bad, last.bad)
	*last = next
	return paths, changed, nil
}

// logDirs delivers which brokers have lost a log directory.
func (r *runner) logDirs(ctx context.Context) (changed bool, err error) {
	last := &r.st.delivered.logDirs
	var brokers []int32
	paths, changed, err := r.readNotifications(ctx, znode.PathLogDirEvents, last, func(data []byte) error {
		broker, err := znode.DecodeLogDirEvent(data)
		if err == nil && !slices.Contains(brokers, broker) {
			brokers = append(brokers, broker)
		}
		return err
	})
	if changed {
		r.sink(api.LogDirFailed{Paths: paths, Brokers: brokers, Bad: last.bad})
	}
	return changed, err
}

// isrChanges delivers which states were written by leaders (below inter-broker protocol 2.7-IV2).
func (r *runner) isrChanges(ctx context.Context) (changed bool, err error) {
	last := &r.st.delivered.isrChanges
	var all []partition.ID
	paths, changed, err := r.readNotifications(ctx, znode.PathISRChanges, last, func(data []byte) error {
		ids, err := znode.DecodeISRChange(data)
		all = append(all, ids...)
		return err
	})
	if changed {
		slices.SortFunc(all, partition.Compare)
		r.sink(api.ISRChanged{Paths: paths, Partitions: slices.Compact(all), Bad: last.bad})
	}
	return changed, err
}
