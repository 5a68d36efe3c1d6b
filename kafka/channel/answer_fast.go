package channel

import (
	"encoding/binary"
	"slices"

	"baton/cluster"
	"baton/controller/api"
)

// answersWithIDs is the first version of LeaderAndIsr whose responses have topic ids.
const answersWithIDs = 5

// parseSuccess parses the usual response to a LeaderAndIsr without the message library, because a bulk change has tens of thousands of partitions.
// Such a response has no top-level error, each partition of the request once, topic ids, and no tags. It returns the partitions with an error.
// If ok is false, the message library has to parse the response.
func parseSuccess(r *api.Request, body []byte) (refused []api.PartitionCode, ok bool) {
	in := reader{rest: body}
	if code := in.take(2); code == nil || code[0]|code[1] != 0 {
		return nil, false
	}
	var places map[cluster.TopicID]int
	answered, left := make([]bool, len(r.Topics)), len(r.Topics)
	var seen awaitedPartitions
	for i := range in.length() {
		id := in.take(16)
		if in.failed {
			return nil, false
		}
		if i >= len(r.Topics) || r.Topics[i].ID != cluster.TopicID(id) { // usually in the order of the request
			if places == nil {
				places = topicPlaces(r)
			}
			if i, ok = places[cluster.TopicID(id)]; !ok {
				return nil, false
			}
		}
		t := &r.Topics[i]
		if n := in.length(); answered[i] || t.ID.IsZero() || n != len(t.Partitions) {
			return nil, false
		}
		answered[i], left = true, left-1
		if !seen.begin(t.Partitions) {
			return nil, false
		}
		for range t.Partitions {
			p := in.take(4 + 2 + 1)
			if p == nil || p[6] != 0 {
				return nil, false
			}
			number := int32(binary.BigEndian.Uint32(p))
			if !seen.first(number) {
				return nil, false
			}
			if c := int16(binary.BigEndian.Uint16(p[4:])); c != 0 {
				refused = append(refused, code(t.Name, number, c))
			}
		}
		in.noTags()
	}
	in.noTags()
	return refused, left == 0 && !in.failed && len(in.rest) == 0
}

// topicPlaces returns the indexes of a request's topics.
func topicPlaces(r *api.Request) map[cluster.TopicID]int {
	places := make(map[cluster.TopicID]int, len(r.Topics))
	for i := range r.Topics {
		places[r.Topics[i].ID] = i
	}
	return places
}

// awaitedPartitions records which partitions of a topic were found in a response. Brokers return them in any order.
type awaitedPartitions struct {
	lowest int32
	waits  []bool // by partition number, from the lowest on: it is in the request, and was not found in the response yet
}

// begin starts a topic, whose partitions must be sorted by number, as those of a request are. It returns false if the range of the numbers
// is too large, which does not happen with real topics.
func (s *awaitedPartitions) begin(asked []*api.PartitionState) bool {
	if len(asked) == 0 {
		s.waits = s.waits[:0]
		return true
	}
	s.lowest = asked[0].Number
	span := int(asked[len(asked)-1].Number) - int(s.lowest) + 1
	if span > 1000*len(asked) {
		return false
	}
	s.waits = slices.Grow(s.waits[:0], span)[:span]
	clear(s.waits)
	for i := range asked {
		s.waits[asked[i].Number-s.lowest] = true
	}
	return true
}

// first reports whether a partition is in the request and was not found before.
func (s *awaitedPartitions) first(number int32) bool {
	at := int(number) - int(s.lowest)
	if at < 0 || at >= len(s.waits) || !s.waits[at] {
		return false
	}
	s.waits[at] = false
	return true
}

// reader reads Kafka's compact encoding. After an error it has no data left.
type reader struct {
	rest   []byte
	failed bool
}

func (in *reader) take(n int) []byte {
	if len(in.rest) < n {
		in.rest, in.failed = nil, true
		return nil
	}
	b := in.rest[:n]
	in.rest = in.rest[n:]
	return b
}

// length reads the length of an array, 0 for null.
func (in *reader) length() int {
	v, n := binary.Uvarint(in.rest)
	if n <= 0 || v == 0 || v > uint64(len(in.rest)) { // each element has at least one byte
		in.rest, in.failed = nil, true
		return 0
	}
	in.rest = in.rest[n:]
	return int(v) - 1
}

func (in *reader) noTags() {
	if tags := in.take(1); tags != nil && tags[0] != 0 {
		in.rest, in.failed = nil, true
	}
}
