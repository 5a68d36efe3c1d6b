package coresim

import (
	"slices"
	"testing"

	"baton/controller/api"
	"baton/internal/ordered"
)

// TestOutages runs chosen outages, each with several seeds. The simulation checks that no wait is too long or too short, and that no
// acknowledged record is lost unless a wait has ended.
func TestOutages(t *testing.T) {
	t.Parallel()
	all, failover := []int32{1, 2, 3, 4}, []api.Millis{30_000, 50_000}
	for name, c := range map[string]struct {
		outage
		mark string // has to occur in one of the runs
	}{
		"a broker stays offline":                 {outage{late: 1, lateBy: 200_000}, "alarm-stopped-waiting"},
		"it returns, and its log is compared":    {outage{late: 1, lateBy: 70_000}, "returned-log-compared"},
		"it was shut down first":                 {outage{clean: true, late: 1, lateBy: 200_000, newBatons: true}, "alarm-stopped-waiting"},
		"other Batons take over during the wait": {outage{late: 2, lateBy: 200_000, failovers: failover}, "alarm-stopped-waiting"},
		"they take over after a loss":            {outage{late: 2, lateBy: 110_000, shortened: true, failovers: failover}, "outage-with-loss"},
		"the only complete log does not return":  {outage{late: 2, lateBy: 200_000, shortened: true, failovers: failover}, "outage-with-loss"},
		"the Batons lose power, too":             {outage{late: 2, lateBy: 110_000, shortened: true, powerless: true}, "outage-with-loss"},
		"older disks have longer logs": {outage{late: 2, lateBy: 110_000, shortened: true, olderDisks: true},
			"outage-with-older-disks"},
		"only they return": {outage{late: 2, lateBy: 200_000, shortened: true, olderDisks: true, failovers: failover},
			"outage-with-older-disks"},
		"a broker is the controller in between": {outage{late: 2, lateBy: 70_000, shortened: true, powerless: true, brokerElects: 2_000,
			failovers: failover}, "outage-with-loss-by-a-broker"},
		"all brokers need minutes to start": {outage{slow: all, slowBy: 200_000, late: 3, lateBy: 230_000, newBatons: true}, "outage"},
		"one broker needs minutes to start": {outage{slow: []int32{1}, slowBy: 100_000, newBatons: true}, "outage"},
		"the first known log comes minutes late": {outage{slow: []int32{1, 2}, slowBy: 125_000, unmeasurable: []int32{3, 4}, powerless: true},
			"alarm-stopped-waiting"},
		"another broker keeps crashing": {outage{late: 1, lateBy: 400_000, crashing: 2, crashEvery: 40_000, failovers: failover},
			"outage-with-crash-loop"},
		"no log can be measured":                  {outage{unmeasurable: all}, "alarm-unmeasured"},
		"the same while other Batons take over":   {outage{unmeasurable: all, failovers: failover}, "alarm-unmeasured"},
		"the logs of one broker are not measured": {outage{unmeasurable: []int32{2}}, "alarm-stopped-waiting"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var marks []string
			for seed := range uint64(12) {
				s, o := newSim(seed, Bugs{}, false), c.outage
				o.short, o.long = 60_000, 130_000
				s.outage = &o
				r := s.run([]func(*sim){(*sim).autoCreate}) // some of these topics get no records
				if r.Fail != "" {
					t.Fatalf("seed %d: %s", seed, r.Fail)
				}
				marks = append(marks, ordered.Keys(r.Marks)...)
			}
			if !slices.Contains(marks, c.mark) {
				t.Errorf("no run had %q", c.mark)
			}
		})
	}
}
