package servertest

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
)

// fakeTimeTests has the tests that run in a bubble, and inMemory the functions that serve their connections, by address.
var fakeTimeTests, inMemory sync.Map

// InFakeTime runs a test that waits for time-outs or reconnects. Its servers and proxies are connected by pipes.
func InFakeTime(t *testing.T, test func(t *testing.T)) {
	bubble.Test(t, func(t *testing.T) {
		fakeTimeTests.Store(t, true)
		defer fakeTimeTests.Delete(t)
		test(t)
	})
}

// InFakeTimeIfShort is InFakeTime for a test that runs on a real ZooKeeper without -short.
func InFakeTimeIfShort(t *testing.T, test func(t *testing.T)) {
	if !tier.Has(tier.CI) {
		InFakeTime(t, test)
	} else {
		test(t)
	}
}

func HasFakeTime(t testing.TB) bool {
	_, ok := fakeTimeTests.Load(t)
	return ok
}

// Listen returns an address whose connections are passed to serve until the test ends. serve must not block.
func Listen(t testing.TB, serve func(net.Conn)) (addr string) {
	t.Helper()
	if HasFakeTime(t) {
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

// Dial connects to an address of Listen.
func Dial(network, addr string, timeout time.Duration) (net.Conn, error) {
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
