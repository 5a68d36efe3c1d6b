package partition

import (
	"slices"
	"testing"

	"baton/isr"
)

// TestConsiderExhaustively checks, for every small case, that the verdicts name the elected leader and give a true
// reason for every other replica.
func TestConsiderExhaustively(t *testing.T) {
	seen := map[Verdict]int{}
	each(func(w *testCase) {
		out, _ := Elect(w.in)
		all := Consider(nil, w.in, out)
		if len(all) != len(w.in.Replicas) {
			t.Fatalf("%v: %v", w, all)
		}
		for i, c := range all {
			seen[c.Verdict]++
			s := w.statuses[c.ID]
			if c.ID != w.in.Replicas[i] || c.Standing != s || c.InISR != w.in.Current.ISR.Has(c.ID) || (c.Verdict == Leads) != (c.ID == out.Leader) {
				t.Fatalf("%v → %v: %+v", w, out, c)
			}
			holds := map[Verdict]bool{
				Leads: true, IsOffline: s == Offline, IsUnreadable: s == Unreadable, OutsideISR: !c.InISR, IsShuttingDown: s == ShuttingDown,
				HasRestarted: s == Restarted && c.InISR, LeaderStays: out.Leader == w.in.Current.Leader,
				LessPreferred: slices.Index(w.in.Replicas, out.Leader) < i || leaderStatus(all, out.Leader) < s,
			}
			if !holds[c.Verdict] {
				t.Fatalf("%v → %v: replica %d %v", w, out, c.ID, c.Verdict)
			}
		}
	})
	for v := Leads; v <= LessPreferred; v++ {
		if seen[v] == 0 && v != NotAssigned {
			t.Errorf("no replica had the verdict %q", v)
		}
	}
}

// While logs are compared, a restarted replica is not elected. It must not look as if it had given way to a leader.
func TestConsiderRestartedReplicaWithoutALeader(t *testing.T) {
	in := Input{Replicas: []int32{1}, Standing: func(int32) ReplicaStatus { return Restarted }}
	in.Current.Leader, in.Current.ISR = -1, []int32{1}
	if got := Consider(nil, in, in.Current)[0].Verdict; got != HasRestarted {
		t.Errorf("the replica %v", got)
	}
}

// leaderStatus returns the leader's status. A replica with a better status is elected before a more preferred
// one.
func leaderStatus(all []Considered, leader int32) ReplicaStatus {
	i := slices.IndexFunc(all, func(c Considered) bool { return c.ID == leader })
	if i < 0 {
		return Unreadable
	}
	return all[i].Standing
}

func TestConsiderUnassignedMembers(t *testing.T) {
	in := Input{Replicas: []int32{1, 2}, Current: isr.LeaderAndISR{Leader: 9, ISR: isr.Set{9, 2}}, Standing: func(int32) ReplicaStatus { return Alive }}
	got := Consider(nil, in, isr.LeaderAndISR{Leader: 2, ISR: isr.Set{2}})
	want := []Considered{{1, false, Alive, OutsideISR}, {2, true, Alive, Leads}, {9, true, Alive, NotAssigned}}
	if !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
