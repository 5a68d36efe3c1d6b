package gcpace

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"
)

func TestPercent(t *testing.T) {
	const mb = 1 << 20
	for live, want := range map[uint64]int{0: 400, 10 * mb: 400, 48 * mb: 400, 60 * mb: 300, 120 * mb: 100, 150 * mb: 60, 200 * mb: 40, 1 << 40: 40} {
		if got := percent(live); got != want {
			t.Errorf("%d MB live: %d, want %d", live/mb, got, want)
		}
	}
	last := maxPercent
	for live := uint64(0); live < 2*heapBudget; live += mb {
		got := percent(live)
		if heap := live + live*uint64(got)/100; got > last || got < minPercent || heap > max(heapBudget, live+live*minPercent/100) {
			t.Fatalf("%d MB live: %d%%, after %d%%; a heap of %d MB", live/mb, got, last, heap/mb)
		}
		last = got
	}
}

func gogc() int {
	s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(s)
	return int(s[0].Value.Uint64())
}

func unset(string) (string, bool) { return "", false }

// TestPaceFollowsLiveHeap: the GC percentage follows the live heap after each collection, and stop restores the
// original one.
func TestPaceFollowsLiveHeap(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	stop := Start(unset)
	defer stop()
	if got := gogc(); got != maxPercent {
		t.Fatalf("a small heap: %d%%", got)
	}
	await := func(what string, ok func(percent int) bool) {
		t.Helper()
		for end := time.Now().Add(time.Minute); !ok(gogc()); runtime.GC() {
			if time.Now().After(end) {
				t.Fatalf("%s: %d%%", what, gogc())
			}
		}
	}
	big := make([]byte, 80<<20) // never accessed, so it takes no memory
	await("80 MB live", func(p int) bool { return p < 210 && p > 150 })
	runtime.KeepAlive(big)
	await("little live again", func(p int) bool { return p == maxPercent })
	stop()
	if got := gogc(); got != 100 {
		t.Errorf("stopped: %d%%", got)
	}
	runtime.GC()
	runtime.GC()
	if got := gogc(); got != 100 {
		t.Errorf("stopped, and collected: %d%%", got)
	}
}

func TestHeldMemoryEarnsNoGarbage(t *testing.T) {
	const mb = 1 << 20
	for held, want := range map[int64]int{0: 400, mb: 400, 10 * mb: 300, 40 * mb: heldPercent, 900 * mb: heldPercent} {
		if got := withoutHeld(maxPercent, 40*mb, held); got != want {
			t.Errorf("%d of 40 MB held: %d, want %d", held/mb, got, want)
		}
	}
	defer Start(unset)()
	runtime.GC()
	before, release := gogc(), Hold(1<<30)
	during := gogc()
	release()
	release()
	if after := gogc(); during != heldPercent || after < before || held.Load() != 0 {
		t.Errorf("%d%% before, %d%% while memory is held, %d%% afterwards", before, during, after)
	}
}

// TestGoSettingsTakePrecedence: if GOGC or GOMEMLIMIT is set, the percentage is not changed.
func TestGoSettingsTakePrecedence(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	for _, variable := range []string{"GOGC", "GOMEMLIMIT"} {
		stop := Start(func(v string) (string, bool) { return "50", v == variable })
		if got := gogc(); got != 100 {
			t.Errorf("%s is set, and the percentage is %d", variable, got)
		}
		stop()
	}
}
