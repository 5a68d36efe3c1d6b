package zkstore

import (
	"context"
	"slices"

	"baton/partition"
	"baton/planner"

	"github.com/go-zookeeper/zk"
)

// isrSlice is how many ISR notifications are read before other pending reads. A backlog whose child list was too long for the client
// stopped Kafka's controller for good (KAFKA-6469).
const isrSlice = 512

// isrChanges delivers which states were written by leaders (below inter-broker protocol 2.7-IV2), each notification once. An
// unreadable one stays in ZooKeeper and is watched, because an operator may correct it.
func (r *runner) isrChanges(ctx context.Context) (changed bool, err error) {
	names, err := r.st.s.childrenW(ctx, pathISRChanges)
	if err != nil {
		return false, err
	}
	seen := map[string]string{} // errors of the notifications that were read; empty: delivered
	bad := 0
	names = slices.DeleteFunc(names, func(name string) bool {
		reason, read := r.st.delivered.isrChanges[name]
		if read && reason == "" {
			seen[name] = ""
		} else if read {
			bad++
		}
		return read && reason == ""
	})
	if limit := isrSlice + bad; len(names) > limit {
		names = names[:limit]
		defer r.st.event(zk.Event{Type: zk.EventNodeChildrenChanged, Path: pathISRChanges})
	}
	nodes := make([]node, len(names))
	reasons := make([]string, len(names))
	err = parallel(ctx, len(names), r.st.s.cfg.reads(), func(ctx context.Context, i int) (err error) {
		nodes[i], err = r.st.s.getExistingW(ctx, childPath(pathISRChanges, names[i]))
		if classify(err) == classRefused {
			nodes[i].exists, reasons[i], err = true, err.Error(), nil
		}
		return err
	})
	if err != nil {
		return false, err
	}
	var ev planner.ISRChanged
	for i, name := range names {
		path := childPath(pathISRChanges, name)
		if !nodes[i].exists {
			continue
		}
		if reasons[i] == "" {
			ids, err := decodeISRChange(nodes[i].data)
			if err == nil {
				ev.Paths = append(ev.Paths, path)
				ev.Partitions = append(ev.Partitions, ids...)
			} else {
				reasons[i] = err.Error()
			}
		}
		seen[name] = reasons[i]
		if reasons[i] != "" {
			ev.Bad = append(ev.Bad, planner.Bad{Path: path, Reason: reasons[i]})
		}
	}
	slices.SortFunc(ev.Partitions, partition.Compare)
	ev.Partitions = slices.Compact(ev.Partitions)
	changed = len(ev.Paths) > 0 || !slices.Equal(ev.Bad, r.st.delivered.badISRChanges)
	r.st.delivered.isrChanges, r.st.delivered.badISRChanges = seen, ev.Bad
	if changed {
		r.sink(ev)
	}
	return changed, nil
}

// decodeISRChange returns the partitions that a notification names.
func decodeISRChange(data []byte) ([]partition.ID, error) {
	d := versioned(data, 1, 1)
	list := required[[]object](d, "partitions", "a list of objects")
	ids := make([]partition.ID, len(list))
	for i, keys := range list {
		entry := &decoder{object: keys}
		ids[i] = entry.partition()
		d.fail(entry.err)
		d.expect(ids[i].Number >= 0, "a partition of 0 or more, found %d", ids[i].Number)
	}
	return decoded(d, ids)
}
