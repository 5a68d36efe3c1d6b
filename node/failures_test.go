package node

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/admin"
	"baton/controller/planner"
	"baton/node/internal/process"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// Only a term that has lasted for a minute makes earlier failures count no more.
func TestAStableTermForgetsFailures(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		for _, c := range []struct{ lasts, pause time.Duration }{
			{time.Second, 500 * time.Millisecond}, {50 * time.Second, time.Second}, {time.Second, 2 * time.Second}, {70 * time.Second, 500 * time.Millisecond},
		} {
			time.Sleep(c.lasts)
			a.session().endTerm <- errTest
			if time.Sleep(c.pause - time.Millisecond); a.leads() || w.now().Controller != nil {
				t.Errorf("%+v: it has claimed too early, or kept /controller", c)
			}
			if time.Sleep(502 * time.Millisecond); !a.leads() {
				t.Fatalf("%+v: it has not claimed", c)
			}
		}
		if all := a.parts.alarms.List(); len(all) != 1 || all[0].Count != 4 {
			t.Errorf("%+v", all)
		}
	})
}

func TestAFailedClaimIsRepeatedAfterAPause(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.failing(beforeClaim, 4)
		a := w.join(t, a1, process.Standby)
		if time.Sleep(7 * time.Second); a.leads() || !strings.Contains(a.why(), "cannot claim /controller") {
			t.Errorf("leads: %v, %q", a.leads(), a.why())
		}
		if time.Sleep(2 * time.Second); !a.leads() || a.why() != "" {
			t.Errorf("leads: %v, %q", a.leads(), a.why())
		}
	})
}

// A Baton whose term has failed leaves a broker alone until an operator runs `takeover`.
func TestAFailedBatonLeavesTheRoleToABroker(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		a.session().endTerm <- errTest
		synctest.Wait()
		w.brokerClaims(1)
		if time.Sleep(10 * time.Second); a.leads() || countAlarms(a, "failed as controller") != 1 {
			t.Errorf("leads: %v, %q", a.leads(), alarmTexts(a))
		}
		if err := a.Takeover(t.Context(), admin.Request{}, quiet); err != nil || countAlarms(a, "failed as controller") != 0 {
			t.Errorf("%v, %q", err, alarmTexts(a))
		}
	})
}

// A consent must not wait for the next process with the id of a Baton that has stopped.
func TestAConsentToAnOfflineBatonIsWithdrawn(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		w.failing(beforeConsent, 1)
		w.startIdleMember()
		w.must(w.store.Role.PutHandover(t.Context(), znode.Handover{To: idleMember}))
		if time.Sleep(time.Second); w.now().Handover.Consent != w.now().Epoch || w.now().Handover.From != a1 {
			t.Fatalf("%+v", w.now().Handover)
		}
		w.failing(beforeClearHandover, 1)
		w.stopIdleMember()
		if time.Sleep(time.Second); w.now().Handover != nil || !a.leads() {
			t.Errorf("%+v", w.now().Handover)
		}
		w.brokerClaims(1)
		if synctest.Wait(); a.parts.role.State().ReplacedAt.IsZero() {
			t.Error("the withdrawn consent excuses a replacement")
		}
	})
}

func TestReloadSaysWhatItHasApplied(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Active)
		time.Sleep(time.Second)
		a.files.Store(configOf(t, a1, process.Active, "log.level=error", "unclean.leader.election.enable=true",
			"zookeeper.session.timeout.ms=9000"))
		applied, restart, err := a.Reload(t.Context(), admin.Request{})
		if err != nil || len(applied) != 2 || len(restart) == 0 || a.commands.Level.String() != "error" {
			t.Errorf("applied %q, %q need a restart, level %v, %v", applied, restart, a.commands.Level, err)
		}
		synctest.Wait()
		err = a.current().ViewMachine(t.Context(), func(m *planner.Machine) {
			if !m.Snapshot().Settings.UncleanElection {
				t.Error("the term decides by the old settings")
			}
		})
		a.commands.Level.SetLevel(zap.DebugLevel)
		if _, _, again := a.Reload(t.Context(), admin.Request{}); errors.Join(err, again) != nil || a.commands.Level.String() != "debug" {
			t.Errorf("a level that was set at run time is %v now: %v, %v", a.commands.Level, err, again)
		}
	})
}
