// Package operate carries out operators' commands. It changes the role only by requests to the campaign, and the cluster only by calls to
// the term. The journal gets each command with its result.
package operate

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"baton/admin"
	"baton/admin/check"
	"baton/admin/facts"
	"baton/config"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/internal/loopback"
	"baton/node/internal/batons"
	"baton/node/internal/brokers"
	"baton/node/internal/liveness"
	"baton/node/internal/process"
	"baton/node/internal/record"
	"baton/node/internal/role"
	"baton/node/internal/security"
	"baton/node/internal/session"
	"baton/node/internal/term"
	"baton/node/internal/view"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// Options are what the commands need.
type Options struct {
	Env      process.Env
	Role     *role.Published
	Campaign *role.Campaign
	Journal  record.Journal
	Losses   *record.Losses
	Security *security.Security
	Batons   *batons.Batons
	Brokers  *brokers.Registry
	Liveness *liveness.Monitor
	View     *view.View

	// Load reads the configuration files again. It is nil if there are none, as in the demo.
	Load func() (*config.Config, error)
	// Check does what `baton check` does. It is nil if the process has a simulated network.
	Check func(context.Context, *config.Config) check.Report
	// ControllerIdles reports whether the verdict says that a broker has the role, and makes no decisions.
	ControllerIdles func(context.Context) bool
	// Apply makes a configuration the one in force.
	Apply func(*config.Config)
	Level zap.AtomicLevel
}

// Commands is safe for concurrent use.
type Commands struct {
	Options
	reloading sync.Mutex    // one reload runs at a time
	checking  chan struct{} // one slot: a check reads all topics
}

// New returns the commands of a process.
func New(o Options) *Commands { return &Commands{Options: o, checking: make(chan struct{}, 1)} }

// zooKeeperWait is how long a command waits for its first reply from ZooKeeper.
const zooKeeperWait = 10 * time.Second

// ready returns the session and a role view that was just read, or why a command cannot run.
func (c *Commands) ready(ctx context.Context) (session.Session, znode.RoleView, error) {
	st := c.Role.State()
	s := st.Session
	if s == nil {
		return nil, znode.RoleView{}, admin.Unreachable("%s: %s", facts.ErrNoSession, st.Reason)
	}
	// The command fails early if ZooKeeper does not respond.
	try, cancel := context.WithTimeout(ctx, zooKeeperWait)
	defer cancel()
	v, err := s.ReadRole(try)
	switch {
	case err != nil && ctx.Err() == nil && try.Err() != nil:
		return nil, v, admin.Unreachable("ZooKeeper is offline: it has not answered within %v, and nothing was changed", zooKeeperWait)
	case err != nil:
		return nil, v, admin.Unreachable("reading ZooKeeper: %v", err)
	}
	return s, v, nil
}

// loopWait is how long a command waits until the term has loaded the cluster and its event loop responds.
const loopWait = 20 * time.Second

// active returns the current term, or an error that names the active controller. A command that needs the term returns this error before it
// changes anything. It then works on every Baton, because package admin passes it on.
func (c *Commands) active(ctx context.Context) (*term.Term, error) {
	st := c.Role.State()
	t := st.Current()
	switch {
	case t == nil:
		return nil, st.NotActive(c.Env.ID())
	case st.HandsOver(): // the successor's claim would interrupt the command, and leave its outcome unknown
		return nil, admin.NotBegun(admin.Unreachable("the controller role is being handed over to Baton %d", st.View.Handover.To))
	case t.Finishing():
		return nil, admin.NotBegun(admin.Unreachable("this Baton is resigning the controller role"))
	}
	// A call that waits in the queue of the event loop cannot be withdrawn. So none is added to a loop that does not respond.
	ctx, cancel := context.WithTimeout(ctx, loopWait)
	defer cancel()
	switch err := t.View(ctx, func(planner.View) {}); {
	case errors.Is(err, api.ErrNotActive):
		return nil, admin.NotBegun(admin.Unreachable("this Baton has just lost the controller role"))
	case err != nil:
		return nil, admin.Unreachable("nothing was changed: the controller is loading the cluster, or does not respond: %w", err)
	}
	return t, nil
}

// RecordUnanswered adds a command to the journal that was meant for the active Baton, and has got no result from it.
func (c *Commands) RecordUnanswered(name string, req admin.Request, begun time.Time, err error) {
	c.Journal.LastAttempt(name+", for the active Baton", req, begun, err)
}

// ActivePeer returns a client for the active Baton, or nil if this one or none is active. A remote caller must not reach through this Baton
// what is only open to this host.
func (c *Commands) ActivePeer(remote bool) (*admin.Peer, error) {
	st := c.Role.State()
	if st.Active || !session.BatonIsActive(st.View) {
		return nil, nil // as documented
	}
	why := st.NotActive(c.Env.ID())
	m := session.Member(st.View, st.View.Controller.BrokerID)
	if m == nil || m.ID == c.Env.ID() {
		return nil, why
	}
	if host, _, _ := net.SplitHostPort(m.Admin); remote && loopback.Is(host) {
		return nil, admin.Unreachable("%w: its admin.listener %s accepts connections from that host only", why, m.Admin)
	}
	p, err := c.Batons.Peer(*m)
	if err != nil {
		return nil, admin.Unreachable("%w: %w", why, err)
	}
	return p, nil
}
