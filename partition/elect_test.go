package partition

import (
	"fmt"
	"slices"
	"testing"

	"baton/isr"
)

// testCase is one small case: up to four brokers with a status each.
type testCase struct {
	in       Input
	statuses [5]ReplicaStatus
}

func (w *testCase) String() string {
	return fmt.Sprintf("replicas %v, %v, statuses %v, unclean %v", w.in.Replicas, w.in.Current, w.statuses[1:len(w.in.Replicas)+1], w.in.AllowUnclean)
}

// each calls f for all combinations of up to four replicas in two orders, every subset as ISR, every leader, every
// combination of statuses, and unclean elections allowed or not.
func each(f func(*testCase)) {
	for n := 1; n <= 4; n++ {
		asc := make([]int32, n)
		for i := range asc {
			asc[i] = int32(i + 1)
		}
		desc := slices.Clone(asc)
		slices.Reverse(desc)
		for _, replicas := range [][]int32{asc, desc} {
			for mask := 1; mask < 1<<n; mask++ {
				var members isr.Set
				for i, id := range asc {
					if mask>>i&1 == 1 {
						members = append(members, id)
					}
				}
				eachStanding(n, replicas, members, f)
			}
		}
	}
}

// statusCount is the number of different statuses.
const statusCount = int(Unreadable) + 1

func eachStanding(n int, replicas []int32, members isr.Set, f func(*testCase)) {
	combos := 1
	for range n {
		combos *= statusCount
	}
	for c := range combos {
		for _, leader := range append([]int32{isr.NoLeader}, replicas...) {
			for _, unclean := range []bool{false, true} {
				w := &testCase{}
				for i, rest := 0, c; i < n; i, rest = i+1, rest/statusCount {
					w.statuses[i+1] = ReplicaStatus(rest % statusCount)
				}
				w.in = Input{
					Replicas: replicas, AllowUnclean: unclean, MarkRecovering: true,
					Current:  isr.LeaderAndISR{Leader: leader, LeaderEpoch: 3, ISR: members, PartitionEpoch: 8},
					Standing: func(id int32) ReplicaStatus { return w.statuses[id] },
				}
				f(w)
			}
		}
	}
}

func (w *testCase) anyMemberIs(s ReplicaStatus) bool {
	return slices.ContainsFunc(w.in.Current.ISR, func(id int32) bool { return w.statuses[id] == s })
}

// TestElectExhaustively checks the rules that hold for every election.
func TestElectExhaustively(t *testing.T) {
	seen := map[Strategy]int{}
	each(func(w *testCase) {
		cur := w.in.Current
		got, why := Elect(w.in)
		seen[why]++
		for _, broken := range brokenElectRules(w, cur, got, why) {
			t.Fatalf("%v: %v by %s: %s", w, got, why, broken)
		}
		checkStable(t, w, got, why)
	})
	for _, s := range []Strategy{Keep, Shrink, OfflineElection, ControlledShutdown, Unclean, Leaderless} {
		if seen[s] == 0 {
			t.Errorf("no election was of type %s", s)
		}
	}
}

