package usage

import (
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/partition"
)

func TestMoveBetweenDisksIsFollowed(t *testing.T) {
	var h *History
	id, now := partition.ID{Topic: "t"}, time.Unix(1, 0)
	whole, future := []Log{{ID: id, Size: 400}}, []Log{{ID: id, Size: 100, Future: true}}
	for i, round := range []struct {
		from, to        []Log
		usable, deleted int64
		moving          int
	}{
		{whole, future, 600, 0, 1},
		{nil, whole, 600, 400, 0},
		{nil, whole, 600, 400, 0},
		{nil, whole, 1000, 0, 0},
		{nil, future, 1000, 0, 0}, // the replica's own log is lost
	} {
		now = now.Add(20 * time.Second)
		h = h.Next(now, []Answer{{Broker: 1, At: now, MovesLogs: true, Dirs: []Dir{
			{Path: "/a", TotalBytes: 1000, UsableBytes: round.usable, Logs: round.from}, {Path: "/b", Logs: round.to}}}})
		d := &snapshot.Document{Brokers: []snapshot.Broker{{ID: 1}}}
		h.FillBrokers(d, func(int32) int64 { return 0 })
		if b := &d.Brokers[0]; !b.MovesLogs || b.OtherDiskMoves() != round.moving || b.LogDirs[0].DeletedBytes != round.deleted {
			t.Errorf("round %d: %+v", i, b)
		}
	}
}
