package jobs_test

import (
	"slices"
	"testing"

	"baton/controller/api"
	"baton/testbed/planner/plannertest"
)

// A job copies orders-0 from broker 1 to brokers 3 and 4. The power fails, and broker 3 does not return.
func TestOnlyACopyThatMayHaveBeenInSyncIsAwaited(t *testing.T) {
	id := plannertest.ID("orders", 0)
	for name, c := range map[string]struct {
		before  func(*plannertest.JobWorld)
		awaited bool
	}{
		"never in sync":                     {func(*plannertest.JobWorld) {}, false},
		"briefly in sync":                   {func(w *plannertest.JobWorld) { w.SetISR(id, 1, 3); w.SetISR(id, 1) }, true},
		"after a failover":                  {func(w *plannertest.JobWorld) { w.Wait(plannertest.Second); w.Claim() }, false},
		"after two failovers within a tick": {func(w *plannertest.JobWorld) { w.Wait(plannertest.Second); w.Claim(); w.Claim() }, false},
		"after a failover without a record": {func(w *plannertest.JobWorld) { w.History = nil; w.Claim() }, true},
		"in sync just before a failover": {func(w *plannertest.JobWorld) {
			w.Wait(plannertest.Second)
			w.SetISR(id, 1, 3)
			w.SetISR(id, 1)
			w.Claim()
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := plannertest.NewJobWorld(t, 4)
			w.Settings = func(s *api.Settings) {
				s.LogComparisonWait, s.MinComparisonWait = 10*plannertest.Minute, plannertest.Minute
			}
			w.Topic("orders", 1, 20_000*plannertest.MB, 1)
			w.Claim()
			w.Start(w.Moves("orders", 1, 3, 4))
			w.Until("the copy starts", func() bool { return w.Assignment(id).Reassigning() })
			c.before(w)
			w.Wait(plannertest.Second)
			w.StopBroker(3)
			w.StopBroker(1)
			w.StartBroker(1)
			w.Wait(10 * plannertest.Second)
			if got := w.M.Stats().AwaitedBrokers; slices.Contains(got, 3) != c.awaited {
				t.Errorf("the awaited brokers are %v", got)
			}
		})
	}
}
