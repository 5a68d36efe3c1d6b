package job

//tier:norace The package has no goroutines, and its exhaustive test takes minutes with the race detector.

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/isr"
	"baton/partition"
	"baton/testbed/kit/tier"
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

var twoInEachRack = map[int32]string{1: "a", 2: "b", 3: "c", 4: "b", 5: "c", 6: "a"}

// endOf returns the replicas with which a change ends, and its spares after a plus.
func endOf(s *Step, after string, c Condition) string {
	change := s.part(s.Before, digits(after))
	end := s.Ending(change, slices.Concat(change.After, change.Removed()), c)
	if end == nil {
		return ""
	}
	text := fmt.Sprint(end.TargetReplicas(), "+", end.Removing)
	return strings.TrimSuffix(strings.NewReplacer("[", "", "]", "", " ", "").Replace(text), "+")
}

func TestEnd(t *testing.T) {
	for _, x := range []struct{ what, before, after, change, inSync, offline, want string }{
		{"success", "123", "423", "423", "1234", "", "423"},
		{"the copy is unfinished", "321", "124", "124", "123", "", "321"},
		{"a second broker is dead", "123", "124", "124", "14", "23", "124"},
		{"the old replica stays beside a dead one", "12", "42", "42", "14", "2", "42+1"},
		{"and beside one that lags", "12", "42", "42", "14", "", "42+1"},
		{"only the complete one of two copies stays", "123", "145", "145", "234", "1", "123+4"},
		{"the receiver is dead", "123", "145", "143", "1", "234", "123"},
		{"the copy replaces a replica that has failed since", "123", "145", "143", "124", "3", "142"},
		{"a higher factor is reached in part", "1", "123", "13", "13", "", "13"},
		{"a removal would cost an in-sync replica", "312", "12", "12", "13", "2", "312"},
		{"a dead replica is removed", "123", "12", "12", "1", "23", "12"},
		{"the only source is dead", "1", "2", "2", "", "1", ""},
		{"no leader, and a dead replica in the target", "12", "13", "13", "", "12", ""},
		{"two copies of an earlier release, beside healthy replicas", "123", "145", "145", "1234", "", "123"},
		{"one of them has the only live copy", "12", "34", "34", "3", "12", "32"},
		{"two of three replace dead replicas", "123", "456", "456", "145", "236", "451"},
	} {
		s, c := situation(x.before, x.after, x.inSync, x.offline, 1)
		if got := endOf(s, x.change, c); got != x.want {
			t.Errorf("%s: %v, want %s", x.what, got, x.want)
		}
	}
}

func TestEndBesideSilentReplicas(t *testing.T) {
	for _, x := range []struct{ what, before, after, inSync, silent, offline, want string }{
		{"a silent copy does not replace a replica that answers", "123", "124", "123", "4", "", "123"},
		{"it replaces a dead one", "123", "124", "12", "4", "3", "124"},
		{"the leader does not give way to a silent replica", "123", "234", "134", "2", "", "234+1"},
		{"a silent replica is replaced", "123", "124", "124", "3", "", "124"},
	} {
		s, c := situation(x.before, x.after, x.inSync, x.offline, 1)
		c.Silent = digits(x.silent)
		if got := endOf(s, x.after, c); got != x.want {
			t.Errorf("%s: %v, want %s", x.what, got, x.want)
		}
	}
}

func TestEndKeepsRacks(t *testing.T) {
	s, c := situation("123", "154", "135", "2", 1)
	c.Racks = twoInEachRack
	if got := endOf(s, "152", c); got != "152+3" {
		t.Errorf("the copy in rack c has replaced the lost replica in rack b: %v", got)
	}
}

func TestSingleChanges(t *testing.T) {
	for _, x := range []struct {
		what, before, after, inSync, offline string
		racks                                map[int32]string
		want                                 []string
	}{
		{"one copy", "123", "423", "123", "", nil, []string{"423"}},
		{"the leader goes last", "123", "453", "123", "", nil, []string{"431", "531"}},
		{"an offline replica goes first", "123", "453", "23", "1", nil, []string{"432", "532"}},
		{"then one that lags", "123", "145", "12", "", nil, []string{"142", "152"}},
		{"a higher factor comes before a replacement", "12", "345", "12", "", nil, []string{"312", "412", "512"}},
		{"replicas without a replacement go together", "1234", "12", "1234", "", nil, []string{"12"}},
		{"each copy replaces the replica in its rack, the lost one first", "123", "154", "13", "2", twoInEachRack, []string{"143", "152"}},
	} {
		s, c := situation(x.before, x.after, x.inSync, x.offline, 1)
		c.Racks = x.racks
		got := s.Changes(s.Before, c)
		if !slices.EqualFunc(got, x.want, func(change *Step, want string) bool { return slices.Equal(change.After, digits(want)) }) {
			t.Errorf("%s: %+v, want %v", x.what, got, x.want)
		}
	}
}

