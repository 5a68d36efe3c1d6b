package leaderends

import (
	"testing"
	"testing/synctest"

	"baton/cluster/leaders"
)

// The first round ends long before a request to a silent leader times out.
func TestLeaderIsUnconfirmedUntilItAnswersTheFirstRound(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(3)
			w.topic("t", led(1, 7))
			w.hangs["b1:9"], w.leaders = hangs, &Leaders{}
			w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(*Sampler) {
				w.leaders.AwaitFirstRound(t.Context())
				found := w.leaders.Findings()
				if got := found.Of(leaders.Named{ID: one, Leader: 1, Epoch: 7}); got.Unconfirmed != hangs {
					t.Errorf("hangs %t: the finding is %+v", hangs, got)
				}
			})
		})
	}
}
