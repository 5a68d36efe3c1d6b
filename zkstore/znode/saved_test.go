package znode

import (
	"reflect"
	"testing"

	"baton/testbed/kit/plaintexttest"
)

// Some znodes are written from files. Kafka reads them in all encodings that editors use.
func TestZnodesSavedInOtherWays(t *testing.T) {
	const state = "{\"controller_epoch\":7,\"leader\":1,\n\"version\":1,\"leader_epoch\":3,\"isr\":[1,2]}"
	const topic = "{\"version\":2,\n\"partitions\":{\"0\":[1,2]},\"adding_replicas\":{},\"removing_replicas\":{}}"
	wantState, err := DecodeState([]byte(state), 0)
	if err != nil {
		t.Fatal(err)
	}
	wantID, wantParts, err := DecodeTopic([]byte(topic))
	if err != nil {
		t.Fatal(err)
	}
	for name, saved := range plaintexttest.Variants(state) {
		if got, err := DecodeState(saved, 0); err != nil || !reflect.DeepEqual(got, wantState) {
			t.Errorf("state with %s: %+v, %v", name, got, err)
		}
	}
	for name, saved := range plaintexttest.Variants(topic) {
		if id, parts, err := DecodeTopic(saved); err != nil || id != wantID || !reflect.DeepEqual(parts, wantParts) {
			t.Errorf("topic with %s: %v %+v, %v", name, id, parts, err)
		}
	}
}
