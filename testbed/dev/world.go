package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"baton/partition"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/kit/load"
	"baton/testbed/simbroker"
)

// Options are the size and behaviour of the demo cluster. Zero values mean the defaults.
type Options struct {
	Brokers    int // 3
	Topics     int // 2
	Partitions int // of each topic: 6
	Rate       int // records per second of the built-in producer: 500

	// Patience is the time-out for each step: 45 s.
	Patience time.Duration

	// Session is zookeeper.session.timeout.ms of the simulated brokers and their Batons: 3 s. A killed process is detected after this time,
	// and so is one that a busy machine has delayed for as long.
	Session time.Duration

	// NoSamples: Batons do not ask leaders for their log end offsets, so that the reported losses are the same in each run.
	NoSamples bool

	// LoseRecords: an in-sync replica becomes leader as soon as its broker is online, even if its log has lost records, as under Kafka's own controller.
	LoseRecords bool

	// Secure: the simulated brokers and their Batons use SASL_SSL, ACLs and a protected ZooKeeper.
	Secure bool

	// Kerberos is Secure with tickets instead of passwords. It needs MIT's KDC.
	Kerberos bool

	// Page: each Baton serves its web page on a loopback port, keeps a journal in a temporary directory, and accepts commands there.
	Page bool

	// Controller runs a command of `baton` for the prompt. It returns false if there is no such command. It needs Page.
	Controller func(ctx context.Context, demo Files, args []string, in io.Reader, out io.Writer) bool

	// Network carries the connections of the simulated cluster and of its clients. nil: TCP. Tests in fake time set one in memory.
	// Page and Kerberos use the host's sockets in any case.
	Network simbroker.Network

	// Cluster starts ZooKeeper and the brokers. nil: simulated ones.
	Cluster func(context.Context, Site) (*Cluster, error)

	flushEvery time.Duration // of simulated brokers; 0: their default
}

func (o Options) withDefaults() Options {
	o.Brokers = cmp.Or(max(o.Brokers, 0), 3)
	o.Topics = cmp.Or(max(o.Topics, 0), 2)
	o.Partitions = cmp.Or(max(o.Partitions, 0), 6)
	o.Rate = cmp.Or(max(o.Rate, 0), 500)
	o.Patience = cmp.Or(max(o.Patience, 0), 45*time.Second)
	o.Session = cmp.Or(max(o.Session, 0), 3*time.Second)
	o.Secure = o.Secure || o.Kerberos
	if o.Cluster == nil {
		o.Cluster = simulated
	}
	return o
}

const zooKeeperHost = "zookeeper"

// World is the demo cluster. Only one goroutine may call its methods.
type World struct {
	o       Options
	out     *Screen
	net     *Net
	cluster *Cluster
	history *zkhistory.History
	brokers []*broker
	batons  []*baton
	load    *load.Producer        // nil unless it runs
	unclean map[partition.ID]bool // partitions with an unclean election

	written      []load.Written // by the producers that have stopped
	acknowledged acknowledgedOffsets
	savedRecords int64 // lost by a broker in a power failure, and read back afterwards

	dir       string // for journals and sockets; empty: none
	commands  commandSocket
	killed    sync.Map // its keys are the ids of the Batons that were killed and have not been started again
	input     input    // of the prompt; nil if there is none
	elections *elections
	events    chan zkhistory.Event
	stopped   chan struct{}
	wg        sync.WaitGroup
}

