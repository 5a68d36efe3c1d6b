package brokers

import (
	"testing"
	"time"

	"baton/admin/check"
	"baton/cluster"
	"baton/config"
)

func ibp(t *testing.T, s string) config.IBP {
	t.Helper()
	v, err := config.ParseIBP(s)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// answers stores the results of DescribeConfigs for registered brokers.
func answers(f *table, b cluster.Broker, configs map[string]string) bool {
	return f.learn(check.Broker{Broker: b, Addr: "b:1", Configs: configs})
}

func TestTheOldestBrokerDecides(t *testing.T) {
	var f table
	const key = "inter.broker.protocol.version"
	now := time.Now()
	expect := func(when, want string) {
		t.Helper()
		if got := f.lowest(now, config.LatestIBP); got != ibp(t, want) {
			t.Errorf("%s: %v, want %s", when, got, want)
		}
	}
	one, two := cluster.Broker{ID: 1, Epoch: 10}, cluster.Broker{ID: 2, Epoch: 20}
	if f.update([]cluster.Broker{one, two}, "", now); len(f.due()) != 2 || !f.unasked() {
		t.Fatal("both are asked")
	}
	if f.lowest(now, 0) != 0 {
		t.Error("no broker has replied")
	}
	answers(&f, one, map[string]string{key: "2.8"})
	answers(&f, two, map[string]string{key: "2.4"})
	expect("both have answered", "2.4")
	if f.update([]cluster.Broker{one, two}, "", now); len(f.due()) != 0 || f.unasked() {
		t.Error("each registration is asked once")
	}
	f.update([]cluster.Broker{one}, "", now) // 2 has restarted
	expect("2 is offline", "2.4")
	again := cluster.Broker{ID: 2, Epoch: 21}
	if f.update([]cluster.Broker{one, again}, "", now); len(f.due()) != 1 {
		t.Error("the new registration is asked")
	}
	if answers(&f, two, map[string]string{key: "2.4"}) {
		t.Error("an answer of the old registration counts")
	}
	answers(&f, again, map[string]string{key: "3.9"})
	expect("2 was upgraded", "2.8")
	f.update([]cluster.Broker{again}, "", now)
	now = now.Add(countsOffline)
	expect("1 was removed", "3.9")
}

// For a partition with fewer replicas than min.insync.replicas, brokers older than 3.7 reject acks=all, and later ones do not.
func TestStrictMinISR(t *testing.T) {
	h := New(Options{Versions: func(int32, map[int16][2]int16) {}})
	strict := func() bool { is, _ := h.StrictMinISR(); return is }
	h.SawVersions(1, map[int16][2]int16{fetchKey: {0, 17}})
	if strict() {
		t.Error("3.9 is taken for a release before 3.7")
	}
	h.SawVersions(2, map[int16][2]int16{fetchKey: {0, 15}})
	if !strict() {
		t.Error("3.6 is not recognised")
	}
	if h.table.update([]cluster.Broker{{ID: 1}}, "", time.Now()); strict() {
		t.Error("an offline broker counts")
	}
}
