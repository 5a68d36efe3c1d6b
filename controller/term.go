package controller

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/partition"
)

// ErrReclaim ends a term because a broker or a partition state has a higher controller epoch.
var ErrReclaim = errors.New("a broker knows a higher controller epoch; claiming again")

// Store accesses ZooKeeper; zkstore.Store implements it.
type Store interface {
	Load(ctx context.Context) (*api.Claimed, error)
	Run(ctx context.Context, sink func(api.Event)) error
	Commit(ctx context.Context, writes []api.Write, done func([]api.Result)) error
	ReadStates(ctx context.Context, ids []partition.ID) ([]api.StateRead, error)
	WatchTopicConfig(topic string)
	RereadBrokers()
	VerifyFence(ctx context.Context) error
	// Raise raises the controller epoch of the claim, before Run and Commit.
	Raise(ctx context.Context, to epoch.Controller) (epoch.Fence, error)
	// Announce tells standbys of a large change before its first write. It gets the number of writes that are about to be committed, and of
	// the partitions that are still to be decided. It must not block.
	Announce(writes, undecided int)
}

// Channels sends requests to the brokers; channel.Manager implements it.
type Channels interface {
	Apply([]api.ChannelChange)
	Send(api.Request)
	Close()
}

// Observer receives what happens, for logs and metrics. It must not block.
type Observer interface {
	Note(fence epoch.Fence, n api.Note)
	// Planned receives decisions before they are written, and the results of earlier writes.
	Planned(fence epoch.Fence, decided []*api.Decision, learned []api.DecisionResult)
	// Handling is called before an event is processed, and Event after that.
	Handling(name string)
	Event(name string, waited, took time.Duration)
	QueueSize(n int)
	Sending(fence epoch.Fence, r api.Request)
	Answered(fence epoch.Fence, a api.BrokerReplied)
	// Measured receives a measurement and its result. It is called from any goroutine.
	Measured(q api.Measure, logs []api.MeasuredLog, took time.Duration)
	// Stats is called regularly while there are changes.
	Stats(api.Stats)
	// Timed receives the phases of an operation when it has finished.
	Timed(fence epoch.Fence, p Phases)
}

// Term is one claim of the controller role, from its success to its end. Only the goroutine of its event loop uses the machine.
type Term struct {
	fence    atomic.Pointer[epoch.Fence]
	raising  atomic.Int32
	store    Store
	channels Channels
	measurer Measurer
	observer Observer
	started  time.Time

	queue     *queue
	machine   *planner.Machine
	exec      *executor
	measuring *measuring
	logDirs   *askingLogDirs
	phases    *phases
	stats     statsRun
	admin     adminCalls
	open      atomic.Bool // the gate: false from the first sign of the end, and never true again
	ready     chan struct{}
	awaited   chan struct{} // see StartsAwaited
	done      chan struct{}
	stopping  context.Context
	stop      context.CancelCauseFunc
	progress  atomic.Pointer[time.Time] // when the loop last processed an event; a Unix time would jump with the clock

	mu    sync.Mutex
	token uint64
	// calls has the calls without a reply, by token. Each channel has one slot, and gets one reply or is closed when its entry is removed, unless its
	// caller has stopped waiting. So the event loop never blocks on it.
	calls map[uint64]chan api.ReplyBody
}

// NewTerm returns a term. Call SetChannels, SetMeasurer and then Run.
func NewTerm(fence epoch.Fence, store Store, observer Observer) *Term {
	t := &Term{store: store, observer: observer, done: make(chan struct{}), started: time.Now(),
		queue: newQueue(), machine: planner.New(), ready: make(chan struct{}), calls: map[uint64]chan api.ReplyBody{}}
	t.fence.Store(&fence)
	t.awaited = make(chan struct{}, 1)
	t.stopping, t.stop = context.WithCancelCause(context.Background())
	t.open.Store(true)
	t.progress.Store(new(time.Now()))
	t.stats = statsRun{due: t.started}
	t.exec, t.measuring, t.logDirs = newExecutor(t), newMeasuring(t), newAskingLogDirs(t)
	t.phases = newPhases(t.started, func(p Phases) { observer.Timed(t.Fence(), p) })
	return t
}

// SetChannels sets the connections to the brokers. They report their events to Push.
func (t *Term) SetChannels(c Channels) { t.channels = c }

// SetMeasurer sets what reads the logs of replicas.
func (t *Term) SetMeasurer(m Measurer) { t.measurer = m }

// Push adds an event to the queue.
func (t *Term) Push(ev api.Event) { t.queue.push(ev) }

// StartsAwaited gets a signal when planner.View.AwaitedStarts has new replicas.
func (t *Term) StartsAwaited() <-chan struct{} { return t.awaited }

// Ready is closed when the image has been loaded.
func (t *Term) Ready() <-chan struct{} { return t.ready }

// Done is closed when Run has returned.
func (t *Term) Done() <-chan struct{} { return t.done }

// Progress returns when the event loop last processed an event.
func (t *Term) Progress() time.Time { return *t.progress.Load() }

// Fence returns the fence of the claim. Loading the cluster may raise its epoch.
func (t *Term) Fence() epoch.Fence { return *t.fence.Load() }

