package simbroker

import (
	"testing"

	"baton/partition"
)

func TestLeftoverOfADeletedTopicHasNoRecordOfALaterOne(t *testing.T) {
	id, first, second := partition.ID{Topic: "t"}, New(Options{ID: 1, Disk: NewDisk(1)}), New(Options{ID: 2, Disk: NewDisk(1)})
	if !first.Keep(id, LeftoverOfDeletedTopic([16]byte{7}, 3, 5)) || first.Keep(id, LeftoverOfDeletedTopic([16]byte{8}, 0, 1)) {
		t.Fatal("want that a broker keeps its first log of a partition, and no second one")
	}
	copied, ok := first.CopyLog(id)
	if !ok || !second.Keep(id, copied) {
		t.Fatal("the log was not copied")
	}
	if end, topicID := second.LogEnd(id), second.TopicID(id); end != 5 || topicID != [16]byte{7} || !second.HasLogOfDeletedTopic(id) {
		t.Errorf("the copy ends at %d, and has the id %v", end, topicID)
	}
	if second.Has(id, Record{Epoch: 3, Offset: 0}) {
		t.Error("a record of the deleted topic counts as one of the later topic")
	}
}
