package main

import (
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/internal/units"
	"baton/testbed/kit/balancetest"
)

func TestLoadText(t *testing.T) {
	d := grownCluster().Snapshot()
	d.Load.LeftoverCount, d.Load.LeftoverBytes = 2, 3*units.GB
	d.Load.Leftovers = []snapshot.Leftover{{Broker: 1, Topic: "old", Path: "/data", Bytes: 2 * units.GB},
		{Broker: 2, Topic: "orders", Partition: 3, Path: "/more", Bytes: units.GB, Future: true}}
	d.Brokers[0].LogDirs = []snapshot.LogDir{
		{Path: "/data", TotalBytes: units.TB, UsableBytes: 180 * units.GB, GrowthPerDay: 100 * units.GB},
		{Path: "/more", Error: "KAFKA_STORAGE_ERROR"}}
	d.Brokers[1].LogDirs = []snapshot.LogDir{{Path: "/data", LogBytes: 300 * units.GB}}
	d.Brokers[2].LogDirs, d.Brokers[2].LoadError = nil, "it has not responded within 20s"
	d.Throttles = map[string]string{"leader.replication.throttled.rate": "1000"}
	d.Topics[0].Throttles = map[string]string{"follower.replication.throttled.replicas": "*"}
	for _, p := range d.AllPartitions() {
		p.RecentBytesIn = p.BytesIn * int64(p.Number) / 4
	}
	r := proposing(t, d, "load")
	r.want(t, 0)
	golden(t, "load", r.out)
	proposing(t, d, "load", "--partitions", "--limit", "1").want(t, 0, "DAY'S MEAN", "orders-11", "--limit lists more")
	proposing(t, d, "load", "--limit", "1001").want(t, 2, "expected 0 to 1000")

	d.Load.Since = d.Load.Taken
	proposing(t, d, "load").want(t, 0, "Traffic is unknown until the sizes are measured again")
	d.Only = []string{"orders"}
	proposing(t, d, "load").want(t, 2, "has only some topics")
}

func TestLoadFromRunningBaton(t *testing.T) {
	uneven, unmeasured := grownCluster().Snapshot(), grownCluster().Snapshot()
	p := uneven.Topic("audit-1").Partition(0)
	p.Replicas, p.ISR, unmeasured.Load = []int32{1, 4}, []int32{1, 4}, nil
	of := func(d *snapshot.Document) string {
		return serve(t, &fakeNode{snapshot: func([]string) *snapshot.Document { return d }})
	}
	command(t, nil, "load", "--socket", of(uneven)).want(t, 0, "On broker 3, the traffic is 100 % above the fair share.",
		"Brokers 1, 2 and 4 are far from a fair share, too. `baton balance`")
	command(t, nil, "load", "--socket", of(unmeasured)).want(t, 3, "the load is unknown", "load.interval.ms")
}

func TestLoadAdvisesBalanceOnlyIfItHelps(t *testing.T) {
	proposing(t, grownCluster().Snapshot(), "load").want(t, 0, "Broker 4 is empty. `baton balance`")
	d := balancetest.WithRacks(units.TB, "", "", "").Add("only", 100*units.GB, units.MB, []int32{1, 2}).Snapshot()
	proposing(t, d, "balance").want(t, 0, "There is nothing to change.")
	if r := proposing(t, d, "load"); r.code != 0 || strings.Contains(r.out, "baton balance") {
		t.Errorf("got %+v", r)
	}
}

func TestOneFullDiskIsShown(t *testing.T) {
	d := grownCluster().Snapshot()
	d.Brokers[0].LogDirs = []snapshot.LogDir{{Path: "/a", TotalBytes: 500 * units.GB, UsableBytes: 20 * units.GB},
		{Path: "/b", TotalBytes: 500 * units.GB, UsableBytes: 499 * units.GB}, {Path: "/c", Error: "KAFKA_STORAGE_ERROR"}}
	d.Topic("audit-1").Partitions[0].Dirs = []int32{1, 0}
	d.Topic("orders").Partitions[9].Sizes[0]++
	proposing(t, d, "empty-broker", "3").want(t, 0, "481 GB (96%)")
	proposing(t, d, "load", "--broker", "1", "--limit", "1").want(t, 0, "/a has 12 replicas with 480 GB", "orders-9", "11 more",
		"/b has 1 replica with 1 GB", "audit-1-0", "/c has failed")
	proposing(t, d, "load", "--broker", "0").want(t, 2, "broker 0 is not online")
	d.Brokers[0].LogDirs = nil
	proposing(t, d, "load", "--broker", "1").want(t, 3, "the sizes on broker 1 are unknown")
}
