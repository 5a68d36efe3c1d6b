package zkstore

import (
	"testing"

	"baton/zkstore/znode"
)

// The record of the first takeover stays after the session that wrote it.
func TestRecordTakeover(t *testing.T) {
	a, b := pair(t)
	if is, err := b.Records.TakenOver(t.Context()); err != nil || is {
		t.Fatalf("before any: %v, %v", is, err)
	}
	for _, who := range []string{"ann", "bob"} {
		if err := a.Records.RecordTakeover(t.Context(), znode.Takeover{Who: who}); err != nil {
			t.Fatal(err)
		}
	}
	a.Close()
	if is, err := b.Records.TakenOver(t.Context()); err != nil || !is {
		t.Errorf("after one: %v, %v", is, err)
	}
	if n, err := b.get(t.Context(), znode.PathTakeover); err != nil ||
		string(n.data) != `{"who":"ann","when":"0001-01-01T00:00:00Z","why":""}` {
		t.Errorf("%s, %v", n.data, err)
	}
}
