package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/internal/phrase"
	"baton/isr"
	"baton/testbed/planner/plannertest"
)

// action returns one of the actions that explain lists for an outage.
func action(t *testing.T, w *plannertest.OutageWorld, is func(do string) bool) Action {
	t.Helper()
	e, err := Partition(w.Snapshot(), "t", 0)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(e.Actions, func(a Action) bool { return is(a.Do) })
	if i < 0 && is("elect unclean") && !slices.ContainsFunc(e.Replicas, func(r Replica) bool { return r.Live() }) {
		return Action{Then: "no leader"} // an election that has no candidate is no step
	}
	if e.Leader != isr.NoLeader || i < 0 {
		t.Fatalf("leader %d, actions %+v", e.Leader, e.Actions)
	}
	return e.Actions[i]
}

func TestUncleanElectionIsAsExplained(t *testing.T) {
	for _, o := range plannertest.Outages {
		t.Run(o.Name, func(t *testing.T) {
			w := o.Begin(t)
			said := action(t, w, func(do string) bool { return do == "elect unclean" })
			w.Do("elect unclean t-0")
			s, want := w.State(), "no leader"
			if s.Leader != isr.NoLeader {
				want = fmt.Sprintf("leader %d, ISR %v; records", s.Leader, []int32(s.ISR))
			}
			t.Log(said.Then)
			if !strings.HasPrefix(said.Then, want) || said.Loses != (s.Leader != isr.NoLeader) {
				t.Errorf("explained as %+v, but the result is %s", said, want)
			}
		})
	}
}

func TestStartOfABrokerIsAsExplained(t *testing.T) {
	for _, o := range plannertest.Outages {
		for _, away := range o.Begin(t).Snapshot().Away {
			t.Run(fmt.Sprint(o.Name, "/", away.ID), func(t *testing.T) {
				w := o.Begin(t)
				said := action(t, w, func(do string) bool { return strings.HasPrefix(do, fmt.Sprint("wait for broker ", away.ID)) })
				w.Start(away.ID)
				var want string
				switch p := w.Snapshot().Topics[0].Partitions[0]; {
				case p.Leader != isr.NoLeader:
					want = fmt.Sprint("leader ", p.Leader)
				case p.Rescue == nil:
					want = "no leader"
				case p.Rescue.Until.IsZero():
					want = "an operator still has to elect"
				default:
					want = "may first wait for " + phrase.IDs(p.Forecast.Awaited)
				}
				t.Log(said.Then)
				if !strings.Contains(said.Then, want) || strings.Contains(said.Then, "wait") != strings.Contains(want, "wait") {
					t.Errorf("explained as %q, but the result is %q", said.Then, want)
				}
			})
		}
	}
}

func TestForecastChangesNothing(t *testing.T) {
	for _, o := range plannertest.Outages {
		asked, unasked := o.Begin(t), o.Begin(t)
		asked.Snapshot()
		for _, w := range []*plannertest.OutageWorld{asked, unasked} {
			w.Do("tick after=59000")
		}
		if a, b := asked.State(), unasked.State(); fmt.Sprint(a.LeaderAndISR) != fmt.Sprint(b.LeaderAndISR) {
			t.Errorf("%s: %+v after a snapshot, and %+v without one", o.Name, a, b)
		}
	}
}
