package sim

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"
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
	// Failures are the messages of the judges, each with its class. Err has those that are no open faults.
	Failures []string
	Counts   map[string]int // how often something has happened that the seeds are for
}

// runLimit ends a run that hangs. The longest ones have a disaster, or a night with automatic repair.
const runLimit = time.Hour

// play runs the schedule of a family of seeds under all judges. The rules of package zkhistory, and those for lost records, sent states and
// journals also hold in each other run.
func (w *world) play(schedule func(context.Context) error) Result {
	return w.run(func(ctx context.Context) error {
		judges := []func(context.Context){w.boundOutages, w.yardstick.run, w.moves.run, w.oldest.run, w.reports.run, newWrites(w).run}
		for _, judge := range judges {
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
	r.Findings = &Findings{Counts: w.counts, Failures: w.failures(err)}
	if err != nil {
		w.trace.add("FAILED: %v", err)
	}
	cancel() // also ends the start of brokers
	w.close()
	if err == nil { // a rule may also break while the processes stop
		r.Failures = w.failures(w.checkJournals())
	}
	if failed := slices.DeleteFunc(slices.Clone(r.Failures), isOpenFault); len(failed) > 0 {
		err = errors.New(strings.Join(failed, "\n  "))
	}
	w.countSuspicions()
	r.Err, r.Trace, r.Acked, r.Well = err, w.trace.text(), w.acked, w.recoveryTime
	r.Writes, r.Epochs = w.history.Writes(), w.history.Role().Epoch
	return r
}
