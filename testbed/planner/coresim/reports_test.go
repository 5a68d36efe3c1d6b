package coresim

import (
	"slices"
	"testing"

	"baton/partition"
)

// Consumers of a recreated topic read the records of a leftover log that its leader has continued, so Baton may report them as lost.
func TestRecordsOfALeftoverAreCommittedInTheNewTopic(t *testing.T) {
	const record = 7
	id := partition.ID{Topic: "recreated"}
	s := &sim{written: map[int]*written{record: {}}, zk: &zookeeper{topics: map[string]*topicNode{id.Topic: {}}}}
	s.noteCommitted(id, record, 1)

	s.zk.topics[id.Topic] = &topicNode{}
	s.noteCommitted(id, record, 2)
	s.noteCommitted(id, record, 2)
	if got := s.fateOf(id).committed; !slices.Equal(got, []int{record}) {
		t.Errorf("the new topic has committed the records %v; expected %d, once", got, record)
	}
}
