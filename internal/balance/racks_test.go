package balance

import (
	"testing"

	"baton/internal/balance/balancetest"
	"baton/snapshot"
)

func TestOfflineBrokerKeepsItsRack(t *testing.T) {
	c := balancetest.WithRacks(tb, "a", "b", "c", "a", "b").Add("orders", gb, 0, ids{1, 2, 3}).Add("archive", 30*gb, 0, ids{5}, ids{5})
	c.Brokers = c.Brokers[2:]
	d := c.Snapshot()
	wantText(t, propose(t, d, Options{Empty: ids{2}}), "The rack of broker 1 is unknown")
	d.Away = []snapshot.Away{{ID: 1, Rack: "a"}, {ID: 2, Rack: "b"}}
	wantSteps(t, propose(t, d, Options{Empty: ids{2}}), ids{1, 5, 3})
	_, err := Propose(d, Options{Empty: ids{2}, To: ids{4}})
	wantError(t, err, false, "would lose a rack")
}
