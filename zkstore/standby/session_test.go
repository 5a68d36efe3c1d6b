package standby_test

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/testbed/simzk"
	"baton/zkstore"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

func TestMain(m *testing.M) { servertest.Main(m) }

// session lets a test write znodes as another client would.
type session struct {
	*zkstore.Session
	cfg  zkstore.Config
	tree *access.Tree
	conn *client.Session
}

func connect(ctx context.Context, cfg zkstore.Config) (*session, error) {
	s, err := zkstore.Connect(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return &session{s, cfg, s.Standby.Tree(), s.Standby.Tree().Conn}, nil
}

func stateOf(leader int32, version int32, set ...int32) partition.State {
	return partition.State{ControllerEpoch: 5, LeaderAndISR: isr.LeaderAndISR{
		Leader: leader, LeaderEpoch: 1, ISR: set, PartitionEpoch: epoch.Partition(version)}}
}

func pid(n int) partition.ID { return partition.ID{Topic: "t", Number: int32(n)} }

// results collects what done is called with.
type results struct {
	mu sync.Mutex
	m  map[uint64]api.Result
}

func (r *results) done(rs []api.Result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, x := range rs {
		if _, twice := r.m[x.Seq]; twice {
			panic(fmt.Sprintf("result %d delivered twice", x.Seq))
		}
		r.m[x.Seq] = x
	}
}

func commitAll(t *testing.T, st *zkstore.Store, writes ...api.WriteBody) (map[uint64]api.Result, error) {
	t.Helper()
	r := &results{m: map[uint64]api.Result{}}
	var ws []api.Write
	for i, b := range writes {
		ws = append(ws, api.Write{Seq: uint64(i), Body: b})
	}
	err := st.Commit(context.Background(), ws, r.done)
	if err == nil && len(r.m) != len(writes) {
		t.Fatalf("%d results for %d writes: %v", len(r.m), len(writes), r.m)
	}
	return r.m, err
}

func text(values ...any) string { return strings.TrimSpace(fmt.Sprintln(values...)) }

func stateText(i int) string {
	return `{"controller_epoch":7,"leader":1,"version":1,"leader_epoch":` + strconv.Itoa(i) + `,"isr":[1,2]}`
}

var info = znode.BatonInfo{Name: "a", Version: "test"}

func claimFrom(t *testing.T, s *session, id int32) zkstore.Claim {
	t.Helper()
	v, err := s.Role.ReadRole(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return zkstore.Claim{ID: id, Info: info, Replace: v.Controller, EpochValue: v.Epoch, EpochVersion: v.EpochVersion}
}

func claim(t *testing.T, s *session, id int32) epoch.Fence {
	t.Helper()
	f, err := s.Role.Claim(t.Context(), claimFrom(t, s, id))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// open connects with a configuration and makes the paths.
func open(t *testing.T, cfg zkstore.Config) *session {
	t.Helper()
	if cfg.Dialer == nil && servertest.HasFakeTime(t) {
		cfg.Dialer = servertest.Dial
	}
	s, err := connect(t.Context(), cfg)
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
func pair(t *testing.T) (a, b *session) {
	addr, chroot := servertest.Shared(t)
	cfg := zkstore.Config{Servers: []string{addr}, Chroot: chroot, SessionTimeout: 10 * time.Second}
	return open(t, cfg), open(t, cfg)
}

// write creates or overwrites a znode, as another client would.
func write(t *testing.T, s *session, path, data string) {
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

func erase(t *testing.T, s *session, path string) {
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

// isRequest reports whether a frame is a request of an operation.
func isRequest(frame []byte, op jute.Op) bool {
	return len(frame) >= 12 && jute.Op(binary.BigEndian.Uint32(frame[8:])) == op
}

// ownServer starts an embedded server for one test. The configuration is that of a session with it.
func ownServer(t testing.TB, dialer zkstore.Dialer) (*simzk.Server, zkstore.Config) {
	t.Helper()
	srv, addr := servertest.New(t)
	return srv, zkstore.Config{Servers: []string{addr}, SessionTimeout: 10 * time.Second, Dialer: dialer}
}
func uncleanJSON(v string) string {
	return fmt.Sprintf(`{"version":1,"config":{"unclean.leader.election.enable":%q,"x":"y"}}`, v)
}

const brokerJSON = `{"version":5,"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"},` +
	`"endpoints":["PLAINTEXT://h:9092"],"features":{}}`

func putTopic(t *testing.T, s *session, name string, parts int) {
	t.Helper()
	var list []api.PartitionRead
	for i := range parts {
		list = append(list, api.PartitionRead{Number: int32(i), Assignment: partition.Assignment{Replicas: []int32{1, 2}}})
	}
	write(t, s, znode.TopicPath(name), string(znode.EncodeTopic(znode.FreshTopicID(), list, 0)))
}

// following is a store after Load, with Run in progress.
type following struct {
	*zkstore.Store
	loaded *api.Claimed
	events chan api.Event
	ended  chan error
}

func follow(t *testing.T, s *session, fence epoch.Fence) *following {
	t.Helper()
	f := &following{Store: s.Store(fence), events: make(chan api.Event, 10000), ended: make(chan error, 1)}
	var err error
	if f.loaded, err = f.Load(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		f.ended <- f.Run(ctx, func(ev api.Event) { f.events <- ev })
	}()
	t.Cleanup(func() { cancel(); <-stopped })
	return f
}

// until waits for an event that ok accepts.
func until[E api.Event](t *testing.T, f *following, what string, ok func(E) bool) E {
	t.Helper()
	for {
		if ev, is := within(t, what, f.events).(E); is && ok(ev) {
			return ev
		}
	}
}
