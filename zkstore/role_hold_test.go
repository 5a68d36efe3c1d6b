package zkstore

import (
	"context"
	"errors"
	"testing"

	"baton/epoch"
	"baton/zkstore/znode"
)

// A claim from a RoleView that is older than the hold is rejected.
func TestClaimAgainstUnseenHold(t *testing.T) {
	a, b := pair(t)
	fence := claim(t, a, 1)
	c := claimFrom(t, b, 2)
	c.Replace = nil
	if err := a.Role.PutHold(t.Context(), znode.Hold{Who: "me", Why: "test"}); err != nil {
		t.Fatal(err)
	}
	if err := a.Role.Release(t.Context(), fence); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Role.Claim(t.Context(), c); !errors.Is(err, ErrTaken) {
		t.Errorf("claimed in spite of a hold: %v", err)
	}
	if v, err := b.Role.ReadRole(t.Context()); err != nil || v.Controller != nil || v.Hold == nil || v.Hold.Who != "me" || v.Epoch != 1 {
		t.Errorf("%+v, %v", v, err)
	}
	if err := b.tree.Remove(t.Context(), znode.PathHold); err != nil {
		t.Fatal(err)
	}
	if f := claim(t, b, 2); f.Epoch != 2 {
		t.Errorf("%v", f)
	}
	if v, err := b.Role.ReadRole(t.Context()); err != nil || v.Hold != nil {
		t.Errorf("the claim left a hold: %+v, %v", v, err)
	}
}

// A takeover deletes the hold in the transaction of the claim, so that no other controller can claim in between.
func TestClaimClearsTheHold(t *testing.T) {
	a, b := pair(t)
	if err := a.Role.PutHold(t.Context(), znode.Hold{Who: "me", Why: "test"}); err != nil {
		t.Fatal(err)
	}
	c := claimFrom(t, b, 2)
	c.ClearHold = true
	if _, err := b.Role.Claim(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	v, err := b.Role.ReadRole(t.Context())
	if err != nil || v.Hold != nil || v.Controller == nil || v.Controller.BrokerID != 2 {
		t.Errorf("%+v, %v", v, err)
	}
	c = claimFrom(t, a, 1)
	c.ClearHold = true
	if _, err := a.Role.Claim(t.Context(), c); !errors.Is(err, ErrTaken) {
		t.Errorf("the hold that the claim was to clear is gone: %v", err)
	}
}

// No view shows the role as free without the hold that was written before the role was released.
func TestWatchRoleSeesHoldBeforeRelease(t *testing.T) {
	a, b := pair(t)
	views := make(chan znode.RoleView, 100)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- a.Role.WatchRole(ctx, func(v znode.RoleView) { views <- v }) }()
	for range 20 {
		if err := b.tree.Remove(t.Context(), znode.PathHold); err != nil {
			t.Fatal(err)
		}
		fence := claim(t, b, 5)
		for v := within(t, "b's claim", views); v.Controller == nil || v.Epoch != int32(fence.Epoch) || v.Hold != nil; {
			v = within(t, "b's claim", views)
		}
		if err := b.Role.PutHold(t.Context(), znode.Hold{Who: "me", Why: "test"}); err != nil {
			t.Fatal(err)
		}
		if err := b.Role.Release(t.Context(), fence); err != nil {
			t.Fatal(err)
		}
		for {
			v := within(t, "the release", views)
			if v.Controller == nil && v.Hold == nil {
				t.Fatal("free, and no hold")
			}
			if v.Controller == nil {
				break
			}
		}
	}
	cancel()
	if err := within(t, "the end", done); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestOfferHandover(t *testing.T) {
	a, b := pair(t)
	fence := claim(t, a, 1)
	h := znode.Handover{From: 1, To: 2, Consent: int32(fence.Epoch)}
	if err := a.Role.OfferHandover(t.Context(), epoch.Fence{Epoch: 1, Version: 77}, h); !errors.Is(err, epoch.ErrFenced) {
		t.Errorf("with a wrong fence: %v", err)
	}
	for _, before := range []*znode.Handover{nil, {From: 1, To: 3}, {From: 1, To: 3, Consent: 1}} {
		if before != nil {
			if err := b.Role.PutHandover(t.Context(), *before); err != nil {
				t.Fatal(err)
			}
		}
		if err := a.Role.OfferHandover(t.Context(), fence, h); err != nil {
			t.Fatal(err)
		}
		if v, err := b.Role.ReadRole(t.Context()); err != nil || v.Handover == nil || v.Handover.To != 2 || v.Handover.Consent != 1 {
			t.Errorf("%+v, %v", v, err)
		}
	}
}

func TestEphemeralRequestEndsWithItsSession(t *testing.T) {
	a, b := pair(t)
	for i, ephemeral := range []bool{false, true, true} { // each request replaces the one before
		if err := b.Role.PutHandover(t.Context(), znode.Handover{From: 1, To: int32(2 + i), Ephemeral: ephemeral}); err != nil {
			t.Fatal(err)
		}
		if n, err := a.conn.Read(t.Context(), znode.PathHandover); err != nil || !n.Exists || (n.Stat.EphemeralOwner != 0) != ephemeral {
			t.Errorf("ephemeral %t: %+v, %v", ephemeral, n.Stat, err)
		}
	}
}
