package zkhistory

import (
	"fmt"
	"testing"

	"baton/partition"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// applier returns a function that applies a transaction with one change.
func applier(h *History) func(op jute.Op, path, format string, args ...any) {
	zxid := int64(0)
	return func(op jute.Op, path, format string, args ...any) {
		zxid++
		h.Apply(&simzk.Txn{Zxid: zxid, Op: op, Changes: []simzk.Change{{Op: op, Path: path, Data: fmt.Appendf(nil, format, args...)}}})
	}
}

// Broker 1 is suspended while a topic with two partitions is deleted, and the controller changes. Then the topic exists again, with one
// partition, and broker 1 learns of its deletion. It still has metadata of the other partition.
func TestMetadataOfDeletedPartitions(t *testing.T) {
	h := New()
	apply := applier(h)
	first, second := partition.ID{Topic: "a"}, partition.ID{Topic: "a", Number: 1}
	want := func(when string, ofFirst, ofSecond bool) {
		t.Helper()
		if one, two := h.MayHaveMetadata(first, 1), h.MayHaveMetadata(second, 1); one != ofFirst || two != ofSecond {
			t.Errorf("%s: broker 1 may have metadata of %v: %v, of %v: %v", when, first, one, second, two)
		}
	}
	apply(jute.OpCreate, "/controller_epoch", "1")
	apply(jute.OpCreate, "/brokers/topics/a", `{"version":3,"partitions":{"0":[2],"1":[2]}}`)
	apply(jute.OpDelete, "/brokers/topics/a", "")
	want("the controller is the same", false, false)
	apply(jute.OpSetData, "/controller_epoch", "2")
	apply(jute.OpCreate, "/brokers/ids/1", "{}")
	want("another controller", true, true)
	apply(jute.OpCreate, "/brokers/topics/a", `{"version":3,"partitions":{"0":[1]}}`)
	apply(jute.OpDelete, "/brokers/topics/a", "")
	want("deleted again", false, true)
	apply(jute.OpSetData, "/controller_epoch", "3")
	want("a third controller", false, true)
}
