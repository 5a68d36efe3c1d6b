package leaderends

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// An idle Baton does little else than send ListOffsets. So a peer keeps the memory of its request, and the response is read here: kmsg
// would allocate a list for each topic.

// offsetsRequest is a ListOffsets request that is filled again for each use.
type offsetsRequest struct {
	kmsg.ListOffsetsRequest
	partitions []kmsg.ListOffsetsRequestTopicPartition // those of all topics
}

// fill returns the request for the ends of logs, or with the id of a consumer for the high watermarks.
func (r *offsetsRequest) fill(logs []leader, replica int32) kmsg.Request {
	r.Version, r.ReplicaID, r.Topics = listOffsetsVersion, replica, r.Topics[:0]
	r.partitions = slices.Grow(r.partitions[:0], len(logs))
	rest := r.partitions[:len(logs)]
	byTopic(logs, func(topic string, logs []leader) {
		for i := range logs {
			rest[i].Partition, rest[i].CurrentLeaderEpoch, rest[i].Timestamp = logs[i].id.Number, logs[i].epoch, latest
		}
		r.Topics, rest = append(r.Topics, kmsg.ListOffsetsRequestTopic{Topic: topic, Partitions: rest[:len(logs)]}), rest[len(logs):]
	})
	return &r.ListOffsetsRequest
}

// offset is a broker's answer about one partition.
type offset struct {
	value int64
	log   int32 // the index of the partition in the request
	code  int16
}

func (o offset) known() bool { return o.code == 0 && o.value >= 0 }

// The layout of ListOffsets v5. A partition has its number, an error code, a timestamp, the offset and a leader epoch.
const (
	throttleBytes, countBytes, lengthBytes = 4, 4, 2
	atCode, atOffset, partitionBytes       = 4, 14, 26
)

var errShortOffsets = errors.New("the ListOffsets response is shorter than its lists")

// readOffsets appends the answers in the body of a response to out. It leaves out partitions that the request does not have.
func readOffsets(out []offset, body []byte, logs []leader) ([]offset, error) {
	if len(body) < throttleBytes+countBytes {
		return nil, errShortOffsets
	}
	all, topic := asked{logs: logs}, ""
	topics, body := int32(binary.BigEndian.Uint32(body[throttleBytes:])), body[throttleBytes+countBytes:]
	for range topics {
		if len(body) < lengthBytes {
			return nil, errShortOffsets
		}
		end := lengthBytes + int(binary.BigEndian.Uint16(body))
		if len(body) < end+countBytes {
			return nil, errShortOffsets
		}
		if name := body[lengthBytes:end]; all.next < len(logs) && string(name) == logs[all.next].id.Topic {
			topic = logs[all.next].id.Topic // no copy is needed
		} else {
			topic = string(name)
		}
		partitions := int32(binary.BigEndian.Uint32(body[end:]))
		if body = body[end+countBytes:]; int(partitions) > len(body)/partitionBytes {
			return nil, errShortOffsets
		}
		for range partitions {
			if all.seek(topic, int32(binary.BigEndian.Uint32(body))) {
				out = append(out, offset{log: int32(all.next - 1), code: int16(binary.BigEndian.Uint16(body[atCode:])),
					value: int64(binary.BigEndian.Uint64(body[atOffset:]))})
			}
			body = body[partitionBytes:]
		}
	}
	return out, nil
}
