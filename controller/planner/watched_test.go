package planner_test

import (
	"fmt"
	"slices"
	"testing"

	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/partition"
	"baton/testbed/planner/scenario"
)

// A standby shows the cluster as it is in ZooKeeper.
func TestWatched(t *testing.T) {
	c := scenario.Claimed(t, "broker 1@11", "bad-broker 2 garbage", "bad-topic bad garbage", "topic t id=1 : 1,2 1,2", "topic old id=2 : 1",
		"topic moving id=3 : 1,2+2 1", "state t-0 bad garbage", "state t-1 leader=1 epoch=4 isr=1 version=7")
	c.Deleting = []string{"old", "moving"}
	mem, bad := planner.Watched(&c)
	var got []string
	for _, topic := range mem.Topics {
		p := &topic.Partitions[0]
		got = append(got, fmt.Sprintf("%s marked %v deleting %v %s", topic.Name, topic.Marked, topic.Deleting, p.StateError()))
	}
	for _, b := range bad {
		got = append(got, b.Path)
	}
	want := []string{"moving marked true deleting false ", "old marked true deleting true ", "t marked false deleting false garbage",
		"/brokers/ids/2", "/brokers/topics/bad", "/brokers/topics/t/partitions/0/state"}
	if !slices.Equal(got, want) || !slices.Equal(mem.Image.UnreadableBrokers(), []int32{2}) {
		t.Errorf("got %q, want %q; unreadable brokers %v", got, want, mem.Image.UnreadableBrokers())
	}
}

// A claim has to exceed each controller epoch in a state, except one that no claim can exceed.
func TestHighestEpoch(t *testing.T) {
	var states []api.StateRead
	for _, c := range []struct{ add, want epoch.Controller }{{7, 7}, {3, 7}, {epoch.MaxController + 1, 7},
		{epoch.MaxController, epoch.MaxController}} {
		states = append(states, api.StateRead{Exists: true, State: partition.State{ControllerEpoch: c.add}})
		if got := planner.HighestEpoch(states); got != c.want {
			t.Errorf("with %d: %d, want %d", c.add, got, c.want)
		}
	}
	c := scenario.Claimed(t, "topic t id=1 : 1 1", "state t-0 leader=1 isr=1 by=9", "state t-1 leader=1 isr=1 by=8")
	if p := planner.New().Step(0, c); !p.Reclaim || p.Above != 9 {
		t.Errorf("claim again: %v, above %d", p.Reclaim, p.Above)
	}
}
