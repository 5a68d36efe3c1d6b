package node

import (
	"context"
	"errors"
	"sync"

	"go.uber.org/zap"

	"baton/admin"
	"baton/admin/check"
	"baton/admin/metrics"
	"baton/admin/timeline"
	"baton/config"
	"baton/controller/api"
	"baton/controller/journal"
	"baton/controller/statelog"
	"baton/internal/boot"
	"baton/kafka/server"
	"baton/node/internal/batons"
	"baton/node/internal/comparison"
	"baton/node/internal/history"
	"baton/node/internal/operate"
	"baton/node/internal/process"
	"baton/node/internal/relay"
	"baton/node/internal/report"
	"baton/node/internal/role"
	"baton/node/internal/security"
	"baton/node/internal/view"
)

// Node is a Baton process. Run starts it.
type Node struct {
	env        process.Env
	journal    *journal.Journal // nil: none is kept
	security   *security.Security
	batons     *batons.Batons
	history    *history.History
	comparison *comparison.Comparison
	campaign   *role.Campaign
	view       *view.View
	day        *timeline.Day
	relay      *relay.Relay
	server     *server.Server
	report     *report.Reporter
	commands   *operate.Commands

	duties  []func(context.Context) // they start and end with the process
	serving func()                  // may be nil
}

// Options are the parts of a Node that are not in its configuration.
type Options struct {
	Log     *zap.Logger
	Metrics *metrics.Set
	States  *statelog.Writer
	Journal *journal.Journal // the Node runs it
	// Load reads the configuration again, for Reload, which is refused without it.
	Load func() (*config.Config, error)
	// Check does what `baton check` does. It connects over TCP, so it is nil with another Network. A takeover then heeds only the barriers.
	Check func(context.Context, *config.Config) check.Report
	Level zap.AtomicLevel
	// Network is TCP if not given.
	Network process.Network
	// Notes receives the notes of a term with its controller epoch. It must not block.
	Notes func(epoch int32, n api.Note)
	// Serving is called once, when brokers and clients can connect. It may be nil.
	Serving func()
	// MaxBatch is the number of states in one ZooKeeper transaction, 0: the default. With a low one, small clusters have large changes.
	MaxBatch int
	// ForgetCluster is the id of a cluster. If ZooKeeper no longer has that one, the Node accepts a new cluster.
	ForgetCluster string
}

// New returns a node. Run starts it.
func New(cfg *config.Config, o Options) *Node { return wireParts(cfg, o, standIns{}).node(o) }

// ServedAt sets the address of the admin endpoints. Call it before Run. Other Batons copy this one's journal from this address.
func (n *Node) ServedAt(addr string) { n.batons.ServedAt(addr) }

// ServedOverTLS says that the admin endpoints use TLS, and how to connect to those of other Batons. Call it before Run.
func (n *Node) ServedOverTLS(secure admin.Secure) { n.batons.ServedOverTLS(secure) }

// Run serves the endpoint and campaigns for the controller role until ctx ends. Then an active controller hands over, and Run returns. An
// error with the method WrongConfiguration means that a restart fails again until the configuration is changed.
func (n *Node) Run(ctx context.Context) error {
	if err := n.security.Err(); err != nil {
		return &configError{err}
	}
	for _, l := range n.env.Config().Unservable() {
		n.env.Log.Warn("cannot serve the listener: Baton does not support its settings", zap.Stringer("listener", l))
	}
	n.security.CheckCertificates()
	waiting := func(err error) { n.env.Log.Error("waiting for an address of this host", zap.Error(err)) }
	if err := boot.Await(ctx, boot.NoAddress, waiting, n.server.Listen); ctx.Err() != nil && boot.NoAddress(err) {
		return nil
	} else if err != nil {
		return &configError{err}
	}
	n.security.Bound(n.server.Addr)
	n.batons.Bound(n.server.Addr)
	// The journal and the endpoint end last: the duties' last entries are written, and brokers are served during a handover.
	last, stopLast := context.WithCancel(context.WithoutCancel(ctx))
	defer stopLast()
	served := make(chan error, 1)
	go func() { served <- n.server.Serve(last) }()
	var writing sync.WaitGroup
	writing.Go(func() { n.journal.Run(last) })
	if n.serving != nil {
		n.serving()
	}
	during, stop := context.WithCancel(last)
	var running sync.WaitGroup
	for _, duty := range n.duties {
		running.Go(func() { duty(during) })
	}
	err := n.campaign.Run(ctx)
	stop()
	running.Wait()
	stopLast()
	writing.Wait()
	return errors.Join(err, <-served)
}

// configError means that an address in listeners is in use, or that a key store or trust store cannot be used.
type configError struct{ error }

func (e *configError) Unwrap() error { return e.error }

// WrongConfiguration marks an error that a restart does not solve.
func (e *configError) WrongConfiguration() bool { return true }
