package main

import (
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
)

// droppingAddress returns a port whose queue is full, so that Linux drops new connections as a firewall does.
func droppingAddress(t *testing.T) string {
	l, err := net.Listen("tcp", testcluster.AnyPort)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	raw, err := l.(*net.TCPListener).SyscallConn()
	if err != nil || raw.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 0) }) != nil || err != nil {
		t.Fatal("cannot shorten the queue:", err)
	}
	for attempts := 0; ; attempts++ {
		if attempts == 10 {
			tier.Unable(t, "this kernel does not drop connections")
		}
		c, err := net.DialTimeout("tcp", l.Addr().String(), 500*time.Millisecond)
		if err != nil {
			return l.Addr().String()
		}
		t.Cleanup(func() { _ = c.Close() })
	}
}

func TestZooKeeperBehindAFirewallIsNoWarning(t *testing.T) {
	t.Parallel()
	ask := asking(t, "--bootstrap-server", serveScript(t, healthyScript(), droppingAddress(t)).listeners[1].Addr().String())
	r := ask("status --exit-code")
	if r.want(t, 0, "All is well", "brokers alone, because ZooKeeper", "does not answer this host"); strings.Contains(r.errs, "warning") {
		t.Error(r.errs)
	}
	r = ask("whatif --fail 1")
	if r.refusesInOneLine(t, 5, "add --zookeeper"); strings.Contains(r.errs, "TLS") {
		t.Error(r.errs)
	}
}
