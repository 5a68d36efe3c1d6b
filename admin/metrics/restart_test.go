package metrics

import (
	"testing"

	"baton/cluster/restart"
)

func TestRestartMetrics(t *testing.T) {
	s, reg := newSet(t, nil)
	p := restart.Progress{State: restart.Running, InTime: true, Total: 5, Done: []int32{1, 2}, Restarting: []int32{3}, AcceptedOffline: 4}
	s.SetVerdict(&Verdict{Restart: &p, Planned: true})
	for name, want := range map[string]float64{"baton_restart_brokers": 5, "baton_restart_done_brokers": 2, "baton_restart_stopped": 0,
		"baton_verdict_planned": 1, "baton_restart_accepted_offline_partitions": 4} {
		if got, ok := value(t, reg, name); got != want || !ok {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
	for _, p.InTime = range []bool{true, false} {
		if _, ok := value(t, reg, "baton_broker_restarting", "broker=3"); ok != p.InTime {
			t.Errorf("in time: %t, restarting: %t", p.InTime, ok)
		}
	}
}
