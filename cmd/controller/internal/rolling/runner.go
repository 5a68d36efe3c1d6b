package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/analysis/whatif"
	"baton/cluster/brokerstate"
	"baton/cluster/restart"
	"baton/internal/phrase"
	"baton/partition"
)

// Cluster is a running Baton, or the address of a cluster. Each call has a time limit of its own.
type Cluster interface {
	// Look may leave out the partitions that cannot change when some brokers stop.
	Look(ctx context.Context, stopping []int32) (*snapshot.Document, error)
	// Verdict has to be made after the call.
	Verdict(context.Context) (*verdict.Report, error)
	// ExpectRestart makes later verdicts know what some brokers have on their disks now. Without that, they use an older measurement.
	ExpectRestart(ctx context.Context, ids []int32)
	Record(context.Context) (restart.Record, error)
	// Save returns restart.ErrReplaced if another process has replaced this one.
	Save(context.Context, restart.Record) error
	Drain(ctx context.Context, ids []int32, drained bool) error
	ElectPreferred(context.Context, []partition.ID) error
}

// Options are what a run needs.
type Options struct {
	Cluster Cluster
	Command Command
	Accept  whatif.Accept
	// The command may remove these listeners, and empty the disks of these brokers.
	MissingListeners []string
	EmptyDisks       []string

	Wait     time.Duration // the limit of each wait
	StopWait time.Duration // how long a broker may go on running after its command has ended
	Pause    time.Duration // how long a restarted broker has to serve before its step ends
	// Execute runs a command to its end. It is never cancelled, because it may be between the stop and the start of a broker.
	Execute func(id int32, line string) error
	Report  func(text string)
}

const (
	// lookEvery is the least pause between two looks. In a large cluster, it is four times as long as the look.
	lookEvery = time.Second
	// A wait is reported when its reason changes, but not more often than reportEvery, and in any case after remindEvery.
	reportEvery, remindEvery = 5 * time.Second, time.Minute
	// leadersWait limits the wait for leaders of which none returns. That is no danger, so the run then continues.
	leadersWait = time.Minute
	// processedWait is for Kafka's controller, which can miss a restart. By then, leaders have removed a follower that does not fetch.
	processedWait = time.Minute
	// cleanUpWait limits what is undone after a failure.
	cleanUpWait = 30 * time.Second
)

type runner struct {
	*Options
	plan     *Plan
	record   restart.Record
	saved    time.Time
	last     *snapshot.Document // the last look that was current
	seen     []int32            // the brokers that have been registered during this run
	verdict  *verdict.Report    // the last one; nil if that could not be made
	judged   time.Time          // when it was asked for
	returned map[int32]int64    // the broker epochs of the restarted brokers

	// The rest is about this step.
	step    []int32
	prefix  string               // of its reports
	before  *snapshot.Document   // the look before its commands; nil until then
	due     time.Time            // when it is late; zero before its commands
	stopped time.Time            // since when one of its brokers has stopped, and not registered again; zero: none has
	running map[int32]chan error // the commands that have not ended
}

// Run restarts the remaining brokers of a record by a plan that was made from d. It returns the record as it is at the end, which has no
// owner if nothing has begun.
func (o *Options) Run(ctx context.Context, record restart.Record, p *Plan, d *snapshot.Document) (restart.Record, error) {
	r, err := o.claim(ctx, record, "")
	if err != nil {
		return restart.Record{}, fmt.Errorf("no broker was restarted: %w", err)
	}
	r.plan, r.seen = p, slices.Concat(record.In(restart.Done), record.Remaining(), record.Baseline.Brokers, p.awaited)
	r.returned, r.running = map[int32]int64{}, map[int32]chan error{}
	if len(record.Baseline.Brokers) == 0 {
		r.record.Baseline = restart.Baseline{Brokers: registered(d)}
	}
	r.see(d)
	err = r.restartAll(ctx)
	if errors.Is(err, restart.ErrReplaced) {
		return r.record, r.yield(ctx, err)
	}
	err = errors.Join(err, r.stop(ctx, err))
	return r.record, err
}

