package zkstore

import (
	"context"
	"errors"
	"testing"
	"time"

	"baton/controller/api"
	"baton/epoch"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

func TestAClaimFencesAfterTheResignation(t *testing.T) {
	broker, s := pair(t)
	old := claim(t, broker, 1)
	c, rival, awaited := claimFrom(t, s, 2000001), claimFrom(t, broker, 2000002), false
	c.Replace.Baton, rival.Replace.Baton = nil, nil
	inFlight, err := broker.Role.opsToReplace(t.Context(), rival)
	if err != nil {
		t.Fatal(err)
	}
	c.AwaitResignation = new(func(ctx context.Context) {
		awaited = true
		if v, err := s.Role.ReadRole(ctx); err != nil || v.Controller.Owner != s.ID() || v.EpochVersion != old.Version {
			t.Errorf("during the wait: %+v, %v", v, err)
		}
		if _, err := broker.Role.Claim(ctx, rival); !errors.Is(err, ErrTaken) {
			t.Errorf("another claim from the same view: %v", err)
		}
		if _, err := broker.conn.Transact(ctx, "claim", inFlight); err == nil {
			t.Error("a claim that was in flight has deleted /controller")
		}
	})
	fence, err := s.Role.Claim(t.Context(), c)
	if want := (epoch.Fence{Epoch: old.Epoch + 1, Version: old.Version + 1}); err != nil || !awaited || fence != want {
		t.Errorf("%v, %v; has waited: %v", fence, err, awaited)
	}
}

// A broker reads the version of /controller, and checks it when it writes a configuration, also that of a new topic.
func TestAClaimLetsABrokerWriteAConfiguration(t *testing.T) {
	broker, s := pair(t)
	claim(t, broker, 1)
	c := claimFrom(t, s, 2000001)
	c.AwaitResignation = new(func(ctx context.Context) {
		if _, err := broker.conn.Transact(ctx, "check", []jute.MultiOp{broker.tree.OpCheck(znode.PathController,
			c.Replace.Version)}); err != nil {
			t.Errorf("the broker's write: %v", err)
		}
	})
	if _, err := s.Role.Claim(t.Context(), c); err != nil {
		t.Fatal(err)
	}
}

func TestAClaimYieldsToWhatHappensDuringTheResignation(t *testing.T) {
	for name, meanwhile := range map[string]func(*Session){
		"a hold":              func(s *Session) { s.Role.PutHold(t.Context(), znode.Hold{Who: "me"}) },
		"another claim":       func(s *Session) { claim(t, s, 2000002) },
		"/controller deleted": func(s *Session) { s.tree.Remove(t.Context(), znode.PathController) },
	} {
		other, s := pair(t)
		claim(t, other, 1)
		c := claimFrom(t, s, 2000001)
		c.AwaitResignation = new(func(context.Context) { meanwhile(other) })
		if _, err := s.Role.Claim(t.Context(), c); !errors.Is(err, ErrTaken) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAClaimAwaitsTheResignationAfterALostReply(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		addr, chroot := servertest.Shared(t)
		p := newProxy(t, addr)
		s := open(t, Config{Servers: []string{p.addr()}, Chroot: chroot, SessionTimeout: 10 * time.Second})
		claim(t, s, 1)
		c, awaited := claimFrom(t, s, 2000001), false
		c.AwaitResignation = new(func(context.Context) { awaited = true })
		p.loseReply(14)
		if fence, err := s.Role.Claim(t.Context(), c); err != nil || fence.Epoch != 2 || !awaited {
			t.Fatalf("%v, %v; has waited: %v", fence, err, awaited)
		}
		within(t, "the loss of the reply", p.lost)
	})
}

func TestAFencedCommitSaysWhetherAReplyWasLost(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		addr, chroot := servertest.Shared(t)
		p := newProxy(t, addr)
		s := open(t, Config{Servers: []string{p.addr()}, Chroot: chroot, SessionTimeout: 10 * time.Second})
		st := s.Store(claim(t, s, 2000001))
		claim(t, s, 2000002)
		for _, lost := range []bool{false, true} {
			if lost {
				p.loseReply(14)
			}
			err := st.Commit(t.Context(), []api.Write{{Body: api.SaveBrokerHistory{}}}, func([]api.Result) {})
			if !errors.Is(err, epoch.ErrFenced) || errors.Is(err, api.ErrUnanswered) != lost {
				t.Errorf("lost: %v; %v", lost, err)
			}
		}
	})
}
