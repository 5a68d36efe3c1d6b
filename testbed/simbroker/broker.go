package simbroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"baton/config"
	"baton/partition"
)

// Listener is a name and the address to listen on. Port 0 selects a free port, which a restarted broker keeps.
type Listener struct{ Name, Addr string }

// Options describe a broker. Zero values are Kafka's defaults unless said otherwise.
type Options struct {
	ID          int32
	Listeners   []Listener // PLAINTEXT://127.0.0.1:0
	InterBroker string     // name of the inter-broker listener; the first
	// Security has the settings of the listeners that use TLS or SASL; all others are PLAINTEXT. With those of the inter-broker listener, the
	// broker connects to other brokers and to the controller, too. Users of SCRAM are in ZooKeeper.
	Security  []config.ListenerSecurity
	Rack      string
	Network   Network // TCP
	Disk      *Disk   // one empty directory
	ZooKeeper ZooKeeper

	MinISR         int               // min.insync.replicas of topics that do not set it: 1
	Configs        map[string]string // what DescribeConfigs returns in addition to the defaults
	LagTime        time.Duration     // replica.lag.time.max.ms: 30 s
	FetchWait      time.Duration     // replica.fetch.wait.max.ms: 500 ms
	FetchBackoff   time.Duration     // replica.fetch.backoff.ms: 1 s
	RequestTimeout time.Duration     // to the controller and to leaders: 30 s
	FlushEvery     time.Duration     // interval between flushes, so a power loss loses at most the records of this time: 1 s
	ShutdownTries  int               // controlled.shutdown.max.retries: 3
	ShutdownPause  time.Duration     // controlled.shutdown.retry.backoff.ms: 5 s

	// Release is the Kafka release that the broker behaves as, from 2.4.0 to 3.9: 3.9.1. Protocol is inter.broker.protocol.version, such
	// as 2.8: that of the release. In a cluster with several releases, all brokers need the protocol of the oldest one.
	Release, Protocol string

	// Costs are the times that each LeaderAndIsr takes: none.
	Costs Costs
	// LeaderAndISRDelay returns how long the next LeaderAndIsr takes in addition, whatever its size; nil: no time. It must not block.
	LeaderAndISRDelay func() time.Duration
	// FirstLeaderAndISR returns how long the broker needs for the first LeaderAndIsr after a start; nil: no time. It must not block.
	FirstLeaderAndISR func() time.Duration
	// FirstConnection returns how long after a start it accepts no connections; nil: no time. A real broker registers first, and then
	// reads its ACLs and dynamic configurations one by one.
	FirstConnection func() time.Duration

	// DirBytes is the size of the file system of each log directory, unless the Disk has its own sizes: 1 TB. A directory fails if a copy
	// of old records fills it.
	DirBytes int64
	// LogSize returns the size on disk of a log with some bytes; nil: these. With it, a log in memory stands for a large one. The size of
	// an empty log is that of its old records, which a new replica has to copy first. It must not block.
	LogSize func(id partition.ID, bytes int64) int64
	// CopyRate is how many bytes of old records a replica without a throttle copies in a second: 100 MB.
	CopyRate int64

	// ConsumerByteRates has the quota consumer_byte_rate of client ids.
	ConsumerByteRates map[string]int
	// Allows is the authorizer; nil allows everything. It must not block.
	Allows func(Access) bool
	// Transactions returns what its transaction coordinator knows; nil: nothing. It must not block.
	Transactions func() []Transaction

	// Election makes the broker compete for /controller like a real one. It is called when the broker wins or loses the election, and
	// must not block. The broker does no controller work.
	Election func(Elected)

	// Acknowledged is called with the last record of each batch that was acknowledged with acks=all. Leading is called when the broker
	// becomes the leader of a partition in a leader epoch. has reports whether a record is in the broker's log, and may only be called
	// within the hook. Neither hook may block.
	Acknowledged func(id partition.ID, r Record)
	Leading      func(id partition.ID, epoch int32, has func(Record) bool)
	// Committed is called with each record that a leader's high watermark passes. It must not block.
	Committed func(id partition.ID, r Record)
	// OutOfSequence is called when the leader of a leader epoch rejects a batch for its sequence number. It must not block.
	OutOfSequence func(id partition.ID, epoch int32)
	// Changed is called with each new condition of the broker. Delayed is called when it begins a LeaderAndIsr that takes time because of
	// Costs or LeaderAndISRDelay. Neither hook may block.
	Changed func(Condition)
	Delayed func(takes time.Duration)

	Logf func(format string, args ...any)
}

// ZooKeeper has the addresses of the ensemble.
type ZooKeeper struct {
	Servers        []string
	Chroot         string
	SessionTimeout time.Duration // 18 s
	// With a User, the broker logs in and creates protected znodes, like a broker with zookeeper.set.acl=true.
	User, Password string
	// Dialer defaults to the broker's Network.
	Dialer func(network, addr string, timeout time.Duration) (net.Conn, error)
}

