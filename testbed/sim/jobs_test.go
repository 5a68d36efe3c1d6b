package sim

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"baton/internal/units"
	"baton/testbed/kit/tier"
)

// The checks of a job's disks and of its end can fail. Package zkhistory tests its own rules.
func TestChecksOfJobs(t *testing.T) {
	tier.Need(t, tier.CI)
	for want, c := range map[string]struct {
		room     int64
		sabotage func(*world)
	}{
		// The limit is lower than Baton has been told.
		"has taken directory": {100 * units.MB, func(w *world) { w.jobs.room[3*directories] = 5 * units.MB }},
		"names no wait": {0, func(w *world) {
			w.separate(brokerHost(4), brokerHost(1), false) // a copy hangs, and Baton says so only after ten minutes
		}},
		// The step has another target than Baton has reached.
		"and not [3 4]": {0, func(w *world) {
			for !w.history.Job().Ended() {
				time.Sleep(time.Second)
			}
			w.history.Job().Steps[0].After = []int32{3, 4}
		}},
	} {
		t.Run(want, func(t *testing.T) {
			var r Result
			inBubble(t, func() {
				w := &world{rng: rand.New(rand.NewPCG(0, 0)), mix: crashMix, variety: &variety{releases: []string{"2.8.2"}, size: 20}}
				w.jobs = crashJob(w)
				for i := 0; c.room > 0 && i < w.mix.brokers*directories; i++ {
					w.jobs.room = append(w.jobs.room, c.room)
				}
				r = w.run(func(ctx context.Context) error {
					if err := awaitLoad(ctx, w); err != nil {
						return err
					}
					requestJob(ctx, w)
					c.sabotage(w)
					w.wg.Go(func() { w.jobs.disks.run(ctx) })
					return w.settle(ctx)
				})
			})
			if r.Err == nil || !strings.Contains(r.Err.Error(), want) {
				t.Errorf("the run has ended with: %v", r.Err)
			}
		})
	}
}
