package logstart

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/controller/api"
	"baton/partition"
)

// Old brokers answer in the order of a hash table.
func TestOffsetsInAnotherOrder(t *testing.T) {
	of := func(topic string, n int32) *replica {
		return &replica{GapRead: api.GapRead{ID: partition.ID{Topic: topic, Number: n}}}
	}
	all := []*replica{of("a", 2), of("a", 2), of("a", 10), of("b", 0), of("b", 1), of("c", 0)}
	type answers = []kmsg.ListOffsetsResponseTopicPartition
	takeOffsets(all, &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{
		{Topic: "d", Partitions: answers{{Offset: 9}}},
		{Topic: "b", Partitions: answers{{Partition: 1, Offset: 3}, {ErrorCode: 6, Offset: -1}}},
		{Topic: "a", Partitions: answers{{Partition: 10, Offset: 2}, {Partition: 2, Offset: 1}}},
	}})
	for i, want := range []int64{1, 1, 2, 0, 3, 0} {
		if r := all[i]; r.answer != want || r.answered != (want > 0) {
			t.Errorf("%v: got %d, %t; want %d", r.ID, r.answer, r.answered, want)
		}
	}
}
