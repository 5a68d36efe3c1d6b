package simbroker

import (
	"testing"

	"baton/partition"
)

func TestSwapTopicID(t *testing.T) {
	id, own, other := partition.ID{Topic: "t"}, [16]byte{1}, [16]byte{2}
	b := New(Options{})
	b.Disk().dirs[0].logs[id] = &plog{topicID: own}
	if was := b.Disk().SwapTopicID(id, other); was != own || b.TopicID(id) != other {
		t.Errorf("the log had the id %v and has %v, want %v and %v", was, b.TopicID(id), own, other)
	}
}
