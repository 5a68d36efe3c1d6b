package controller

import (
	"context"
	"sync"

	"baton/internal/sleep"
	"baton/planner"
)

// LogDirs sends a job's requests about log directories to brokers. It returns the event with the answer or the error, within a time limit.
type LogDirs interface {
	AskLogDirs(ctx context.Context, q planner.LogDirsRequest) planner.Event
}

// logDirsAtOnce limits the concurrent requests, and with them the responses in memory.
const logDirsAtOnce = 8

// askingLogDirs sends these requests on separate goroutines, so that brokers that do not respond delay nothing else. The machine has at
// most one open for each broker and each active step.
type askingLogDirs struct {
	term    *Term
	brokers LogDirs

	mu     sync.Mutex
	waits  []planner.LogDirsRequest
	signal chan struct{} // one slot: there are requests to send
}

// SetLogDirs sets what asks brokers about their log directories. Without it, no step of a job starts.
func (t *Term) SetLogDirs(l LogDirs) { t.logDirs.brokers = l }

// ask does not block.
func (x *askingLogDirs) ask(qs []planner.LogDirsRequest) {
	if len(qs) == 0 || x.brokers == nil {
		return
	}
	x.mu.Lock()
	x.waits = append(x.waits, qs...)
	x.mu.Unlock()
	sleep.Wake(x.signal)
}

// run returns when ctx and all requests have ended.
func (x *askingLogDirs) run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	slots := make(chan struct{}, logDirsAtOnce)
	for {
		select {
		case <-ctx.Done():
			return
		case <-x.signal:
		}
		x.mu.Lock()
		qs := x.waits
		x.waits = nil
		x.mu.Unlock()
		for _, q := range qs {
			select {
			case <-ctx.Done():
				return
			case slots <- struct{}{}:
			}
			wg.Go(func() {
				defer func() { <-slots }()
				x.term.queue.push(x.brokers.AskLogDirs(ctx, q))
			})
		}
	}
}
