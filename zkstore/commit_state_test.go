package zkstore

import (
	"testing"

	"baton/isr"
	"baton/partition"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// setState writes what a jute.SetDataRequest would.
func TestSetState(t *testing.T) {
	s := offline(Config{Chroot: "/kafka"})
	for _, it := range []*stateItem{
		{id: partition.ID{Topic: "t"}, state: stateOf(3, 1, 3, 2)},
		{id: partition.ID{Topic: "other-1", Number: 1<<31 - 1},
			state: partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: -1, PartitionEpoch: 7}}},
	} {
		got := s.opsOfSets([]*stateItem{it})[0]
		want := s.tree.OpSet(znode.StatePath(it.id), znode.EncodeState(it.state), int32(it.state.PartitionEpoch))
		if got.Op != want.Op || string(got.Request.Append(nil)) != string(want.Request.Append(nil)) {
			t.Errorf("got  %q\nwant %q", got.Request.Append(nil), want.Request.Append(nil))
		}
	}
}

// BenchmarkSetStates encodes a batch of 500 states.
func BenchmarkSetStates(b *testing.B) {
	s := offline(Config{Chroot: "/kafka"})
	var batch []*stateItem
	for i := range 500 {
		batch = append(batch, &stateItem{id: partition.ID{Topic: "topic-0001", Number: int32(i)}, state: stateOf(1, 0, 1, 2, 3)})
	}
	var frame []byte
	b.ReportAllocs()
	for b.Loop() {
		frame = (&jute.MultiRequest{Ops: s.opsOfSets(batch)}).Append(frame[:0])
	}
}