func brokenElectRules(w *testCase, cur, got isr.LeaderAndISR, why Strategy) (broken []string) {
	must := func(ok bool, rule string) {
		if !ok {
			broken = append(broken, rule)
		}
	}
	has := cur.Leader != isr.NoLeader && cur.ISR.Has(cur.Leader)
	must(len(got.ISR) > 0, "the ISR is empty")
	must(got.Leader == isr.NoLeader || got.ISR.Has(got.Leader), "the leader is not in the ISR")
	must((why == Keep) == got.SameContent(cur), "Keep does not match whether the state changed")
	must(why == Keep || got.LeaderEpoch == cur.LeaderEpoch+1, "a change does not raise the leader epoch by one")
	must(got.PartitionEpoch == cur.PartitionEpoch, "the partition epoch changed")
	must(why == Unclean || got.ISR.SubsetOf(cur.ISR), "a clean election adds to the ISR")
	must(!has || w.statuses[cur.Leader] != Alive || got.Leader == cur.Leader, "a live leader lost leadership")
	if has && w.statuses[cur.Leader] == Unreadable {
		must(why == Keep, "a new state hides that a leader with an unreadable registration may have restarted")
		return broken
	}
	must(got.Leader == isr.NoLeader || w.statuses[got.Leader] != Offline, "the leader is offline")
	must(got.Leader == isr.NoLeader || got.Leader == cur.Leader || w.statuses[got.Leader] != Unreadable, "the new leader has an unreadable registration")
	for _, id := range cur.ISR {
		must(w.statuses[id] != Unreadable || got.ISR.Has(id) || got.Leader != isr.NoLeader && w.statuses[got.Leader] == Restarted, "a member with an unreadable registration left the ISR")
	}
	if why == Unclean {
		must(w.in.AllowUnclean, "unclean election, which is not allowed")
		must(!w.anyMemberIs(Alive) && !w.anyMemberIs(ShuttingDown) && !w.anyMemberIs(Restarted) && !w.anyMemberIs(Unreadable), "unclean election although an in-sync replica is available")
		must(len(got.ISR) == 1 && !cur.ISR.Has(got.Leader) && got.Recovery == isr.Recovering, "an unclean leader is not the only in-sync replica, or not recovering")
	} else {
		must(got.Recovery == cur.Recovery, "a clean election changed the recovery state")
	}
	if got.Leader == isr.NoLeader {
		must(!w.anyMemberIs(Alive) && !w.anyMemberIs(ShuttingDown) && !w.anyMemberIs(Restarted), "offline although an in-sync replica is available")
		must(got.ISR.Equal(cur.ISR), "the ISR of an offline partition changed")
		return broken
	}
	must(why == Unclean || !w.anyMemberIs(Alive) || w.statuses[got.Leader] == Alive || w.statuses[got.Leader] == Unreadable, "a live in-sync replica was passed over")
	for _, id := range cur.ISR {
		if why == Unclean {
			break
		}
		restarted := w.statuses[got.Leader] == Restarted
		must(got.ISR.Has(id) == (id == got.Leader || w.statuses[id] == Alive || w.statuses[id] == Unreadable && !restarted), "the ISR is not the leader and the live and unreadable members")
	}
	if got.Leader != cur.Leader && why != Unclean {
		for _, id := range w.in.Replicas[:slices.Index(w.in.Replicas, got.Leader)] {
			must(!cur.ISR.Has(id) || w.statuses[id] != w.statuses[got.Leader], "a more preferred in-sync replica with the same status was passed over")
		}
	}
	return broken
}

// checkStable: a decision taken with all restarts known does not want another one.
func checkStable(t *testing.T, w *testCase, got isr.LeaderAndISR, why Strategy) {
	t.Helper()
	again := w.in
	again.Current = got
	again.Standing = func(id int32) ReplicaStatus {
		if s := w.statuses[id]; s != Restarted || why == Keep || !got.ISR.Has(id) || got.Leader == isr.NoLeader {
			return s
		}
		return Alive
	}
	if next, w2 := Elect(again); w2 != Keep {
		t.Fatalf("%v: %v by %s, then %v by %s", w, got, why, next, w2)
	}
}

// TestPreferredExhaustively: the preferred replica is elected if and only if it may lead, and replicas that cannot
// follow leave the ISR. A second election then changes nothing.
func TestPreferredExhaustively(t *testing.T) {
	elected := 0
	each(func(w *testCase) {
		cur, first := w.in.Current, w.in.Replicas[0]
		got, ok := ElectPreferred(w.in)
		may := cur.Leader != first && cur.ISR.Has(first) && w.statuses[first] == Alive && (cur.Leader == isr.NoLeader || w.statuses[cur.Leader] != Unreadable)
		if ok != may {
			t.Fatalf("%v: elected %v, may lead %v", w, ok, may)
		}
		if !ok {
			if !got.SameContent(cur) {
				t.Fatalf("%v: not elected, but the state changed to %v", w, got)
			}
			return
		}
		elected++
		want := cur.ISR.Filter(func(id int32) bool { return w.statuses[id] == Alive || w.statuses[id] == Unreadable })
		if got.Leader != first || !got.ISR.Equal(want) || got.LeaderEpoch != cur.LeaderEpoch+1 || got.PartitionEpoch != cur.PartitionEpoch || got.Recovery != cur.Recovery {
			t.Fatalf("%v: %v", w, got)
		}
		checkStable(t, w, got, PreferredElection)
	})
	if elected == 0 {
		t.Error("never elected")
	}
}

