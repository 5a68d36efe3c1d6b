package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/node/internal/process"
)

// A Baton in mode observe does not claim before an operator has run takeover on any Baton of the cluster. This remains after restarts.
func TestObserve(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Observe)
		w.remove("/controller") // the broker that is the controller restarts
		time.Sleep(20 * time.Second)
		if w.claimed() != 0 {
			t.Fatal("it claimed by itself")
		}
		if ready, why := a.Ready(); !ready {
			t.Error(why)
		}
		w.brokerClaims(2)
		b := w.join(t, b2, process.Observe)
		time.Sleep(time.Second)
		if err := a.Takeover(t.Context(), admin.Request{Who: "ann"}, quiet); err != nil || !a.leads() {
			t.Fatalf("takeover: %v", err)
		}
		if record := w.get("/baton/takeover"); !strings.Contains(record, `"who":"ann"`) {
			t.Errorf("recorded: %s", record)
		}
		a.stop() // hands over
		<-a.over
		time.Sleep(time.Second)
		if !b.leads() {
			t.Error("the other one does not take part")
		}
		b.stop()
		<-b.over
		c := w.join(t, a1, process.Observe)
		time.Sleep(5 * time.Second)
		if !c.leads() {
			t.Error("a restarted one does not take part")
		}
	})
}

// An active controller that has claimed without `takeover` does not hand over to a Baton in mode observe before an operator has run
// takeover.
func TestHandoverToAnObserver(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		b := w.join(t, b2, process.Observe)
		time.Sleep(time.Second)
		for _, x := range []*actor{a, b} {
			if err := x.Handover(t.Context(), b2, admin.Request{}, quiet); admin.KindOf(err) != admin.KindRefused {
				t.Errorf("handover: %v", err)
			}
		}
		claims := w.claimed()
		if err := a.Takeover(t.Context(), admin.Request{}, quiet); err != nil || w.claimed() != claims {
			t.Errorf("takeover on the active one: %v, %d claims", err, w.claimed()-claims)
		}
		if err := a.Handover(t.Context(), b2, admin.Request{}, quiet); err != nil {
			t.Errorf("handover after takeover: %v", err)
		}
		if time.Sleep(time.Second); !b.leads() {
			t.Error("the observer does not lead")
		}
	})
}

// While ZooKeeper is offline, commands fail early, and /leader reports immediately that another controller may be active.
func TestCommandsWithoutZooKeeper(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		if role, err := a.Role(); role != admin.RoleActive || err != nil {
			t.Errorf("%s, %v", role, err)
		}
		w.setDown(true)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		begun := time.Now()
		if err := a.Takeover(ctx, admin.Request{}, quiet); admin.KindOf(err) != admin.KindUnreachable || time.Since(begun) > 10*time.Second {
			t.Errorf("after %v: %v", time.Since(begun), err)
		}
		time.Sleep(time.Minute)
		if role, err := a.Role(); role == admin.RoleActive {
			t.Errorf("%s, %v", role, err)
		}
		w.setDown(false)
	})
}

// After the only Baton has restarted, it takes the role back from a broker: at once, then after growing pauses, and not after a hand-back.
// Meanwhile status and verdict say that a broker has the role.
func TestTakeBack(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Observe)
		after := func(d time.Duration, leads, replaced bool, when string) {
			t.Helper()
			time.Sleep(d)
			st, err := a.Status(t.Context())
			if r := a.Problems(t.Context(), 0, ""); err != nil || a.leads() != leads || st.ReplacedByBroker != replaced || (r.Kinds["replaced-by-broker"] != "") != replaced {
				t.Errorf("%s: leads %t, replaced %t, verdict %v, %v", when, a.leads(), st.ReplacedByBroker, r.Kinds, err)
			}
		}
		restart := func() {
			a.stop()
			<-a.over
			w.brokerClaims(2)
			a = w.join(t, a1, process.Observe)
		}
		takeover := func() {
			if err := a.Takeover(t.Context(), admin.Request{Who: "ann"}, quiet); err != nil {
				t.Fatal(err)
			}
		}
		after(time.Minute, false, false, "before the first takeover")
		takeover()
		restart()
		after(3*time.Second, true, false, "after the first restart")
		for _, pause := range []time.Duration{15 * time.Second, 30 * time.Second, time.Minute} {
			restart()
			after(pause-6*time.Second, false, true, "during a pause of "+pause.String())
			after(6*time.Second, true, false, "after a pause of "+pause.String())
		}
		restart()
		after(3*time.Second, false, true, "during the next pause")
		takeover()
		restart()
		after(3*time.Second, true, false, "an operator's takeover has ended the pauses")
		w.putHold("ann")
		restart()
		after(5*time.Minute, false, false, "after a hand-back")
	})
}

// The other Batons learn of a mode that a reload has changed.
func TestReloadedMode(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		b := w.join(t, b2, process.Observe)
		time.Sleep(5 * time.Second)
		b.files.Store(configOf(t, b2, process.Standby))
		if _, _, err := b.Reload(t.Context(), admin.Request{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if err := a.Handover(t.Context(), b2, admin.Request{}, quiet); err != nil {
			t.Error(err)
		}
	})
}
