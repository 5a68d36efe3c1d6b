package zkstore

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"

	"baton/partition"
)

// decodeLogDirEvent returns the broker that lost a log directory.
func decodeLogDirEvent(data []byte) (int32, error) {
	d := versioned(data, 1, 1)
	broker, event := d.number("broker"), d.number("event")
	d.expect(broker >= 0 && event == 1, "event 1 of a broker, found event %d of %d", event, broker)
	return decoded(d, broker)
}

// blockSize is the same as Kafka's, whose controller may lead the cluster next.
const blockSize = 1000

// nextBlock returns the first id of the block after the stored one, for a znode of that version.
func nextBlock(data []byte, version int32) (int64, error) {
	if len(data) == 0 && version == 0 {
		return 0, nil // created empty by the brokers, never used
	}
	d := versioned(data, 1, 1)
	id := func(key string) int64 {
		text := d.text(key)
		n, err := strconv.ParseInt(text, 10, 64)
		d.expect(err == nil, "%q to be an integer in a string, found %s", key, excerpt([]byte(text)))
		return n
	}
	start, end := id("block_start"), id("block_end")
	d.expect(start >= 0 && end >= start, "a block of producer ids, found %d to %d", start, end)
	if end > math.MaxInt64-blockSize {
		d.fail(fmt.Errorf("producer ids are exhausted at %d", end))
	}
	return decoded(d, end+1)
}

func encodeBlock(broker int32, start int64) []byte {
	return mustJSON(struct {
		Version int    `json:"version"`
		Broker  int32  `json:"broker"`
		Start   string `json:"block_start"`
		End     string `json:"block_end"`
	}{1, broker, strconv.FormatInt(start, 10), strconv.FormatInt(start+blockSize-1, 10)})
}

// decodePreferred returns the partitions named in /admin/preferred_replica_election.
func decodePreferred(data []byte) ([]partition.ID, error) {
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
