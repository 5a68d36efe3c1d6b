package problems

import (
	"strings"
	"testing"

	"baton/partition"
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

// After a restore, ZooKeeper can name a leader that follows. Nothing in the partition's state shows that.
func TestVerdictWhileTheLastLeaderIsAwaited(t *testing.T) {
	for broker, want := range map[int32]string{3: "Wait until Baton has measured the logs of broker 3", 9: "Start broker 9"} {
		f := shop()
		f.Unknown.Unled, f.Unknown.MayHaveLed = []partition.ID{{Topic: f.Cluster.Topics[0].Name}}, []int32{broker}
		r := Judge(f, 10)
		if r.Kinds[restoreWaits] != ClientErrors || !strings.Contains(r.Summary, "1 partition has no confirmed leader") ||
			!strings.HasPrefix(r.Advice, want) {
			t.Errorf("%s: %s %s", r.Impact, r.Summary, r.Advice)
		}
		if Annotate(f); len(f.Cluster.Obstacles) != 1 {
			t.Errorf("can-stop gets the obstacles %q, want one", f.Cluster.Obstacles)
		}
	}
}
