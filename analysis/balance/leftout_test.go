package balance

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/internal/phrase"
	"baton/testbed/kit/balancetest"
)

func wantSkipped(t *testing.T, p *Proposal, want ...string) {
	t.Helper()
	if got := DescribeSkipped(p.Skipped, "%s: %s."); !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("left out: %q, want %q", got, want)
	}
}

// fail lets the log directory of a replica fail.
func fail(p *snapshot.Partition, id int32) {
	p.ISR = slices.DeleteFunc(p.ISR, func(other int32) bool { return other == id })
	p.Leader, p.Offline, p.FailedDirs = p.ISR[0], ids{id}, ids{id}
	p.Sizes[slices.Index(p.Replicas, id)] = snapshot.UnknownSize
}

func TestLastCopiesAreRepairedFirst(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "", "").Add("double", gb, 0, ids{9, 1, 2}).Add("single", 30*gb, 0, ids{9, 1}).
		Add("strict", 50*gb, 0, ids{9, 1, 2}).Add("__consumer_offsets", 2*gb, 0, ids{9, 1, 2}).Add("worst", 60*gb, 0, ids{9, 8, 1}).Snapshot()
	d.Topic("strict").MinISR.Value, d.Topic("worst").MinISR.Value = 3, 2
	p := propose(t, d, Options{Empty: ids{9}})
	wantText(t, p, "worst-0 will keep an offline replica, because broker 8 is offline. "+
		"If it will not return, run `baton empty-broker 8,9`")
	var file []Target
	for _, s := range slices.Backward(p.Steps) {
		file = append(file, Target{Topic: s.Topic, Replicas: s.After})
	}
	for _, p := range []*Proposal{p, reviewed(t, d, file...)} {
		got := phrase.Each(p.Steps, func(s Step) string { return s.Topic })
		if !slices.Equal(got, []string{"worst", "strict", "single", "__consumer_offsets", "double"}) {
			t.Errorf("the order is %v", got)
		}
	}
}

func TestBalanceBesideAFailedDisk(t *testing.T) {
	d := grown().Snapshot()
	for i := range 6 {
		fail(&d.Topics[0].Partitions[i], 3)
	}
	p := propose(t, d, Options{})
	wantSameJob(t, "balance", d, Options{}, p)
	wantText(t, p, "will not change, because a log directory of broker 3 has failed. Repair it and restart the broker, or run "+
		"`baton repair`.")
	if repair := propose(t, d, Options{Repair: true}); p.Copies == 0 || repair.Copies != 6 {
		t.Errorf("balance has %d copies, and the advised command %d", p.Copies, repair.Copies)
	}
}

func TestAReassignmentWithASilentLeaderRefusesNoRepair(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "", "").Add("orders", gb, 0, ids{4, 1}, ids{1, 9}).Snapshot()
	p := &d.Topics[0].Partitions[0]
	p.ISR, p.Adding, p.Removing, d.Brokers[3].Unresponsive = ids{4}, ids{4}, ids{1}, "it has not responded"
	wantSteps(t, propose(t, d, Options{Empty: ids{9}, To: ids{2}}), ids{1, 2})
}

func TestStepsThatCannotStartAreLeftOut(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "", "").Add("orders", gb, 0, ids{1, 2}, ids{1, 9}, ids{1, 2}, ids{1, 8}, ids{1, 2}).Snapshot()
	parts := d.Topics[0].Partitions
	parts[2].ISR, parts[3].Adding = ids{1}, ids{8}
	d.Load.Leftovers = []snapshot.Leftover{{Broker: 2, Topic: "orders", Partition: 4, Future: true}}
	o := Options{Empty: ids{1}, To: ids{3}}
	p := propose(t, d, o)
	wantSteps(t, p, ids{3, 2}, ids{3, 9})
	wantText(t, p, "orders-1 will keep an offline replica, because broker 9 is offline. If it will not return, run "+
		"`baton empty-broker 1,9`.")
	wantSkipped(t, p, "orders-2: the replica on broker 2 is not in sync",
		"orders-3: a reassignment waits", "orders-4: a move to another log directory")
	wantSkipped(t, propose(t, d, Options{Empty: ids{1, 9}}), "orders-2", "orders-3", "orders-4")
	wantSkipped(t, reviewed(t, d, orders(1, 9), orders(2, 1, 3)),
		"orders-1: broker 9 is offline. If it will not return, run `baton repair`")

	plan := p.Plan(d, o, "empty-broker 1")
	parts[0].ISR = ids{1}
	if _, err := plan.Check(d); err != nil {
		t.Errorf("a follower that lags for a moment prevents the job: %v", err)
	}
	parts[0].Leader = -1
	j, err := plan.Check(d)
	want := "orders-0 cannot move any more, because there is no leader"
	if !strings.Contains(fmt.Sprint(j.Dropped, err), want) {
		t.Errorf("got %v, %v", j.Dropped, err)
	}
}

func TestOnlyRepairsGoOnBesideASilentBroker(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "", "").Add("orders", gb, 0, ids{1, 2, 9}, ids{4, 2}).Snapshot()
	d.Brokers[1].LogDirs, d.Brokers[1].LoadError = nil, "timed out"
	o := Options{Empty: ids{4, 9}}
	p := propose(t, d, o)
	wantSteps(t, p, ids{1, 2, 3})
	wantSkipped(t, p, "orders-1: broker 2 does not report its sizes")
	wantSameJob(t, "repair", d, o, p)
}

func TestCopyDoesNotReturnToAFailedDirectory(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "").Add("orders", gb, 0, ids{1}).Snapshot()
	d.Topics[0].Partitions[0].FailedDirs = ids{2}
	wantSteps(t, propose(t, d, Options{Empty: ids{1}}), ids{3})
	_, err := Review(d, []Target{orders(0, 2)}, Options{}, nil)
	wantError(t, err, false, "broker 2 has a log of orders-0 in a failed directory")
}
