package zkstore

import (
	"errors"
	"testing"

	"baton/epoch"
	"baton/internal/model/job"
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
	expect(a.StartJobAfter(ctx, fence, "", first), nil)
	expect(a.ChangeJobFenced(ctx, fence, "a", (*job.Head).Decline), nil)
	markEnded(t, b)
	startJob(t, b, second)
	second.Declined = first.Failures // a cancellation outlasts its job
	expectOnlyJob(t, b, second)

	markEnded(t, b)
	drop := func(h *job.Head) { h.Declined = nil }
	expect(a.StartJobAfter(ctx, fence, "a", jobOf("c", 1)), ErrJobChanged)
	expect(a.ChangeJobFenced(ctx, fence, "a", drop), ErrJobChanged)
	write(t, b, pathControllerEpoch, "99")
	expect(a.StartJobAfter(ctx, fence, "b", jobOf("c", 1)), epoch.ErrFenced)
	expect(a.ChangeJobFenced(ctx, fence, "b", drop), epoch.ErrFenced)
}
