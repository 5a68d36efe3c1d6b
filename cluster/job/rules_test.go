package job

import (
	"reflect"
	"testing"

	"baton/partition"
)

func TestStepState(t *testing.T) {
	s := Step{Created: 7, Before: []int32{1, 2}, After: []int32{3, 2}}
	before := &partition.Assignment{Replicas: s.Before}
	running, other := before.ReassignTo(s.After), before.ReassignTo([]int32{4, 2})
	fromElsewhere := (&partition.Assignment{Replicas: []int32{4, 2}}).ReassignTo(s.After)
	cancelled := running.Cancel() // Kafka loses the order
	for name, c := range map[string]struct {
		created int64
		a       *partition.Assignment
		want    StepState
	}{
		"before":         {7, before, StepWaiting},
		"on the way":     {7, &running, StepRunning},
		"after":          {7, &partition.Assignment{Replicas: s.After}, StepDone},
		"deleted":        {7, nil, StepSkipped},
		"recreated":      {8, before, StepSkipped},
		"another target": {7, &other, StepSkipped},
		"another origin": {7, &fromElsewhere, StepSkipped},
		"cancelled":      {7, &cancelled, StepSkipped},
	} {
		if got := s.State(c.created, c.a); got != c.want {
			t.Errorf("%s: %s, expected %s", name, got, c.want)
		}
	}
}

func TestProgressWithoutAPlanner(t *testing.T) {
	states := []StepState{StepDone, StepRunning, StepWaiting, StepSkipped}
	j := Job{Head: Head{Steps: len(states), State: Running}}
	for i := range states {
		j.Steps = append(j.Steps, Step{Partition: int32(i), Before: []int32{1}, After: []int32{1, 2, 3}, Size: 10})
	}
	state := func(s *Step) StepState { return states[s.Partition] }
	if p := j.Progress(state); p.Done != 1 || p.Running != 1 || p.Waiting != 1 || p.Skipped != 1 || p.Bytes != 60 || p.CopiedBytes != 20 {
		t.Errorf("%+v", p)
	}
	j.State, j.Result = Ended, &Result{Done: 3}
	if p := j.Progress(state); p.Done != 3 || p.Waiting != 1 || !p.Idle() {
		t.Errorf("after the end: %+v", p)
	}
}

func TestThrottleKeepsOtherEntries(t *testing.T) {
	own := []Replica{{0, 3}, {1, 3}}
	for _, c := range []struct {
		listed        []Replica
		before, after string
	}{
		{own, "", "0:3,1:3"},
		{own[1:], "0:3, 10:3,0:33", "10:3,0:33,1:3"},
		{own[1:], " 1:3, 5:5 ", " 1:3, 5:5 "},
		{own[1:], "5:5, 1:3", "5:5,1:3"}, // broker 3 cannot parse it
		{own, "*", "*"},
		{nil, "*", "*"},
		{nil, "1:3,0:3,1:3", ""},
		{nil, "none", "none"},
	} {
		if got := (&Throttle{Topic: "t", Own: own, Listed: c.listed}).Apply(c.before); got != c.after {
			t.Errorf("%q with %v: %q, expected %q", c.before, c.listed, got, c.after)
		}
	}
}

func TestThrottlesOfAJob(t *testing.T) {
	j := Job{Steps: []Step{{Topic: "b", Partition: 4, Before: []int32{1}, After: []int32{3, 1}},
		{Topic: "a", Before: []int32{1, 2}, After: []int32{2}}}}
	if got, want := j.Throttles(), []Throttle{{Topic: "b", Own: []Replica{{4, 3}}}, {Broker: 3}}; !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
	for _, j.Head = range []Head{{KeepThrottles: true}, {State: Ended}} {
		if got := j.Throttles(); got != nil {
			t.Errorf("%+v: %+v", j.Head, got)
		}
	}
}

func TestRateStaysBetweenTheLowestAndTheLimit(t *testing.T) {
	for _, c := range []struct {
		pace          Pace
		traffic, want int64
	}{
		{Pace{Rate: 30e6}, 1e6, 30e6},
		{Pace{Rate: 30e6, Halvings: 2}, 1e6, 7.5e6},
		{Pace{Rate: 30e6, Halvings: 4}, 2e6, 4e6},
		{Pace{Rate: 30e6, Waits: true}, 1, 1.1e6},
		{Pace{Rate: 5e5, Waits: true}, 0, 5e5},
	} {
		if got := c.pace.RateFor(c.traffic); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

func TestEmptiestDirectory(t *testing.T) {
	l := Load{Disks: []Disk{
		{Total: 10_000, Used: 5000, Dirs: []Dir{{"/a", 4000}, {"/b", 1000}}},
		{Total: 2000, Used: 200, Dirs: []Dir{{"/c", 200}}},
	}}
	for _, c := range []struct {
		size     int64
		reserved []Reserved
		want     string
	}{
		{100, nil, "/c"},
		{1400, nil, "/b"}, // it fits on both, and would fill the small disk more
		{100, []Reserved{{"/c", 1500}, {"/b", 3100}}, "/a"},
		{100, []Reserved{{"", 3500}}, ""},
		{3600, nil, ""}, // it fits the broker, but none of its disks
	} {
		if got, ok := l.Emptiest(c.size, c.reserved); got != c.want || ok != (c.want != "") {
			t.Errorf("%+v: %q, %v", c, got, ok)
		}
	}
	unknown := Load{Disks: []Disk{{Used: 9, Dirs: []Dir{{"/a", 5}, {"/b", 4}}}}}
	if got, _ := unknown.Emptiest(1e15, nil); got != "/b" || unknown.TooFull("/b", nil) {
		t.Errorf("without a capacity: %q", got)
	}
}
