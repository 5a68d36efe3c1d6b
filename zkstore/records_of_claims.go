package zkstore

import (
	"cmp"
	"context"
	"slices"
	"time"

	"baton/controller/api"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/znode"
)

// The active Baton writes these znodes under its claim (commit_own.go). Others only read them for operators.

// ReadDrained reads the drained brokers.
func (rs *Records) ReadDrained(ctx context.Context) ([]api.DrainedBroker, error) {
	brokers, _, err := access.ReadOwn(ctx, rs.tree, znode.PathDrained, znode.DecodeDrained)
	return brokers, err
}

// listRemoved returns the names, and nothing else, of the removed topics that do not exist again.
func (rs *Records) listRemoved(ctx context.Context, existing []api.TopicRead) ([]api.RemovedTopic, error) {
	names, err := rs.tree.Children(ctx, znode.PathRemoved)
	if len(names) == 0 {
		return nil, client.Unless(client.Refused, err) // ReadBadOwnZnodes reports that
	}
	exists := make(map[string]bool, len(existing))
	for _, t := range existing {
		exists[t.Name] = true
	}
	names = slices.DeleteFunc(names, func(name string) bool { return exists[name] })
	return convert.All(names, func(name string) api.RemovedTopic { return api.RemovedTopic{Name: name} }), nil
}

// Removal is what decides how removed topics can return.
type Removal struct {
	Since           time.Time // when the first one was recorded; zero: unknown
	WithoutSettings []string  // the topics whose configurations were removed, too
	WithoutID       []string  // those whose records have neither an id nor a state, as after an invalid znode
}

// ReadRemoval reads that for some removed topics.
func (rs *Records) ReadRemoval(ctx context.Context, topics []string) (r Removal, _ error) {
	read, err := rs.tree.GetAll(ctx, append(convert.All(topics, znode.TopicConfigPath), znode.ChildPaths(znode.PathRemoved, topics)...),
		rs.tree.Conn.Read)
	if err != nil {
		return r, err
	}
	for i, name := range topics {
		if !read[i].Exists {
			r.WithoutSettings = append(r.WithoutSettings, name)
		}
		hasState := func(p api.RemovedPartition) bool { return p.State != nil }
		if t, err := znode.DecodeRemoved(read[len(topics)+i].Data); err == nil && t.ID.IsZero() && !slices.ContainsFunc(t.Partitions, hasState) {
			r.WithoutID = append(r.WithoutID, name)
		}
		// The controller knows of a removal a moment before it has written the record.
		if ms := cmp.Or(read[len(topics)+i].Stat.Mtime, time.Now().UnixMilli()); r.Since.IsZero() || ms < r.Since.UnixMilli() {
			r.Since = time.UnixMilli(ms).UTC()
		}
	}
	return r, nil
}
