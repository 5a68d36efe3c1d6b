package zkstore

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"baton/testbed/kit/bubble"
	"baton/testbed/kit/tier"
	"baton/testbed/simzk"
)

// embeddedServer is the server of testServer with -short, in this process. Without -short the same tests run on a real ZooKeeper,
// whose behaviour is decisive.
func embeddedServer(t testing.TB) string {
	t.Helper()
	if hasFakeTime(t) {
		_, cfg := ownServer(t, nil)
		return cfg.Servers[0]
	}
	server.once.Do(func() { server.err = startEmbedded() })
	if server.err != nil {
		t.Fatal(server.err)
	}
	return server.addr
}

// startEmbedded uses the tick and limits of startServer. The server ends with the process.
func startEmbedded() error {
	srv, err := simzk.New(simzk.Options{TickTime: 100 * time.Millisecond, MaxSession: 20 * time.Second})
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	server.addr = l.Addr().String()
	go func() { _ = srv.Serve(l) }()
	return nil
}

// fakeTimeTests has the tests that run in a bubble, and inMemory the functions that serve their connections, by address.
var fakeTimeTests, inMemory sync.Map

// inFakeTime runs a test that waits for time-outs or reconnects. Its servers and proxies are connected by pipes.
func inFakeTime(t *testing.T, test func(t *testing.T)) {
	bubble.Test(t, func(t *testing.T) {
		fakeTimeTests.Store(t, true)
		defer fakeTimeTests.Delete(t)
		test(t)
	})
}

// inFakeTimeIfShort is inFakeTime for a test that runs on a real ZooKeeper without -short.
func inFakeTimeIfShort(t *testing.T, test func(t *testing.T)) {
	if !tier.Has(tier.CI) {
		inFakeTime(t, test)
	} else {
		test(t)
	}
}

func hasFakeTime(t testing.TB) bool {
	_, ok := fakeTimeTests.Load(t)
	return ok
}

// listen returns an address whose connections are passed to serve until the test ends. serve must not block.
func listen(t testing.TB, serve func(net.Conn)) (addr string) {
	t.Helper()
	if hasFakeTime(t) {
		addr = fmt.Sprintf("memory%d:2181", server.seq.Add(1))
		inMemory.Store(addr, serve)
		t.Cleanup(func() { inMemory.Delete(addr) })
		return addr
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			serve(c)
		}
	})
	t.Cleanup(func() { l.Close(); accepting.Wait() })
	return l.Addr().String()
}

// dial connects to an address of listen.
func dial(network, addr string, timeout time.Duration) (net.Conn, error) {
	if !strings.HasPrefix(addr, "memory") {
		return net.DialTimeout(network, addr, timeout)
	}
	serve, ok := inMemory.Load(addr)
	if !ok {
		return nil, syscall.ECONNREFUSED
	}
	ours, theirs := net.Pipe()
	serve.(func(net.Conn))(theirs)
	return ours, nil
}

// ownServer starts an embedded server for one test, which can inject faults. The configuration is that of a session with it.
func ownServer(t testing.TB, dialer Dialer) (*simzk.Server, Config) {
	t.Helper()
	srv, err := simzk.New(simzk.Options{TickTime: 100 * time.Millisecond, MaxSession: 20 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = srv.Close() })
	return srv, Config{Servers: []string{listen(t, srv.ServeConn)}, SessionTimeout: 10 * time.Second, Dialer: dialer}
}
