package balance

import (
	"slices"
	"testing"

	"baton/analysis/snapshot"
	"baton/testbed/kit/balancetest"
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

// ring places partitions in turn on the first brokers.
func ring(partitions, factor, brokers int32) []ids {
	out := make([]ids, partitions)
	for i := range partitions {
		for j := range factor {
			out[i] = append(out[i], (i+j)%brokers+1)
		}
	}
	return out
}

func TestTwoZonesKeepTwoReplicasEach(t *testing.T) {
	for name, c := range map[string]struct {
		replicas []ids
		options  Options
	}{
		"new brokers":   {ring(48, 4, 6), Options{}},
		"two leave":     {ring(48, 4, 6), Options{Empty: ids{1, 2}}},
		"higher factor": {ring(24, 2, 6), Options{Topics: []string{"orders"}, Factor: 4}},
		"lower factor":  {ring(24, 6, 8), Options{Topics: []string{"orders"}, Factor: 4}},
		"repair":        {[]ids{{1, 3, 5, 2}, {4, 6, 8, 7}}, Options{}},
	} {
		cluster := balancetest.WithRacks(tb, slices.Repeat([]string{"odd", "even"}, 4)...)
		for i, replicas := range c.replicas {
			cluster.Add("orders", int64(12+i*7%24)*100*mb, 0, replicas)
		}
		p := propose(t, cluster.Snapshot(), c.options)
		for _, s := range p.Steps {
			c.replicas[s.Partition] = s.After
		}
		if len(p.Steps) == 0 || slices.ContainsFunc(c.replicas, func(r ids) bool { return len(r) != 4 || r[0]%2+r[1]%2+r[2]%2+r[3]%2 != 2 }) {
			t.Errorf("%s: %d steps give %v", name, len(p.Steps), c.replicas)
		}
	}
}

func TestLessEvenRacksNeedConsent(t *testing.T) {
	d := balancetest.WithRacks(tb, "a", "b", "a", "b", "a").Add("orders", gb, 0, ids{1, 2, 3, 4}, ids{1, 2}, ids{1, 2, 3, 4, 5}).Snapshot()
	for i := range int32(3) {
		file := []Target{orders(i, 1, 2, 3, 5)}
		_, err := Review(d, file, Options{}, nil)
		wantError(t, err, false, "1 partition would be spread less evenly over the racks")
		p, err := Review(d, file, Options{AcceptRacks: true}, nil)
		if err != nil {
			t.Fatal(err)
		}
		wantText(t, p, "1 partition will be spread less evenly")
	}
	d.Drained = ids{4} // nothing better is possible, and no rack loses a replica
	reviewed(t, d, orders(1, 1, 2, 3, 5))
}
