package zkstore

import (
	"bytes"
	"testing"

	"baton/zkstore/znode"
)

// An offer replaces a request that another Baton writes between the read and the write, and is written once if its reply is lost.
func TestOfferHandoverIsRepeated(t *testing.T) {
	offer := znode.Handover{From: 1, To: 2, Consent: 5}
	for fate, version := range map[string]int32{"conflict": 1, "before": 0, "after": 0} {
		tr, st := newTree(t, Config{}, znode.PathBaton)
		tr.lose = func(n int) string {
			if n > 1 {
				return ""
			}
			if fate == "conflict" {
				tr.nodes[znode.PathHandover] = &treeNode{data: znode.MustJSON(znode.Handover{From: 1, To: 3})}
			}
			return fate
		}
		if err := st.s.Role.OfferHandover(t.Context(), st.fence, offer); err != nil {
			t.Fatalf("%s: %v", fate, err)
		}
		if n := tr.nodes[znode.PathHandover]; !bytes.Equal(n.data, znode.MustJSON(offer)) || n.stat.Version != version {
			t.Errorf("%s: version %d has %s", fate, n.stat.Version, n.data)
		}
	}
}
