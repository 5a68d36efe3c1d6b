package election

import (
	"fmt"
	"testing"
)

func TestElectionAfterARestoreReportsDivergedLogs(t *testing.T) {
	replica := func(id int32, end int64, history ...EpochEntry) Replica {
		last := history[len(history)-1].Epoch
		return Replica{ReplicaLog: ReplicaLog{ID: id, Log: Log{End: end, Last: Epochs{last, last}}, History: history}, Status: Measured}
	}
	old := func(end int64) Replica { return replica(1, end, EpochEntry{3, 0}) }
	newer := func(end int64) Replica { return replica(2, end, EpochEntry{3, 0}, EpochEntry{7, 100}) }
	growing := func(id int32, end int64) Replica {
		return Replica{ReplicaLog: ReplicaLog{ID: id}, Status: Unmeasurable, GrownTo: end}
	}
	running := func(r Replica) Replica { r.KeptRunning = true; return r }
	leading := func(r Replica) Replica { r.ActsAsLeader = true; return r }
	newest := func(r Replica) Replica { r.InNewestEpoch = true; return r }
	outdated := func(r Replica) Replica { r.Trust = Unproven; return r }
	for name, c := range map[string]struct {
		other, winner Replica
		notRestored   bool
		want          string
	}{
		"the older log is a prefix":           {other: old(100), winner: newer(110), want: "[] []"},
		"the older log is longer":             {other: old(120), winner: newer(110), want: "[1] []"},
		"the older log is shorter":            {other: old(105), winner: newer(110), want: "[1] []"},
		"no restore":                          {other: old(120), winner: newer(110), notRestored: true, want: "[] []"},
		"its records were given up":           {other: outdated(old(120)), winner: newer(110), want: "[] []"},
		"a log has grown beyond the winner's": {other: growing(1, 120), winner: newer(110), want: "[1] []"},
		"a growing log is behind":             {other: growing(1, 90), winner: newer(110), want: "[] []"},
		"the winner is running":               {other: old(105), winner: running(newer(110)), want: "[1] []"},
		"its follower was measured later":     {other: replica(1, 115, newer(0).History...), winner: running(newer(110)), want: "[] []"},
		"its follower has grown since":        {other: growing(1, 115), winner: running(newer(110)), want: "[] []"},
		"its log grows beside a standing one": {other: old(105), winner: running(growing(2, 110)), want: "[] [1]"},
		"its log grows beside a follower's":   {other: newest(old(105)), winner: running(growing(2, 110)), want: "[] []"},
		"an idle leader has the same epoch":   {other: leading(newest(old(105))), winner: running(growing(2, 110)), want: "[] [1]"},
		"two leaders accept writes":           {other: leading(growing(1, 90)), winner: running(growing(2, 110)), want: "[1] []"},
		"its log grows beside an empty one":   {other: old(0), winner: running(growing(2, 110)), want: "[] []"},
	} {
		c.winner.InSync = true
		p := outage(c.other, c.winner).at(longWait)
		p.Restored, p.MayBeRestored = !c.notRestored, !c.notRestored
		d := Decide(&p)
		if got := fmt.Sprint(d.Risk.Diverged, d.Risk.Uncompared); d.Elected != 2 || got != c.want {
			t.Errorf("%s: %d leads with the diverged and uncompared replicas %s, want 2 and %s", name, d.Elected, got, c.want)
		}
	}
}
