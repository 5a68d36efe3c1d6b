package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"baton/admin/check"
	"baton/admin/metrics"
	"baton/cluster"
	"baton/config"
	"baton/node/internal/liveness"
	"baton/node/internal/process"
	"baton/node/internal/session"
	"baton/node/internal/term"
)

// actor is a node in a test.
type actor struct {
	*Node
	parts *parts
	files atomic.Pointer[config.Config] // what a reload reads
	stop  context.CancelFunc
	over  chan struct{} // closed when the campaign has returned
	ended error         // what the campaign has returned
	host  string
	last  atomic.Pointer[hookedSession]
}

// session returns the newest session.
func (a *actor) session() *hookedSession { return a.last.Load() }

func (a *actor) leads() bool { return a.current() != nil }

func (a *actor) current() *term.Term { return a.parts.role.State().Current() }

func (a *actor) why() string { return a.parts.role.State().Reason }

// join starts the campaign of a node. At the test's end it is stopped.
func (w *world) join(t *testing.T, id int32, mode process.Mode, settings ...string) *actor {
	t.Helper()
	a := w.newActor(t, id, mode, settings...)
	ctx, cancel := context.WithCancel(context.Background())
	a.stop = cancel
	go func() { defer close(a.over); a.ended = a.campaign.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-a.over })
	return a
}

// onlyZooKeeper is a network in which no broker answers, so a takeover from a registered broker waits for role.ResignTime. Brokers that
// refused connections would be retried ten times a second.
type onlyZooKeeper struct{ process.Network }

func (n onlyZooKeeper) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if strings.HasPrefix(addr, "broker-") {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return n.Network.Dial(ctx, addr)
}

// forHours is the setting of a node in a test that lets hours pass.
var forHours = fmt.Sprint("zookeeper.session.timeout.ms=", longSession.Milliseconds())

// configOf returns the configuration of a node in the world.
func configOf(t *testing.T, id int32, mode process.Mode, settings ...string) *config.Config {
	t.Helper()
	text := fmt.Sprintf("node.id=%d\nzookeeper.connect=%s:2181\nzookeeper.session.timeout.ms=6000\nlisteners=PLAINTEXT://127.0.0.1:0\n"+
		"controller.mode=%s\n%s\n", id, zooKeeperHost, mode, strings.Join(settings, "\n"))
	c, _, err := config.Parse(strings.NewReader(text), "test", nil)
	if err != nil {
		t.Fatal(err)
	}
	c.InstanceName = fmt.Sprint("baton-", id)
	return c
}

// newActor returns a node that is not started.
func (w *world) newActor(t *testing.T, id int32, mode process.Mode, settings ...string) *actor {
	t.Helper()
	set, err := metrics.New(prometheus.NewRegistry(), nil, metrics.Build{})
	if err != nil {
		t.Fatal(err)
	}
	a := &actor{over: make(chan struct{}), host: fmt.Sprint("10.0.1.", len(w.hosts)+1)}
	w.hosts = append(w.hosts, a.host)
	a.files.Store(configOf(t, id, mode, settings...))
	o := Options{Log: zap.NewNop(), Metrics: set, Level: zap.NewAtomicLevel(), Network: onlyZooKeeper{w.net.Host(a.host)},
		Load: func() (*config.Config, error) { return a.files.Load(), nil }}
	a.parts = wireParts(a.files.Load(), o, standIns{
		describe:  w.describe,
		tryBroker: func(_ context.Context, b cluster.Broker) (liveness.Sign, error) { return w.tryBroker(id, b) },
		session: func(s session.Session) session.Session {
			a.last.Store(&hookedSession{Session: s, hooks: &w.hooks, endTerm: make(chan error, 1)})
			return a.session()
		},
	})
	a.Node = a.parts.node(o)
	return a
}

// describe returns the reply of a broker to a request for its settings.
func (w *world) describe(_ context.Context, b cluster.Broker) check.Broker {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.configs[b.ID] == nil {
		return check.Broker{Broker: b, Addr: "b:1", Err: "connection refused"}
	}
	if _, denied := w.configs[b.ID]["denied"]; denied {
		return check.Broker{Broker: b, Addr: "b:1", ConfErr: "DescribeConfigs: CLUSTER_AUTHORIZATION_FAILED", Denied: true}
	}
	return check.Broker{Broker: b, Addr: "b:1", Configs: w.configs[b.ID]}
}

// tryBroker returns the result of a Baton's connection test.
func (w *world) tryBroker(baton int32, b cluster.Broker) (liveness.Sign, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if baton == w.rejected {
		return liveness.Rejected, errTest
	}
	if w.configs[b.ID] == nil {
		return liveness.Unclear, errors.New("connection refused")
	}
	return liveness.Answers, nil
}
