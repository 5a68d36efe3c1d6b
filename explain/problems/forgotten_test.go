package problems

import (
	"slices"
	"strings"
	"testing"

	"baton/explain"
	"baton/internal/base/phrase"
	"baton/snapshot"
)

// The second step for a broker that something waits for is to forget it. Afterwards no step is to start it.
func TestStepsForABrokerThatDoesNotReturn(t *testing.T) {
	const forget = "controller forget-broker 3"
	const unclean = "controller elect unclean t-0 --candidate longest"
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
