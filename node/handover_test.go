package node

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/node/internal/process"
)

// A handover does not wait for a Baton that has stopped, even if that happens while the handover is written.
func TestAHandoverEndsWhenItsSuccessorStops(t *testing.T) {
	for name, after := range map[string]time.Duration{"during the write": 0, "later": time.Second} {
		for _, byOperator := range []bool{true, false} {
			inWorld(t, 0, func(t *testing.T, w *world) {
				a := w.join(t, a1, process.Active)
				time.Sleep(time.Second)
				w.startIdleMember()
				time.Sleep(time.Second)
				w.once(beforeOffer, func() {
					time.AfterFunc(after, w.stopIdleMember)
					time.Sleep(time.Millisecond)
				})
				begun := time.Now()
				if byOperator {
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					err := a.Handover(ctx, idleMember, admin.Request{}, quiet)
					if err == nil || !strings.Contains(err.Error(), "has stopped") || !a.leads() {
						t.Errorf("%s: %v, leads: %v", name, err, a.leads())
					}
				} else {
					a.stop()
					<-a.over
				}
				if took := time.Since(begun); took > after+time.Millisecond || w.now().Handover != nil {
					t.Errorf("%s, by an operator: %v: took %v, and left %+v", name, byOperator, took, w.now().Handover)
				}
			})
		}
	}
}

// Only a Baton that has lost the role against its will lets a minute pass before it replaces another one.
func TestAHandoverIsNoReplacement(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		b := w.join(t, b2, process.Standby)
		time.Sleep(time.Second)
		replaced := func(x *actor) bool { return !x.parts.role.State().ReplacedAt.IsZero() }
		for _, to := range []int32{b2, a1} { // offered by the active Baton, and then requested by the standby
			if err := a.Handover(t.Context(), to, admin.Request{}, quiet); err != nil {
				t.Fatal(err)
			}
			if time.Sleep(time.Second); replaced(a) || replaced(b) {
				t.Errorf("after the handover to %d: %v, %v", to, replaced(a), replaced(b))
			}
		}
		w.startIdleMember()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := a.Handover(ctx, idleMember, admin.Request{}, quiet); err == nil {
			t.Fatal("no error")
		}
		w.brokerClaims(1)
		if time.Sleep(time.Second); !replaced(a) {
			t.Error("a handover that has failed excuses a later replacement")
		}
	})
}

// A command whose caller has given up while the campaign was busy is not carried out later.
func TestAnAbandonedHandbackChangesNothing(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.once(beforeClaim, func() { time.Sleep(3 * time.Second) })
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := a.Handback(ctx, admin.Request{}, quiet); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		if time.Sleep(10 * time.Second); !a.leads() || w.now().Hold != nil {
			t.Errorf("%+v", w.now())
		}
	})
}
