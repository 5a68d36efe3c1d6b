package rolling

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/cluster/restart"
	"baton/internal/phrase"
	"baton/internal/topiclist"
)

// A run has no idea of the cluster's health of its own: it compares the verdict with that at its start. Harm that its command would
// repeat on the next broker ends it at once. Any other harm may pass, so the run waits for that, at most for --wait.

// judgeEvery is how often a run asks for the verdict while it only waits.
const judgeEvery = 5 * time.Second

const notAsHealthy = "the cluster is not as healthy as before: "

// The flags that accept what the command does to a broker.
const (
	AcceptMissingListener = "--accept-missing-listener"
	AcceptEmptyDisks      = "--accept-empty-disks"
)

// AllBrokers stands for each id in Options.EmptyDisks.
const AllBrokers = "all"

// judge asks for the verdict, and returns an error if that ends the run.
func (r *runner) judge(ctx context.Context) error {
	r.verdict = nil
	v, err := r.Cluster.Verdict(ctx)
	if r.judged = time.Now(); err != nil {
		return passing(err)
	}
	if !v.Sees() || v.Control != nil && v.Control.NoSession != "" { // ZooKeeper has the losses
		return errors.New("the verdict does not know the cluster: " + v.Summary)
	}
	if r.verdict = v; r.record.Baseline.Harm == nil {
		r.record.Baseline.Harm = new(v.Harm(r.isGone))
	}
	before := *r.record.Baseline.Harm
	if what := v.NewLoss(before, topiclist.Of(r.Accept.PossibleLoss...)); what != "" {
		return admin.Refused("there is a new loss: %s. `%s` has the next step; the run can continue after `%s`", what,
			phrase.Command("status"), phrase.Command("confirm-loss"))
	}
	before.LostRecords = v.Counts.LostRecords // an operator may have confirmed some
	r.record.Baseline.Harm = &before
	for _, b := range v.Brokers {
		if t := r.record.Target(b.ID); t != nil && t.Returned != 0 && !b.Emptied.IsZero() {
			t.Emptied = t.Returned
		}
	}
	return r.checkReturns()
}

// checkReturns ends the run if a restarted broker runs without its disk or one of its listeners.
func (r *runner) checkReturns() error {
	for _, t := range r.record.Brokers {
		b := r.last.Broker(t.ID)
		if b == nil || b.Epoch != t.Returned {
			continue
		}
		if t.Emptied == b.Epoch && !slices.Contains(r.EmptyDisks, fmt.Sprint(t.ID)) && !slices.Contains(r.EmptyDisks, AllBrokers) {
			return admin.Refused("broker %d has returned with an empty disk. Check its mounts and your command before another broker gets "+
				"it; to accept this: %s %[1]d", t.ID, AcceptEmptyDisks)
		}
		for _, name := range t.Listeners {
			if !slices.Contains(b.Listeners(), name) && !slices.Contains(r.MissingListeners, name) {
				name = phrase.Printable(name)
				return admin.Refused("broker %d has returned without the listener %s, whose clients cannot reach it. Correct its settings, "+
					"and restart it; to accept this: %s %s", t.ID, name, AcceptMissingListener, phrase.Quote(name))
			}
		}
	}
	return nil
}

// isGone reports whether a broker was offline when the run began, or may stay so.
func (r *runner) isGone(id int32) bool {
	return slices.Contains(r.Accept.OfflineBrokers, id) || slices.Contains(r.last.Forgotten, id) || !slices.Contains(r.seen, id)
}

// whyHarmed names a new cause of the last verdict. The causes of some brokers do not count, because their restart is the repair.
func (r *runner) whyHarmed(repaired []int32) string {
	before := *r.record.Baseline.Harm
	if what := r.verdict.NewHarm(before, func(id int32) bool { return r.isGone(id) || slices.Contains(repaired, id) }); what != "" {
		return notAsHealthy + what
	}
	before.Degraded = min(before.Degraded, r.verdict.Harm(r.isGone).Degraded) // replicas that have caught up excuse no others
	r.record.Baseline.Harm = &before
	return ""
}

// toRepair returns the brokers of a step, and the later ones that block others.
func (r *runner) toRepair(d *snapshot.Document, step []int32) []int32 {
	blockers := whatif.Blockers(d)
	return append(r.record.Where(func(t restart.Target) bool { return t.Phase == restart.Waiting && blockers[t.ID] != "" }), step...)
}
