package problems

import (
	"slices"
	"strings"
	"testing"

	"baton/explain"
	"baton/internal/capacity/balance"
	"baton/internal/model/job"
	"baton/snapshot"
)

func checkSteps(t *testing.T, f *Facts, want ...string) {
	t.Helper()
	steps := Judge(f, 0).Causes[0].Steps
	if !slices.EqualFunc(steps, want, func(a explain.Action, w string) bool { return strings.Contains(a.Do+": "+a.Command, w) }) {
		t.Errorf("the steps are %+v, want %q", steps, want)
	}
}

func TestRepairIsAdvisedAsFarAsItHelps(t *testing.T) {
	d := document(3)
	d.Topics, d.Drained = []snapshot.Topic{topic("t", 1, led(1, []int32{1, 3}, 1, 3))}, []int32{2}
	stop(d, 3)
	for way, want := range map[balance.Way][]string{
		balance.Directly:          {"Start broker 3", "on other brokers: controller repair"},
		balance.WithWithheld:      {"Start broker 3", "controller undrain 2"},
		balance.WithLessEvenRacks: {"Start broker 3", "Add a broker", lessEvenCommand},
		balance.NoWay:             {"Start broker 3", "Add a broker"},
	} {
		remedy := &balance.Remedy{Lost: balance.Ways{{Broker: 3, Way: way}}, Withheld: 2, Missing: "no broker has room"}
		checkSteps(t, &Facts{Now: d.Taken, Cluster: d, Remedy: remedy}, want...)
	}
	d.Drained = []int32{3}
	checkSteps(t, &Facts{Now: d.Taken, Cluster: d}, "Start broker 3", "controller forget-broker 3")
}

func TestAllHardwareIsTriedBeforeALoss(t *testing.T) {
	d := document(4)
	d.Topics = []snapshot.Topic{topic("t", 1, led(3, []int32{3}, 3, 1, 2, 4))}
	stop(d, 2, 3)
	p := &d.Topics[0].Partitions[0]
	p.FailedDirs, p.Offline = []int32{4}, append(p.Offline, 4)
	checkSteps(t, &Facts{Now: d.Taken, Cluster: d},
		"Start broker 3", "Start broker 2", "Repair the disk of broker 4", "forget-broker 3", "elect unclean")
}

func TestNoRackIsGivenUpForSpaceThatIsBeingFreed(t *testing.T) {
	d := document(3)
	d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1, 3}, 1, 3))}
	d.Job = &job.Progress{Head: job.Head{State: job.Ended, Result: &job.Result{Done: 1, Ended: d.Taken.UnixMilli()}}}
	d.Brokers[1].Rack = new("b")
	stop(d, 3)
	remedy := &balance.Remedy{Lost: balance.Ways{{Broker: 3, Way: balance.WithLessEvenRacks}}, Missing: "no broker has room"}
	for rack, want := range map[string][]string{
		"b": {"Start broker 3", "freed the space", "Add a broker", lessEvenCommand},
		"c": {"Start broker 3", "Add a broker", lessEvenCommand},
	} {
		checkSteps(t, &Facts{Now: d.Taken, Cluster: d, Remedy: remedy, Brokers: map[int32]BrokerFacts{3: {Rack: rack}}}, want...)
	}
}