func (r *runner) restartAll(ctx context.Context) error {
	begun, steps := time.Now(), 0
	start := begun // of a step. It stays if another step comes first, so that --wait also ends a wait whose step keeps changing
	for len(r.record.Remaining()) > 0 {
		if lost := r.givenUp(r.last); len(lost) > 0 {
			r.beginStep(lost)
			r.say("stays offline, and is left out")
			if err := r.finish(ctx, lost, restart.Abandoned); err != nil {
				return err
			}
			continue
		}
		noticeLateStops(r.record, r.last)
		ids := nextStep(r.record, r.last)
		r.beginStep(ids)
		switch err := r.restartStep(ctx, ids, start); {
		case errors.Is(err, errOtherStep):
			continue
		case err != nil:
			return err
		}
		steps++
		text := "done after " + phrase.Duration(int64(time.Since(start).Seconds()))
		if left := len(stepsOf(r.record, r.last)); left > 0 {
			text += "; about " + phrase.Duration(int64(time.Since(begun).Seconds())*int64(left)/int64(steps)) + " left"
		}
		r.Report(r.prefix + text)
		start = time.Now()
	}
	return nil
}

func (r *runner) beginStep(ids []int32) {
	moveForward(r.record, ids)
	r.step, r.before, r.due, r.stopped = ids, nil, time.Time{}, time.Time{}
	if r.record.Activity.Text = ""; r.record.Target(ids[0]).Phase != restart.Started {
		r.record.Activity.Since = time.Time{}
	}
	r.prefix = fmt.Sprintf("%d of %d  %s  ", len(r.record.In(restart.Done))+len(ids), len(r.record.Brokers), phrase.Brokers(ids))
}

func (r *runner) givenUp(d *snapshot.Document) []int32 {
	return slices.DeleteFunc(r.record.Remaining(), func(id int32) bool { return !isGivenUp(d, id, r.Accept) })
}

var errOtherStep = admin.Refused("another step comes first")

func (r *runner) restartStep(ctx context.Context, ids []int32, start time.Time) error {
	if r.record.Target(ids[0]).Phase != restart.Started {
		r.Cluster.ExpectRestart(ctx, ids)
		var lines []string
		try := func(d *snapshot.Document) (why string, err error) {
			if why, err = r.prepare(ctx, d, ids); why == "" && err == nil {
				lines, err = r.markStarted(ctx, d, ids)
			}
			return why, err
		}
		if err := r.repeatFrom(ctx, start, func() (string, error) { return r.lookAndJudge(ctx, ids, try) }); err != nil {
			return err
		}
		for i, id := range ids {
			ended := make(chan error, 1)
			r.running[id] = ended
			go func() { ended <- r.Execute(id, lines[i]) }()
		}
		for _, line := range lines { // only now, because a terminal can block until the look is too old
			r.Report(r.prefix + "running: " + line)
		}
	}
	r.before, r.due = r.last, time.Now().Add(r.Wait).Add(r.Pause)
	if err := r.awaitCommands(ctx, ids); err != nil {
		return err
	}
	if err := r.awaitRegistrations(ctx, ids); err != nil {
		return err
	}
	r.say("registered again")
	if err := r.prove(ctx, ids, r.before); err != nil {
		return err
	}
	return r.finish(ctx, ids, restart.Done)
}

// prepare drains brokers once they can be stopped. It returns "" when one and the same look shows both.
func (r *runner) prepare(ctx context.Context, d *snapshot.Document, ids []int32) (why string, err error) {
	if noticeLateStops(r.record, d) || len(r.givenUp(d)) > 0 || !slices.Equal(ids, nextStep(r.record, d)) {
		return "", errOtherStep
	}
	why, err = whyNotStop(d, ids, r.Accept.Known(d))
	if why = cmp.Or(r.whyOthersFail(d, ids), why, r.whyHarmed(r.toRepair(d, ids))); why != "" {
		return "cannot stop yet: " + why, err
	}
	if err != nil || !drains(d) {
		return "", err
	}
	if undrained := without(ids, d.Drained); len(undrained) > 0 {
		for _, id := range undrained {
			r.record.Target(id).Drained = true
		}
		return "the drain has begun", r.change(ctx, func() error { return r.Cluster.Drain(ctx, undrained, true) })
	}
	drain, err := whatif.Drain(d, ids)
	if err != nil || drain.Moves == 0 {
		return "", err
	}
	return "the drain still moves " + phrase.Many(drain.Moves, "leader"), nil
}

