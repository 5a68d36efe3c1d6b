package zkstore

import (
	"context"
	"errors"
	"testing"
	"time"

	"baton/epoch"
	"baton/planner"
)

func TestAClaimFencesAfterTheResignation(t *testing.T) {
	broker, s := pair(t)
	old := claim(t, broker, 1)
	c, rival, awaited := claimFrom(t, s, 2000001), claimFrom(t, broker, 2000002), false
	c.AwaitResignation = func(ctx context.Context) {
		awaited = true
		if v, err := s.ReadRole(ctx); err != nil || v.Controller.Owner != s.ID() || v.EpochVersion != old.Version {
			t.Errorf("during the wait: %+v, %v", v, err)
		}
		if _, err := broker.Claim(ctx, rival); !errors.Is(err, ErrTaken) {
			t.Errorf("another claim from the same view: %v", err)
		}
	}
	fence, err := s.Claim(t.Context(), c)
	if want := (epoch.Fence{Epoch: old.Epoch + 1, Version: old.Version + 1}); err != nil || !awaited || fence != want {
		t.Errorf("%v, %v; has waited: %v", fence, err, awaited)
	}
}

func TestAClaimYieldsToWhatHappensDuringTheResignation(t *testing.T) {
	for name, meanwhile := range map[string]func(*Session){
		"a hold":              func(s *Session) { s.PutHold(t.Context(), Hold{Who: "me"}) },
		"another claim":       func(s *Session) { claim(t, s, 2000002) },
		"/controller deleted": func(s *Session) { s.remove(t.Context(), pathController) },
	} {
		other, s := pair(t)
		claim(t, other, 1)
		c := claimFrom(t, s, 2000001)
		c.AwaitResignation = func(context.Context) { meanwhile(other) }
		if _, err := s.Claim(t.Context(), c); !errors.Is(err, ErrTaken) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAClaimAwaitsTheResignationAfterALostReply(t *testing.T) {
	inFakeTimeIfShort(t, func(t *testing.T) {
		addr, chroot := testServer(t)
		p := newProxy(t, addr)
		s := open(t, Config{Servers: []string{p.addr()}, Chroot: chroot, SessionTimeout: 10 * time.Second})
		claim(t, s, 1)
		c, awaited := claimFrom(t, s, 2000001), false
		c.AwaitResignation = func(context.Context) { awaited = true }
		p.loseReply(14)
		if fence, err := s.Claim(t.Context(), c); err != nil || fence.Epoch != 2 || !awaited {
			t.Fatalf("%v, %v; has waited: %v", fence, err, awaited)
		}
		within(t, "the loss of the reply", p.lost)
	})
}

func TestAFencedCommitSaysWhetherAReplyWasLost(t *testing.T) {
	inFakeTimeIfShort(t, func(t *testing.T) {
		addr, chroot := testServer(t)
		p := newProxy(t, addr)
		s := open(t, Config{Servers: []string{p.addr()}, Chroot: chroot, SessionTimeout: 10 * time.Second})
		st := s.Store(claim(t, s, 2000001))
		claim(t, s, 2000002)
		for _, lost := range []bool{false, true} {
			if lost {
				p.loseReply(14)
			}
			err := st.Commit(t.Context(), []planner.Write{{Body: planner.SaveBrokerHistory{}}}, func([]planner.Result) {})
			if !errors.Is(err, epoch.ErrFenced) || errors.Is(err, planner.ErrUnanswered) != lost {
				t.Errorf("lost: %v; %v", lost, err)
			}
		}
	})
}
