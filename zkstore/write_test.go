package zkstore

import (
	"bytes"
	"testing"
)

// An offer replaces a request that another Baton writes between the read and the write, and is written once if its reply is lost.
func TestOfferHandoverIsRepeated(t *testing.T) {
	offer := Handover{From: 1, To: 2, Consent: 5}
	for fate, version := range map[string]int32{"conflict": 1, "before": 0, "after": 0} {
		tr, st := newTree(t, Config{}, pathBaton)
		tr.lose = func(n int) string {
			if n > 1 {
				return ""
			}
			if fate == "conflict" {
				tr.nodes[pathHandover] = &treeNode{data: mustJSON(Handover{From: 1, To: 3})}
			}
			return fate
		}
		if err := st.s.OfferHandover(t.Context(), st.fence, offer); err != nil {
			t.Fatalf("%s: %v", fate, err)
		}
		if n := tr.nodes[pathHandover]; !bytes.Equal(n.data, mustJSON(offer)) || n.stat.Version != version {
			t.Errorf("%s: version %d has %s", fate, n.stat.Version, n.data)
		}
	}
}
