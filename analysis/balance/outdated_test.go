package balance

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/testbed/kit/balancetest"
)

func TestChangeOfOnePartitionCostsOnlyItsSteps(t *testing.T) {
	snap := func() *snapshot.Document {
		d := balancetest.WithRacks(tb, "", "", "", "").Add("a", gb, 0, ids{1, 9}).Add("orders", gb, 0, times(6, ids{2, 9})...).Snapshot()
		d.Topics[0].Created, d.Topics[1].Created = 7, 8
		return d
	}
	o := Options{Repair: true}
	plan := propose(t, snap(), o).Plan(snap(), o, "repair")
	for _, c := range []struct {
		want    string
		deleted int
		change  func(*snapshot.Document, *snapshot.Partition)
	}{
		{"topic a was deleted", 1, func(d *snapshot.Document, _ *snapshot.Partition) { d.Topics = d.Topics[1:] }},
		{"topic a was deleted", 1, func(d *snapshot.Document, _ *snapshot.Partition) { d.Topics[0].Marked = true }},
		{"topic a was deleted", 1, func(d *snapshot.Document, _ *snapshot.Partition) { d.Topics[0].Deleting = true }},
		{"its topic was recreated", 0, func(d *snapshot.Document, _ *snapshot.Partition) { d.Topics[0].Created = 9 }},
		{"a-0 has the replicas 1, 2,", 0, func(_ *snapshot.Document, p *snapshot.Partition) { p.Replicas, p.Offline = ids{1, 2}, nil }},
		{"a-0 cannot move any more, because there is no leader", 0, func(_ *snapshot.Document, p *snapshot.Partition) { p.Leader = -1 }},
	} {
		d := snap()
		c.change(d, &d.Topics[0].Partitions[0])
		j, err := plan.Check(d)
		if err != nil || len(j.Steps) != 6 || j.Head.Steps != 6 || j.Dropped == nil || j.Dropped.Deleted != c.deleted ||
			j.Dropped.Changed != 1-c.deleted || !strings.Contains(j.Dropped.String(), c.want) {
			t.Errorf("%s: got %+v, %v", c.want, j.Head, err)
		}
	}
	if j, err := plan.Check(snap()); err != nil || j.Dropped != nil || len(j.Steps) != 7 {
		t.Errorf("without a change: %+v, %v", j.Head, err)
	}
}

func TestChangeOfOnePartitionCostsOnlyItsMovesBetweenDisks(t *testing.T) {
	d := withNewDisks(true)
	plan := propose(t, d, Options{}).Plan(d, Options{}, "balance")
	gone := plan.Steps[0].ID()
	d.Topics[0].Partition(gone.Number).Leader = -1
	rest := slices.DeleteFunc(slices.Clone(plan.Steps), func(s job.Step) bool { return s.ID() == gone })
	if j, err := plan.Check(d); err != nil || j.DiskMoves != len(rest) || j.Dropped.Changed != len(plan.Steps)-len(rest) {
		t.Errorf("got %+v, %v", j.Head, err)
	}
}

func TestDroppedStepsThatNeedTheOperatorAreNamed(t *testing.T) {
	var dropped *job.Dropped
	for i := range 100 {
		dropped = dropped.WithDeleted(fmt.Sprint("deleted ", i/2))
	}
	want := "The job leaves out 101 steps of the proposal, for example: deleted 0; deleted 1; deleted 2; deleted 3; changed"
	if got := dropped.WithChanged("changed").String(); got != want {
		t.Errorf("got %q", got)
	}
}
