package balance

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/testbed/kit/balancetest"
	"baton/testbed/kit/tier"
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

func TestBalanceWhileABrokerRefills(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "", "", "", "").Add("t", 60*gb, 0, ring(24, 3, 6)...).
		Add("u", 5*gb, 0, ring(48, 3, 6)...).Snapshot()
	d.Brokers[2].LogDirs[0].UsableBytes = tb
	for _, p := range d.AllPartitions() {
		if i := slices.Index(p.Replicas, 3); i >= 0 {
			p.Sizes[i], p.ISR = 0, slices.Delete(p.ISR, i, i+1)
			p.Leader = p.ISR[0]
		}
	}
	if p := propose(t, d, Options{}); len(p.Steps) > 0 || p.broker(3).Then.FullestPercent != 84 {
		t.Errorf("%d steps give %+v", len(p.Steps), p.broker(3))
	}
}

// TestDamagedClusters: with two zones, several disks, and failed, offline or refilling ones, no proposal breaks a rule for racks or disks.
func TestDamagedClusters(t *testing.T) {
	seeds, withSteps := tier.Pick[uint64](150, 150, 2000), uint64(0)
	for seed := range seeds {
		site := balancetest.Damaged(seed)
		d, o := site.Snapshot(), Options{Empty: site.Empty, Factor: site.Factor, Rate: gb}
		p, err := Propose(d, o)
		if err != nil {
			if o.evensOut() {
				t.Errorf("seed %d: %v", seed, err)
			}
			continue
		}
		wantSameJob(t, fmt.Sprint("seed ", seed), d, o, p)
		withSteps += min(uint64(len(p.Steps)), 1)
		for _, b := range p.Brokers {
			if capacity, fullest := site.Space(b.ID); b.CapacityBytes != capacity || b.Now.FullestPercent != fullest {
				t.Fatalf("seed %d: %+v has %d bytes, and a disk at %d %%", seed, b, capacity, fullest)
			}
		}
		for _, s := range p.Steps {
			if err := site.Apply(balancetest.Step{Topic: s.Topic, Partition: s.Partition, Replicas: s.After}, s.LogDirs); err != nil {
				t.Fatalf("seed %d: %+v: %v", seed, s, err)
			}
		}
		if name := site.Crowded(); o.evensOut() && name != "" && !strings.Contains(fmt.Sprint(p.Unsolved), "no broker there can receive") {
			t.Errorf("seed %d: the racks of %s are not repaired", seed, name)
		}
	}
	t.Logf("%d of %d clusters get steps", withSteps, seeds)
	if withSteps < seeds/2 {
		t.Error("want at least half")
	}
}
