package node

import (
	"fmt"
	"testing"
	"time"

	"baton/admin"
	"baton/controller/api"
	"baton/epoch"
	"baton/node/internal/process"
	"baton/partition"
	"baton/partition/loss"
)

// A loss stays until an operator has confirmed at least its size, whichever Baton is asked.
func TestLosses(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		b := w.join(t, b2, process.Standby)
		id := partition.ID{Topic: "ledger"}
		expect := func(when, want string) admin.Losses {
			t.Helper()
			time.Sleep(10 * time.Second)
			all, err := b.Losses(t.Context())
			got := ""
			for _, l := range all.Losses {
				got += fmt.Sprintf("[%d %t %s]", l.Records, l.Exact, l.Who)
			}
			if err != nil || got != want {
				t.Fatalf("%s: %s, want %s; %v", when, got, want, err)
			}
			return all
		}
		elections := int32(0)
		elect := func() {
			elections++
			risked := &api.ElectionLoss{ID: id, Unclean: true,
				Election: loss.Election{LeaderEpoch: elections, Uncompared: []int32{1}, Doubt: true}}
			a.parts.losses.Elected(&api.Decision{ID: id, Asked: &api.Asked{Who: "ann"}, Loss: risked}, nil, false)
		}
		compare := func(lost int64, intact bool) {
			a.parts.losses.Compared(id, 1, &api.Returned{Measured: true, Lost: lost, Intact: intact, SinceEpoch: epoch.Leader(elections)})
		}
		w.setDown(true)
		elect()
		time.Sleep(2 * time.Second)
		w.setDown(false)
		early := expect("after an election, and an outage of ZooKeeper", "[0 false ann]")
		compare(0, false)
		expect("the old leader has an empty disk", "[0 false ann]")
		a.parts.losses.Measured(id, 0, 40)
		late := expect("a log shows more", "[40 false ann]")
		if err := b.ConfirmLosses(t.Context(), early, admin.Request{}); admin.KindOf(err) != admin.KindPartly {
			t.Errorf("confirming less than is lost: %v", err)
		}
		expect("less was confirmed", "[40 false ann]")
		if err := b.ConfirmLosses(t.Context(), late, admin.Request{}); err != nil {
			t.Error(err)
		}
		compare(40, true)
		expect("the confirmed number was right", "")
		compare(50, true)
		expect("another replica had more", "[50 true ]")
		elect()
		expect("after a second election", "[50 true ][0 false ann]")
		compare(0, true)
		expect("that one has lost nothing", "[50 true ]")
		a.parts.losses.WentOffline(id)
		a.parts.losses.Measured(id, 0, 7)
		a.stop()
		<-a.over
		expect("a loss just before the Baton stops", "[50 true ][7 false ]")
	})
}

// That there were more losses than the znode has is confirmed only by an operator who was shown that.
func TestIncompleteLosses(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.must(w.store.EnsurePaths(t.Context()))
		w.must(w.store.Records.ChangeLosses(t.Context(), func(l *loss.Record) { l.Incomplete = true }))
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		for _, shown := range []bool{false, true} {
			if err := a.ConfirmLosses(t.Context(), admin.Losses{Incomplete: shown}, admin.Request{}); err != nil {
				t.Fatal(err)
			}
			if left, err := a.Losses(t.Context()); err != nil || left.Incomplete == shown {
				t.Errorf("shown %v: %+v, %v", shown, left, err)
			}
		}
	})
}
