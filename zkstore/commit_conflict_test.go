package zkstore

import (
	"sync/atomic"
	"testing"
	"time"

	"baton/controller/api"
	"baton/partition"
	"baton/testbed/kit/tier"
	"baton/testbed/simzk"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"
)

// moveEveryFifth writes every fifth state as another client would.
func moveEveryFifth(tb testing.TB, st *Store, writes []api.Write) {
	tb.Helper()
	var theirs []api.Write
	for i := 3; i < len(writes); i += 5 {
		w := writes[i].Body.(api.SetState)
		w.State.Leader, w.State.ISR = 3, []int32{3}
		theirs = append(theirs, api.Write{Seq: uint64(i), Body: w})
	}
	if err := st.Commit(tb.Context(), theirs, func([]api.Result) {}); err != nil {
		tb.Fatal(err)
	}
}

// check commits writes of which every fifth conflicts, if it is one of the first ones. All others are written once and reported
// once.
func check(tb testing.TB, st *Store, writes []api.Write, moved int) {
	tb.Helper()
	got := &results{m: map[uint64]api.Result{}}
	if err := st.Commit(tb.Context(), writes, got.done); err != nil {
		tb.Fatal(err)
	}
	ids := make([]partition.ID, len(writes))
	for i, w := range writes {
		ids[i] = w.Body.(api.SetState).ID
	}
	there, err := st.ReadStates(tb.Context(), ids)
	if err != nil {
		tb.Fatal(err)
	}
	for i := range writes {
		r, ok := got.m[uint64(i)]
		conflict := i < moved && i%5 == 3
		leader, outcome := int32(2), api.Applied
		if conflict {
			leader, outcome = 3, api.Conflict
		}
		switch is := there[i].State; {
		case !ok || r.Outcome != outcome || !conflict && r.Version != 1 || conflict && r.Found.State.Leader != leader:
			tb.Fatalf("write %d: %+v, conflict: %v", i, r, conflict)
		case is.Leader != leader || is.PartitionEpoch != 1:
			tb.Fatalf("write %d: there is %v", i, is)
		}
	}
}

// requests counts the requests that the server gets from all clients, without pings.
func requests(srv *simzk.Server) (n *atomic.Int64, stop func()) {
	n = new(atomic.Int64)
	f := srv.Inject(simzk.Fault{Do: simzk.CutBefore, Match: func(r simzk.Request) bool {
		if r.Op != jute.OpPing {
			n.Add(1)
		}
		return false
	}})
	return n, f.Remove
}

// Every batch has conflicts. Each batch is read at once, and the writes without a conflict are sent again.
func TestConflictsInAFifthOfAllWrites(t *testing.T) {
	n := tier.Pick(6_000, 6_000, 60_000)
	srv, cfg := ownServer(t, nil)
	_, st, writes := manyStates(t, cfg, n)
	moveEveryFifth(t, st, writes)
	asked, stop := requests(srv)
	check(t, st, writes, n)
	stop()
	if batches := int64(n/st.s.cfg.MaxBatch + 2); asked.Load() > 5*batches {
		t.Errorf("%d requests for %d writes with 20%% conflicts; without any it would be %d", asked.Load(), n, batches)
	}
}

// An answer is lost after half of the batches, with the answers of the other batches in progress, applied or not. All are read back,
// each write is reported once, and the missing ones are written again.
func TestAnswerLostAfterHalfTheBatches(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		for _, do := range []simzk.Action{simzk.CutBefore, simzk.CutAfter, simzk.DropReply} {
			srv, cfg := ownServer(t, nil)
			cfg.MaxBatch, cfg.SessionTimeout = 100, 3*time.Second
			_, st, writes := manyStates(t, cfg, 2000)
			moveEveryFifth(t, st, writes[:1500])
			f := srv.Inject(simzk.Fault{Op: jute.OpMulti, Skip: 10, Times: 1, Do: do})
			check(t, st, writes, 1500)
			if f.Hits() != 1 {
				t.Errorf("%v: %d answers lost", do, f.Hits())
			}
		}
	})
}
