package liveness

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"baton/admin/check"
	"baton/cluster"
	"baton/cluster/slow"
	"baton/internal/sleep"
	"baton/kafka/wire"
	"baton/node/internal/batons"
	"baton/node/internal/brokers"
	"baton/node/internal/process"
	"baton/node/internal/process/processtest"
	"baton/node/internal/record"
	"baton/node/internal/security"
	"baton/node/internal/session"
	"baton/zkstore"
	"baton/zkstore/znode"
)

const self, other = processtest.ID, processtest.ID + 1

var errTest = errors.New("for the test")

// rig is a Monitor in a process that a test controls.
type rig struct {
	*Monitor
	process *processtest.Process
}

// newRig returns a monitor that knows broker 1. A nil network refuses all connections.
func newRig(t *testing.T, network process.Network, settings ...string) rig {
	p := processtest.New(t, settings...)
	if network != nil {
		p.Network = network
	}
	alarms := record.NewAlarms(p.Env)
	s := security.Open(p.Env, alarms)
	registry := brokers.New(brokers.Options{Env: p.Env, Alarms: alarms, Versions: func(int32, map[int16][2]int16) {},
		Describe: func(_ context.Context, b cluster.Broker) check.Broker {
			return check.Broker{Broker: b, Configs: map[string]string{}}
		}})
	registry.Watch(t.Context(), witnessed{}, func([]cluster.Broker) {}, func() {})
	m := New(Options{Env: p.Env, Role: p, Alarms: alarms, Security: s, Batons: batons.New(p.Env, s), Brokers: registry,
		Online: registry.Registered})
	return rig{m, p}
}

func brokerAt(id int32, host string) cluster.Broker {
	return cluster.Broker{ID: id, Epoch: 70, Endpoints: []cluster.Endpoint{{Listener: "PLAINTEXT", Host: host, Port: 9092}}}
}

// holding makes a heartbeat connection the one to a broker, which is then the only one that the monitor observes.
func (r rig) holding(b cluster.Broker, h *brokerProbe) {
	r.links.register(time.Now(), []cluster.Broker{b})
	r.links.brokers[b.ID].probe = h
}

// withOthers publishes that some other Batons are running, with ids from 2.
func (r rig) withOthers(n int32) {
	st := session.Standing{Seen: true}
	for id := range n {
		st.View.Members = append(st.View.Members, znode.Member{ID: id + 2})
	}
	r.process.Publish(st)
}

// otherIsActive is a view in which session 12 of the other Baton owns /controller.
func otherIsActive() session.Standing {
	return session.Standing{Seen: true, View: znode.RoleView{EpochVersion: 7,
		Controller: &znode.Registration{BrokerID: other, Owner: 12, Baton: &znode.BatonInfo{}},
		Members:    []znode.Member{{ID: other, Endpoint: "baton-2:9092"}}}}
}

// activeHasEnded reports whether the campaign is told that the other Baton has ended.
func (r rig) activeHasEnded() bool { return r.Observe(otherIsActive().View, false).EndedSession == 12 }

// witnessed is a session in a cluster with broker 1, whose other Batons have their answers ready.
type witnessed struct {
	session.Session
	answers session.Answers
	err     error
	resumed time.Time     // when it has got its connection back
	asked   *atomic.Int32 // counts the questions to the active Baton; it may be nil
}

func (witnessed) Timeout() time.Duration { return 18 * time.Second }
func (w witnessed) Resumed() time.Time   { return w.resumed }

func (w witnessed) AskBaton(ctx context.Context, _, baton int32, within time.Duration) (bool, error) {
	if w.asked != nil {
		w.asked.Add(1)
	}
	if w.err == nil && w.answers[baton] == "" {
		sleep.For(ctx, within)
	}
	return w.answers[baton] != "", w.err
}

func (witnessed) WatchBrokers(_ context.Context, callback func([]cluster.Broker)) error {
	callback([]cluster.Broker{brokerAt(1, "broker1")})
	return zkstore.ErrSession
}

