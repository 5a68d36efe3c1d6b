package metrics

import (
	"fmt"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestRejectedPartitionsAreNamed(t *testing.T) {
	s, reg := newSet(t, nil)
	all := []Rejection{{1, "a-0"}}
	for i := range 2 * maxRejected {
		all = append(all, Rejection{2, fmt.Sprintf("t-%d", i)})
	}
	s.Rejected(all)
	wantValue(t, reg, 1, "baton_rejected_partitions", "broker=1")
	wantValue(t, reg, 2*maxRejected, "baton_rejected_partitions", "broker=2")
	wantValue(t, reg, 1, "baton_rejected_partition_info", "broker=1", "partition=a-0")
	if n := testutil.CollectAndCount(s.own.rejectedInfo); n != maxRejected {
		t.Errorf("%d series, want %d", n, maxRejected)
	}
	s.Rejected(nil)
	if n := testutil.CollectAndCount(s.own.rejected) + testutil.CollectAndCount(s.own.rejectedInfo); n != 0 {
		t.Errorf("%d series after all were accepted", n)
	}
}
