package znode

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"

	"baton/partition"
)

// DecodeLogDirEvent returns the broker that lost a log directory.
func DecodeLogDirEvent(data []byte) (int32, error) {
	d := versioned(data, 1, 1)
	broker, event := d.number("broker"), d.number("event")
	d.expect(broker >= 0 && event == 1, "event 1 of a broker, found event %d of %d", event, broker)
	return decoded(d, broker)
}

// BlockSize is the same as Kafka's, whose controller may lead the cluster next.
const BlockSize = 1000

// NextBlock returns the first id of the block after the stored one, for a znode of that version.
func NextBlock(data []byte, version int32) (int64, error) {
	if len(data) == 0 && version == 0 {
		return 0, nil // created empty by the brokers, never used
	}
	d := versioned(data, 1, 1)
	id := func(key string) int64 {
		text := d.text(key)
		n, err := strconv.ParseInt(text, 10, 64)
		d.expect(err == nil, "%q to be an integer in a string, found %s", key, Excerpt([]byte(text)))
		return n
	}
	start, end := id("block_start"), id("block_end")
	d.expect(start >= 0 && end >= start, "a block of producer ids, found %d to %d", start, end)
	if end > math.MaxInt64-BlockSize {
		d.fail(fmt.Errorf("producer ids are exhausted at %d", end))
	}
	return decoded(d, end+1)
}

func EncodeBlock(broker int32, start int64) []byte {
	return MustJSON(struct {
		Version int    `json:"version"`
		Broker  int32  `json:"broker"`
		Start   string `json:"block_start"`
		End     string `json:"block_end"`
	}{1, broker, strconv.FormatInt(start, 10), strconv.FormatInt(start+BlockSize-1, 10)})
}

// DecodePreferred returns the partitions named in /admin/preferred_replica_election.
func DecodePreferred(data []byte) ([]partition.ID, error) {
	d := versioned(data, 1, 1)
	list := required[[]json.RawMessage](d, "partitions", "a list")
	ids := make([]partition.ID, len(list))
	for i, raw := range list {
		entry := newDecoder(raw)
		ids[i] = entry.partition()
		d.fail(entry.err)
	}
	return decoded(d, ids)
}

// DecodeISRChange returns the partitions that a notification names.
func DecodeISRChange(data []byte) ([]partition.ID, error) {
	d := versioned(data, 1, 1)
	list := required[[]Object](d, "partitions", "a list of objects")
	ids := make([]partition.ID, len(list))
	for i, keys := range list {
		entry := &decoder{Object: keys}
		ids[i] = entry.partition()
		d.fail(entry.err)
		d.expect(ids[i].Number >= 0, "a partition of 0 or more, found %d", ids[i].Number)
	}
	return decoded(d, ids)
}

// EncodePreferred returns the content of /admin/preferred_replica_election.
func EncodePreferred(ids []partition.ID) []byte {
	items := make([]map[string]any, len(ids))
	for i, id := range ids {
		items[i] = map[string]any{"topic": id.Topic, "partition": id.Number}
	}
	return MustJSON(map[string]any{"version": 1, "partitions": items})
}