// maxMarkTime is how long ZooKeeper may take to record a command. After that, the look that has allowed it is too old.
const maxMarkTime = 5 * time.Second

// markStarted records the commands before they run, and returns them.
func (r *runner) markStarted(ctx context.Context, d *snapshot.Document, ids []int32) (lines []string, _ error) {
	for _, id := range ids {
		line, err := r.Command.For(d.Broker(id))
		if err != nil {
			return nil, err
		}
		if planned := r.plan.commandOf(id); planned != "" && planned != line {
			return nil, admin.Refused("broker %d has another host or rack than in the plan, so its command would be another one", id)
		}
		lines = append(lines, line)
	}
	before, begun := r.record.Clone(), time.Now()
	for _, id := range ids {
		t := r.record.Target(id)
		t.Phase, t.Epoch, t.Inherited, t.Ended = restart.Started, d.Broker(id).Epoch, false, false
		t.Listeners = d.Broker(id).Listeners()
	}
	r.record.Activity.Text, r.record.Activity.Since = phrase.Brokers(ids)+": the command has begun", begun.UTC().Truncate(time.Second)
	err := cmp.Or(r.save(ctx), ctx.Err())
	if err == nil && time.Since(begun) > maxMarkTime {
		err = errors.New("ZooKeeper is slow")
	}
	if err != nil {
		r.record.Brokers = before.Brokers
	}
	return lines, err
}

// awaitCommands waits for all commands of a step, also after a failure: in a container, they would end with this process.
func (r *runner) awaitCommands(ctx context.Context, ids []int32) error {
	var failures []error
	var seen error
	err := r.repeat(ctx, func() (string, error) {
		for id, ended := range r.running {
			if len(ended) == 0 {
				continue
			}
			delete(r.running, id)
			r.record.Target(id).Ended = true
			if err := <-ended; err != nil {
				r.record.Target(id).Phase = restart.Failed
				failures = append(failures, fmt.Errorf("the command for broker %d has failed: %w", id, err))
			}
		}
		if seen == nil {
			if _, err := r.look(ctx, ids, func(*snapshot.Document) (string, error) { return "", nil }); isFinal(err) {
				seen, r.due = err, time.Now()
			}
		}
		switch {
		case len(r.running) == 0:
			return "", nil
		case seen != nil:
			return "the run stops, and only waits for the end of the command: " + seen.Error(), nil
		}
		return "the command is still running", nil
	})
	return errors.Join(append(failures, seen, err)...)
}

// ErrOutOfTurn means that the same command may restart the wrong broker again.
var ErrOutOfTurn = errors.New("the command may restart the wrong broker")

// watchTurn ends the run if other brokers have stopped since the commands of a step, and its own ones have not.
func (r *runner) watchTurn(d *snapshot.Document, ids []int32) error {
	if r.before == nil {
		return nil
	}
	meant := unmoved(r.record, d, ids)
	others := without(stoppedSince(r.before, d), ids)
	if len(meant) == 0 || len(others) == 0 {
		return nil
	}
	r.record.Move(meant, restart.Failed)
	return admin.Refused("%s stopped or restarted instead of %s, so %w", phrase.Brokers(others), phrase.Brokers(meant), ErrOutOfTurn)
}

