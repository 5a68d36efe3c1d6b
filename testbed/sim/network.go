package sim

import (
	"context"
	"encoding/binary"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire"
	"baton/node"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/simbroker"
)

// processNetwork is the network of a Baton. It can be stopped to simulate SIGSTOP: the Baton receives no data, and what it writes is
// sent only after SIGCONT. The clock and the Baton's goroutines continue, and see only that nothing responds.
type processNetwork struct {
	simbroker.Network
	w    *world
	host string
	node *node.Node

	gate  simbroker.Gate          // closed while the process is stopped
	steps atomic.Pointer[stepper] // nil unless a crash point is running

	traffic  traffic
	channels sync.Map // by a broker's address, the open connection on which the Baton has sent it a control request
}

// traffic counts what a Baton has sent and received.
type traffic struct {
	zooKeeperRequests, toZooKeeper, fromZooKeeper atomic.Int64 // writes to its connections, and bytes
	controlRequests, toBrokers                    atomic.Int64 // LeaderAndIsr, UpdateMetadata and StopReplica, and their bytes
}

// Dial implements the Network of node.Options.
func (n *processNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	n.gate.Wait(ctx.Done())
	c, err := n.Network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return &processConn{Conn: c, n: n, to: addr, done: make(chan struct{}), toBroker: !strings.HasPrefix(addr, zooKeeper)}, nil
}

// Listen implements the Network of node.Options.
func (n *processNetwork) Listen(addr string) (net.Listener, error) {
	l, err := n.Network.Listen(addr)
	if err != nil {
		return nil, err
	}
	return processListener{l, n}, nil
}

type processListener struct {
	net.Listener
	n *processNetwork
}

func (l processListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &processConn{Conn: c, n: l.n, done: make(chan struct{})}, nil
}

// processConn is a connection of a Baton. It checks requests to brokers before they are sent.
type processConn struct {
	net.Conn
	n        *processNetwork
	to       string
	toBroker bool
	done     chan struct{}
	once     sync.Once
}

func (c *processConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if strings.HasPrefix(c.to, zooKeeper) {
		c.n.traffic.fromZooKeeper.Add(int64(n))
	}
	c.n.gate.Wait(c.done)
	return n, err
}

func (c *processConn) Write(b []byte) (int, error) {
	send := func() (int, error) {
		c.n.gate.Wait(c.done)
		return c.Conn.Write(b)
	}
	if strings.HasPrefix(c.to, zooKeeper) {
		c.n.traffic.zooKeeperRequests.Add(1)
		c.n.traffic.toZooKeeper.Add(int64(len(b)))
	}
	if !c.toBroker {
		return send()
	}
	h, ok := c.starts(b)
	steps := c.n.steps.Load()
	if !ok || steps == nil {
		return send()
	}
	to, _, _ := strings.Cut(c.to, ":")
	n := 0
	err := steps.onRequest(h, to, func() (err error) { n, err = send(); return err })
	return n, err
}

func (c *processConn) Close() error {
	c.once.Do(func() { close(c.done) })
	c.n.channels.CompareAndDelete(c.to, c)
	return c.Conn.Close()
}

// starts checks a request to a broker. Each request is one write.
func (c *processConn) starts(b []byte) (h wire.RequestHeader, ok bool) {
	if len(b) < 12 || int(binary.BigEndian.Uint32(b)) != len(b)-4 {
		return h, false
	}
	w := c.n.w
	h, body, err := wire.ParseRequestHeader(b[4:])
	if err != nil {
		return h, false
	}
	if w.cfg.Full {
		w.trace.add("%s to %s: %s v%d #%d", c.n.host, c.to, kmsg.NameForKey(h.Key), h.Version, h.CorrelationID)
	}
	epoch, ok := controllerEpoch(h, body)
	if !ok {
		return h, true
	}
	c.n.channels.Store(c.to, c)
	c.n.traffic.controlRequests.Add(1)
	c.n.traffic.toBrokers.Add(int64(len(b)))
	if session, over := w.history.Claimer(epoch); over != "" && !exemption.SessionEndedEarly.If(w.expiredEarly(session)) {
		w.violate(judge.A, "%s sends %s v%d to %s with controller epoch %d at %v, but %s", c.n.host, kmsg.NameForKey(h.Key), h.Version,
			c.to, epoch, time.Since(w.trace.start), over)
	}
	w.checkSentStates(c.n.host+" to "+c.to, h, epoch, body)
	return h, true
}

// controlRequests maps the controller's requests to the first version with the field isKRaftController.
var controlRequests = map[int16]int16{wire.LeaderAndIsr: 7, wire.UpdateMetadata: 8, wire.StopReplica: 4}

// controllerEpoch returns the controller epoch of a control request. It follows the controller id and, in the last version,
// isKRaftController.
func controllerEpoch(h wire.RequestHeader, body []byte) (epoch int32, ok bool) {
	kraft, control := controlRequests[h.Key]
	at := 4
	if h.Version >= kraft {
		at++
	}
	if !control || len(body) < at+4 {
		return 0, false
	}
	return int32(binary.BigEndian.Uint32(body[at:])), true
}
