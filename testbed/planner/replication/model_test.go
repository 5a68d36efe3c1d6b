package replication_test

//tier:background The model has no goroutines and no clock.

import (
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"testing"

	"baton/controller/planner"
	"baton/testbed/kit/tier"
	"baton/testbed/planner/replication"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // each view leaves a planner as garbage
	os.Exit(m.Run())
}

var bounds = []struct {
	tier tier.Tier
	replication.Bound
}{
	{tier.First, replication.Bound{Replicas: 2, Records: 3, Epochs: 3, MinISR: 1, Faults: 2}},
	{tier.First, replication.Bound{Replicas: 2, Records: 2, Epochs: 3, MinISR: 1, Faults: 2, Retention: true}},
	{tier.CI, replication.Bound{Replicas: 3, Records: 2, Epochs: 3, MinISR: 1, Faults: 3}},
	{tier.CI, replication.Bound{Replicas: 3, Records: 2, Epochs: 2, MinISR: 2, Faults: 3, Retention: true}},
	{tier.Release, replication.Bound{Replicas: 2, Records: 4, Epochs: 4, MinISR: 1, Faults: 2}},
	{tier.Release, replication.Bound{Replicas: 3, Records: 2, Epochs: 3, MinISR: 1, Faults: 3, Retention: true}},
	{tier.Release, replication.Bound{Replicas: 3, Records: 2, Epochs: 4, MinISR: 2, Faults: 3}},
	{tier.Release, replication.Bound{Replicas: 3, Records: 3, Epochs: 3, MinISR: 1, Faults: 1}},
	{tier.Release, replication.Bound{Replicas: 3, Records: 3, Epochs: 3, MinISR: 1, Faults: 3}},
	{tier.Release, replication.Bound{Replicas: 4, Records: 2, Epochs: 3, MinISR: 1, Faults: 1}},
	{tier.Release, replication.Bound{Replicas: 4, Records: 2, Epochs: 3, MinISR: 2, Faults: 4}},
}

// TestAllHistories shows the planner each view. With -v, it prints the two histories of a view in which no choice is safe.
func TestAllHistories(t *testing.T) {
	for _, b := range bounds {
		if !tier.Has(b.tier) {
			continue
		}
		t.Run(fmt.Sprintf("%+v", b.Bound), func(t *testing.T) {
			t.Parallel()
			truths, wrong, ambiguous, m := replication.Truths(b.Bound), map[string]int{}, 0, planner.New()
			for _, truth := range truths {
				got := decide(m, truth.View, b.MinISR)
				if fault, example := judge(b.Bound, truth, got); fault != "" {
					if wrong[fault]++; wrong[fault] == 1 {
						t.Errorf("%s: %+v with the report %+v in the view %v\n%v", fault, got, got.report, truth.View, example)
					}
				} else if got.leader >= 0 && truth.Safe() < 0 {
					if ambiguous++; ambiguous == 1 {
						right, other := truth.Ambiguous(got.leader)
						t.Logf("no controller can tell these histories apart:\n%v\n%v", right, other)
					}
				}
			}
			t.Logf("%d views, no choice is safe in %d, wrong: %v", len(truths), ambiguous, wrong)
		})
	}
}

// judge returns what is wrong with an outcome, and a history that shows it if one can.
func judge(b replication.Bound, truth *replication.Truth, got outcome) (fault string, example *replication.History) {
	safe, inSyncMayLack := truth.Safe(), false
	var lastEpochs []int8
	for i, r := range truth.Replicas() {
		inSyncMayLack = inSyncMayLack || r.InSync && truth.Lacks[i] != nil
		if r.Start < r.End {
			lastEpochs = append(lastEpochs, r.Epochs[r.End-1])
		}
	}
	switch {
	case got.seesLoss && !inSyncMayLack:
		return "it sees a loss that no history has", nil
	case got.asksEpochs && len(slices.Compact(lastEpochs)) < 2:
		return "it asks for the epochs of logs that end in the same one", nil
	case got.leader < 0 && safe >= 0 && !hasInSyncOnline(truth.View):
		return "the strategy elects no leader although one is safe", nil
	case got.leader < 0 && safe >= 0 && truth.Lacks[safe] == nil && truth.Replicas()[safe].End < b.Records: // else only the bound says so
		return "it waits for an operator although a log has all records", nil
	case got.leader < 0:
		return "", nil
	case truth.Wrong(got.leader) != nil:
		return "another replica is never worse and sometimes better", truth.Wrong(got.leader)
	}
	if _, worse := truth.Ambiguous(got.leader); worse != nil && safe >= 0 {
		return "it risks records although another replica is safe", worse
	}
	return judgeReport(b, truth, got)
}

// judgeReport compares what an election has reported with what its leader lacks.
func judgeReport(b replication.Bound, truth *replication.Truth, got outcome) (fault string, example *replication.History) {
	leader, lacks, least := truth.Replicas()[got.leader], truth.Lacks[got.leader], int64(truth.LeastLost[got.leader])
	awaited := slices.ContainsFunc(truth.Replicas(), func(r replication.Replica) bool { return r.Offline && r.InSync })
	switch {
	case got.report == nil && (least > 0 || awaited):
		return "it reports nothing although a loss is proven, or an offline in-sync replica may have more", lacks
	case got.report == nil:
	case got.report.Records > least:
		return "it reports more lost records than some history has", nil
	case got.report.Records == 0 && least > 0 && truth.Sample.End > leader.End:
		return "it reports a proven loss only as possible", lacks
	case slices.ContainsFunc(got.report.Uncompared, func(r int32) bool { return truth.Replicas()[r].Offline }):
		// An election that stops waiting for a replica is a possible loss.
	case lacks == nil && leader.End < b.Records && b.Faults >= b.Replicas: // else only the bound says so
		return "it has all logs, and reports a possible loss that no history has", nil
	}
	return "", nil
}
