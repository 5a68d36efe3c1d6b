package znode

import (
	"encoding/json"
	"fmt"
	"slices"

	"baton/controller/api"
	"baton/internal/ordered"
	"baton/partition"
)

// DecodeReassign decodes /admin/reassign_partitions. Kafka treats the znode as empty if it has an unknown key; here that is an error
// with the key's name.
//
// invalid has the errors of single entries. The other entries are reassigned. If a partition has two entries the last one counts, as
// in Kafka.
func DecodeReassign(data []byte) (items []api.Reassignment, invalid []string, err error) {
	d := versioned(data, 1, 1)
	d.onlyKeys("version", "partitions")
	list := required[[]json.RawMessage](d, "partitions", "a list")
	if d.err != nil {
		return nil, nil, d.err
	}
	out := make([]api.Reassignment, 0, len(list))
	seen := map[partition.ID]int{}
	for _, raw := range list {
		r, err := decodeReassignment(raw)
		if err != nil {
			invalid = append(invalid, fmt.Sprintf("entry %s: %v", Excerpt(raw), err))
			continue
		}
		if at, twice := seen[r.ID]; twice {
			if !slices.Equal(out[at].Replicas, r.Replicas) {
				invalid = append(invalid, fmt.Sprintf("duplicate entry for %v with replicas %v and %v: the last one counts", r.ID, out[at].Replicas, r.Replicas))
			}
			out[at] = r
			continue
		}
		seen[r.ID] = len(out)
		out = append(out, r)
	}
	return out, invalid, nil
}

func decodeReassignment(raw json.RawMessage) (api.Reassignment, error) {
	d := newDecoder(raw)
	d.onlyKeys("topic", "partition", "replicas")
	id := d.partition()
	replicas := d.ids(required[json.RawMessage](d, "replicas", kindInts), fmt.Sprintf("replicas of %v", id))
	return decoded(d, api.Reassignment{ID: id, Replicas: replicas})
}

func (d *decoder) onlyKeys(known ...string) {
	for _, k := range ordered.Keys(d.Object) {
		if !slices.Contains(known, k) {
			d.expected("no keys but %q, found %s", known, Excerpt([]byte(k)))
		}
	}
}

func EncodeReassign(left []api.Reassignment) []byte {
	type entry struct {
		Topic     string  `json:"topic"`
		Partition int32   `json:"partition"`
		Replicas  []int32 `json:"replicas"`
	}
	entries := make([]entry, 0, len(left))
	for _, r := range left {
		entries = append(entries, entry{r.ID.Topic, r.ID.Number, append([]int32{}, r.Replicas...)})
	}
	return MustJSON(struct {
		Version    int     `json:"version"`
		Partitions []entry `json:"partitions"`
	}{1, entries})
}