// TestUncleanOnRequest: with unclean elections allowed, a partition stays offline only if no replica can lead, or if
// a member of the ISR has an unreadable registration.
func TestUncleanOnRequest(t *testing.T) {
	each(func(w *testCase) {
		if !w.in.AllowUnclean {
			return
		}
		got, why := Elect(w.in)
		otherReplica := slices.ContainsFunc(w.in.Replicas, func(id int32) bool {
			return !w.in.Current.ISR.Has(id) && (w.statuses[id] == Alive || w.statuses[id] == Restarted)
		})
		if got.Leader == isr.NoLeader && otherReplica && !w.anyMemberIs(Unreadable) {
			t.Fatalf("%v: %v by %s", w, got, why)
		}
	})
}

// TestInitialStateExhaustively: all live replicas are in the ISR, and the most preferred of them leads.
func TestInitialStateExhaustively(t *testing.T) {
	each(func(w *testCase) {
		got, ok := InitialState(w.in.Replicas, w.in.Standing)
		var want isr.Set
		for _, id := range w.in.Replicas {
			if w.statuses[id] == Alive || w.statuses[id] == Restarted {
				want = append(want, id)
			}
		}
		if ok != (len(want) > 0) || !got.ISR.Equal(want) || ok && (got.Leader != want[0] || got.LeaderEpoch != 0 || got.PartitionEpoch != 0) {
			t.Fatalf("%v: %v %v", w, got, ok)
		}
	})
}

// TestTransferLeadershipExhaustively names each replica, and one broker without a replica, in every case.
func TestTransferLeadershipExhaustively(t *testing.T) {
	each(func(w *testCase) {
		for id := int32(1); id <= int32(len(w.in.Replicas))+1; id++ {
			in := w.in
			in.Chosen = &id
			checkNamedUnclean(t, w, in, id)
			got, ok := TransferLeadership(w.in, id)
			could := slices.Contains(in.Replicas, id) && in.Current.ISR.Has(id) && w.statuses[min(id, 4)] == Alive
			if ok && (!could || got.Leader != id || got.LeaderEpoch != in.Current.LeaderEpoch+1 || !got.ISR.Has(id) || !got.ISR.SubsetOf(in.Current.ISR)) {
				t.Fatalf("%v: wrong transfer to %d: %v", w, id, got)
			}
			unreadable := in.Current.Leader != isr.NoLeader && in.Standing(in.Current.Leader) == Unreadable
			if !ok && could && in.Current.Leader != id && !unreadable {
				t.Fatalf("%v: leadership was not transferred to %d", w, id)
			}
		}
	})
}

// checkNamedUnclean: naming a replica changes only which replica an unclean election elects.
func checkNamedUnclean(t *testing.T, w *testCase, in Input, id int32) {
	t.Helper()
	plain, plainly := Elect(w.in)
	got, why := Elect(in)
	live := slices.Contains(in.Replicas, id) && (in.Standing(id) == Alive || in.Standing(id) == Restarted)
	switch {
	case plainly != Unclean:
		if why != plainly || got.Leader != plain.Leader || !got.ISR.Equal(plain.ISR) {
			t.Fatalf("%v: naming %d gives %v %s, and without it %v %s", w, id, got, why, plain, plainly)
		}
	case live && (why != Unclean || got.Leader != id || !got.ISR.Equal(isr.Set{id})):
		t.Fatalf("%v: %d was named: %v %s", w, id, got, why)
	case !live && (why == Unclean || got.Leader != isr.NoLeader):
		t.Fatalf("%v: %d was named and is not live: %v %s", w, id, got, why)
	}
}
