package zkstore

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"baton/epoch"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/znode"
)

var info = znode.BatonInfo{Name: "a", Version: "test"}

func claimFrom(t *testing.T, s *Session, id int32) Claim {
	t.Helper()
	v, err := s.Role.ReadRole(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return Claim{ID: id, Info: info, Replace: v.Controller, EpochValue: v.Epoch, EpochVersion: v.EpochVersion}
}

func claim(t *testing.T, s *Session, id int32) epoch.Fence {
	t.Helper()
	f, err := s.Role.Claim(t.Context(), claimFrom(t, s, id))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestClaimRaceHasOneWinner(t *testing.T) {
	a, b := pair(t)
	for round := range 5 {
		ca, cb := claimFrom(t, a, 2000001), claimFrom(t, b, 2000002)
		var errs [2]error
		var fences [2]epoch.Fence
		var wg sync.WaitGroup
		wg.Go(func() { fences[0], errs[0] = a.Role.Claim(t.Context(), ca) })
		wg.Go(func() { fences[1], errs[1] = b.Role.Claim(t.Context(), cb) })
		wg.Wait()
		w := 0
		if errs[0] != nil {
			w = 1
		}
		if errs[w] != nil || !errors.Is(errs[1-w], ErrTaken) || fences[w].Epoch != epoch.Controller(round+1) {
			t.Fatalf("round %d: %v %v", round, fences, errs)
		}
	}
}

func TestTakeover(t *testing.T) {
	a, b := pair(t)
	old := claim(t, a, 1)
	v, err := b.Role.ReadRole(t.Context())
	if err != nil || v.Controller == nil || v.Controller.BrokerID != 1 || v.Controller.Owner != a.ID() || v.Epoch != 1 || len(v.Bad) != 0 {
		t.Fatalf("%+v, %v", v, err)
	}
	fence := claim(t, b, 2)
	if fence.Epoch != 2 || fence.Version != old.Version+1 {
		t.Errorf("fence %v after %v", fence, old)
	}
	if err := a.Store(old).VerifyFence(t.Context()); !errors.Is(err, epoch.ErrFenced) {
		t.Errorf("old claim: %v, want fenced", err)
	}
	if err := b.Store(fence).VerifyFence(t.Context()); err != nil {
		t.Error(err)
	}
	if err := a.Role.Release(t.Context(), old); !errors.Is(err, ErrRoleLost) {
		t.Errorf("release by the loser: %v", err)
	}
	if err := b.Role.Release(t.Context(), fence); err != nil {
		t.Error(err)
	}
	if v, _ := b.Role.ReadRole(t.Context()); v.Controller != nil || v.Epoch != 2 {
		t.Errorf("after the release: %+v", v)
	}
}

func TestClaimWithLostReply(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		addr, chroot := servertest.Shared(t)
		p := newProxy(t, addr)
		s := open(t, Config{Servers: []string{p.addr()}, Chroot: chroot, SessionTimeout: 10 * time.Second})
		c := claimFrom(t, s, 2000001)
		p.loseReply(14)
		fence, err := s.Role.Claim(t.Context(), c)
		if err != nil || fence.Epoch != 1 || fence.Version != 1 {
			t.Fatalf("%v, %v", fence, err)
		}
		within(t, "the loss of the reply", p.lost)
		if err := s.Store(fence).VerifyFence(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestWatchRole(t *testing.T) {
	a, b := pair(t)
	views := make(chan znode.RoleView, 100)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- a.Role.WatchRole(ctx, func(v znode.RoleView) { views <- v }) }()
	until := func(what string, ok func(znode.RoleView) bool) {
		t.Helper()
		for {
			v := within(t, what, views)
			if ok(v) {
				return
			}
		}
	}
	until("the first view", func(v znode.RoleView) bool { return v.Controller == nil && v.EpochVersion == -1 })
	fence := claim(t, b, 5)
	until("b's claim", func(v znode.RoleView) bool { return v.Controller != nil && v.Controller.BrokerID == 5 && v.Epoch == 1 })
	if err := b.Role.Release(t.Context(), fence); err != nil {
		t.Fatal(err)
	}
	until("b's release", func(v znode.RoleView) bool { return v.Controller == nil && v.Epoch == 1 && v.EpochVersion == 1 })
	if err := b.Role.PutHold(t.Context(), znode.Hold{Who: "me", Why: "test"}); err != nil {
		t.Fatal(err)
	}
	until("the hold", func(v znode.RoleView) bool { return v.Hold != nil && v.Hold.Who == "me" })
	if err := b.tree.Remove(t.Context(), znode.PathHold); err != nil {
		t.Fatal(err)
	}
	until("the end of the hold", func(v znode.RoleView) bool { return v.Hold == nil })
	if err := b.register(t.Context(), znode.Member{ID: 9, BatonInfo: info, Mode: "standby", Host: "h", PID: 1}); err != nil {
		t.Fatal(err)
	}
	until("a member", func(v znode.RoleView) bool {
		return len(v.Members) == 1 && v.Members[0].ID == 9 && v.Members[0].Name == "a"
	})
	write(t, b, znode.PathMigration, `{"version":0,"kraft_controller_id":3000,"kraft_controller_epoch":1}`)
	write(t, b, znode.PathController, `rubbish`)
	until("migration and rubbish", func(v znode.RoleView) bool {
		return v.Migration != "" && v.Bad[znode.PathController] != "" && v.Controller != nil
	})
	cancel()
	if err := within(t, "the end", done); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestHandover(t *testing.T) {
	a, b := pair(t)
	fence := claim(t, a, 1)
	if err := b.Role.PutHandover(t.Context(), znode.Handover{From: 1, To: 2}); err != nil {
		t.Fatal(err)
	}
	v, err := a.Role.ReadRole(t.Context())
	if err != nil || v.Handover == nil || v.Handover.Consent != 0 {
		t.Fatalf("%+v, %v", v, err)
	}
	h := *v.Handover
	h.Consent = int32(fence.Epoch)
	if err := a.Role.PutHandoverConsent(t.Context(), epoch.Fence{Epoch: 1, Version: 77}, h); !errors.Is(err, epoch.ErrFenced) {
		t.Errorf("with a wrong fence: %v", err)
	}
	if err := a.Role.PutHandoverConsent(t.Context(), fence, h); err != nil {
		t.Fatal(err)
	}
	c := claimFrom(t, b, 2)
	c.Handover = true
	if _, err := b.Role.Claim(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	if v, _ := b.Role.ReadRole(t.Context()); v.Handover != nil || v.Controller.BrokerID != 2 {
		t.Errorf("%+v", v)
	}
}
