package controller

import (
	"testing"
	"time"

	"baton/controller/api"
)

// Counting all partitions is most of what the loop of an idle controller does. A change still shows within a second.
func TestWhenStatisticsAreDue(t *testing.T) {
	const ms = time.Millisecond
	stuck := api.Stats{Stuck: make([]api.StuckReplica, 1)}
	for name, c := range map[string]struct {
		took  time.Duration
		stats api.Stats
		event api.Event
		plan  api.Plan
		want  time.Duration
	}{
		"small and idle":     {took: ms / 10, event: api.Tick{}, want: time.Second},
		"large and idle":     {took: 5 * ms, event: api.Tick{}, want: 5 * time.Second},
		"huge and idle":      {took: 400 * ms, event: api.Tick{}, want: 8 * time.Second},
		"after an event":     {took: 5 * ms, event: api.BrokersChanged{}, want: time.Second},
		"a wait has ended":   {took: 5 * ms, event: api.Tick{}, plan: api.Plan{Notes: make([]api.Note, 1)}, want: time.Second},
		"a replica is stuck": {took: 5 * ms, event: api.Tick{}, stats: stuck, want: time.Second},
	} {
		start := time.Unix(1000, 0)
		r := statsAfter(start, c.took, &c.stats)
		r.stepped(start.Add(100*ms), c.event, &c.plan)
		if r.isDue(start.Add(c.want-ms)) || !r.isDue(start.Add(c.want)) {
			t.Errorf("%s: %+v, want a pause of %v", name, r, c.want)
		}
	}
}
