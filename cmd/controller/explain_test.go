package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"baton/analysis/snapshot"
)

// TestExplainSnapshot explains states that the cluster of `baton dev` does not get into by itself: a replaced disk, and a deletion that waits
// for an offline broker.
func TestExplainSnapshot(t *testing.T) {
	t.Parallel()
	at := time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC)
	minISR, unclean := snapshot.Setting[int32]{Value: 1, From: snapshot.FromStatic}, snapshot.Setting[bool]{From: snapshot.FromStatic}
	d := &snapshot.Document{Format: snapshot.Format, Version: snapshot.Version, Taken: at.Add(time.Hour),
		Controller: snapshot.Controller{ID: 2000001, Name: "dev-1", Epoch: 5, Since: at}, Static: snapshot.Static{MinISR: 1, DeleteTopics: true},
		Brokers: []snapshot.Broker{{ID: 1, Epoch: 11, Since: at}, {ID: 2, Epoch: 42, Since: at.Add(time.Minute)}}, Away: []snapshot.Away{{ID: 3, Since: at.Add(time.Minute)}},
		Topics: []snapshot.Topic{
			{Name: "deleted", MinISR: minISR, Unclean: unclean, Held: "it is being deleted", Marked: true, Deleting: true, Partitions: []snapshot.Partition{
				{Number: 0, Replicas: []int32{1, 3}, Leader: 1, LeaderEpoch: 3, ISR: []int32{1, 3}}, {Number: 1, Replicas: []int32{2, 1}, Leader: 2, ISR: []int32{2, 1}}}},
			{Name: "orders", MinISR: minISR, Unclean: unclean, Partitions: []snapshot.Partition{{Replicas: []int32{2, 1}, Leader: -1, LeaderEpoch: 6, ISR: []int32{2}, LostRecords: true,
				LastLeader: &snapshot.LastLeader{Broker: 2, Lost: at.Add(30 * time.Second)}, Rescue: &snapshot.Rescue{Comparing: true,
					Why:      "in-sync replica 2 has lost records (offset 100 was committed); replica 1 has the most, up to offset 90, and may lack some too",
					Measured: []snapshot.MeasuredReplica{{Broker: 2, EpochMin: -1, EpochMax: -1}, {Broker: 1, End: 90, EpochMin: 3, EpochMax: 3}}}}}},
		}}
	path := filepath.Join(t.TempDir(), "cluster.json")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := d.Encode(file); err != nil {
		t.Fatal(err)
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	for name, what := range map[string]string{"explain-lost-disk": "orders-0", "explain-deleted": "deleted", "explain-deleted-partition": "deleted-0"} {
		r := command(t, nil, "explain", what, "--snapshot", path)
		r.want(t, 0)
		golden(t, name, r.out+"-- stderr --\n"+r.errs)
	}
}
