package client

import (
	"sync/atomic"
	"testing"
	"time"

	"baton/zkstore/jute"

	"go.uber.org/zap"
)

// counts records the calls of Metrics.
type counts struct{ requests, disconnects, expiries, connects, logins, rejections atomic.Int32 }

func (c *counts) RequestLatency(time.Duration) { c.requests.Add(1) }
func (c *counts) Disconnected()                { c.disconnects.Add(1) }
func (c *counts) Expired()                     { c.expiries.Add(1) }
func (c *counts) SyncConnected()               { c.connects.Add(1) }
func (c *counts) SaslAuthenticated()           { c.logins.Add(1) }
func (c *counts) AuthFailed()                  { c.rejections.Add(1) }

func testConfig(timeout time.Duration, servers ...string) Config {
	return Config{Servers: servers, SessionTimeout: timeout, ConnectTimeout: timeout, Reads: 8, Log: zap.NewNop(), Metrics: &counts{}}
}

func open(t *testing.T, cfg Config) *Session {
	t.Helper()
	s, err := Connect(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func create(t *testing.T, s *Session, path, data string) {
	t.Helper()
	if err := s.CreateAbs(t.Context(), s.cfg.Chroot.Abs(path), []byte(data), 0, jute.WorldACL()); err != nil {
		t.Fatal(err)
	}
}

// within receives a value under a generous time limit, so that a hang fails with a name.
func within[T any](t *testing.T, what string, ch <-chan T) T {
	t.Helper()
	select {
	case v := <-ch:
		return v
	case <-time.After(20 * time.Second):
		t.Fatalf("%s did not happen", what)
		panic("unreachable")
	}
}
