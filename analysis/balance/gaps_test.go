package balance

import (
	"testing"

	"baton/partition"
	"baton/testbed/kit/balancetest"
)

func TestProposalsKeepCompleteReplicas(t *testing.T) {
	for short, kept := range map[int32]int32{2: 3, 3: 2} {
		d := balancetest.WithRacks(tb, "", "", "").Add("orders", gb, 0, ids{1, 2, 3}).Snapshot()
		d.Topics[0].Partitions[0].Gaps = partition.Gaps{{Broker: short, To: 30}}
		wantSteps(t, propose(t, d, Options{Topics: []string{"orders"}, Factor: 2}), ids{1, kept})
		wantSkipped(t, reviewed(t, d, orders(0, short)), "orders-0: the replica on broker")
	}
}
