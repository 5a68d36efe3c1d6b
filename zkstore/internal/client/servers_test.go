package client

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/testbed/kit/bubble"
	"baton/testbed/simzk"
)

// network has names and addresses that change, without DNS and sockets.
type network struct {
	mu    sync.Mutex
	names map[string][]string
	slow  map[string]chan struct{}  // names whose lookup waits for this
	at    map[string]func(net.Conn) // by address; connections to others are refused
	conns []net.Conn
}

func (n *network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (n *network) lookup(ctx context.Context, host string) ([]string, error) {
	n.mu.Lock()
	slow := n.slow[host]
	n.mu.Unlock()
	if slow != nil {
		select {
		case <-slow:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if addrs := n.names[host]; len(addrs) > 0 {
		return slices.Clone(addrs), nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
}

func (n *network) dial(_, address string, _ time.Duration) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	serve := n.at[address]
	if serve == nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	a, b := net.Pipe()
	n.conns = append(n.conns, a, b)
	serve(b)
	return a, nil
}

// cut ends all connections.
func (n *network) cut() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.conns {
		_ = c.Close()
	}
	n.conns = nil
}

func (n *network) config(timeout time.Duration, servers ...string) Config {
	r := newResolver()
	r.lookup, r.dial = n.lookup, n.dial
	cfg := testConfig(timeout, servers...)
	cfg.Dialer = r.Dial
	return cfg
}

func silent(net.Conn) {}

func newZooKeeper(t *testing.T) *simzk.Server {
	t.Helper()
	s, err := simzk.New(simzk.Options{TickTime: 100 * time.Millisecond, MaxSession: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// An unknown name, a lookup that hangs, a server that never answers and one that refuses connections do not keep a client from the
// remaining server.
func TestServersThatDoNotAnswerDoNotMatter(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		z := newZooKeeper(t)
		hang := make(chan struct{})
		defer close(hang)
		n := &network{names: map[string][]string{"starting": {"10.0.0.2"}, "down": {"10.0.0.3"}, "good": {"10.0.0.4"}},
			slow: map[string]chan struct{}{"hangs": hang},
			at:   map[string]func(net.Conn){"10.0.0.2:2181": silent, "10.0.0.4:2181": z.ServeConn}}
		s := open(t, n.config(3*time.Second, "unknown:2181", "hangs:2181", "starting:2181", "down:2181", "good:2181"))
		// A connection for multiRead has to find that server, too, in any order of attempts.
		for range 4 {
			c, err := s.DialSide(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			c.Close()
		}
	})
}

// The servers' names get other addresses during a session. The session continues there.
func TestServersThatMove(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		z := newZooKeeper(t)
		n := &network{names: map[string][]string{"a": {"10.0.0.2"}, "b": {"10.0.0.3"}},
			at: map[string]func(net.Conn){"10.0.0.2:2181": z.ServeConn, "10.0.0.3:2181": z.ServeConn}}
		s := open(t, n.config(20*time.Second, "a", "b"))
		n.change(func() {
			n.names = map[string][]string{"a": {"10.0.1.2"}, "b": {"10.0.1.3"}}
			n.at = map[string]func(net.Conn){"10.0.1.2:2181": z.ServeConn, "10.0.1.3:2181": z.ServeConn}
		})
		n.cut()
		if _, err := s.Read(t.Context(), "/"); err != nil {
			t.Fatal(err)
		}
		if len(s.unreachable) != 0 {
			t.Errorf("still counted as unreachable: %v", s.unreachable)
		}
	})
}

// All servers were restored from an older backup. They reject a client that has seen a later zxid and do not report that its session
// has expired. So the client must not try for longer than the session can live.
func TestServersRestoredFromAnOlderCopy(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		z := newZooKeeper(t)
		t.Cleanup(func() { time.Sleep(30 * time.Second) }) // of fake time: the client library waits until the server closes its connections
		n := &network{names: map[string][]string{"a": {"10.0.0.2"}}, at: map[string]func(net.Conn){"10.0.0.2:2181": z.ServeConn}}
		s := open(t, n.config(300*time.Millisecond, "a:2181"))
		create(t, s, "/newer", "")
		older := newZooKeeper(t)
		n.change(func() { n.at["10.0.0.2:2181"] = older.ServeConn })
		n.cut()
		within(t, "the end of the session", s.Done())
		open(t, n.config(300*time.Millisecond, "a:2181"))
	})
}

// The error of a failed session has the cause for each server.
func TestConnectNamesTheCauses(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := &network{names: map[string][]string{"down": {"10.0.0.2"}, "starting": {"10.0.0.3"}},
			at: map[string]func(net.Conn){"10.0.0.3:2181": func(c net.Conn) {
				go func() { _, _ = c.Read(make([]byte, 100)); _ = c.Close() }()
			}}}
		cfg := n.config(20*time.Second, "unknown:2181", "down:2181", "starting:2181")
		cfg.ConnectTimeout = 500 * time.Millisecond
		_, err := Connect(t.Context(), cfg)
		if err == nil {
			t.Fatal("connected")
		}
		for _, want := range []string{"unknown:2181: lookup unknown: no such host", "down:2181: dial tcp: connection refused",
			"starting:2181: no answer to the connect request: the server closed the connection"} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%v\ndoes not say %q", err, want)
			}
		}
	})
}

func TestResolver(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := &network{names: map[string][]string{"zk": {"10.0.0.3", "10.0.0.1", "10.0.0.2"}}, slow: map[string]chan struct{}{}}
		r := newResolver()
		r.lookup = n.lookup
		first := map[string]bool{}
		for range 3 {
			addrs, err := r.addresses("zk")
			if err != nil || len(addrs) != 3 {
				t.Fatal(addrs, err)
			}
			first[addrs[0]] = true
		}
		if len(first) != 3 || r.count("zk:2181") != 3 {
			t.Errorf("of 3 addresses, %v were tried first; count %d", first, r.count("zk:2181"))
		}
		if addrs, err := r.addresses("fe80::1%lo"); err != nil || !slices.Equal(addrs, []string{"fe80::1%lo"}) {
			t.Error(addrs, err)
		}
		// Without an answer from DNS the previous addresses are used, unless the name was removed.
		hang := make(chan struct{})
		n.change(func() { n.slow["zk"] = hang })
		if addrs, err := r.addresses("zk"); err != nil || len(addrs) != 3 {
			t.Error(addrs, err)
		}
		n.change(func() { clear(n.names); clear(n.slow) })
		close(hang)
		var dns *net.DNSError
		if addrs, err := r.addresses("zk"); !errors.As(err, &dns) {
			t.Error(addrs, err)
		}
	})
}

// The library pauses only after each address has been tried, and before it returns to a server that it has just lost.
func TestOrderOfServers(t *testing.T) {
	h := newHostProvider([]string{"a", "b"}, func(name string) int { return map[string]int{"a": 2, "b": 0}[name] })
	var pauses []bool
	tried := map[string]int{}
	next := func(n int) {
		pauses = nil
		for range n {
			server, pause := h.Next()
			tried[server]++
			pauses = append(pauses, pause)
		}
	}
	next(5)
	if !slices.Equal(pauses, []bool{false, false, false, false, true}) || tried["a"] < 2 || tried["b"] < 2 {
		t.Errorf("pauses %v, tried %v", pauses, tried)
	}
	h.Connected()
	next(4)
	if !slices.Equal(pauses, []bool{false, false, false, true}) {
		t.Errorf("pauses after a connection: %v", pauses)
	}
	var _ zk.HostProvider = h
}
