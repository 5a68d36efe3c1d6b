package node

import (
	"testing"
	"testing/synctest"
	"time"

	"baton/node/internal/process"
)

func TestTokensAreLookedForAsOftenAsConfigured(t *testing.T) {
	for _, c := range []struct {
		setting  string
		interval time.Duration
		repeats  int
	}{{"", time.Hour, 1}, {"delegation.token.expiry.check.interval.ms=60000", time.Minute, 5}} {
		inWorld(t, 0, func(t *testing.T, w *world) {
			w.join(t, a1, process.Standby, c.setting, forHours)
			for want := 1; want <= c.repeats; want++ {
				time.Sleep(c.interval - time.Second)
				before := w.reached(beforeExpireTokens)
				time.Sleep(time.Second)
				if synctest.Wait(); before != want || w.reached(beforeExpireTokens) != want+1 {
					t.Errorf("%q: looked %d times until the end of interval %d, and %d times with it", c.setting, before, want,
						w.reached(beforeExpireTokens))
				}
			}
		})
	}
}
