package zkstore

import (
	"strings"
	"testing"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/internal/zktest"
)

func loginConfig(addr, user string) Config {
	return Config{Servers: []string{addr}, SessionTimeout: 10 * time.Second, ConnectTimeout: 10 * time.Second,
		Login: &Login{User: user, Password: zktest.Password}}
}

// A server that requires a login accepts all of Baton's connections, also after a reconnect.
func TestLogin(t *testing.T) {
	t.Parallel()
	addr, _ := zktest.Server(t, simzk.Options{RequireLogin: true})
	p := newProxy(t, addr)
	cfg, seen := loginConfig(p.addr(), "kafka"), &servertest.Counts{}
	cfg.Metrics = seen
	s := open(t, cfg)
	read := func() {
		t.Helper()
		checkSideConn(t, s)
		if _, err := s.Role.ReadRole(t.Context()); err != nil {
			t.Error(err)
		}
	}
	read()
	id := s.ID()
	p.cut(false)
	read()
	if s.ID() != id {
		t.Error("another session")
	}
	if n := seen.Get(&seen.Logins); n != 2 {
		t.Errorf("%d logins are counted", n)
	}
}

// Without a login, the error says what is missing.
func TestServerRequiresLogin(t *testing.T) {
	addr, _ := zktest.Server(t, simzk.Options{RequireLogin: true})
	s, err := Connect(t.Context(), Config{Servers: []string{addr}, SessionTimeout: 10 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.tree.EnsurePaths(t.Context()); err == nil ||
		!strings.Contains(err.Error(), "ZooKeeper requires a login: set java.security.auth.login.config") {
		t.Error(err)
	}
}

// checkSideConn checks that the server accepts the connection for multiRead and watches, too.
func checkSideConn(t *testing.T, s *Session) {
	t.Helper()
	c, err := s.conn.DialSide(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
}
