package sim

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"baton/internal/base/phrase"
	"baton/internal/testkit/judge"
)

// Result is the result of a run.
type Result struct {
	Err    error
	Trace  string
	Acked  int
	Writes int // number of partition states written
	Epochs int32
	Well   time.Duration // from the end of the faults until the cluster was healthy

	*Findings // set by Run and Obey
}

// Findings are what a search among seeds needs of a run.
type Findings struct {
	// Failures are the broken rules that are open faults, after which the run has gone on, and then the text of Err.
	Failures []string
	Counts   map[string]int // how often something has happened that the seeds are for
}

// runLimit ends a run that hangs. The longest ones have a disaster, or a night with automatic repair.
const runLimit = time.Hour

// play runs the schedule of a family of seeds under all judges. The rules of package history, and those for lost records, sent states and
// journals also hold in each other run.
func (w *world) play(schedule func(context.Context) error) Result {
	return w.run(func(ctx context.Context) error {
		for _, judge := range []func(context.Context){w.yardstick.run, w.moves.run, w.oldest.run, newWrites(w).run} {
			w.wg.Go(func() { judge(ctx) })
		}
		return schedule(ctx)
	})
}

// run starts a world with its clients, runs a scenario and stops the world. It must be called in a testing/synctest bubble.
func (w *world) run(scenario func(context.Context) error) (r Result) {
	if err := w.open(); err != nil {
		return Result{Err: err, Findings: &Findings{Failures: []string{err.Error()}}}
	}
	ctx, cancel := context.WithTimeout(context.Background(), runLimit)
	err := w.start(ctx)
	if err == nil {
		err = w.startClients(ctx)
	}
	if err == nil {
		err = scenario(ctx)
	}
	if w.load != nil {
		w.acked = w.load.Acked()
		stop, cancelStop := context.WithCancel(ctx)
		cancelStop()
		_, _ = w.load.Stop(stop)
	}
	if err != nil {
		w.trace.add("FAILED: %v", err)
	}
	cancel() // also ends the start of brokers
	w.close()
	if err == nil {
		err = w.broken() // while the processes stopped
	}
	if err == nil {
		err = w.checkJournals()
	}
	r.Findings = &Findings{Counts: w.counts}
	if r.Failures = slices.DeleteFunc(w.allViolations(), func(v string) bool { return !isOpenFault(v) }); err != nil {
		r.Failures = append(r.Failures, w.phase+strings.TrimPrefix(err.Error(), w.phase))
	}
	w.countSuspicions()
	r.Err, r.Trace, r.Acked, r.Well = err, w.trace.text(), w.acked, w.recoveryTime
	r.Writes, r.Epochs = w.history.Writes(), w.history.Role().Epoch
	return r
}

func (w *world) allViolations() []string {
	all := w.history.Violations()
	w.mu.Lock()
	defer w.mu.Unlock()
	return append(phrase.Each(all, func(v string) string { return w.phase + v }), w.violations...)
}

func isOpenFault(violation string) bool { return judge.OpenFaultOf(violation) != nil }

// broken returns the rules that have been broken so far. An open fault does not end the run, because it could hide another one.
func (w *world) broken() error {
	if v := slices.DeleteFunc(w.allViolations(), isOpenFault); len(v) > 0 {
		return errors.New(strings.Join(v, "\n  "))
	}
	return nil
}
