package sim

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/kit/tier"
)

// The Batons wait for an hour, and the judge is told a minute. The only online replica crashes, and the role moves, again and again.
func TestBoundHoldsOverRestartsAndFailovers(t *testing.T) {
	tier.Need(t, tier.CI)
	var r Result
	inBubble(t, func() {
		w := &world{cfg: Config{Seed: 1}, mix: mix{brokers: 2, batons: 2, minISR: 1, latency: time.Millisecond}}
		w.layout = layout{timing: calmBrokers, waits: judge.Limits{Short: minWait, Long: minWait}, clients: steadyWriters,
			created:  map[partition.ID][]int32{{Topic: topicName}: {1, 2}},
			settings: "log.comparison.min.wait.ms=3600000\nlog.comparison.wait.ms=3600000\n"}
		r = w.play(func(ctx context.Context) error {
			w.crash(w.brokers[1], noLoss)
			for range 10 {
				w.crash(w.brokers[0], noLoss)
				w.restart(ctx, w.brokers[0])
				time.Sleep(40 * time.Second)
				active := w.active()
				w.killBaton(active)
				w.restartBaton(active)
			}
			return w.broken()
		})
	})
	isStuck := func(m string) bool { return judge.ClassOf(m) == judge.B && strings.Contains(m, "t-0 has no leader") }
	if !slices.ContainsFunc(r.Failures, isStuck) {
		t.Errorf("the judges say %q", r.Failures)
	}
}
