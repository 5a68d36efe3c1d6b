package controller

import (
	"context"

	"baton/controller/api"
	"baton/internal/parallel"
)

// LogDirs sends a job's requests about log directories to brokers. It returns the event with the answer or the error, within a time limit.
type LogDirs interface {
	AskLogDirs(ctx context.Context, q api.LogDirsRequest) api.Event
}

// logDirsAtOnce limits the concurrent requests, and with them the responses in memory.
const logDirsAtOnce = 8

// askingLogDirs sends these requests on separate goroutines, so that brokers that do not respond delay nothing else. The machine has at
// most one open for each broker and each active step.
type askingLogDirs struct {
	term    *Term
	brokers LogDirs
	waits   *parallel.Queue[api.LogDirsRequest]
}

func newAskingLogDirs(t *Term) *askingLogDirs {
	return &askingLogDirs{term: t, waits: parallel.NewQueue[api.LogDirsRequest]()}
}

// SetLogDirs sets what asks brokers about their log directories. Without it, no step of a job starts.
func (t *Term) SetLogDirs(l LogDirs) { t.logDirs.brokers = l }

// ask does not block.
func (x *askingLogDirs) ask(qs []api.LogDirsRequest) {
	if x.brokers != nil {
		x.waits.Add(qs...)
	}
}

// run returns when ctx and all requests have ended.
func (x *askingLogDirs) run(ctx context.Context) {
	x.waits.Run(ctx, logDirsAtOnce, func(q api.LogDirsRequest) { x.term.queue.push(x.brokers.AskLogDirs(ctx, q)) })
}