// Stop ends the term for a reason and waits until Run has returned. With drain, the writes in flight complete first, until ctx ends, and no
// others start. Run must have been called or be called soon. Stop may be called several times, but not from the event loop (a View, an
// Observer), because it waits for the loop.
func (t *Term) Stop(ctx context.Context, reason error, drain bool) {
	if drain {
		t.exec.drain(ctx)
	}
	// Close the gate first: the event loop may be in a long step.
	t.open.Store(false)
	t.stop(reason)
	<-t.done
}

// Open reports whether frames may be started. It is false from the first sign of the term's end.
func (t *Term) Open() bool { return t.open.Load() }

// Run loads the cluster and runs the event loop until the term ends. It returns the reason. After that, no more frames are written, and every
// call has a reply.
func (t *Term) Run(ctx context.Context, prepare func(*api.Claimed)) error {
	ctx, cancelCause := context.WithCancelCause(ctx)
	// The gate closes as soon as the term ends, not when the event loop notices it.
	cancel := func(cause error) {
		t.open.Store(false)
		cancelCause(cause)
	}
	defer cancel(nil)
	defer close(t.done)
	defer context.AfterFunc(t.stopping, func() { cancel(context.Cause(t.stopping)) })()
	var wg sync.WaitGroup
	loaded, err := t.store.Load(ctx)
	if err == nil {
		err = t.raise(ctx, loaded)
	}
	if err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx) // the cause is more specific than "context canceled"
		}
		err = fmt.Errorf("loading the cluster: %w", err)
		t.closeChannels()
		t.endCalls(err)
		return err
	}
	prepare(loaded)
	t.queue.push(*loaded)
	close(t.ready)
	wg.Go(func() { cancel(fmt.Errorf("watching ZooKeeper: %w", t.store.Run(ctx, t.queue.push))) })
	wg.Go(func() { cancel(t.exec.run(ctx)) })
	wg.Go(func() { t.tick(ctx) })
	wg.Go(func() { t.measuring.run(ctx) })
	wg.Go(func() { t.logDirs.run(ctx) })
	cancel(t.loop(ctx))
	err = context.Cause(ctx)
	t.closeChannels()
	wg.Wait() // the last results of writes decide the replies
	t.endCalls(err)
	return err
}

func (t *Term) tick(ctx context.Context) {
	ticker := time.NewTicker(250 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			t.queue.push(api.Tick{})
		}
	}
}

// loop processes events until ctx ends or the machine resigns.
func (t *Term) loop(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-t.queue.signal:
		}
		t.observer.QueueSize(t.queue.size())
		for ctx.Err() == nil { // an entry that is not handled has to stay in the queue, because it may be the result of a write
			e, ok := t.queue.take()
			if !ok {
				break
			}
			if err := t.handle(e); err != nil {
				return err
			}
			t.progress.Store(new(time.Now()))
			t.publish()
		}
	}
}

func (t *Term) now() api.Millis { return api.Millis(time.Since(t.started).Milliseconds()) }

// handle runs a view, or steps the machine and starts the plan's effects. An error ends the term.
func (t *Term) handle(e entry) error {
	start := time.Now()
	if e.view != nil {
		e.view(t.machine)
		return nil
	}
	name := api.EventName(e.event)
	t.observer.Handling(name)
	plan := t.machine.Step(t.now(), e.event)
	t.stats.stepped(start, e.event, &plan)
	if a, ok := e.event.(api.BrokerReplied); ok {
		t.observer.Answered(t.Fence(), a)
	}
	t.phases.step(e.event, e.since, time.Now(), &plan)
	err := t.exec.carryOut(plan)
	if plan.Again {
		t.queue.push(api.Continue{}) // after the events that have arrived since
	}
	t.observer.Event(name, start.Sub(e.since), time.Since(start))
	return err
}

// closeChannels closes the gate and the channels.
func (t *Term) closeChannels() {
	t.open.Store(false)
	if t.channels != nil {
		t.channels.Close()
	}
}

// View runs f on the goroutine of the event loop and waits for it. f should only copy data, because it blocks the loop. After an error, f has
// not run and will not run.
func (t *Term) View(ctx context.Context, f func(planner.View)) error {
	return t.ViewMachine(ctx, func(m *planner.Machine) { f(m.View()) })
}

// ViewMachine is View with access to the whole machine. f must not call m.Step.
func (t *Term) ViewMachine(ctx context.Context, f func(*planner.Machine)) error {
	select {
	case <-t.ready:
	case <-t.done:
		return api.ErrNotActive
	case <-ctx.Done():
		return ctx.Err()
	}
	// Either the event loop or the caller that stops waiting sets it, whichever is first. After the caller has returned, f must not run,
	// because it writes to the caller's variables.
	var taken atomic.Bool
	result := make(chan error, 1)
	err := t.queue.add(entry{class: bulk, view: func(m *planner.Machine) {
		switch {
		case !taken.CompareAndSwap(false, true):
		case !m.Active():
			result <- api.ErrNotActive
		default:
			f(m)
			result <- nil
		}
	}})
	if err != nil {
		return err
	}
	select {
	case err = <-result:
		return err
	case <-t.done:
		err = api.ErrNotActive
	case <-ctx.Done():
		err = ctx.Err()
	}
	if taken.CompareAndSwap(false, true) {
		return err
	}
	return <-result
}
