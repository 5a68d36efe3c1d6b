package simbroker

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"baton/internal/sleep"
	"baton/partition"
)

// process is one run of a broker. Only the loop's goroutine uses the fields below the line. Other goroutines post functions to the
// loop, which must not block.
type process struct {
	opts *Options
	// kafka is the release of the broker, and ibp its inter-broker protocol.
	kafka, ibp release

	gate       Gate
	elected    atomic.Bool // it has won the controller election, and has not resigned
	stalls     stalls
	conditions conditions
	ctx        context.Context // ends with the process
	end        context.CancelFunc
	wg         sync.WaitGroup
	halt       func() // ends the process from within its loop

	tasks    chan func()
	zk       *session
	security *security
	alters   *controllerChannel
	forward  *controllerChannel

	// ----
	epoch           int64 // the broker epoch: czxid of the registration
	controllerEpoch int32 // the highest that a control request had; 0 after a restart
	clusterID       string
	cache           cache
	parts           map[partition.ID]*replica
	fetchers        map[int32]*fetcher
	waiting         map[partition.ID]map[*fetchWait]struct{}
	isr             alterQueue
	written         isrWrites
	control         controlQueue
	pids            producerIDs
	minISR          map[string]int               // of topics that set it
	ownMinISR       int                          // of this broker's dynamic configuration; 0: not set
	defaultMinISR   int                          // of that of all brokers
	dynamic         map[string]map[string]string // what DescribeConfigs shows of these two
	reading         map[string]bool              // topics whose configuration is being read
	fetchedBy       map[string][]fetchedBytes    // by client id
	throttles       throttles
	mover           logMover
	chosenDirs      map[partition.ID]*logDir // by AlterReplicaLogDirs, for logs that do not exist yet
}

func newProcess(o Options) *process {
	o.Listeners = slices.Clone(o.Listeners)
	p := &process{
		opts: &o, tasks: make(chan func()), cache: newCache(), parts: map[partition.ID]*replica{},
		fetchers: map[int32]*fetcher{}, waiting: map[partition.ID]map[*fetchWait]struct{}{},
		isr: alterQueue{items: map[partition.ID]*alterItem{}}, minISR: map[string]int{}, reading: map[string]bool{},
		fetchedBy: map[string][]fetchedBytes{}, kafka: parseRelease(o.Release), ibp: parseRelease(cmp.Or(o.Protocol, o.Release)).series(),
	}
	p.throttles.listed, p.chosenDirs = map[string][]int32{}, map[partition.ID]*logDir{}
	p.dynamic = map[string]map[string]string{}
	p.written = isrWrites{changed: map[partition.ID]bool{}, notified: time.Now()}
	p.ctx, p.end = context.WithCancel(context.Background())
	p.alters, p.forward = newControllerChannel(p), newControllerChannel(p)
	return p
}

// spawn starts a goroutine that kill waits for.
func (p *process) spawn(f func()) { p.wg.Go(f) }

func (p *process) start(ctx context.Context) error {
	if err := p.checkRelease(); err != nil {
		return err
	}
	p.note(func(c *Condition) { c.Runs = true })
	p.spawn(p.loop)
	if err := p.openSecurity(); err != nil {
		return err
	}
	if err := p.openZooKeeper(); err != nil {
		return err
	}
	accept, err := p.listen()
	if err != nil {
		return err
	}
	p.run()
	// Kafka processes requests once the broker is registered, so that it can compare their broker epochs. Clients that connect earlier
	// wait.
	if err := p.join(ctx); err != nil {
		return err
	}
	p.note(func(c *Condition) { c.Joined = true })
	accept()
	return nil
}

// run starts everything that does not need ZooKeeper, except accepting connections.
func (p *process) run() {
	p.spawn(p.alters.run)
	p.spawn(p.forward.run)
	p.spawn(func() { p.tick(p.opts.LagTime/2, p.shrinkISRs) })
	p.spawn(func() { p.tick(p.opts.FlushEvery, p.flush) })
	p.spawn(func() { p.post(p.startMover) })
	if p.ibp < v2_7 {
		p.spawn(func() { p.tick(notifyEvery, p.notifyISRChanges) })
	}
}