func (o *Options) complete() {
	if len(o.Listeners) == 0 {
		o.Listeners = []Listener{{"PLAINTEXT", "127.0.0.1:0"}}
	}
	o.Listeners = slices.Clone(o.Listeners)
	o.InterBroker = cmp.Or(o.InterBroker, o.Listeners[0].Name)
	if o.Network == nil {
		o.Network = TCP{}
	}
	if o.Disk == nil {
		o.Disk = NewDisk(1)
	}
	o.ZooKeeper.SessionTimeout = cmp.Or(o.ZooKeeper.SessionTimeout, 18*time.Second)
	if o.ZooKeeper.Dialer == nil {
		o.ZooKeeper.Dialer = ZooKeeperDialer(o.Network)
	}
	o.Release = cmp.Or(o.Release, newestRelease)
	o.MinISR = cmp.Or(o.MinISR, 1)
	o.LagTime = cmp.Or(o.LagTime, 30*time.Second)
	o.FetchWait = cmp.Or(o.FetchWait, 500*time.Millisecond)
	o.FetchBackoff = cmp.Or(o.FetchBackoff, time.Second)
	o.RequestTimeout = cmp.Or(o.RequestTimeout, 30*time.Second)
	o.FlushEvery = cmp.Or(o.FlushEvery, time.Second)
	o.ShutdownTries = cmp.Or(o.ShutdownTries, 3)
	o.ShutdownPause = cmp.Or(o.ShutdownPause, 5*time.Second)
	o.DirBytes = cmp.Or(o.DirBytes, 1e12)
	o.CopyRate = cmp.Or(o.CopyRate, 100e6)
	if o.LogSize == nil {
		o.LogSize = func(_ partition.ID, bytes int64) int64 { return bytes }
	}
	if o.Logf == nil {
		o.Logf = func(string, ...any) {}
	}
}

// Broker is a host with a disk. Start starts a broker process on it. Its methods may be called from any goroutine.
type Broker struct {
	opts Options

	mu       sync.Mutex
	proc     *process
	starting *process
}

// New returns a broker that is not running yet.
func New(o Options) *Broker {
	o.complete()
	return &Broker{opts: o}
}

// Edit changes a setting in the broker's file, so it applies from the next start on. An empty value removes it.
func (b *Broker) Edit(key, value string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if key == minISRKey {
		b.opts.MinISR, _ = strconv.Atoi(cmp.Or(value, "1"))
		return
	}
	configs := map[string]string{} // the process keeps the old one
	maps.Copy(configs, b.opts.Configs)
	if configs[key] = value; value == "" {
		delete(configs, key)
	}
	b.opts.Configs = configs
}

// ErrRunning and ErrStopped are returned if the broker is already running, or is not running.
var (
	ErrRunning = errors.New("simbroker: running already")
	ErrStopped = errors.New("simbroker: not running")
)

