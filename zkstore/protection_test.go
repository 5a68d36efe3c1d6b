package zkstore

import (
	"net"
	"strings"
	"testing"
	"time"

	"baton/epoch"
	"baton/testbed/simzk"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

// serverWithACLs starts an embedded ZooKeeper for one test, and returns a connection that is authenticated as the user kafka.
func serverWithACLs(t *testing.T) (addr string, kafka *zk.Conn) {
	t.Helper()
	srv, err := simzk.New(simzk.Options{TickTime: 100 * time.Millisecond, MaxSession: 20 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = srv.Close() })
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = srv.Serve(l) }()
	kafka, _, err = zk.Connect([]string{l.Addr().String()}, 10*time.Second, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(kafka.Close)
	if err := kafka.AddAuth("digest", []byte("kafka:password")); err != nil {
		t.Fatal(err)
	}
	return l.Addr().String(), kafka
}

func TestProtection(t *testing.T) {
	addr, kafka := serverWithACLs(t)
	s := open(t, Config{Servers: []string{addr}, SessionTimeout: 10 * time.Second, ConnectTimeout: 10 * time.Second})
	protection := func() string {
		t.Helper()
		v, err := s.Role.ReadRole(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return v.Protection
	}
	for _, path := range []string{"/brokers", znode.PathTopics} { // exist if brokers have started
		if ok, _, err := kafka.Exists(path); err != nil {
			t.Fatal(err)
		} else if !ok {
			if got := protection(); got != "" {
				t.Errorf("without %s: %s", path, got)
			}
			if _, err := kafka.Create(path, nil, 0, zk.WorldACL(zk.PermAll)); err != nil {
				t.Fatal(err)
			}
		}
	}
	owner := zk.DigestACL(zk.PermAll, "kafka", "password")
	for _, tt := range []struct {
		acl  []zk.ACL
		want string
	}{
		{zk.WorldACL(zk.PermAll), ""},
		{append(zk.WorldACL(zk.PermAll), owner...), ""},
		{append(zk.WorldACL(zk.PermAll&^zk.PermAdmin), owner...), ""},
		{append(zk.WorldACL(zk.PermRead), owner...), "/brokers/topics has the ACL world:anyone:r,digest:kafka:cdrwa instead of world:anyone:cdrwa"},
		{append(zk.WorldACL(zk.PermAll&^zk.PermDelete), owner...), "the ACL world:anyone:crwa,digest:kafka:cdrwa instead"},
		{owner, "the ACL of /brokers/topics cannot be read (getAcl /brokers/topics: zk: not authenticated)"},
	} {
		if _, err := kafka.SetACL(znode.PathTopics, tt.acl, -1); err != nil {
			t.Fatal(err)
		}
		if got := protection(); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%v: got %q, want %q", tt.acl, got, tt.want)
		}
	}
}

// If only brokers may change the root znode, a Baton cannot delete /controller. It ends its session, so that a broker can claim the role.
func TestReleaseWithoutPermission(t *testing.T) {
	addr, kafka := serverWithACLs(t)
	cfg := Config{Servers: []string{addr}, SessionTimeout: 10 * time.Second, ConnectTimeout: 10 * time.Second}
	s := open(t, cfg)
	fence, err := s.Role.Claim(t.Context(), Claim{ID: 2000001, EpochVersion: -1})
	if err != nil {
		t.Fatal(err)
	}
	closed := append(zk.WorldACL(zk.PermRead), zk.DigestACL(zk.PermAll, "kafka", "password")...)
	for _, path := range []string{znode.PathTopics, "/"} {
		if err := s.tree.Ensure(t.Context(), path); path != "/" && err != nil {
			t.Fatal(err)
		}
		if _, err := kafka.SetACL(path, closed, -1); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Role.Release(t.Context(), epoch.Fence{Epoch: fence.Epoch, Version: fence.Version}); err != nil {
		t.Error(err)
	}
	select {
	case <-s.Done():
	case <-time.After(10 * time.Second):
		t.Error("the session is still open")
	}
	if ok, _, err := kafka.Exists(znode.PathController); ok || err != nil {
		t.Errorf("/controller exists: %v, %v", ok, err)
	}
	again, err := Connect(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	err = again.tree.EnsurePaths(t.Context())
	for _, want := range []string{"not authenticated: /brokers/topics has the ACL world:anyone:r,digest:kafka:cdrwa", "zookeeper-security-migration --zookeeper.acl unsecure"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("missing %q in %v", want, err)
		}
	}
}
