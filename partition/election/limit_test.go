package election

import "testing"

// Each clause shortens a wait, so each has a case in which only it holds.
func TestHasAllBelow(t *testing.T) {
	sample := &HighWatermark{End: 5, Epoch: 2}
	old := Log{End: 5, Last: Epochs{Min: 0, Max: 0}}
	for name, c := range map[string]struct {
		log          ReplicaLog
		intact, want bool
	}{
		"only long enough":             {log: ReplicaLog{Log: old}},
		"in sync":                      {log: ReplicaLog{Log: old, InSync: true}, want: true},
		"in sync, but too short":       {log: ReplicaLog{Log: Log{End: 4, Last: Epochs{Min: 2, Max: 2}}, InSync: true}},
		"beside an intact in-sync log": {log: ReplicaLog{Log: old}, intact: true, want: true},
		"in the sampled epoch":         {log: ReplicaLog{Log: Log{End: 5, Last: Epochs{Min: 2, Max: 2}}}, want: true},
		"its own high watermark":       {log: ReplicaLog{Log: old, High: 5}, want: true},
		"an outdated high watermark":   {log: ReplicaLog{Log: old, High: 5, Trust: Unproven}},
	} {
		var q question
		q.intact = c.intact
		if got := q.hasAllBelow(&c.log, sample); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