// loop runs the functions that change the broker's state.
func (p *process) loop() {
	for {
		select {
		case f := <-p.tasks:
			if !p.gate.Wait(p.ctx.Done()) {
				return
			}
			f()
		case <-p.ctx.Done():
			return
		}
	}
}

// post runs f on the loop. It returns false if the process has ended. It must not be called on the loop.
func (p *process) post(f func()) bool {
	select {
	case p.tasks <- f:
		return true
	case <-p.ctx.Done():
		return false
	}
}

// ask runs f on the loop and returns its result, or false if the process has ended. f may then still be running, so it must not write
// to variables of the caller.
func ask[T any](p *process, f func() T) (T, bool) {
	return await(p, func(reply func(T)) { reply(f()) })
}

// await is ask for an f that calls reply once, immediately or later.
func await[T any](p *process, f func(reply func(T))) (T, bool) {
	out := make(chan T, 1)
	if p.post(func() { f(func(v T) { out <- v }) }) {
		select {
		case v := <-out:
			return v, true
		case <-p.ctx.Done():
		}
	}
	return *new(T), false
}

// after runs f on the loop after a delay.
func (p *process) after(d time.Duration, f func()) *time.Timer {
	return time.AfterFunc(d, func() { p.post(f) })
}

func (p *process) tick(every time.Duration, f func()) {
	t := time.NewTicker(every)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			p.post(f)
		case <-p.ctx.Done():
			return
		}
	}
}

// sleep returns false if the process ends first.
func (p *process) sleep(d time.Duration) bool { return sleep.For(p.ctx, d) }

// kill ends the process and waits for its goroutines.
func (p *process) kill() {
	p.note(func(c *Condition) { *c = Condition{} })
	p.end()
	p.abandonZooKeeper()
	p.wg.Wait()
}

func (p *process) logf(format string, args ...any) {
	p.opts.Logf("broker %d: "+format, append([]any{p.opts.ID}, args...)...)
}

// dial opens a connection to the inter-broker listener of a broker or the controller. It is closed when the process ends, and blocks while the process is paused.
func (p *process) dial(addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(p.ctx, p.opts.RequestTimeout)
	defer cancel()
	if !p.gate.Wait(ctx.Done()) {
		return nil, ctx.Err()
	}
	c, err := p.opts.Network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return p.secureClient(ctx, p.guard(c), addr)
}

// guard closes a connection when the process ends, and blocks it while the process is paused.
func (p *process) guard(c net.Conn) *gated {
	g := &gated{Conn: c, p: p}
	g.stop = context.AfterFunc(p.ctx, func() { _ = c.Close() })
	return g
}

// gated is a connection of a process that can be paused.
type gated struct {
	net.Conn
	p    *process
	stop func() bool
}

func (g *gated) Read(b []byte) (int, error) {
	n, err := g.Conn.Read(b)
	if !g.p.gate.Wait(g.p.ctx.Done()) {
		return 0, net.ErrClosed
	}
	return n, err
}

// Write fails once the process has ended, although its connections are closed a moment later. Otherwise a killed process could still
// close its ZooKeeper session.
func (g *gated) Write(b []byte) (int, error) {
	if g.p.ctx.Err() != nil || !g.p.gate.Wait(g.p.ctx.Done()) {
		return 0, net.ErrClosed
	}
	return g.Conn.Write(b)
}

func (g *gated) Close() error {
	g.stop()
	return g.Conn.Close()
}

// Gate blocks the goroutines of a paused process. The zero value is open.
type Gate struct {
	mu     sync.Mutex
	paused chan struct{} // nil while the process runs
}

// Close pauses the process.
func (g *Gate) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.paused == nil {
		g.paused = make(chan struct{})
	}
}

// Open resumes the process.
func (g *Gate) Open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.paused != nil {
		close(g.paused)
		g.paused = nil
	}
}

// Closed reports whether the process is paused.
func (g *Gate) Closed() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.paused != nil
}

// Wait blocks until the gate is open. It returns false if done is closed first.
func (g *Gate) Wait(done <-chan struct{}) bool {
	for {
		g.mu.Lock()
		ch := g.paused
		g.mu.Unlock()
		if ch == nil {
			return true
		}
		select {
		case <-ch:
		case <-done:
			return false
		}
	}
}
