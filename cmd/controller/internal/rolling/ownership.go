package rolling

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"baton/admin"
	"baton/cluster/restart"
	"baton/internal/phrase"
	"baton/internal/sleep"
)

// A process that was killed cannot say so, and the clocks of two operators may differ. So a process writes the record every few seconds,
// and another one replaces it only after it has watched the record stay the same. A mistake does no harm: see restart.Record.Accepts.
const (
	renewEvery = 3 * time.Second
	endedAfter = 15 * time.Second
)

// maxAccepted limits the bytes of the accepted topics in the record. The verdict does not know of the consent for further ones.
const maxAccepted = 32 << 10

// Describe names a run for an operator.
func Describe(r restart.Record) string {
	return fmt.Sprintf("the rolling restart that %s began at %s", phrase.Printable(r.Who), r.Since.UTC().Format("2006-01-02 15:04 UTC"))
}

// AwaitEnd returns an error if the process of an unfinished run still works.
func (o *Options) AwaitEnd(ctx context.Context, r restart.Record) error {
	if r.Stopped {
		return nil
	}
	o.Report(fmt.Sprintf("making sure for %v that the last process has ended", endedAfter))
	for begun := time.Now(); time.Since(begun) < endedAfter && sleep.For(ctx, lookEvery); {
		switch now, err := o.Cluster.Record(ctx); {
		case err != nil:
			return err
		case now.Sequence != r.Sequence:
			return admin.Refused("nothing was changed: %s is still running. `%s` stops it", Describe(r), phrase.Command(restart.Stop))
		}
	}
	return ctx.Err()
}

// KeepPause takes the pause from the run that is resumed, so that a long one does not silently become the default.
func (o *Options) KeepPause(r restart.Record) {
	if r.PauseMS != nil && *r.PauseMS >= 0 {
		o.Pause = time.Duration(*r.PauseMS) * time.Millisecond
	}
}

// claim makes this process the owner of a record, which has the sequence that was last read.
// With a reason, it also stops the run.
func (o *Options) claim(ctx context.Context, record restart.Record, stopReason string) (*runner, error) {
	r := &runner{Options: o, record: record.Clone()}
	r.record.Owner, r.record.Replaces, r.record.Stopped = rand.Text(), record.Sequence, stopReason != ""
	r.record.Activity = restart.Activity{Text: stopReason, Since: record.Activity.Since, SingleReplica: o.Accept.SingleReplica,
		Offline: strings.Join(o.Accept.Offline, ",")}
	if list := r.record.Activity.Offline; len(list) > maxAccepted {
		r.record.Activity.Offline = list[:max(0, strings.LastIndex(list[:maxAccepted], ","))]
	}
	r.record.PauseMS = new(o.Pause.Milliseconds())
	for i, t := range record.Brokers {
		r.record.Brokers[i].Inherited = t.Phase != restart.Waiting
	}
	if err := r.save(ctx); err != nil {
		return nil, err
	}
	return r, nil
}

// maxClaims limits the attempts to take a run from a process that keeps writing.
const maxClaims = 10

// Stop takes a run from its process, wherever that runs. Since a process writes the record before each command, it starts no more.
// With abandon, the run also ends without its remaining brokers.
func (o *Options) Stop(ctx context.Context, seen restart.Record, who string, abandon bool) (restart.Record, error) {
	reason := "it was stopped by " + phrase.Shorten(who, restart.MaxText/2)
	if seen.Stopped {
		reason = cmp.Or(seen.Activity.Text, reason)
	}
	r, err := o.takeOver(ctx, seen, reason)
	if err != nil && (!isFinal(err) || errors.Is(err, restart.ErrReplaced)) {
		return seen, fmt.Errorf("the rolling restart may still run, so try again: %w", err)
	} else if err != nil {
		return seen, err
	}
	if !seen.Stopped {
		sleep.For(ctx, lookEvery) // the process may be sending a drain that it has just recorded
	}
	r.undoDrains(ctx)
	if abandon {
		r.record.Move(r.record.Remaining(), restart.Abandoned)
	}
	return r.record, r.save(ctx)
}

// takeOver claims the run that an operator has seen, however far it has come since.
func (o *Options) takeOver(ctx context.Context, seen restart.Record, reason string) (r *runner, err error) {
	for range maxClaims {
		now, failed := o.Cluster.Record(ctx)
		if failed != nil {
			return nil, failed
		}
		if !now.Since.Equal(seen.Since) || len(now.Remaining()) == 0 {
			return nil, admin.Refused("nothing was changed: %s has ended meanwhile", Describe(seen))
		}
		o.KeepPause(now)
		if r, err = o.claim(ctx, now, reason); !errors.Is(err, restart.ErrReplaced) {
			break
		}
	}
	return r, err
}

// yield ends a process whose run another one has taken. It waits for its commands, which in a container would end with it.
func (r *runner) yield(ctx context.Context, cause error) error {
	for id, ended := range r.running {
		r.Report(fmt.Sprintf("another process has the run, so this one only waits for the end of the command for broker %d", id))
		select {
		case err := <-ended:
			if err != nil {
				r.Report(fmt.Sprintf("the command for broker %d has failed: %v", id, err))
			}
		case <-ctx.Done():
		}
	}
	if now, err := r.Cluster.Record(ctx); err == nil && now.Stopped && now.Activity.Text != "" {
		return stoppedByOther(phrase.Printable(phrase.Shorten(now.Activity.Text, restart.MaxText)))
	}
	return cause
}

// stoppedByOther is restart.ErrReplaced if the other process does not continue the run.
type stoppedByOther string

func (why stoppedByOther) Error() string {
	return "this process has given up the rolling restart: " + string(why) + ". `baton status` shows how to go on"
}

func (stoppedByOther) Unwrap() error { return restart.ErrReplaced }

func (r *runner) save(ctx context.Context) error {
	r.record.Sequence++
	r.record.Activity.Late = !r.due.IsZero() && !time.Now().Before(r.due) ||
		!r.stopped.IsZero() && time.Since(r.stopped) >= restart.RegistersWithin
	err := r.Cluster.Save(ctx, r.record.Clone())
	if err == nil {
		r.saved = time.Now()
	}
	return err
}

// change writes the record before it changes the cluster, so that a process which was replaced meanwhile changes nothing.
func (r *runner) change(ctx context.Context, do func() error) error {
	if err := r.save(ctx); err != nil {
		return err
	}
	return passing(do())
}

// idle waits, and shows meanwhile that this process works.
func (r *runner) idle(ctx context.Context, d time.Duration) error {
	for end := time.Now().Add(d); time.Now().Before(end) && ctx.Err() == nil; sleep.For(ctx, min(lookEvery, time.Until(end))) {
		if time.Since(r.saved) < renewEvery {
			continue
		}
		if err := r.save(ctx); isFinal(err) {
			return err
		}
	}
	return context.Cause(ctx)
}
