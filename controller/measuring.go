package controller

import (
	"context"
	"time"

	"baton/controller/api"
	"baton/internal/parallel"
)

// Measurer reads the logs of replicas from brokers. When ctx ends, it returns what it has. Logs without a result count as not available.
type Measurer interface {
	Measure(ctx context.Context, q api.Measure) []api.MeasuredLog
}

// measuresAtOnce limits the concurrent measurements. The time-out of the others continues while they wait.
const measuresAtOnce = 16

// measuring performs the measurements of plans on separate goroutines, so that brokers that do not respond delay nothing else. The machine
// limits the number of open measurements.
type measuring struct {
	term *Term
	// waits has the measurements that have not started yet. Each one gets exactly one Measured, unless the term ends first.
	waits *parallel.Queue[question]
}

type question struct {
	api.Measure
	until time.Time
}

func newMeasuring(t *Term) *measuring {
	return &measuring{term: t, waits: parallel.NewQueue[question]()}
}

// ask starts measurements. It does not block.
func (x *measuring) ask(qs []api.Measure) {
	for _, q := range qs {
		x.waits.Add(question{q, time.Now().Add(time.Duration(q.Within) * time.Millisecond)})
	}
}

// run measures until ctx ends. It returns when all measurements have ended.
func (x *measuring) run(ctx context.Context) {
	x.waits.Run(ctx, measuresAtOnce, func(q question) { x.measure(ctx, q) })
}

// measure performs one measurement, unless its time-out has passed.
func (x *measuring) measure(ctx context.Context, q question) {
	ctx, cancel := context.WithDeadline(ctx, q.until)
	defer cancel()
	start := time.Now()
	var logs []api.MeasuredLog
	if ctx.Err() == nil {
		logs = x.term.measurer.Measure(ctx, q.Measure)
	}
	x.term.observer.Measured(q.Measure, logs, time.Since(start))
	x.term.queue.push(api.Measured{Token: q.Token, Logs: logs})
}
