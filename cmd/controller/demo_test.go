package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	gometrics "github.com/rcrowley/go-metrics"
	"github.com/twmb/franz-go/pkg/kgo"

	"baton/admin"
	"baton/cmd/controller/internal/address"
	"baton/testbed/dev"
	"baton/testbed/kit/bubble"
	"baton/testbed/simbroker"
)

// The meters of sarama share a goroutine that waits for a real ticker. In a bubble it would stop fake time.
func init() { gometrics.UseNilMetrics = true }

// startSignals starts the runtime's goroutine for signals. If a command did that in a bubble, its channels would belong to the bubble.
var startSignals = sync.OnceFunc(func() {
	_, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	stop()
})

// inFakeTime runs a test with a network in memory. A busy machine cannot cause a time-out or a session expiry there.
// Such a test never waits, so it must not be parallel: it would take the CPU from tests that have a real clock.
func inFakeTime(t *testing.T, test func(*testing.T, loopback)) {
	startSignals()
	bubble.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // killed Batons end after their time-outs
		test(t, loopback{simbroker.NewMemory().Host("127.0.0.1")})
	})
}

// withLongTimeouts is for a demo that needs the host's sockets, and so a real clock. Its test must not wait for a session to expire.
func withLongTimeouts(o *dev.Options) { o.Session, o.Patience = 2*time.Minute, 3*time.Minute }

// loopback is the network of one host in memory.
type loopback struct{ simbroker.Network }

// dial reports a refused connection as TCP does, because commands print the error.
func (l loopback) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := l.Dial(ctx, addr)
	if op, ok := errors.AsType[*net.OpError](err); ok && errors.Is(err, syscall.ECONNREFUSED) {
		op.Net, op.Err = network, os.NewSyscallError("connect", op.Err)
	}
	return c, err
}

func (l loopback) elector(addrs []string, c address.Client) (elector, error) {
	c.Network = l.dial
	return newSaramaElector(addrs, c)
}

// demo is the cluster of `baton dev` in fake time.
type demo struct {
	*dev.World
	network loopback
	sockets map[string]*admin.Client // by path
}

// onDemo runs a test on a new cluster.
func onDemo(t *testing.T, o dev.Options, test func(*testing.T, *demo)) {
	inFakeTime(t, func(t *testing.T, network loopback) {
		o.Network, o.Session = network, 10*time.Second
		w, err := dev.Start(t.Context(), o, dev.NewScreen(io.Discard, false))
		if err != nil {
			t.Fatal(err)
		}
		defer w.Close()
		test(t, &demo{w, network, map[string]*admin.Client{}})
	})
}

// serve returns a value for --socket that leads to a node. There is no such file, because fake time stops while a socket is open.
func (w *demo) serve(n admin.Node) string {
	path := fmt.Sprintf("/in-memory/%d.sock", len(w.sockets)+1)
	w.sockets[path] = admin.NewServer(n, admin.Options{}).Client()
	return path
}

// attach connects a command to the cluster, after all requests in flight have been handled.
func (w *demo) attach(a *app) {
	synctest.Wait()
	a.elector = w.network.elector
	a.socketClient = func(path string) *admin.Client {
		if cl := w.sockets[path]; cl != nil {
			return cl
		}
		return admin.NewClient(path)
	}
}

// client returns a Kafka client, which the caller must close.
func (w *demo) client() (*kgo.Client, error) {
	return kgo.NewClient(kgo.SeedBrokers(w.Seeds()...), kgo.Dialer(w.network.dial))
}