// Start starts ZooKeeper, the brokers and two Batons, and waits until one of them is the active controller, or both are standbys
// of a broker.
func Start(ctx context.Context, o Options, out *Screen) (*World, error) {
	w := &World{o: o.withDefaults(), out: out, net: NewNet(), history: zkhistory.New(), elections: newElections(out), unclean: map[partition.ID]bool{},
		events: make(chan zkhistory.Event, 4096), stopped: make(chan struct{})}
	if o.Network != nil {
		w.net.transport = o.Network
	}
	w.history.Refused = func(id int32) bool { _, ok := w.killed.Load(id); return ok }
	w.history.OnEvent = func(e zkhistory.Event) {
		select {
		case w.events <- e:
		default: // more lines than a person can read
		}
	}
	if err := w.start(ctx); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

func (w *World) start(ctx context.Context) (err error) {
	w.wg.Go(w.printEvents)
	if w.o.Page {
		if w.dir, err = os.MkdirTemp("", dirPattern); err != nil {
			return err
		}
		if err := w.commands.listen(w.dir, w.history); err != nil {
			w.out.Say("commands cannot connect to this demo: %v", err) // for example, TMPDIR is too long for a socket
		}
	}
	w.cluster, err = w.o.Cluster(ctx, Site{w.o, w.net, w.history.Apply, w.history.LeadersWriteISR})
	if err != nil {
		return err
	}
	if !w.cluster.OwnController {
		w.history.DemandFence()
	}
	for _, b := range w.cluster.Brokers {
		w.brokers = append(w.brokers, &broker{Broker: b})
	}
	w.out.Say("%s, at %s", w.cluster.Text, join(w.Seeds()))
	for i := range 2 {
		b := &baton{id: firstBaton + int32(i)}
		w.batons = append(w.batons, b)
		if err := w.startBaton(b); err != nil {
			return err
		}
		if i == 0 && !w.cluster.OwnController {
			if err := w.await(ctx, "Baton to claim /controller", w.hasActiveBaton); err != nil {
				return err
			}
		}
	}
	return w.await(ctx, "the Batons to be ready", func() bool { return w.batons[0].member() && w.batons[1].member() })
}

// hasActiveBaton reports whether a Baton is the active controller.
func (w *World) hasActiveBaton() bool { return w.active() != nil }

// printEvents prints changes of /controller and of the brokers' registrations.
func (w *World) printEvents() {
	for {
		select {
		case <-w.stopped:
			return
		case e := <-w.events:
			switch e.Kind {
			case zkhistory.Registered:
				w.out.Detail(plain, "ZooKeeper: broker %d is registered", e.Broker)
			case zkhistory.Unregistered:
				w.out.Detail(yellow, "ZooKeeper: broker %d is not registered any more", e.Broker)
			case zkhistory.Claimed:
				w.out.Detail(cyan, "%s claims /controller, controller epoch %d", name(e.Broker), e.Epoch)
			case zkhistory.Released:
				if e.Broker != zkhistory.NoLeader { // a restore raises the epoch while there is no controller
					w.out.Detail(yellow, "ZooKeeper: /controller of %s was removed", name(e.Broker))
				}
			}
		}
	}
}

// Close stops the cluster.
func (w *World) Close() {
	w.elections.end()
	close(w.stopped) // the end of the brokers is no part of the demo
	if w.load != nil {
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		_, _ = w.load.Stop(ended) // without a wait for buffered records
	}
	for _, b := range w.batons {
		b.abandon(w.net) // a clean stop would wait for a handover
	}
	if w.cluster != nil {
		w.cluster.Close()
	}
	w.wg.Wait()
	w.commands.close()
	_ = os.RemoveAll(w.dir) // it is a temporary directory
}

// Seeds are the bootstrap servers.
func (w *World) Seeds() (out []string) {
	for _, b := range w.brokers {
		out = append(out, b.Addr())
	}
	return out
}

// await waits until f is true. It polls, because a check after each ZooKeeper transaction would be slow with 10,000 partitions.
func (w *World) await(ctx context.Context, what string, f func() bool) error {
	return w.awaitWithin(ctx, w.o.Patience, what, f)
}

func (w *World) awaitWithin(ctx context.Context, limit time.Duration, what string, f func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	now := time.NewTicker(50 * time.Millisecond)
	defer now.Stop()
	for {
		if f() {
			return nil
		}
		select {
		case <-now.C:
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w", what, ctx.Err())
		}
	}
}

func (w *World) broker(id int32) (*broker, error) {
	i := slices.IndexFunc(w.brokers, func(b *broker) bool { return b.ID() == id })
	if i < 0 {
		return nil, fmt.Errorf("unknown broker %d: expected 1 to %d", id, len(w.brokers))
	}
	return w.brokers[i], nil
}

// name returns the name of a controller.
func name(id int32) string {
	if id >= firstBaton {
		return fmt.Sprint("Baton ", id)
	}
	return fmt.Sprint("broker ", id)
}

func brokerHost(id int32) string { return fmt.Sprint("broker ", id) }

var errNoActive = errors.New("no Baton is the active controller")
