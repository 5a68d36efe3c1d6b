package usage

import (
	"testing"
	"time"

	"baton/internal/units"
)

func TestFullDiskIsRememberedAfterAFailure(t *testing.T) {
	w := &world{}
	want := func(when string, percent int) {
		t.Helper()
		switch full := w.h.WereFull(func(int32) int64 { return 0 }); {
		case percent == 0 && len(full) == 0:
		case len(full) != 1 || len(full[1]) != 1 || full[1][0].Percent() != percent:
			t.Errorf("%s: %+v, want %d %%", when, full, percent)
		}
	}
	want("before the first round", 0)
	w.round(990*units.GB, 500*units.GB)
	want("before the next round has noticed a failure", 99)
	w.round(silent, silent)
	want("after their end", 99)
	for range 2 {
		w.now = w.now.Add(time.Minute)
		w.h = w.h.Next(w.now, []Answer{{Broker: 1, At: w.now, Dirs: []Dir{{Path: "/d", Err: "KAFKA_STORAGE_ERROR"}}}})
		want("while the directory has failed", 99)
	}
	w.round(800 * units.GB)
	w.round(silent)
	want("after it had room again", 0)
}
