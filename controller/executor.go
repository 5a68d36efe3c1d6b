package controller

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/sleep"
)

// writers is how many commits of one class run concurrently. A batch with a conflict must not delay the next ones.
const writers = 4

// errResigning ends a term whose machine must not continue.
var errResigning = errors.New("resigning")

// executor performs plans. It does not decide anything: the result of a write, a read or a request returns to the queue as an event.
type executor struct {
	term *Term
	// unanswered: ZooKeeper may have applied a write that has no result.
	unanswered atomic.Bool

	mu sync.Mutex
	// waiting has what is not started yet, in the order of the plans, by the class of the writes. Reads have the class Offline.
	waiting [api.Classes]work
	signals [api.Classes]chan struct{}
	// busy counts the work that takeWork has returned and that has not finished, at most writers for each class.
	busy int
	idle chan struct{} // closed when drained and no commit is in progress
	// drained is set when the executor must start no more work, and is never cleared.
	drained bool
}

func newExecutor(t *Term) *executor {
	x := &executor{term: t, idle: make(chan struct{})}
	for c := range x.signals {
		x.signals[c] = make(chan struct{}, 1)
	}
	return x
}

// carryOut starts the effects of a plan. It does not wait for I/O.
func (x *executor) carryOut(p api.Plan) error {
	if len(p.Decisions)+len(p.Learned) > 0 {
		x.term.observer.Planned(x.term.Fence(), p.Decisions, p.Learned)
	}
	for _, n := range p.Notes {
		x.term.observer.Note(x.term.Fence(), n)
	}
	x.deliver(p.Replies)
	if p.Resign != "" {
		return fmt.Errorf("%w: %s", errResigning, p.Resign)
	}
	if len(p.Channels) > 0 {
		x.term.channels.Apply(p.Channels)
	}
	for _, r := range p.Requests {
		x.term.observer.Sending(x.term.Fence(), r)
		x.term.channels.Send(r)
	}
	x.term.measuring.ask(p.Measures)
	x.term.logDirs.ask(p.LogDirs)
	if p.ReadStarts {
		select {
		case x.term.awaited <- struct{}{}:
		default:
		}
	}
	if p.RereadBrokers {
		x.term.store.RereadBrokers()
	}
	if len(p.Writes) > 0 {
		x.term.store.Announce(len(p.Writes), p.Undecided)
	}
	if len(p.Writes)+len(p.Reads) > 0 || p.Reclaim {
		x.add(p)
	}
	return nil
}

// add queues the writes and reads of a plan, and wakes the goroutines of all classes.
func (x *executor) add(p api.Plan) {
	x.mu.Lock()
	for rest := p.Writes; len(rest) > 0; {
		class, n := rest[0].Class, 1
		for n < len(rest) && rest[n].Class == class {
			n++
		}
		x.waiting[class].writes, rest = append(x.waiting[class].writes, rest[:n]...), rest[n:]
	}
	reads := &x.waiting[api.Offline]
	reads.reads = append(reads.reads, p.Reads...)
	reads.verify = reads.verify || p.Reclaim
	reads.above = max(reads.above, p.Above)
	x.mu.Unlock()
	for c := range x.signals {
		sleep.Wake(x.signals[c])
	}
}

func (x *executor) deliver(replies []api.Reply) {
	t := x.term
	for _, r := range replies {
		t.mu.Lock()
		ch := t.calls[r.Token]
		delete(t.calls, r.Token)
		t.mu.Unlock()
		if ch != nil {
			ch <- r.Body
		}
	}
}

// run performs the I/O of plans until the first error that ends the term.
func (x *executor) run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wg sync.WaitGroup
	defer wg.Wait()
	for c := range api.Class(api.Classes) {
		wg.Go(func() { x.runClass(ctx, c, cancel) })
	}
	<-ctx.Done()
	return context.Cause(ctx)
}

// runClass starts the work of one class until ctx ends, and returns when all of it has ended. An error ends the term through cancel.
func (x *executor) runClass(ctx context.Context, c api.Class, cancel context.CancelCauseFunc) {
	var wg sync.WaitGroup
	defer wg.Wait()
	slots := make(chan struct{}, writers)
	for {
		select {
		case <-ctx.Done():
			return
		case <-x.signals[c]:
		}
		select {
		case <-ctx.Done():
			return
		case slots <- struct{}{}: // writes that arrive while all are busy are committed together
		}
		work, ok := x.takeWork(c)
		if !ok {
			<-slots
			continue
		}
		wg.Go(func() {
			defer func() { <-slots }()
			defer x.finished()
			if err := x.do(ctx, work, committed(c)); err != nil {
				cancel(err)
			}
		})
	}
}

type work struct {
	writes []api.Write
	reads  []api.Read
	verify bool
	above  epoch.Controller // if verify is set: the controller epoch that the next claim has to exceed
}

func (x *executor) takeWork(c api.Class) (w work, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	w, x.waiting[c] = x.waiting[c], work{}
	if x.drained || len(w.writes)+len(w.reads) == 0 && !w.verify {
		return w, false
	}
	x.busy++
	return w, true
}

func (x *executor) finished() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.busy--
	if x.drained && x.busy == 0 {
		close(x.idle) // only once, because no more work starts
	}
}

// drain waits for the multis in flight. No others start.
func (x *executor) drain(ctx context.Context) {
	x.mu.Lock()
	x.drained = true
	busy := x.busy
	x.mu.Unlock()
	if busy == 0 {
		return
	}
	select {
	case <-x.idle:
	case <-ctx.Done():
	}
}

// do performs the writes, then the reads. If a reclaim is due, it only verifies the fence, and always returns an error.
func (x *executor) do(ctx context.Context, w work, outcomes class) error {
	t := x.term
	if w.verify {
		if err := t.store.VerifyFence(ctx); err != nil {
			return err
		}
		return reclaim(w.above)
	}
	if len(w.writes) > 0 {
		err := t.store.Commit(ctx, w.writes, func(rs []api.Result) {
			_ = t.queue.add(entry{event: api.Committed{Results: rs}, class: outcomes}) // the queue is closed after all commits
		})
		if err != nil {
			if !errors.Is(err, epoch.ErrFenced) || errors.Is(err, api.ErrUnanswered) {
				x.unanswered.Store(true)
			}
			return fmt.Errorf("writing to ZooKeeper: %w", err)
		}
	}
	for _, r := range w.reads {
		if err := x.read(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// read starts the watch of a topic's configuration, and queues the states that it reads as one Refreshed.
func (x *executor) read(ctx context.Context, r api.Read) error {
	t := x.term
	if r.TopicConfig != "" {
		t.store.WatchTopicConfig(r.TopicConfig)
	}
	if len(r.States) == 0 {
		return nil
	}
	states, err := t.store.ReadStates(ctx, r.States)
	switch {
	case err == nil:
		t.queue.push(api.Refreshed{States: states})
	case errors.Is(err, context.Canceled):
	default:
		return fmt.Errorf("reading partition states: %w", err)
	}
	return nil
}
