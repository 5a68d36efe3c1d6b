package zkstore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

func TestMain(m *testing.M) { servertest.Main(m) }

// open connects with a configuration and makes the paths.
func open(t *testing.T, cfg Config) *Session {
	t.Helper()
	if cfg.Dialer == nil && servertest.HasFakeTime(t) {
		cfg.Dialer = servertest.Dial
	}
	s, err := Connect(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	if err := s.tree.EnsurePaths(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s
}

// pair returns two sessions under one fresh chroot.
func pair(t *testing.T) (a, b *Session) {
	addr, chroot := servertest.Shared(t)
	cfg := Config{Servers: []string{addr}, Chroot: chroot, SessionTimeout: 10 * time.Second}
	return open(t, cfg), open(t, cfg)
}

// write creates or overwrites a znode, as another client would.
func write(t *testing.T, s *Session, path, data string) {
	t.Helper()
	if err := s.tree.Ensure(t.Context(), s.tree.Abs(cmp.Or(znode.ParentOf(path), "/"))); err != nil {
		t.Fatal(err)
	}
	err := s.tree.CreateAbs(t.Context(), s.tree.Abs(path), []byte(data))
	if client.Classify(err) == client.NodeExists {
		err = s.conn.Write(t.Context(), "set", path, s.tree.OpSet(path, []byte(data), -1))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func erase(t *testing.T, s *Session, path string) {
	t.Helper()
	if err := s.tree.Remove(t.Context(), path); err != nil {
		t.Fatal(err)
	}
}

// within runs f under a generous time limit, so that a hang fails with a name.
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

// ephemeral creates an ephemeral znode, as a broker does.
func ephemeral(t *testing.T, s *Session, path, data string) {
	t.Helper()
	if _, err := s.conn.Create(s.tree.Abs(path), []byte(data), zk.FlagEphemeral, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
}

// stored is a znode as a test sees it.
type stored struct {
	data   []byte
	stat   jute.Stat
	exists bool
}

// get reads what ZooKeeper has.
func (s *Session) get(ctx context.Context, path string) (stored, error) {
	n, err := s.conn.Read(ctx, path)
	return stored{n.Data, n.Stat, n.Exists}, err
}

// ownServer starts an embedded server for one test. The configuration is that of a session with it.
func ownServer(t testing.TB, dialer Dialer) (*simzk.Server, Config) {
	t.Helper()
	srv, addr := servertest.New(t)
	return srv, Config{Servers: []string{addr}, SessionTimeout: 10 * time.Second, Dialer: dialer}
}

// offline returns a session without a connection, which can only build operations.
func offline(cfg Config) *Session { return newSession(cfg) }

// register is Enroll without Former and Probe.
func (s *Session) register(ctx context.Context, m znode.Member) error {
	_, err := s.Batons.Enroll(ctx, Enrollment{Member: m})
	return err
}

// survey is SurveyOutage for its error.
func (s *Session) survey(ctx context.Context) error {
	_, err := s.SurveyOutage(ctx)
	return err
}

func (s *Session) multiInBatches(t testing.TB, ops []jute.MultiOp) {
	t.Helper()
	for chunk := range slices.Chunk(ops, 500) {
		if _, err := s.conn.Multi(chunk...); err != nil {
			t.Fatal(err)
		}
	}
}

func topicText(replicas ...string) string {
	var parts []string
	for n, r := range replicas {
		parts = append(parts, fmt.Sprintf(`"%d":[%s]`, n, r))
	}
	return `{"version":2,"partitions":{` + strings.Join(parts, ",") + `},"adding_replicas":{},"removing_replicas":{}}`
}

func checkBad(t *testing.T, data string, err error, want string) {
	t.Helper()
	switch {
	case want == "" && err != nil:
		t.Errorf("%s: %v", data, err)
	case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
		t.Errorf("%s: error %v, want one with %q", data, err, want)
	}
}
