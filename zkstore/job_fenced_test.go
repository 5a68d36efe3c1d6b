package zkstore

import (
	"errors"
	"testing"

	"baton/cluster/job"
	"baton/epoch"
	"baton/zkstore/znode"
)

func TestAutomaticRepairNeedsItsClaimAndTheLastJob(t *testing.T) {
	a, b := pair(t)
	ctx, fence := t.Context(), claim(t, a, 2000001)
	expect := func(got, want error) {
		t.Helper()
		if !errors.Is(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
	first, second := jobOf("a", 1), jobOf("b", 1)
	first.Failures = []job.Failure{{Broker: 1}}
	expect(a.Jobs.StartJobAfter(ctx, fence, "", first), nil)
	expect(a.Jobs.ChangeJobFenced(ctx, fence, "a", (*job.Head).Decline), nil)
	markEnded(t, b)
	startJob(t, b, second)
	second.Declined = first.Failures // a cancellation outlasts its job
	expectOnlyJob(t, b, second)

	markEnded(t, b)
	drop := func(h *job.Head) { h.Declined = nil }
	expect(a.Jobs.StartJobAfter(ctx, fence, "a", jobOf("c", 1)), ErrJobChanged)
	expect(a.Jobs.ChangeJobFenced(ctx, fence, "a", drop), ErrJobChanged)
	write(t, b, znode.PathControllerEpoch, "99")
	expect(a.Jobs.StartJobAfter(ctx, fence, "b", jobOf("c", 1)), epoch.ErrFenced)
	expect(a.Jobs.ChangeJobFenced(ctx, fence, "b", drop), epoch.ErrFenced)
}

func TestRepairReplacesAJobInOneTransaction(t *testing.T) {
	a, b := pair(t)
	ctx, fence := t.Context(), claim(t, a, 2000001)
	old, next := jobOf("a", 1), jobOf("b", 1)
	old.OwnRates, next.Declined = job.Rates{}, []job.Failure{{Broker: 2}}
	startJob(t, b, old)
	if _, running := errors.AsType[*JobRunningError](a.Jobs.ReplaceJob(ctx, fence, old.Head, next)); !running {
		t.Fatal("a job was replaced without what it has begun")
	}
	next.Inherited = &job.Inherited{Changes: old.Steps}
	seen, err := b.Jobs.ChangeJob(ctx, func(h *job.Head) error {
		h.Declined = []job.Failure{{Broker: 1}}
		return h.Pause(job.Change{Who: "ann"})
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Jobs.ReplaceJob(ctx, fence, old.Head, next); !errors.Is(err, ErrJobChanged) {
		t.Fatalf("after a pause that the decision has not seen: %v", err)
	}
	rates := job.Rates{3: {1000}}
	err = a.Jobs.ChangeJobFenced(ctx, fence, "a", func(h *job.Head) { h.OwnRates, h.OwnMoveRates = rates, rates })
	if err = errors.Join(err, a.Jobs.ReplaceJob(ctx, fence, seen, next)); err != nil {
		t.Fatal(err)
	}
	next.OwnRates, next.OwnMoveRates, next.Declined = rates, rates, []job.Failure{{Broker: 1}, {Broker: 2}}
	expectOnlyJob(t, b, next)

	third := jobOf("c", 1)
	third.Inherited = next.Inherited
	write(t, b, znode.PathControllerEpoch, "99")
	if err := a.Jobs.ReplaceJob(ctx, fence, next.Head, third); !errors.Is(err, epoch.ErrFenced) {
		t.Fatalf("without the claim: %v", err)
	}
}
