package znode

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"baton/controller/api"
	"baton/partition"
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

// EncodeRemoved writes states in the format of their own znodes.
func EncodeRemoved(t api.RemovedTopic) []byte {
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
			j.State, j.Version = EncodeState(*p.State), int32(p.State.PartitionEpoch)
		}
		out.Partitions[strconv.Itoa(int(p.Number))] = j
	}
	return MustJSON(out)
}

// DecodeRemoved decodes a child of /baton/removed. A topic that another one has superseded has no partitions.
// The caller sets Name and Zxid.
func DecodeRemoved(data []byte) (api.RemovedTopic, error) {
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
	var cache StateCache
	for key, j := range in.Partitions {
		number, ok := ParseID(key)
		if !ok || len(j.Replicas) == 0 {
			return out, fmt.Errorf("expected a partition number with its replicas, found %s", Excerpt([]byte(key)))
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
