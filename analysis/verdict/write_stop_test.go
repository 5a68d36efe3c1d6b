package verdict

import (
	"strings"
	"testing"
)

func TestVerdictOfACopyThatStopsWrites(t *testing.T) {
	f := shop()
	ledger := &f.Cluster.Topics[0]
	ledger.MinISR.Value = 3
	ledger.Partitions[0].Replicas, ledger.Partitions[0].Adding = []int32{2, 3, 4}, []int32{4}
	if r := Judge(f, 10); r.Impact != ClientErrors || !strings.HasPrefix(r.Advice, "Lower min.insync.replicas") {
		t.Errorf("%s: %s", r.Impact, r.Advice)
	}
}
