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
	"baton/cluster/restart"
	"baton/internal/phrase"
)

// isFinal reports whether an error ends the run. After any other, such as during a failover, the run looks at the cluster again.
func isFinal(err error) bool {
	return err != nil && (admin.KindOf(err) == admin.KindRefused || admin.KindOf(err) == admin.KindUsage)
}

// passing makes sure that an error is not final. A request is also refused if the role has moved since the last look.
func passing(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(err.Error())
}

// repeat calls try until that has nothing to wait for, and reports what it waits for.
func (r *runner) repeat(ctx context.Context, try func() (why string, _ error)) error {
	return r.repeatFrom(ctx, time.Now(), try)
}

// repeatFrom is repeat with the time from which --wait counts.
func (r *runner) repeatFrom(ctx context.Context, begun time.Time, try func() (why string, _ error)) error {
	var said string
	var saidAt time.Time
	for {
		start := time.Now()
		why, err := try()
		switch {
		case isFinal(err) || why == "" && err == nil:
			return err
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil:
			why = err.Error()
		}
		if start.Sub(begun) >= r.Wait {
			return fmt.Errorf("after %v (--wait): %s", r.Wait, why)
		}
		if quiet := time.Since(saidAt); quiet >= remindEvery || quiet >= reportEvery && why != said {
			r.say(why)
			said, saidAt = why, time.Now()
		}
		if err := r.idle(ctx, min(max(lookEvery, 4*time.Since(start)), longestPause)); err != nil {
			return err
		}
	}
}

// longestPause follows a look that has waited for a failover.
const longestPause = 10 * time.Second

// await is repeat with a new look at the cluster for each try.
func (r *runner) await(ctx context.Context, ids []int32, try func(*snapshot.Document) (why string, _ error)) error {
	return r.repeat(ctx, func() (string, error) { return r.look(ctx, ids, try) })
}

// look calls try with the current cluster, unless that or the verdict shows a reason to end the run.
func (r *runner) look(ctx context.Context, ids []int32, try func(*snapshot.Document) (why string, _ error)) (string, error) {
	if time.Since(r.judged) >= judgeEvery {
		if err := r.judge(ctx); isFinal(err) {
			return "", err
		}
	}
	d, err := r.Cluster.Look(ctx, ids)
	if err != nil {
		return "", passing(err)
	}
	if err := CheckController(d); err != nil {
		return "", err
	}
	if why := whyNotCurrent(d); why != "" {
		return why, nil
	}
	r.see(d)
	if err := cmp.Or(r.watchTurn(d, ids), r.watchRestarted(d)); err != nil {
		return "", err
	}
	return try(d)
}

// lookAndJudge is look for a try that needs a new verdict. That comes first, so that the look is as recent as possible.
func (r *runner) lookAndJudge(ctx context.Context, ids []int32, try func(*snapshot.Document) (string, error)) (string, error) {
	failed := r.judge(ctx)
	if isFinal(failed) {
		return "", failed
	}
	return r.look(ctx, ids, func(d *snapshot.Document) (string, error) {
		if failed != nil {
			return "", failed
		}
		return try(d)
	})
}

// say tells the operator and the readers of the record what the step does. The record must not get the command, which may have a secret.
func (r *runner) say(text string) {
	r.record.Activity.Text = phrase.Shorten(phrase.Brokers(r.step)+": "+text, restart.MaxText)
	r.Report(r.prefix + text)
}

func (r *runner) see(d *snapshot.Document) {
	r.last, r.seen = d, append(r.seen, without(registered(d), r.seen)...)
	isAway := func(id int32) bool {
		t := *r.record.Target(id)
		return t.Phase == restart.Started && hasStopped(d, id, t.Epoch) && whyNotRegistered(d, t) != ""
	}
	if !slices.ContainsFunc(r.step, isAway) {
		r.stopped = time.Time{}
	} else if r.stopped.IsZero() {
		r.stopped = time.Now()
	}
}
