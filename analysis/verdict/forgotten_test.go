package verdict

import (
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/internal/phrase"
)

// The second step for a broker that something waits for is to forget it. Afterwards no step is to start it.
func TestStepsForABrokerThatDoesNotReturn(t *testing.T) {
	const forget = "baton forget-broker 3"
	const unclean = "baton elect unclean t-0 --candidate longest"
	compared := snapshot.Partition{Replicas: []int32{1, 2, 3}, Leader: -1, ISR: []int32{1, 2}, Rescue: &snapshot.Rescue{Comparing: true}}
	deleted := topic("t", 1, led(1, []int32{1, 3}, 1, 3))
	deleted.Deleting = true
	for name, c := range map[string]struct {
		topic         snapshot.Topic
		before, after []string // the commands of the first cause's steps; nil: there is no cause
	}{
		"without replicas":     {topic("t", 1, led(1, []int32{1, 2}, 1, 2)), []string{forget, ""}, nil},
		"a deletion waits":     {deleted, []string{"", forget}, nil},
		"nothing waits for it": {topic("t", 1, led(1, []int32{1, 3}, 1, 3)), []string{"", repairCommand}, []string{repairCommand}},
		"logs are compared":    {topic("t", 1, compared), []string{"", forget, unclean}, []string{forget, unclean}},
		"only in-sync replica": {topic("t", 1, led(3, []int32{3}, 3, 1)), []string{"", forget, unclean}, []string{forget, unclean}},
		"only replica":         {topic("t", 1, led(3, []int32{3}, 3)), []string{"", forget}, []string{"echo", ""}},
	} {
		d := document(3)
		d.Topics = []snapshot.Topic{c.topic}
		stop(d, 3)
		for _, want := range [][]string{c.before, c.after} {
			var got []string
			if r := List(d, 10); len(r.Causes) > 0 {
				got = phrase.Each(r.Causes[0].Steps, func(a explain.Action) string {
					before, _, _ := strings.Cut(a.Command, " '") // the file of a reassignment
					return before
				})
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s, forgotten %v: the steps have the commands %q, want %q", name, d.Forgotten, got, want)
			}
			d.Forgotten = []int32{3}
		}
	}
}

func TestPartitionStartsEmptyOnlyIfAllReplicasAreForgotten(t *testing.T) {
	for want, forgotten := range map[string][]int32{"Start broker 1": {3}, "Start broker 2": {1, 3}, "Let t-0 start empty": {1, 2, 3}} {
		d := document(4)
		d.Topics, d.Forgotten = []snapshot.Topic{topic("t", 1, led(3, []int32{3}, 3, 1, 2))}, forgotten
		stop(d, 1, 2, 3)
		r := List(d, 10)
		for _, a := range []explain.Action{*r.Step, r.Problems[0].Solutions[0]} {
			repeats := strings.Contains(a.Then, "baton forget-broker 3")
			if !strings.HasPrefix(a.Do, want) || repeats != (len(forgotten) < 3) || strings.Contains(a.Then, "no records are lost") {
				t.Errorf("forgotten %v: got %+v, want %q", forgotten, a, want)
			}
		}
	}
}

// The only partition of broker 3 counts for the failed directory of broker 2.
func TestForgottenBrokerHasACauseWhileItHasReplicas(t *testing.T) {
	d := document(4)
	d.Topics, d.Forgotten = []snapshot.Topic{topic("t", 1, led(1, []int32{1, 2, 3}, 1, 2, 3))}, []int32{3}
	stop(d, 3)
	failDir(&d.Topics[0].Partitions[0], 2)
	if steps := causeOf(t, List(d, 10), brokerForgotten).Steps; steps[0].Command != repairCommand {
		t.Errorf("the steps are %+v, want a repair", steps)
	}
}

// Broker 1 is in sync, and has just stopped answering. If the election waits for its log, to forget broker 3 again would not end that wait.
func TestBrokerIsNotForgottenAgainBesideAnUnmeasuredInSyncReplica(t *testing.T) {
	for silent, wantAdvice := range map[string]bool{"": true, "it has not responded": false} {
		d := document(3)
		d.Topics, d.Forgotten = []snapshot.Topic{topic("t", 1, led(-1, []int32{1}, 1, 2, 3))}, []int32{3}
		stop(d, 3)
		p := &d.Topics[0].Partitions[0]
		p.ISR, p.Rescue = []int32{1, 3}, &snapshot.Rescue{Comparing: true, Measured: []snapshot.MeasuredReplica{{Broker: 1, Silent: silent}}}
		f := &Facts{Now: d.Taken, Cluster: d, Brokers: map[int32]BrokerFacts{1: {Silent: d.Taken.Add(-time.Second)}}}
		if commands := advisedCommands(Judge(f, 0)); slices.Contains(commands, phrase.Command("forget-broker 3")) != wantAdvice {
			t.Errorf("silent %q: the steps have the commands %q", silent, commands)
		}
	}
}
