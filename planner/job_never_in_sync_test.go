package planner_test

import (
	"slices"
	"testing"

	"baton/planner"
)

// A job copies orders-0 from broker 1 to brokers 3 and 4. The power fails, and broker 3 does not return.
func TestOnlyACopyThatMayHaveBeenInSyncIsAwaited(t *testing.T) {
	id := tp("orders", 0)
	for name, c := range map[string]struct {
		before  func(*jobWorld)
		awaited bool
	}{
		"never in sync":                     {func(*jobWorld) {}, false},
		"briefly in sync":                   {func(w *jobWorld) { w.setISR(id, 1, 3); w.setISR(id, 1) }, true},
		"after a failover":                  {func(w *jobWorld) { w.wait(second); w.claim() }, false},
		"after two failovers within a tick": {func(w *jobWorld) { w.wait(second); w.claim(); w.claim() }, false},
		"after a failover without a record": {func(w *jobWorld) { w.history = nil; w.claim() }, true},
		"in sync just before a failover":    {func(w *jobWorld) { w.wait(second); w.setISR(id, 1, 3); w.setISR(id, 1); w.claim() }, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newJobWorld(t, 4)
			w.settings = func(s *planner.Settings) { s.LogComparisonWait, s.MinComparisonWait = 10*minute, minute }
			w.topic("orders", 1, 20_000*mb, 1)
			w.claim()
			w.start(w.moves("orders", 1, 3, 4))
			w.until("the copy starts", func() bool { return w.assignment(id).Reassigning() })
			c.before(w)
			w.wait(second)
			w.stopBroker(3)
			w.stopBroker(1)
			w.startBroker(1)
			w.wait(10 * second)
			if got := w.m.Stats().AwaitedBrokers; slices.Contains(got, 3) != c.awaited {
				t.Errorf("the awaited brokers are %v", got)
			}
		})
	}
}
