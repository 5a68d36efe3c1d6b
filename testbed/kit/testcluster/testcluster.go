// Package testcluster starts an embedded ZooKeeper and simulated brokers for a test, on the host's network or on one in memory. They end
// with the test, in the reverse order of their starts.
package testcluster

import (
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

// AnyPort is an address for ZooKeeper on the host's network.
const AnyPort = "127.0.0.1:0"

// ZooKeeper starts a server on the host's network, and returns its address.
func ZooKeeper(t testing.TB, address string, o simzk.Options) string {
	t.Helper()
	l, err := net.Listen("tcp", address)
	must(t, err)
	serve(t, l, o)
	return l.Addr().String()
}

// ZooKeeperInFakeTime starts a server on port 2181 of a host in memory, and returns a session from another host.
func ZooKeeperInFakeTime(t testing.TB, network *simbroker.Memory, host, clientHost string) *zk.Conn {
	t.Helper()
	ServeInFakeTime(t, network, host)
	return ConnectInFakeTime(t, network, host, clientHost)
}

// ServeInFakeTime starts and returns only that server.
func ServeInFakeTime(t testing.TB, network *simbroker.Memory, host string) *simzk.Server {
	t.Helper()
	return ServeOnHost(t, network, host, simzk.Options{TickTime: time.Second})
}

// ServeOnHost is ServeInFakeTime with other options.
func ServeOnHost(t testing.TB, network *simbroker.Memory, host string, o simzk.Options) *simzk.Server {
	t.Helper()
	l, err := network.Host(host).Listen(":2181")
	must(t, err)
	return serve(t, l, o)
}

// ConnectInFakeTime returns a session with the server on port 2181 of a host in memory.
func ConnectInFakeTime(t testing.TB, network *simbroker.Memory, host, clientHost string) *zk.Conn {
	t.Helper()
	t.Cleanup(func() { time.Sleep(30 * time.Second) }) // the client library waits until the server closes its connections
	conn, _, err := zk.Connect([]string{host + ":2181"}, 20*time.Second,
		zk.WithDialer(simbroker.ZooKeeperDialer(network.Host(clientHost))), zk.WithLogger(silent{}))
	must(t, err)
	t.Cleanup(conn.Close)
	return conn
}

type silent struct{}

func (silent) Printf(string, ...any) {}

func serve(t testing.TB, l net.Listener, o simzk.Options) *simzk.Server {
	t.Helper()
	server, err := simzk.New(o)
	must(t, err)
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) })
	t.Cleanup(func() {
		_ = server.Close()
		serving.Wait()
	})
	return server
}

// Put writes a znode and creates its parents.
func Put(t testing.TB, conn *zk.Conn, path, data string) {
	t.Helper()
	for i := 1; i < len(path); i++ {
		if path[i] == '/' {
			_, _ = conn.Create(path[:i], nil, 0, zk.WorldACL(zk.PermAll)) // it may exist
		}
	}
	_, err := conn.Create(path, []byte(data), 0, zk.WorldACL(zk.PermAll))
	if errors.Is(err, zk.ErrNodeExists) {
		_, err = conn.Set(path, []byte(data), -1)
	}
	must(t, err)
}

// Options returns the options of a broker on the host's network.
func Options(id int32, zooKeeper string, session time.Duration) simbroker.Options {
	return simbroker.Options{ID: id, ZooKeeper: simbroker.ZooKeeper{Servers: []string{zooKeeper}, SessionTimeout: session}}
}

// OnHost moves a broker to port 9092 of a host in memory.
func OnHost(network *simbroker.Memory, host string, o simbroker.Options) simbroker.Options {
	o.Network, o.Listeners = network.Host(host), []simbroker.Listener{{Name: "PLAINTEXT", Addr: host + ":9092"}}
	return o
}

// NewBroker returns a broker that the test starts itself.
func NewBroker(t testing.TB, o simbroker.Options) *simbroker.Broker {
	b := simbroker.New(o)
	t.Cleanup(b.Close)
	return b
}

// StartBroker returns a broker that has registered.
func StartBroker(t testing.TB, o simbroker.Options) *simbroker.Broker {
	t.Helper()
	b := NewBroker(t, o)
	must(t, b.Start(t.Context()))
	return b
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