func subsetOf(bits int) isr.Set {
	return digits("315246").Filter(func(b int32) bool { return bits>>(b-1)&1 == 1 })
}

// eachChange calls visit for each change on each way of a step, with each set of in-sync replicas.
func eachChange(s *Step, from []int32, visit func(change *Step, c Condition)) {
	next := map[string][]int32{}
	for bits := 1; bits < 1<<6; bits++ {
		if inSync := subsetOf(bits); inSync.SubsetOf(from) {
			c := Condition{Leader: inSync[0], InSync: inSync, Offline: without(from, inSync), Racks: twoInEachRack}
			for _, change := range s.Changes(from, c) {
				visit(change, c)
				next[fmt.Sprint(change.After)] = change.After
			}
		}
	}
	for _, replicas := range next {
		if !slices.Equal(replicas, s.After) {
			eachChange(s, replicas, visit)
		}
	}
}

// Each change has one copy, keeps the racks, and ends without a surplus in a form that the next controller takes for the job's work.
func TestEndExhaustively(t *testing.T) {
	for n := 0; n < 1<<12; n += tier.Pick(13, 1, 1) {
		s := &Step{Before: subsetOf(n), After: subsetOf(n >> 6)}
		slices.Reverse(s.After)
		if len(s.Before)*len(s.After) == 0 || max(len(s.Before), len(s.After)) > 4 || sameSet(s.Before, s.After) {
			continue
		}
		eachChange(s, s.Before, func(change *Step, c Condition) {
			running := (&partition.Assignment{Replicas: change.Before}).ReassignTo(change.After)
			if len(running.Adding) > 1 || s.State(0, &running) != StepRunning || !slices.Equal(s.Rest(&running).After, change.After) {
				t.Fatalf("%+v runs as %+v, which is %s", s, running, s.State(0, &running))
			}
			// A change that only adds a replica leaves no fewer after the loss of any rack.
			if len(s.After) >= len(s.Before) && len(change.Removed()) > 0 && !s.keepsRacks(change.After, c.Racks) &&
				!s.From(change.Before).keepsRacks(change.After, c.Racks) {
				t.Fatalf("%+v makes the racks less even with %v", s, change.After)
			}
			for _, inSync := range []isr.Set{c.InSync, slices.Concat(c.InSync, running.Adding)} {
				c.InSync = inSync
				end := s.Ending(s.Rest(&running), running.Replicas, c)
				if c.countInSync(end.Replicas) < min(len(inSync), len(s.After)) || s.State(0, end) == StepSkipped ||
					len(end.TargetReplicas()) > max(len(s.Before), len(s.After)) {
					t.Fatalf("%+v of %+v with %+v ends as %v, which is %s", change, s, c, end, s.State(0, end))
				}
				if s.State(0, end) != StepWaiting {
					continue
				}
				for _, next := range s.Changes(s.Rest(end).Before, c) {
					if a := next.Start(end); s.State(0, a) != StepRunning || !sameSet(s.Rest(a).Before, next.Before) {
						t.Fatalf("%+v goes on from %v with %v, which is taken for %+v", s, end, a, s.Rest(a))
					}
				}
			}
		})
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
		{"a move beside a dead replica", "123", "124", "13", "2", NoObstacle, false},
		{"a move beside a replica that lags", "123", "124", "13", "", Lagging, false},
		{"a lower factor beside a dead replica", "123", "12", "13", "2", Lagging, false},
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

func TestEndingKeepsASilentReplicaWithTheOnlyOldRecords(t *testing.T) {
	s := &Step{Before: []int32{1, 2}, After: []int32{1, 4}}
	c := Condition{Leader: 4, InSync: []int32{1, 2}, Silent: []int32{4}, Gaps: partition.Gaps{{Broker: 1, To: 6}, {Broker: 2, To: 6}}}
	if end := s.Ending(s, []int32{1, 4, 2}, c); !slices.Contains(end.Replicas, 4) {
		t.Errorf("the change ends with %+v", end)
	}
}
