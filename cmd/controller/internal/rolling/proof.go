package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/cluster/restart"
)

// A new release may fail only under load, or after some time. So a restarted broker has to serve for a pause, each later look checks that
// it still has the same registration, and the last step ends only in a cluster that is as healthy as before.

// watchRestarted ends the run if a broker has failed since its restart. That broker has to prove itself again in a resumed run,
// and so has one that has stopped between two processes.
func (r *runner) watchRestarted(d *snapshot.Document) error {
	var failures []error
	for i := range r.record.Brokers {
		t := &r.record.Brokers[i]
		epoch, watched := r.returned[t.ID]
		hasRun := t.Phase == restart.Started && r.running[t.ID] == nil ||
			t.Phase == restart.Done && !slices.Contains(r.Accept.OfflineBrokers, t.ID)
		switch why := d.BrokerState(t.ID).WhyNot(brokerstate.Work); {
		case watched && hasStopped(d, t.ID, epoch):
			t.Phase = restart.Started
			failures = append(failures, admin.Refused("broker %d has failed after its restart: it %s. Read its log before another broker "+
				"gets the command", t.ID, cmp.Or(why, "has registered once more")))
		case !watched && hasRun && why == "" && d.Broker(t.ID).Epoch != t.Epoch:
			if t.Returned != 0 && t.Returned != d.Broker(t.ID).Epoch { // an operator may have restarted it, so the run continues
				t.Phase = restart.Started
				r.Report(fmt.Sprintf("broker %d has restarted once more since its command, and has to prove itself again", t.ID))
			}
			t.Returned, r.returned[t.ID] = d.Broker(t.ID).Epoch, d.Broker(t.ID).Epoch
		}
	}
	return errors.Join(failures...)
}

// prove waits until brokers have served for a whole pause.
func (r *runner) prove(ctx context.Context, ids []int32, before *snapshot.Document) error {
	for begun := time.Now(); ; before = r.last {
		if err := r.awaitService(ctx, ids, before); err != nil || r.Pause == 0 {
			return err
		}
		relapse, err := r.awaitPause(ctx, ids)
		switch {
		case err != nil || relapse == "":
			return err
		case time.Since(begun)-r.Pause >= r.Wait:
			return fmt.Errorf("after %v (--wait), no pause of %v has passed without a problem: %s", r.Wait, r.Pause, relapse)
		}
		r.say("the pause begins again: " + relapse)
	}
}

// awaitPause returns what has ended the pause early, or "".
func (r *runner) awaitPause(ctx context.Context, ids []int32) (relapse string, _ error) {
	end := time.Now().Add(r.Pause)
	err := r.repeatFrom(ctx, end, func() (string, error) {
		isOver := !time.Now().Before(end) // a look can take long, and may show the state at its beginning
		return r.look(ctx, ids, func(d *snapshot.Document) (string, error) {
			if relapse = r.whyNotServing(d, ids); relapse != "" || isOver {
				return "", nil
			}
			return fmt.Sprintf("in sync, and has to stay so for %v (--pause)", r.Pause), nil
		})
	})
	return relapse, err
}

func (r *runner) whyNotServing(d *snapshot.Document, ids []int32) string {
	return whyNotServing(d, ids, r.record.In(restart.Waiting), r.Accept)
}

// whyOthersFail also covers the brokers that share no partition with a step, because they may have the same new release.
func (r *runner) whyOthersFail(d *snapshot.Document, step []int32) string {
	restarted := without(r.record.In(restart.Done), slices.Concat(r.Accept.OfflineBrokers, d.Forgotten))
	return cmp.Or(whyOffline(d, without(r.seen, step), r.Accept), r.whyNotServing(d, restarted))
}

// finish ends the restart of some brokers. The last ones wait for the cluster, so that a run which fails here can be resumed.
func (r *runner) finish(ctx context.Context, ids []int32, as restart.Phase) error {
	if len(ids) == len(r.record.Remaining()) {
		try := func(d *snapshot.Document) (string, error) {
			if why := r.whyOthersFail(d, ids); why != "" {
				return notAsHealthy + why, nil
			}
			return r.whyHarmed(nil), nil
		}
		if err := r.repeat(ctx, func() (string, error) { return r.lookAndJudge(ctx, ids, try) }); err != nil {
			return err
		}
	}
	r.record.Move(ids, as) // the next write has it; until then, a resumed run only repeats the waits
	return nil
}
