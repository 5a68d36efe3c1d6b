package balance

import (
	"testing"

	"baton/internal/balance/balancetest"
	"baton/snapshot"
)

func TestFailedDirectoryHasNoRoom(t *testing.T) {
	d := balancetest.WithRacks(2*tb, "", "").Add("t", 50*gb, 0, times(30, ids{1})...).Snapshot()
	d.Brokers[1].LogDirs, d.Brokers[1].CapacityBytes = []snapshot.LogDir{{Path: "/a"}, {Path: "/b"}}, 2*tb
	if got := propose(t, d, Options{Empty: ids{1}}).broker(2).Then.FullestPercent; got != 75 {
		t.Errorf("both directories are %d %% full", got)
	}
	d.Brokers[1].LogDirs[0].Error = "KAFKA_STORAGE_ERROR"
	_, err := Propose(d, Options{Empty: ids{1}})
	wantError(t, err, false, "beyond 85 %")
}