func (w witnessed) AskWitnesses(ctx context.Context, _ zkstore.Refusal, enough func(session.Answers) bool) (session.Answers, error) {
	if w.err == nil && !enough(w.answers) {
		<-ctx.Done()
	}
	return w.answers, w.err
}

// heartbeatWith returns a heartbeat to a broker that shows Answers, Silent, Closed, Reset or NeverOpen.
func heartbeatWith(t *testing.T, sign Sign) *brokerProbe {
	h := runningHost()
	beat, err := dialHeartbeat(func() (net.Conn, error) { return h.Dial(t.Context(), "lost:9092") })
	if err != nil {
		t.Fatal(err)
	}
	if sign == NeverOpen {
		h.become(killed)
	}
	go beat.run(t.Context(), pulse{pause: func() time.Duration { return heartbeatPause }})
	synctest.Wait()
	h.become(map[Sign]condition{Silent: frozen, Closed: killed, Reset: rejecting, NeverOpen: killed}[sign])
	synctest.Wait()
	p := newProbe("lost:9092")
	p.opened(beat)
	return &brokerProbe{probe: p, session: t.Context(), end: func() {}, times: &slow.Times{}}
}

// condition is what a host does with connections.
type condition int

const (
	running     condition = iota
	frozen                // connections stay open and new ones are accepted, but nothing is answered
	noZooKeeper           // heartbeats are answered with an error
	killed                // idle connections are closed in order, the others are reset, and new ones are refused
	removed               // the same, but new ones get no answer
	rejecting             // a firewall resets all connections, and refuses new ones
	dropping              // a firewall drops all packets
)

// host is a network with one process that a test controls. Addresses that begin with "broker" accept connections, and close them.
type host struct {
	process.Network
	proxy bool

	mu    sync.Mutex
	is    condition
	open  []*hostConn
	dials int
}

// hostConn is the end of a connection that the monitor has.
type hostConn struct {
	net.Conn
	far           net.Conn
	proxy         bool
	unread, reset atomic.Bool
}

func runningHost() *host { return &host{} }

func (h *host) become(c condition) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.is, h.dials = c, 0; c != killed && c != removed && c != rejecting {
		return
	}
	for _, nc := range h.open {
		nc.reset.Store(c == rejecting || nc.unread.Load())
		_ = nc.far.Close()
	}
	h.open = nil
}

func (h *host) state() (_ condition, dials int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.is, h.dials
}

// Dial implements Network.
func (h *host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	near, far := net.Pipe()
	if strings.HasPrefix(addr, "broker") {
		return near, far.Close()
	}
	h.mu.Lock()
	is, nc := h.is, &hostConn{Conn: near, far: far, proxy: h.proxy}
	h.dials, h.open = h.dials+1, append(h.open, nc)
	h.mu.Unlock()
	switch is {
	case killed, rejecting:
		return nil, syscall.ECONNREFUSED
	case removed, dropping:
		<-ctx.Done()
		return nil, os.ErrDeadlineExceeded
	default:
		go h.serve(nc)
		return nc, nil
	}
}

// serve answers requests until the connection ends. One that it has not answered at once stays unanswered.
func (h *host) serve(nc *hostConn) {
	for {
		if _, err := wire.ReadFrame(nc.far, nil, wire.MaxFrame); err != nil {
			return
		}
		switch is, _ := h.state(); is {
		case running:
			_, _ = nc.far.Write([]byte{0, 0, 0, 6, 0, 0, 0, 1, 0, 0})
		case noZooKeeper:
			_, _ = nc.far.Write([]byte{0, 0, 0, 6, 0, 0, 0, 1, 0, 13})
		default:
			nc.unread.Store(true)
		}
	}
}

func (c *hostConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if errors.Is(err, io.EOF) && c.reset.Load() {
		err = syscall.ECONNRESET
	}
	return n, err
}

func (c *hostConn) RemoteAddr() net.Addr {
	if c.proxy {
		return proxyAddr{c.Conn.RemoteAddr()}
	}
	return c.Conn.RemoteAddr()
}

type proxyAddr struct{ net.Addr }

func (proxyAddr) WindowScale() int { return 7 }
