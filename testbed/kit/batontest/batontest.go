// Package batontest runs a whole Baton in the process of a test, in real or in fake time. Package testcluster starts its ZooKeeper and its
// brokers. Start those first, so that they end after it: without ZooKeeper, a Baton takes ten seconds to stop.
package batontest

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"baton/admin"
	"baton/admin/metrics"
	"baton/config"
	"baton/controller/journal"
	"baton/node"
)

// Config returns the configuration in the lines of a properties file. Later settings replace earlier ones.
func Config(t testing.TB, lines ...string) *config.Config {
	t.Helper()
	cfg, _, err := config.Parse(strings.NewReader(strings.Join(lines, "\n")), "test", nil)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// Options are the parts of a Baton that are not in its configuration. With the zero value it uses the host's network, logs nothing, keeps
// no journal, and finds the same configuration at a reload.
type Options struct {
	node.Options
	JournalDir string        // where it keeps a journal
	Build      metrics.Build // what its metrics say of the binary
}

// Baton is a node, and whatever runs beside it in its process.
type Baton struct {
	*node.Node
	// Registry has its metrics, unless Options.Metrics was given.
	Registry *prometheus.Registry

	t         testing.TB
	ctx       context.Context
	terminate context.CancelFunc
	running   sync.WaitGroup
	err       error       // of Node.Run
	returned  atomic.Bool // Stop has returned err to the test
}

// Start returns a Baton that runs.
func Start(t testing.TB, cfg *config.Config, o Options) *Baton {
	t.Helper()
	b := New(t, cfg, o)
	b.Start()
	return b
}

// New returns a Baton that the test starts itself. It stops at the end of the test. The test fails if the node has ended with an error
// that Stop has not returned.
func New(t testing.TB, cfg *config.Config, o Options) *Baton {
	t.Helper()
	b := &Baton{Registry: prometheus.NewRegistry(), t: t}
	o.Log, o.Level = cmp.Or(o.Log, zap.NewNop()), cmp.Or(o.Level, zap.NewAtomicLevel())
	if o.Metrics == nil {
		var err error
		if o.Metrics, err = metrics.New(b.Registry, nil, o.Build); err != nil {
			t.Fatal(err)
		}
	}
	if o.Load == nil {
		o.Load = func() (*config.Config, error) { return cfg, nil }
	}
	if o.JournalDir != "" {
		o.Journal = journal.New(journal.Options{Dir: o.JournalDir, MaxBytes: int64(cfg.JournalMaxBytes), Baton: int32(cfg.NodeID), Log: o.Log,
			Metrics: o.Metrics.Journal()})
	}
	b.Node = node.New(cfg, o.Options)
	b.ctx, b.terminate = context.WithCancel(context.Background())
	t.Cleanup(func() {
		if known, err := b.returned.Load(), b.Stop(); err != nil && !known {
			t.Errorf("Baton %d: %v", cfg.NodeID, err)
		}
	})
	return b
}

// ServeAdmin serves the admin endpoints on the host's network, and publishes their address to the other Batons. Call it before Start.
func (b *Baton) ServeAdmin(o admin.Options) *admin.Server {
	b.t.Helper()
	o.Gatherer = b.Registry
	server := admin.NewServer(b.Node, o)
	if err := server.Listen(); err != nil {
		b.t.Fatal(err)
	}
	b.ServedAt(server.Addr())
	b.Go(server.Run)
	return server
}

// Go runs a server beside the node. Its context ends when the Baton is told to stop, and it must return nil then.
func (b *Baton) Go(run func(context.Context) error) {
	b.running.Go(func() {
		if err := run(b.ctx); err != nil {
			b.t.Error(err)
		}
	})
}

// Start runs the node. It returns at once.
func (b *Baton) Start() { b.running.Go(func() { b.err = b.Run(b.ctx) }) }

// Terminate tells the Baton to stop, as SIGTERM does. It returns at once.
func (b *Baton) Terminate() { b.terminate() }

// Stop terminates the Baton, waits for its end, and returns the result of Node.Run. It may be called again.
func (b *Baton) Stop() error {
	b.terminate()
	b.running.Wait()
	b.returned.Store(true)
	return b.err
}