// awaitRegistrations does not believe the exit code: a command may return before the broker stops, or restart nothing.
func (r *runner) awaitRegistrations(ctx context.Context, ids []int32) error {
	begun := time.Now()
	return r.await(ctx, ids, func(d *snapshot.Document) (why string, _ error) {
		unmoved := unmoved(r.record, d, ids)
		if len(unmoved) > 0 && time.Since(begun) >= min(r.StopWait, r.Wait) {
			r.record.Move(unmoved, restart.Failed)
			return "", admin.Refused("the command has not stopped %s within %v. If it needs longer, raise --stop-wait",
				phrase.Brokers(unmoved), min(r.StopWait, r.Wait))
		}
		for _, id := range ids { // a broker that has crashed stays registered until its session expires
			why = cmp.Or(why, whyNotRegistered(d, *r.record.Target(id)), whyNot(d, id, brokerstate.Work))
		}
		return why, nil
	})
}

// awaitService waits until one look shows brokers in sync and with their leaders, so a broker that crashes meanwhile is not done.
func (r *runner) awaitService(ctx context.Context, ids []int32, before *snapshot.Document) error {
	begun := time.Now()
	since := slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return whyNotRegistered(before, *r.record.Target(id)) == "" })
	var lastCount int
	var changed time.Time
	var judged bool
	return r.await(ctx, ids, func(d *snapshot.Document) (string, error) {
		if why := r.whyNotServing(d, ids); why != "" {
			return why, nil
		}
		if why := whyNotProcessed(before, d, since); why != "" && time.Since(begun) < processedWait {
			return why, nil
		}
		if !judged { // a broker that lacks a listener must not get its leaders
			if err := r.judge(ctx); err != nil {
				return "", err
			}
			judged = true
		}
		drained := r.record.Where(func(t restart.Target) bool { return t.Drained && t.Phase != restart.Abandoned })
		if len(drained) > 0 && drains(d) {
			return "in sync, so the drain ends", r.undrain(ctx, drained)
		}
		due := returningLeaders(d, ids)
		if len(due) != lastCount {
			lastCount, changed = len(due), time.Now()
		}
		switch leaders := phrase.Many(len(due), "leader"); {
		case len(due) == 0:
		case time.Since(changed) >= leadersWait:
			r.Report(fmt.Sprintf("%scontinuing without the return of %s: `%s` says why", r.prefix, leaders, phrase.Explain(due[0].String())))
		default:
			return "in sync, and getting back " + leaders, r.change(ctx, func() error {
				return r.Cluster.ElectPreferred(ctx, due[:min(len(due), admin.MaxElections)])
			})
		}
		return "", nil
	})
}

func (r *runner) undrain(ctx context.Context, ids []int32) error {
	if err := r.change(ctx, func() error { return r.Cluster.Drain(ctx, ids, false) }); err != nil {
		return err
	}
	for _, id := range ids {
		r.record.Target(id).Drained = false
	}
	return nil
}

// stop also runs after an interrupt. It writes first, because a process that was replaced must not undo the drain of its successor.
func (r *runner) stop(ctx context.Context, cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpWait)
	defer cancel()
	save := func() (string, error) {
		if r.record.Activity.Text = ""; cause != nil {
			r.record.Activity.Text = phrase.Shorten(strings.ReplaceAll(cause.Error(), "\n", "; "), restart.MaxText)
		}
		return "", r.save(ctx)
	}
	err := r.repeat(ctx, save)
	if err == nil {
		r.undoDrains(ctx)
		r.record.Stopped = true
		err = r.repeat(ctx, save)
	}
	if errors.Is(err, restart.ErrReplaced) {
		return err
	}
	if err != nil && !isFinal(err) {
		return fmt.Errorf("cannot record the end of this process: %w", err)
	}
	return nil
}

// undoDrains leaves a broker drained that may be about to stop, or has not proved itself since its restart.
func (r *runner) undoDrains(ctx context.Context) {
	drained := r.record.Where(func(t restart.Target) bool { return t.Drained })
	if len(drained) == 0 {
		return
	}
	d, err := r.Cluster.Look(ctx, drained)
	if err != nil || !drains(d) {
		return
	}
	noticeLateStops(r.record, d)
	if safe := r.record.Where(func(t restart.Target) bool { return t.Drained && t.Phase != restart.Started }); len(safe) > 0 {
		_ = r.undrain(ctx, safe) // the record says which brokers stay drained
	}
}
