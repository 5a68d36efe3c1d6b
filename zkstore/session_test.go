package zkstore

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"baton/controller/api"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/znode"
)

// closeFromOutside ends a session on the server, as its expiry does: another
// connection resumes it and closes it.
func closeFromOutside(t *testing.T, addr string, id int64, passwd []byte) {
	t.Helper()
	c, err := servertest.Dial("tcp", addr, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	b := binary.BigEndian.AppendUint32(nil, 0)
	b = binary.BigEndian.AppendUint32(b, 0) // protocol
	b = binary.BigEndian.AppendUint64(b, 0) // lastZxidSeen
	b = binary.BigEndian.AppendUint32(b, 10000)
	b = binary.BigEndian.AppendUint64(b, uint64(id))
	b = binary.BigEndian.AppendUint32(b, uint32(len(passwd)))
	b = append(b, passwd...)
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	b = append(b, 0, 0, 0, 8, 0, 0, 0, 1, 0xff, 0xff, 0xff, 0xf5) // close
	if _, err := c.Write(b); err != nil {
		t.Fatal(err)
	}
	io.Copy(io.Discard, c)
}

// After its expiry a session is over: all calls fail, Done is closed, and no ephemeral znode appears in a later session.
func TestExpiry(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		addr, chroot := servertest.Shared(t)
		p := newProxy(t, addr)
		var mu sync.Mutex
		var passwd []byte
		m := &servertest.Counts{}
		cfg := Config{Servers: []string{p.addr()}, Chroot: chroot, SessionTimeout: 10 * time.Second, Metrics: m}
		cfg.Dialer = func(network, address string, timeout time.Duration) (net.Conn, error) {
			c, err := servertest.Dial(network, address, timeout)
			return &spy{Conn: c, got: func(b []byte) { mu.Lock(); passwd = b; mu.Unlock() }}, err
		}
		s := open(t, cfg)
		f := follow(t, s, claim(t, s, 2000001))
		if !s.Connected() || !s.LeaseValid() || s.Timeout() != 10*time.Second {
			t.Errorf("connected %v, lease %v, timeout %s", s.Connected(), s.LeaseValid(), s.Timeout())
		}
		p.cut(true)
		// These wait in the library's queue when the session ends.
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				if err := s.register(context.Background(), znode.Member{ID: 2000001, BatonInfo: info}); !errors.Is(err, ErrSession) {
					t.Errorf("registering in an ended session: %v", err)
				}
			})
		}
		mu.Lock()
		closeFromOutside(t, addr, s.ID(), passwd)
		mu.Unlock()
		p.allow()
		within(t, "the end of the session", s.Done())
		if s.LeaseValid() || s.Connected() {
			t.Error("lease or connection outlives the session")
		}
		wg.Wait()
		if err := within(t, "the end of Run", f.ended); !errors.Is(err, ErrSession) {
			t.Errorf("Run: %v", err)
		}
		if _, err := commitAll(t, f.Store, api.NextProducerIDs{}); !errors.Is(err, ErrSession) {
			t.Errorf("Commit: %v", err)
		}
		if _, err := s.Role.Claim(t.Context(), Claim{ID: 1}); !errors.Is(err, ErrSession) {
			t.Errorf("Claim: %v", err)
		}
		cfg.Dialer, cfg.Metrics = nil, nil
		cfg.Servers = []string{addr}
		b := open(t, cfg)
		names, err := b.tree.Children(t.Context(), znode.PathBatonMembers)
		if err != nil || len(names) != 0 {
			t.Errorf("members %v, %v", names, err)
		}
		m.Mu.Lock()
		defer m.Mu.Unlock()
		if m.Expiries != 1 || m.Up != 1 || m.Down == 0 || m.Latency == 0 {
			t.Errorf("metrics %+v", m)
		}
	})
}

// spy learns the session's password from the connect reply.
type spy struct {
	net.Conn
	got  func([]byte)
	read []byte
}

func (s *spy) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	if len(s.read) < 40 {
		s.read = append(s.read, b[:n]...)
		if len(s.read) >= 40 && binary.BigEndian.Uint64(s.read[12:]) != 0 {
			s.got(append([]byte{}, s.read[24:40]...))
		}
	}
	return n, err
}

// Without a connection the lease ends before the servers expire the session, that is before another session sees the deletion of
// /controller.
func TestLeaseEndsBeforeTheSession(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		addr, chroot := servertest.Shared(t)
		p := newProxy(t, addr)
		a := open(t, Config{Servers: []string{p.addr()}, Chroot: chroot, SessionTimeout: 5 * time.Second})
		b := open(t, Config{Servers: []string{addr}, Chroot: chroot, SessionTimeout: 10 * time.Second})
		claim(t, a, 2000001)
		gone := make(chan bool, 1)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go b.Role.WatchRole(ctx, func(v znode.RoleView) {
			if v.Controller == nil {
				select {
				case gone <- a.LeaseValid():
				default:
				}
			}
		})
		if !a.LeaseValid() {
			t.Error("no lease while connected")
		}
		p.cut(true)
		if valid := within(t, "the expiry", gone); valid {
			t.Error("the lease was valid when the servers had expired the session")
		}
		p.allow()
		within(t, "the end of the session", a.Done())
	})
}

func TestCallReturnsWithItsContext(t *testing.T) {
	addr, chroot := servertest.Shared(t)
	p := newProxy(t, addr)
	s := open(t, Config{Servers: []string{p.addr()}, Chroot: chroot, SessionTimeout: 10 * time.Second})
	p.cut(true)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { _, err := s.Role.ReadRole(ctx); done <- err }()
	cancel()
	if err := within(t, "the return", done); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestConnectFails(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := l.Addr().String()
	l.Close()
	if _, err := Connect(t.Context(), Config{Servers: []string{addr}, ConnectTimeout: 50 * time.Millisecond}); err == nil {
		t.Error("no error")
	}
	for _, cfg := range []Config{{}, {Servers: []string{addr}, Chroot: "x"}, {Servers: []string{addr}, Chroot: "/x/"}} {
		if _, err := Connect(t.Context(), cfg); err == nil {
			t.Errorf("%+v: no error", cfg)
		}
	}
}
