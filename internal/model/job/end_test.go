package job

import (
	"slices"
	"testing"

	"baton/isr"
	"baton/partition"
)

// digits turns "123" into brokers.
func digits(text string) (out isr.Set) {
	for _, r := range text {
		out = append(out, r-'0')
	}
	return out
}

// situation returns a step and its partition, which the first in-sync replica leads.
func situation(before, after, inSync, offline string, minISR int) (*Step, Condition) {
	return &Step{Before: digits(before), After: digits(after)},
		Condition{Leader: append(digits(inSync), isr.NoLeader)[0], InSync: digits(inSync), Offline: digits(offline), MinISR: minISR}
}

func TestEnd(t *testing.T) {
	for _, x := range []struct{ what, before, after, inSync, offline, want string }{
		{"success", "123", "423", "1234", "", "423"},
		{"no copy is complete", "321", "124", "123", "", "321"},
		{"a healthy partition keeps its factor", "123", "145", "1234", "", "123"},
		{"a second broker is dead", "123", "124", "14", "23", "124"},
		{"one of two receivers is dead", "123", "145", "15", "234", "152"},
		{"a higher factor is reached in part", "1", "123", "13", "", "13"},
		{"the replica to remove is needed", "12", "42", "14", "2", "421"},
		{"the leader is the one that stays", "123", "453", "2145", "3", "4532"},
		{"a removal would cost an in-sync replica", "312", "12", "13", "2", "312"},
		{"a dead replica is removed", "123", "12", "1", "23", "12"},
		{"the only source is dead", "1", "2", "", "1", ""},
		{"no leader, and a dead replica in the target", "12", "13", "", "12", "132"},
	} {
		if s, c := situation(x.before, x.after, x.inSync, x.offline, 1); !slices.Equal(s.End(c), digits(x.want)) {
			t.Errorf("%s: %v, want %s", x.what, s.End(c), x.want)
		}
	}
}

func TestEndKeepsRacks(t *testing.T) {
	for _, x := range []struct{ what, inSync, offline, want string }{
		{"the copy is in another rack than the lost replica", "135", "2", "1523"},
		{"it is in the same rack", "125", "3", "152"},
		{"the rack counts more than the place", "15", "23", "152"},
	} {
		s, c := situation("123", "154", x.inSync, x.offline, 1)
		if c.Racks = (map[int32]string{1: "a", 2: "b", 3: "c", 4: "b", 5: "c"}); !slices.Equal(s.End(c), digits(x.want)) {
			t.Errorf("%s: %v, want %s", x.what, s.End(c), x.want)
		}
	}
}

// Each end keeps as many in-sync replicas as it can, and the next controller recognizes it as the job's work.
func TestEndExhaustively(t *testing.T) {
	subset := func(bits int) isr.Set {
		return digits("31524").Filter(func(b int32) bool { return bits>>(b-1)&1 == 1 })
	}
	for n := range 1 << 15 {
		s := &Step{Before: subset(n), After: subset(n >> 5)}
		slices.Reverse(s.After)
		running := (&partition.Assignment{Replicas: s.Before}).ReassignTo(s.After)
		inSync := subset(n >> 10)
		if len(s.Before)*len(s.After)*len(inSync) == 0 || !inSync.SubsetOf(running.Replicas) || !running.Reassigning() {
			continue
		}
		c := Condition{Leader: inSync[0], InSync: inSync, Offline: without(running.Replicas, inSync), MinISR: 2}
		end := &partition.Assignment{Replicas: s.End(c)}
		if c.countInSync(end.Replicas) < min(len(inSync), len(s.After)) || s.State(0, end) == StepSkipped {
			t.Fatalf("%+v with %+v ends as %v, which is %s", s, c, end, s.State(0, end))
		}
		rest := s.Rest(end)
		c.InSync = inSync.Filter(isr.Set(end.Replicas).Has)
		for _, part := range []*Step{rest, rest.Without(4, c)} {
			if part == nil || s.State(0, end) == StepDone {
				continue
			}
			if again := end.ReassignTo(part.After); s.State(0, &again) != StepRunning || !sameSet(s.Rest(&again).Before, end.Replicas) {
				t.Fatalf("%+v with %+v continues as %v, which is %s", s, c, again, s.State(0, &again))
			}
		}
	}
}

func TestObstacleAndRepair(t *testing.T) {
	for _, x := range []struct {
		what, before, after, inSync, offline string
		want                                 Obstacle
		repairs                              bool
	}{
		{"healthy", "123", "124", "123", "", NoObstacle, false},
		{"no leader", "12", "13", "", "12", NoLeader, true},
		{"two dead brokers", "123", "124", "1", "23", NoObstacle, true},
		{"a move beside a dead replica", "123", "124", "13", "2", Lagging, false},
		{"the same while writes are rejected", "23", "24", "3", "2", NoObstacle, true},
		{"followers only lag", "123", "124", "1", "", NoObstacle, false},
		{"a higher factor beside a dead replica", "123", "1234", "13", "2", NoObstacle, true},
		{"too low a factor", "12", "1", "12", "", BelowMinISR, false},
		{"the factor was too low before", "1", "2", "1", "", WriteStop, false},
	} {
		s, c := situation(x.before, x.after, x.inSync, x.offline, 2)
		if got, _ := s.Obstacle(c); got != x.want || s.Repairs(c) != x.repairs {
			t.Errorf("%s: obstacle %d, repairs: %v", x.what, got, s.Repairs(c))
		}
	}
}

func TestUrgency(t *testing.T) {
	of := func(topic, inSync, offline string, minISR int) Urgency {
		s, c := situation("123", "124", inSync, offline, minISR)
		s.Topic = topic
		return s.Urgency(c)
	}
	order := []Urgency{of("t", "1", "23", 2), of("t", "12", "3", 3), of("t", "1", "23", 1), of("__consumer_offsets", "12", "3", 1),
		of("t", "12", "3", 1), RelievesDisk, of("t", "123", "", 1)}
	if !slices.IsSorted(order) || len(slices.Compact(slices.Clone(order))) != len(order) {
		t.Errorf("the urgencies do not rise: %v", order)
	}
}
