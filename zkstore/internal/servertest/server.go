// Package servertest has the ZooKeeper servers for the tests of a session. They are real or embedded, depending on the tier.
package servertest

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
	"baton/testbed/simzk"
)

// embeddedServer is the server of Shared with -short, in this process. Without -short the same tests run on a real ZooKeeper,
// whose behaviour is decisive.
func embeddedServer(t testing.TB) string {
	t.Helper()
	if HasFakeTime(t) {
		_, addr := New(t)
		return addr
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

// New starts an embedded server for one test, which can inject faults.
func New(t testing.TB) (_ *simzk.Server, addr string) {
	t.Helper()
	srv, err := simzk.New(simzk.Options{TickTime: 100 * time.Millisecond, MaxSession: 20 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = srv.Close() })
	return srv, Listen(t, srv.ServeConn)
}

// One ZooKeeper for the package's tests, started by the first that wants it; each test
// has a chroot of its own. With -short it is the embedded server.
var server struct {
	once sync.Once
	run  *kafka.Run
	addr string
	err  error
	seq  atomic.Int32
}

// Main is the TestMain of a package whose tests use Shared.
func Main(m *testing.M) {
	code := m.Run()
	if server.run != nil {
		server.run.Close()
	}
	os.Exit(code)
}

func startServer() (err error) {
	if server.run, err = kafka.NewRun("zkstore", func(string, ...any) {}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute) // the first time, Maven fetches the jars
	defer cancel()
	// A tick of 100 ms lets tests have sessions of 200 ms to 20 s. The znodes of all tests stay in the heap.
	z, err := kafka.StartZooKeeper(ctx, server.run, kafka.ZooKeeperOptions{HeapMB: 768, Tick: 100 * time.Millisecond, MaxSession: 20 * time.Second,
		ExtraConfig: map[string]string{"maxClientCnxns": "0"}})
	if err != nil {
		return err
	}
	server.addr = z.ConnectString()
	return nil
}

// Shared returns the server's address and a fresh chroot.
func Shared(t testing.TB) (addr, chroot string) {
	t.Helper()
	if !tier.Has(tier.CI) || HasFakeTime(t) {
		return embeddedServer(t), fmt.Sprintf("/test%d", server.seq.Add(1))
	}
	kafka.RequireSmallJava(t)
	server.once.Do(func() { server.err = startServer() })
	if server.err != nil {
		t.Fatal(server.err)
	}
	return server.addr, fmt.Sprintf("/test%d", server.seq.Add(1))
}