// Start opens the listeners, connects to ZooKeeper and registers the broker. If a registration from before a restart still exists, it
// waits until that expires.
func (b *Broker) Start(ctx context.Context) error {
	b.mu.Lock()
	if b.proc != nil || b.starting != nil {
		b.mu.Unlock()
		return ErrRunning
	}
	p := newProcess(b.opts)
	p.halt = func() { go b.kill(p) }
	b.starting = p
	b.mu.Unlock()
	err := p.start(ctx)
	if err != nil {
		p.kill()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.starting = nil
	if err != nil {
		return fmt.Errorf("broker %d: %w", b.opts.ID, err)
	}
	b.proc, b.opts.Listeners = p, p.opts.Listeners
	return nil
}

func (b *Broker) running() (*process, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.proc == nil {
		return nil, ErrStopped
	}
	return b.proc, nil
}

// inspect runs f on the loop of a broker's process and returns its result, or false if the broker is not running.
func inspect[T any](b *Broker, f func(p *process) T) (T, bool) {
	p, err := b.running()
	if err != nil {
		return *new(T), false
	}
	return ask(p, func() T { return f(p) })
}

// kill ends a process without a controlled shutdown. The ZooKeeper session remains.
func (b *Broker) kill(p *process) {
	p.kill()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.proc == p {
		b.proc = nil
	}
}

// Stop is SIGTERM: a controlled shutdown, then the end of the ZooKeeper session, even if the controlled shutdown failed. clean reports
// whether it succeeded.
func (b *Broker) Stop(ctx context.Context) (clean bool, err error) {
	p, err := b.running()
	if err != nil {
		return false, err
	}
	p.note(func(c *Condition) { c.Stopping = true })
	clean = p.controlledShutdown(ctx)
	p.flushAll()
	p.closeZooKeeper()
	b.kill(p)
	return clean, nil
}

// Close ends the process and its ZooKeeper session at once. It does nothing if the broker is not running.
func (b *Broker) Close() {
	p, err := b.running()
	if err != nil {
		return
	}
	p.gate.Open()
	p.closeZooKeeper()
	b.kill(p)
}

// Crash ends the process; its ZooKeeper session stays until it expires.
func (b *Broker) Crash(o CrashOptions) error {
	p, err := b.running()
	if err != nil {
		return err
	}
	b.kill(p)
	if o.LoseTail {
		b.opts.Disk.LoseTail(nil)
	}
	return nil
}

// CrashOptions are the additional effects of a crash.
type CrashOptions struct {
	// LoseTail simulates a power loss: records that were not flushed are lost.
	LoseTail bool
}

// Pause is SIGSTOP: the process stands still until Resume, and its ZooKeeper session may expire. In the meantime only Resume, Crash and
// Close return.
func (b *Broker) Pause() error {
	p, err := b.running()
	if err == nil {
		p.gate.Close()
		p.note(func(c *Condition) { c.Paused = true })
	}
	return err
}

// Resume is SIGCONT.
func (b *Broker) Resume() error {
	p, err := b.running()
	if err == nil {
		p.gate.Open()
		p.note(func(c *Condition) { c.Paused = false })
	}
	return err
}

// FailDir makes a log directory fail. If it was the last one, the broker halts like Kafka.
func (b *Broker) FailDir(i int) error {
	p, err := b.running()
	if err != nil {
		return err
	}
	if i < 0 || i >= len(b.opts.Disk.dirs) {
		return fmt.Errorf("no log directory %d", i)
	}
	halted, ok := ask(p, func() bool { return p.failDir(b.opts.Disk.dirs[i]) })
	if !ok {
		return ErrStopped
	}
	if halted {
		b.kill(p)
	}
	return nil
}

// DirOf returns the index of the log directory with a partition's log, -1 if there is none.
func (b *Broker) DirOf(topic string, number int32) int {
	at, ok := inspect(b, func(p *process) int {
		_, dir := p.opts.Disk.find(partition.ID{Topic: topic, Number: number})
		return slices.Index(p.opts.Disk.dirs, dir)
	})
	if !ok {
		return -1
	}
	return at
}

// ID returns the broker's id.
func (b *Broker) ID() int32 { return b.opts.ID }

// Has reports whether the broker's log has a record. The broker need not be running.
func (b *Broker) Has(id partition.ID, r Record) bool {
	return readDisk(b, func(d *Disk) bool { return d.Has(id, r) })
}

// HasInFailedDir reports whether the broker's log has a record, but is in a failed directory. The broker need not be running.
func (b *Broker) HasInFailedDir(id partition.ID, r Record) bool {
	return readDisk(b, func(d *Disk) bool {
		l, dir := d.find(id)
		return l != nil && dir.failed && l.has(r)
	})
}

// LogStart returns the log start offset of a replica, 0 without a log. The broker need not be running.
func (b *Broker) LogStart(id partition.ID) int64 {
	return readDisk(b, func(d *Disk) int64 {
		if l, _ := d.find(id); l != nil {
			return l.start
		}
		return 0
	})
}

// LogEnd returns the log end offset of a replica, 0 without a log. The broker need not be running.
func (b *Broker) LogEnd(id partition.ID) int64 {
	return readDisk(b, func(d *Disk) int64 {
		if l, _ := d.find(id); l != nil {
			return l.end()
		}
		return 0
	})
}

func readDisk[T any](b *Broker, read func(*Disk) T) T {
	for {
		b.mu.Lock()
		p := cmp.Or(b.proc, b.starting)
		b.mu.Unlock()
		if p == nil {
			return read(b.opts.Disk)
		}
		if result, ok := ask(p, func() T { return read(p.opts.Disk) }); ok {
			return result
		}
		p.wg.Wait() // the process has just ended
	}
}

// SetListeners replaces the listeners for the next start. The broker must not run.
func (b *Broker) SetListeners(all []Listener) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.opts.Listeners = all
}

// Disk returns the disk. Another Broker can start with it once this one has stopped.
func (b *Broker) Disk() *Disk { return b.opts.Disk }

// Addr returns the address of a listener, "" before the first Start.
func (b *Broker) Addr(listener string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range b.opts.Listeners {
		if l.Name == listener {
			return l.Addr
		}
	}
	return ""
}

// Epoch returns the broker epoch (the czxid of the registration), 0 if the broker is not running.
func (b *Broker) Epoch() int64 {
	e, _ := inspect(b, func(p *process) int64 { return p.epoch })
	return e
}

func hostPort(addr string) (string, int32) {
	host, port, _ := net.SplitHostPort(addr)
	n, _ := strconv.Atoi(port)
	return host, int32(n)
}
