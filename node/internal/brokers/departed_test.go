package brokers

import (
	"maps"
	"slices"
	"testing"
	"time"

	"baton/cluster"
	"baton/internal/departed"
	"baton/node/internal/process/processtest"
)

func TestDepartedBrokersAreDropped(t *testing.T) {
	p := processtest.New(t)
	r := New(Options{Env: p.Env, Versions: func(int32, map[int16][2]int16) {}})
	now := time.Now()
	for id := range int32(3 * departed.Max) {
		now = now.Add(time.Second)
		r.table.update([]cluster.Broker{{ID: id}}, "", now)
		r.Env.Metrics.Suspected(id)
		r.Env.Metrics.SuspicionPrevented(id, "reachable")
		r.Env.Metrics.BrokerConnected(id, false)
	}
	if r.dropDeparted(now); len(r.Hosts()) != 3*departed.Max {
		t.Error("brokers were dropped that may be restarting")
	}
	r.dropDeparted(now.Add(countsOffline))
	if ids := slices.Sorted(maps.Keys(r.Hosts())); len(ids) != departed.Max+1 || ids[0] != 2*departed.Max-1 {
		t.Errorf("brokers %v are left", ids)
	}
	for _, name := range []string{"baton_broker_suspicions_total", "baton_broker_suspicions_prevented_total", "baton_broker_connected"} {
		if n := len(p.Series(name)); n != departed.Max+1 {
			t.Errorf("%s has %d series", name, n)
		}
	}
}
