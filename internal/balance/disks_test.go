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

func TestNewBrokerWithEqualDisks(t *testing.T) {
	d := balancetest.WithRacks(2*tb, "", "").Add("t", 250*gb, 0, times(4, ids{1})...).Snapshot()
	d.Brokers[1].LogDirs = []snapshot.LogDir{{Path: "/a", TotalBytes: tb, UsableBytes: tb}, {Path: "/b", TotalBytes: tb, UsableBytes: tb}}
	o := Options{Empty: ids{1}, To: ids{2}}
	wantText(t, propose(t, d, o), "directories of broker 2 count as separate disks")
	d.Brokers[1].CapacityBytes = 2 * tb
	if p := propose(t, d, o); len(p.Notes) > 0 || p.broker(2).Then.FullestPercent != 50 {
		t.Errorf("got %+v", p)
	}
	d.Brokers[1].CapacityBytes = tb
	_, err := Propose(d, o)
	wantError(t, err, false, "beyond 85 %")
}
