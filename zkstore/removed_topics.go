package zkstore

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/internal/client"
)

// removedJSON is /baton/removed/<topic>.
type removedJSON struct {
	Version      int                             `json:"version"`
	TopicID      string                          `json:"topic_id,omitempty"`
	SupersededBy string                          `json:"superseded_by,omitempty"`
	Partitions   map[string]removedPartitionJSON `json:"partitions,omitempty"`
}

type removedPartitionJSON struct {
	Replicas  []int32         `json:"replicas"`
	Adding    []int32         `json:"adding_replicas,omitempty"`
	Removing  []int32         `json:"removing_replicas,omitempty"`
	State     json.RawMessage `json:"state,omitempty"`
	Version   int32           `json:"state_version,omitempty"`
	Restarted []int32         `json:"restarted,omitempty"`
	Removed   []int32         `json:"removed_replicas,omitempty"`
}

// encodeRemoved writes states in the format of their own znodes.
func encodeRemoved(t api.RemovedTopic) []byte {
	out := removedJSON{Version: 1, Partitions: map[string]removedPartitionJSON{}}
	if !t.ID.IsZero() {
		out.TopicID = t.ID.String()
	}
	if !t.SupersededBy.IsZero() {
		out.SupersededBy = t.SupersededBy.String()
	}
	for _, p := range t.Partitions {
		j := removedPartitionJSON{Replicas: p.Assignment.Replicas, Adding: p.Assignment.Adding, Removing: p.Assignment.Removing, Restarted: p.Lapsed, Removed: p.Removed}
		if p.State != nil {
			j.State, j.Version = encodeState(*p.State), int32(p.State.PartitionEpoch)
		}
		out.Partitions[strconv.Itoa(int(p.Number))] = j
	}
	return mustJSON(out)
}

// decodeRemoved decodes a child of /baton/removed. A topic that another one has superseded has no partitions.
// The caller sets Name and Zxid.
func decodeRemoved(data []byte) (api.RemovedTopic, error) {
	var out api.RemovedTopic
	var in removedJSON
	err := decodeOwn(data, &in, &in.Version)
	if err == nil && in.TopicID != "" {
		out.ID, err = parseTopicID(in.TopicID)
	}
	if err != nil {
		return out, err
	}
	if in.SupersededBy != "" {
		out.SupersededBy, err = parseTopicID(in.SupersededBy)
		return out, err
	}
	var cache stateCache
	for key, j := range in.Partitions {
		number, ok := parseID(key)
		if !ok || len(j.Replicas) == 0 {
			return out, fmt.Errorf("expected a partition number with its replicas, found %s", excerpt([]byte(key)))
		}
		p := api.RemovedPartition{Lapsed: j.Restarted, Removed: j.Removed}
		p.Number, p.Assignment = number, partition.Assignment{Replicas: j.Replicas, Adding: j.Adding, Removing: j.Removing}
		if j.State != nil {
			state, err := cache.state(j.State, j.Version)
			if err != nil {
				return out, fmt.Errorf("partition %s: %w", key, err)
			}
			p.State = &state
		}
		out.Partitions = append(out.Partitions, p)
	}
	slices.SortFunc(out.Partitions, func(a, b api.RemovedPartition) int { return int(a.Number - b.Number) })
	return out, nil
}

// readRemoved reads what earlier controllers have saved of removed topics, without the unreadable znodes.
func (st *Store) readRemoved(ctx context.Context) ([]api.RemovedTopic, error) {
	names, err := st.s.listOwn(ctx, pathRemoved)
	if err != nil {
		return nil, st.alarmIfUnreadable(err)
	}
	paths := childPaths(pathRemoved, names)
	topics, errs := make([]api.RemovedTopic, len(names)), make([]error, len(names))
	err = st.s.conn.ReadMany(ctx, paths, topicsOfBatch, func(i int, n znode) {
		topics[i], errs[i] = decodeOwnZnode(paths[i], n, decodeRemoved)
		topics[i].Name, topics[i].Zxid = names[i], n.Stat.Mzxid
	})
	if err != nil {
		return nil, err
	}
	var out []api.RemovedTopic
	for i, t := range topics {
		if errs[i] != nil {
			st.alarms = append(st.alarms, errs[i].Error())
		} else if t.Zxid != 0 { // it still exists
			out = append(out, t)
		}
	}
	return out, nil
}

// listRemoved returns the names, and nothing else, of the removed topics that do not exist again.
func (s *Session) listRemoved(ctx context.Context, existing []api.TopicRead) ([]api.RemovedTopic, error) {
	names, err := s.children(ctx, pathRemoved)
	if len(names) == 0 {
		return nil, client.Unless(client.Refused, err) // ReadBadOwnZnodes reports that
	}
	exists := make(map[string]bool, len(existing))
	for _, t := range existing {
		exists[t.Name] = true
	}
	names = slices.DeleteFunc(names, func(name string) bool { return exists[name] })
	return mapped(names, func(name string) api.RemovedTopic { return api.RemovedTopic{Name: name} }), nil
}

// Removal is what decides how removed topics can return.
type Removal struct {
	Since           time.Time // when the first one was recorded; zero: unknown
	WithoutSettings []string  // the topics whose configurations were removed, too
	WithoutID       []string  // those whose records have neither an id nor a state, as after an invalid znode
}

// ReadRemoval reads that for some removed topics.
func (s *Session) ReadRemoval(ctx context.Context, topics []string) (r Removal, _ error) {
	read, err := s.getAll(ctx, append(mapped(topics, topicConfigPath), childPaths(pathRemoved, topics)...), s.conn.Read)
	if err != nil {
		return r, err
	}
	for i, name := range topics {
		if !read[i].Exists {
			r.WithoutSettings = append(r.WithoutSettings, name)
		}
		hasState := func(p api.RemovedPartition) bool { return p.State != nil }
		if t, err := decodeRemoved(read[len(topics)+i].Data); err == nil && t.ID.IsZero() && !slices.ContainsFunc(t.Partitions, hasState) {
			r.WithoutID = append(r.WithoutID, name)
		}
		// The controller knows of a removal a moment before it has written the record.
		if ms := cmp.Or(read[len(topics)+i].Stat.Mtime, time.Now().UnixMilli()); r.Since.IsZero() || ms < r.Since.UnixMilli() {
			r.Since = time.UnixMilli(ms).UTC()
		}
	}
	return r, nil
}

// saveRemoved saves what the next controller needs of a removed topic, or deletes it.
func (c *commit) saveRemoved(ctx context.Context, w api.SaveRemovedTopic) (api.Result, error) {
	path := childPath(pathRemoved, w.Name)
	if len(w.Partitions) == 0 && w.SupersededBy.IsZero() {
		return c.saveOwn(ctx, path, nil)
	}
	return c.saveOwn(ctx, path, encodeRemoved(w.RemovedTopic))
}
