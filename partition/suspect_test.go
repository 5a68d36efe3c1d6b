package partition

import (
	"math/bits"
	"slices"
	"testing"

	"baton/isr"
)

// eachSuspicion calls f for all cases of up to three replicas, with every set of suspects and each min.insync.replicas.
func eachSuspicion(f func(w *testCase, suspects isr.Set, plain Input)) {
	each(func(w *testCase) {
		if len(w.in.Replicas) > 3 {
			return
		}
		plain := w.in
		for mask := 0; mask < 1<<len(plain.Replicas); mask++ {
			var suspects isr.Set
			for id := int32(1); int(id) <= len(plain.Replicas); id++ {
				if s := w.statuses[id]; mask>>(id-1)&1 == 1 && (s == Alive || s == Restarted) {
					suspects = append(suspects, id)
				}
			}
			if len(suspects) != bits.OnesCount(uint(mask)) {
				continue // the same as another mask
			}
			for w.in.MinISR = 1; w.in.MinISR <= 3; w.in.MinISR++ {
				w.in.Suspect = suspects.Has
				f(w, suspects, plain)
			}
		}
		w.in = plain
	})
}

// TestSuspectsKeepWhatNoOtherReplicaCanTakeOver checks the rules that hold for every election with suspects. Each of them protects records.
func TestSuspectsKeepWhatNoOtherReplicaCanTakeOver(t *testing.T) {
	moved, kept := 0, 0
	eachSuspicion(func(w *testCase, suspects isr.Set, plain Input) {
		cur := w.in.Current
		got, why := Elect(w.in)
		member := cur.ISR.Any(suspects.Has)
		must := func(ok bool, rule string) {
			t.Helper()
			if !ok {
				t.Fatalf("%v, suspects %v, min.insync.replicas %d: %v by %s: %s", w, suspects, w.in.MinISR, got, why, rule)
			}
		}
		must((why == Keep) == got.SameContent(cur), "Keep does not match whether the state changed")
		must(got.Leader == cur.Leader || got.Leader == isr.NoLeader || !suspects.Has(got.Leader), "a suspect became the leader")
		must(len(got.ISR) > 0 && (why == Keep || got.Leader == isr.NoLeader || got.ISR.Has(got.Leader)), "invalid state")
		if member {
			must(why != Unclean, "an unclean election although a suspect may have all records")
			must(why == Keep || !got.ISR.Any(func(id int32) bool { return w.statuses[id] == Restarted && id != got.Leader }), "a new state hides a restart")
			must(got.Leader == isr.NoLeader || got.Leader == cur.Leader || w.statuses[got.Leader] != Restarted, "a restarted replica leads although a suspect may have more records")
		}
		if left := cur.ISR.Filter(func(id int32) bool { return suspects.Has(id) && !got.ISR.Has(id) && w.statuses[id] != Restarted }); len(left) > 0 { // others leave without a suspicion, too
			must(got.Leader != isr.NoLeader && !suspects.Has(got.Leader) && (w.statuses[got.Leader] == Alive || w.statuses[got.Leader] == Unreadable), "a suspect left the ISR, and no live replica leads")
			must(len(got.ISR) >= w.in.MinISR, "the ISR became smaller than min.insync.replicas")
			moved++
		} else if member {
			kept++
		}
		takeover := cur.ISR.Filter(func(id int32) bool { return w.statuses[id] == Alive && !suspects.Has(id) })
		if has := cur.Leader != isr.NoLeader && cur.ISR.Has(cur.Leader); has && suspects.Has(cur.Leader) && len(takeover) >= max(w.in.MinISR, 1) {
			must(takeover.Has(got.Leader), "a live in-sync replica did not take over")
		}
		if len(suspects) == 0 {
			without, reason := Elect(plain)
			must(why == reason && got.SameContent(without), "different from an election without suspects")
		}
		again := w.in
		again.Current = got
		if next, reason := Elect(again); why != Keep && !slices.ContainsFunc(got.ISR, func(id int32) bool { return w.statuses[id] == Restarted }) {
			must(reason == Keep, "the next election changes it again to "+next.String())
		}
	})
	if moved == 0 || kept == 0 {
		t.Errorf("%d suspects left the ISR, %d stayed", moved, kept)
	}
}

func TestNoLeadershipForSuspects(t *testing.T) {
	eachSuspicion(func(w *testCase, suspects isr.Set, _ Input) {
		for _, id := range w.in.Replicas {
			if got, ok := TransferLeadership(w.in, id); ok && (suspects.Has(id) || got.Leader != id || got.ISR.Any(suspects.Has) && len(got.ISR) > len(w.in.Current.ISR)) {
				t.Fatalf("%v, suspects %v: %v", w, suspects, got)
			}
		}
		a := Assignment{Replicas: w.in.Replicas, Adding: w.in.Replicas[:1], Removing: w.in.Replicas[len(w.in.Replicas)-1:]}
		if len(w.in.Replicas) < 2 {
			return
		}
		if got, why := AdvanceReassignment(&a, w.in); why != Keep && got.Leader != w.in.Current.Leader && suspects.Has(got.Leader) {
			t.Fatalf("%v, suspects %v: the reassignment makes %v the leader", w, suspects, got)
		}
	})
}
