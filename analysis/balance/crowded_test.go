package balance

import (
	"testing"

	"baton/internal/units"
	"baton/testbed/kit/balancetest"
)

// The verdict asks for a proposal only if the cheap test finds a crowded partition, so that test must miss none.
func TestCrowdedAgreesWithTheProposal(t *testing.T) {
	for _, replicas := range [][]int32{{1}, {1, 2}, {1, 4}, {1, 2, 3}, {1, 2, 4}, {1, 2, 4, 5}, {1, 2, 3, 4}, {1, 2, 3, 4, 5}} {
		c := balancetest.WithRacks(units.TB, "a", "b", "c", "a", "b")
		c.Add("t", units.GB, 0, replicas)
		d := c.Snapshot()
		p, err := Propose(d, Options{})
		if n, _ := CrowdedIn(d, 0); err != nil || n != p.RackRepairs || RackRemedyOf(d).Repairs != n {
			t.Errorf("%v: %d are crowded, and the proposal is %+v, %v", replicas, n, p, err)
		}
	}
}

func TestBalanceAdvisesNoCommandThatIsRefused(t *testing.T) {
	for want, replicas := range map[string][]int32{"add a broker": {1, 2, 3}, "not return, run `baton repair`": {1, 3}} {
		c := balancetest.WithRacks(units.TB, "", "", "")
		c.Add("t", units.GB, 0, replicas)
		d := c.Snapshot()
		p := &d.Topics[0].Partitions[0]
		d.Brokers, p.ISR, p.Offline = d.Brokers[:2], replicas[:len(replicas)-1], []int32{3}
		wantText(t, propose(t, d, Options{}), want)
	}
}
