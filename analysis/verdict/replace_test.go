package verdict

import (
	"slices"
	"strings"
	"testing"

	"baton/analysis/balance"
	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/cluster/job"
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
		balance.Directly:          {"Start broker 3", "on other brokers: baton repair"},
		balance.WithWithheld:      {"Start broker 3", "baton undrain 2"},
		balance.WithLessEvenRacks: {"Start broker 3", "Add a broker", lessEvenCommand},
		balance.NoWay:             {"Start broker 3", "Add a broker"},
	} {
		remedy := &balance.Remedy{Lost: balance.Ways{{Broker: 3, Way: way}}, Withheld: 2, Missing: "no broker has room"}
		checkSteps(t, &Facts{Now: d.Taken, Cluster: d, Remedy: remedy}, want...)
	}
	d.Drained = []int32{3}
	checkSteps(t, &Facts{Now: d.Taken, Cluster: d}, "Start broker 3", "baton forget-broker 3")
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

func TestRepairIsNotAdvisedWhileNoBrokerCanGetACopy(t *testing.T) {
	d := document(3)
	d.Topics, d.Drained = []snapshot.Topic{topic("t", 1, led(1, []int32{1, 3}, 1, 3))}, []int32{2}
	stop(d, 3)
	checkSteps(t, &Facts{Now: d.Taken, Cluster: d}, "Start broker 3", "Add a broker")
}

func TestReassignmentToAnOfflineBrokerIsCancelledBeforeARepair(t *testing.T) {
	d := document(3)
	d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1, 3}, 1, 3))}
	stop(d, 3)
	remedy := &balance.Remedy{Missing: "it is being reassigned", Reassigned: "t-0"}
	checkSteps(t, &Facts{Now: d.Taken, Cluster: d, Remedy: remedy}, "Start broker 3", "cancel the reassignment of t-0")
}

// Brokers 2 and 3 are offline, and `repair` would add nothing to the job.
func TestWaitIsAdvisedOnlyForAJobThatCanEnd(t *testing.T) {
	type ids = []int32
	withStep := func(p snapshot.Partition, state job.StepState, before, after ids) []snapshot.Partition {
		p.Step = &snapshot.PartitionStep{State: state, Before: before, After: after}
		return []snapshot.Partition{p}
	}
	forBroker := []job.Wait{{Kind: job.WaitBroker, NeedsOperator: true}}
	forReplica := []job.Wait{{Kind: job.WaitPartition, NeedsOperator: true}}
	for name, c := range map[string]struct {
		partitions []snapshot.Partition
		waits      []job.Wait
		canEnd     bool
	}{
		"a step will replace a replica": {withStep(led(1, ids{1}, 1, 3), job.StepWaiting, ids{1, 3}, ids{1, 4}), forBroker, true},
		"a step only removes a replica": {withStep(led(1, ids{1, 4}, 1, 4, 3), job.StepWaiting, ids{1, 3}, ids{1, 4}), forBroker, false},
		"a step copies":                 {withStep(led(1, ids{1}, 1, 2, 4, 3), job.StepRunning, ids{1, 2, 3}, ids{1, 2, 4}), forReplica, true},
		"a step waits for a second lost replica": {
			withStep(led(1, ids{1, 4}, 1, 2, 4, 3), job.StepRunning, ids{1, 2, 3}, ids{1, 2, 4}), forReplica, false},
		"another step has a leader": {append(withStep(led(1, ids{1}, 1), job.StepWaiting, ids{1}, ids{4}), led(1, ids{1}, 1, 3)), nil, true},
		"another step has none":     {append(withStep(led(2, ids{2}, 2), job.StepWaiting, ids{2}, ids{4}), led(1, ids{1}, 1, 3)), nil, false},
	} {
		d := document(4)
		d.Topics, d.Forgotten = []snapshot.Topic{topic("t", 1, c.partitions...)}, ids{2, 3}
		d.Job = &job.Progress{Head: job.Head{Command: "repair", State: job.Running, Steps: 2}, Waits: c.waits}
		d.Job.Running = 1 // otherwise the step that the job needs replaces each wait
		stop(d, 2, 3)
		commands := advisedCommands(Judge(&Facts{Now: d.Taken, Cluster: d, Remedy: &balance.Remedy{}}, 0))
		if slices.Contains(commands, awaitEnd.Command) != c.canEnd {
			t.Errorf("%s: the steps have the commands %q", name, commands)
		}
	}
}

// advisedCommands returns the commands in the steps of all causes.
func advisedCommands(r Report) (commands []string) {
	for _, c := range r.Causes {
		for _, a := range c.Steps {
			commands = append(commands, a.Command)
		}
	}
	return commands
}
