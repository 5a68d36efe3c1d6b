package sim

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"baton/admin/metrics"
	"baton/config"
	"baton/node"
	"baton/testbed/simbroker"
)

// The simulation has no Kafka controller, and a Baton beside an active Baton only passes on that one's verdict. So the watching Baton is
// shown a broker in /controller, while the active Baton does that broker's work. It finds everything else as it is.

const watcherID = firstBaton + 1

// watcher is a process of a Baton with controller.mode=observe.
type watcher struct {
	node *node.Node
	stop context.CancelFunc
	done chan struct{}
}

// startWatcher starts a Baton that takes a broker for the controller whenever the first Baton has the role.
func (w *world) startWatcher(ctx context.Context, controller int32, settings string) (*watcher, error) {
	const host = "10.0.2.1"
	text := fmt.Sprintf("node.id=%d\nzookeeper.connect=%s:2181\nlisteners=PLAINTEXT://%s:9092\ncontroller.mode=observe\n"+
		"admin.listener=\nadmin.socket=\ninter.broker.protocol.version=%s\n",
		watcherID, zooKeeper, host, w.varies().protocol())
	cfg, _, err := config.Parse(strings.NewReader(text+settings), "sim", nil)
	if err != nil {
		return nil, err
	}
	set, err := metrics.New(prometheus.NewRegistry(), nil, metrics.Build{})
	if err != nil {
		return nil, err
	}
	log := zap.NewNop()
	if w.cfg.Full {
		log = traceLogger(w.trace, host)
	}
	ctx, stop := context.WithCancel(ctx)
	x := &watcher{stop: stop, done: make(chan struct{}), node: node.New(cfg, node.Options{Log: log, Metrics: set, Level: zap.NewAtomicLevel(),
		Network: disguise{w.net.Host(host), controller}})}
	w.wg.Go(func() {
		defer close(x.done)
		if err := x.node.Run(ctx); err != nil {
			w.trace.add("%s: %v", host, err)
		}
	})
	return x, nil
}

// disguise is a network in which ZooKeeper names a broker as the controller instead of the first Baton.
type disguise struct {
	simbroker.Network
	controller int32
}

func (d disguise) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := d.Network.Dial(ctx, addr)
	if err != nil || !strings.HasPrefix(addr, zooKeeper) {
		return c, err
	}
	return disguisedConn{c, d.controller}, nil
}

type disguisedConn struct {
	net.Conn
	controller int32
}

// Read changes the content of /controller, and keeps its length. The client reads each response in one piece.
func (c disguisedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	holder := fmt.Appendf(nil, `"brokerid":%d`, firstBaton)
	if at := bytes.Index(b[:n], holder); at >= 0 {
		rest := b[at:n]
		copy(rest, fmt.Sprintf("%-*s", len(holder), fmt.Sprintf(`"brokerid":%d`, c.controller)))
		copy(rest, bytes.Replace(rest, []byte(`"baton":`), []byte(`"other":`), 1))
	}
	return n, err
}
