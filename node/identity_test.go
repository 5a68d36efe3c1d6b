package node

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"baton/node/internal/process"
)

// A second process with the id of a running one reports that and does not claim, whatever its name is and which controller is active.
func TestASecondProcessWithTheSameID(t *testing.T) {
	for name, broker := range map[string]int32{"the first one leads": 0, "a broker leads": 1} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, broker, func(t *testing.T, w *world) {
				a := w.join(t, a1, process.Standby)
				time.Sleep(time.Second)
				b := w.join(t, a1, process.Active)
				time.Sleep(time.Minute)
				if b.leads() || a.leads() != (broker == 0) || w.claimed() > 1 {
					t.Errorf("a leads: %v, b leads: %v, %d claims", a.leads(), b.leads(), w.claimed())
				}
				if ready, why := b.Ready(); ready || !strings.Contains(why, `id 2000001 is in use by "baton-2000001"`) {
					t.Errorf("ready: %v, %q", ready, why)
				}
				a.stop()
				<-a.over
				time.Sleep(5 * time.Second)
				if !b.leads() {
					t.Error("the second one never takes part after the first one has ended")
				}
			})
		})
	}
}

// A killed process is replaced before its session has expired. If it was only suspended, it does not claim any more.
func TestAProcessThatDoesNotAnswerIsReplaced(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		resume := w.suspend(a)
		b := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		if !b.leads() || w.gapCount() != 0 {
			t.Fatalf("b leads: %v, %d gaps", b.leads(), w.gapCount())
		}
		resume()
		time.Sleep(time.Minute)
		if a.leads() || !b.leads() || w.claimed() != 2 {
			t.Errorf("a leads: %v, b leads: %v, %d claims", a.leads(), b.leads(), w.claimed())
		}
	})
}

func TestTheIDOfABroker(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.register(a1)
		a := w.join(t, a1, process.Active)
		<-a.over // it refuses to start
		var wrong interface{ WrongConfiguration() bool }
		if !errors.As(a.ended, &wrong) || w.claimed() != 0 {
			t.Errorf("it ended with %v after %d claims", a.ended, w.claimed())
		}
	})
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		w.register(a1) // a broker was started with a Baton's id
		time.Sleep(5 * time.Second)
		if a.leads() || w.now().Controller != nil {
			t.Error("it is active although a broker has its id")
		}
		w.unregister(a1)
		time.Sleep(5 * time.Second)
		if !a.leads() {
			t.Error("it does not lead after the broker was stopped")
		}
	})
}

// A Baton that could not be the controller does not interrupt a working one.
func TestABatonThatCouldNotLead(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		putState := func(controllerEpoch int32) {
			w.put("/brokers/topics/t/partitions/0/state",
				fmt.Sprintf(`{"version":1,"controller_epoch":%d,"leader":1,"leader_epoch":0,"isr":[1]}`, controllerEpoch))
		}
		w.put("/brokers/topics/t", `{"version":1,"partitions":{"0":[1]}}`)
		putState(math.MaxInt32)
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Minute / 2)
		if w.claimed() != 0 || !strings.Contains(a.why(), "too close to the largest value") {
			t.Errorf("%d claims, %q", w.claimed(), a.why())
		}
		putState(6)
		time.Sleep(time.Minute)
		if !a.leads() {
			t.Error("it never looks again")
		}
	})
}
