package standby_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/parallel"
	"baton/partition"
	"baton/testbed/kit/benchsize"
	"baton/testbed/simzk"
	"baton/zkstore"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"
	"baton/zkstore/standby"
	"baton/zkstore/znode"
)

func (s *session) multiInBatches(t testing.TB, ops []jute.MultiOp) {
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

// topicOps create a topic with its states.
func (s *session) topicOps(name string, partitions, leaderEpoch int) []jute.MultiOp {
	ops := []jute.MultiOp{s.tree.OpCreate(znode.TopicPath(name), []byte(topicText(slices.Repeat([]string{"1,2,3"}, partitions)...)), 0),
		s.tree.OpCreate(znode.PartitionsPath(name), nil, 0)}
	for n := range partitions {
		id := partition.ID{Topic: name, Number: int32(n)}
		ops = append(ops, s.tree.OpCreate(znode.PartitionPath(id), nil, 0),
			s.tree.OpCreate(znode.StatePath(id), []byte(stateText(leaderEpoch)), 0))
	}
	return ops
}

func (s *session) dropOps(name string, partitions int) (ops []jute.MultiOp) {
	for n := range partitions {
		id := partition.ID{Topic: name, Number: int32(n)}
		ops = append(ops, s.tree.OpDelete(znode.StatePath(id), -1), s.tree.OpDelete(znode.PartitionPath(id), -1))
	}
	return append(ops, s.tree.OpDelete(znode.PartitionsPath(name), -1), s.tree.OpDelete(znode.TopicPath(name), -1))
}

// warm waits until a claim can use the standby cache.
func warm(t testing.TB, s *session) {
	t.Helper()
	s.Standby.StartCache(1_000_000)
	deadline := time.Now().Add(30 * time.Second)
	for st := s.Standby.Image(); !st.Warm || st.Dirty > 0; st = s.Standby.Image() {
		if time.Now().After(deadline) {
			t.Fatalf("the image does not get warm: %+v", st)
		}
		time.Sleep(time.Millisecond)
	}
}

// sameLoad claims with the current standby cache, loads, and compares the result with a load that reads everything.
func sameLoad(t *testing.T, s *session, fence epoch.Fence) {
	t.Helper()
	got, err := s.Store(fence).Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	want, err := s.Store(fence).Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []*api.Claimed{got, want} {
		c.Registrations = nil // the second load finds what the first one has written
		for i := range c.Topics {
			c.Topics[i].FreshID = cluster.TopicID{}
		}
		for i := range c.States {
			if c.States[i].Age > 60_000 {
				t.Fatalf("%+v is too old", c.States[i])
			}
			c.States[i].Age = 0
		}
	}
	if len(got.Topics) != len(want.Topics) || len(got.States) != len(want.States) {
		t.Fatalf("%d topics and %d states in the image, %d and %d in ZooKeeper", len(got.Topics), len(got.States), len(want.Topics), len(want.States))
	}
	for i := range want.Topics {
		if !reflect.DeepEqual(got.Topics[i], want.Topics[i]) {
			t.Fatalf("%+v in the image, %+v in ZooKeeper", got.Topics[i], want.Topics[i])
		}
	}
	for i := range want.States {
		if !reflect.DeepEqual(got.States[i], want.States[i]) {
			t.Fatalf("%+v in the image, %+v in ZooKeeper", got.States[i], want.States[i])
		}
	}
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%+v with the image, %+v without", got, want)
	}
}

// storm makes ten thousand writes: states, assignments, new topics, deleted topics, recreated topics and garbage.
func storm(t *testing.T, s *session) {
	t.Helper()
	var ops []jute.MultiOp
	for round := range 4 {
		for topic := range 40 {
			for n := range 50 {
				ops = append(ops, s.tree.OpSet(znode.StatePath(partition.ID{Topic: "t" + strconv.Itoa(topic), Number: int32(n)}),
					[]byte(stateText(100+10*round+topic)), -1))
			}
		}
	}
	for topic := 40; topic < 60; topic++ {
		ops = append(ops, s.dropOps("t"+strconv.Itoa(topic), 50)...)
		if topic%2 == 0 {
			ops = append(ops, s.topicOps("t"+strconv.Itoa(topic), 20, 7)...)
		}
		ops = append(ops, s.topicOps("new"+strconv.Itoa(topic), 5, 1)...)
	}
	ops = append(ops, s.tree.OpSet(znode.TopicPath("t0"), []byte("garbage"), -1),
		s.tree.OpSet(znode.StatePath(partition.ID{Topic: "t1"}), []byte("garbage"), -1),
		s.tree.OpSet(znode.TopicPath("t2"), []byte(topicText(slices.Repeat([]string{"3,4"}, 60)...)), -1))
	s.multiInBatches(t, ops)
}

// cluster60 creates 60 topics of 50 partitions. a is the standby, with its cache.
func cluster60(t *testing.T, a, b *session) {
	t.Helper()
	for topic := range 60 {
		b.multiInBatches(t, b.topicOps("t"+strconv.Itoa(topic), 50, topic))
	}
	warm(t, a)
	if st := a.Standby.Image(); st.Topics != 60 || st.Partitions != 3000 || st.Why != "" {
		t.Fatalf("%+v", st)
	}
}

// The standby loses its connection during ten thousand writes and claims at once.
func TestImageCutDuringWrites(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		a, b := pair(t)
		m := &servertest.Counts{}
		cfg := a.cfg
		cfg.Metrics = m
		a = open(t, cfg)
		cluster60(t, a, b)
		storm(t, b)
		sameLoad(t, a, claim(t, a, 2000001))
		if m.Get(&m.Warm) != 1 || m.Get(&m.Cold) != 1 {
			t.Errorf("%d loads from an image, %d without", m.Get(&m.Warm), m.Get(&m.Cold))
		}
	})
}

// Other clients continue to write. Run delivers the changes after the claim.
func TestImageClaimedWhileOthersWrite(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		a, b := pair(t)
		cluster60(t, a, b)
		written := make(chan struct{})
		go func() { defer close(written); storm(t, b) }()
		fence := claim(t, a, 2000001)
		got, err := a.Store(fence).Load(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if len(got.Topics) == 0 || len(got.States) == 0 {
			t.Errorf("%d topics, %d states", len(got.Topics), len(got.States))
		}
		within(t, "the storm's end", written)
		warm(t, b)
		sameLoad(t, b, claimOver(t, b, a))
	})
}

// claimOver takes the role from another session.
func claimOver(t *testing.T, s, from *session) epoch.Fence {
	t.Helper()
	from.Close()
	return claim(t, s, 2000002)
}

// imageSession returns the server's name for the session of the standby cache.
func imageSession(t *testing.T, srv *simzk.Server, before []int64) int64 {
	t.Helper()
	for _, id := range srv.Sessions() {
		if !slices.Contains(before, id) {
			return id
		}
	}
	t.Fatal("there is no session for the image")
	return 0
}

// The second connection leads to a server that is behind and has reported none of the writes.
func TestImageFromALaggingServer(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		srv, cfg := ownServer(t, nil)
		a, b := open(t, cfg), open(t, cfg)
		before := srv.Sessions()
		cluster60(t, a, b)
		if !srv.Lag(imageSession(t, srv, before)) {
			t.Fatal("it cannot lag")
		}
		storm(t, b)
		sameLoad(t, a, claim(t, a, 2000001))
	})
}

// A lost connection discards the cache. A claim then reads everything; a later claim uses a new cache.
func TestImageIsLostWithItsConnection(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		srv, cfg := ownServer(t, nil)
		m := &servertest.Counts{}
		cfg.Metrics = m
		a, b := open(t, cfg), open(t, cfg)
		before := srv.Sessions()
		cluster60(t, a, b)
		f := srv.Inject(simzk.Fault{Op: jute.OpMultiRead, Session: imageSession(t, srv, before), Times: 1, Do: simzk.CutBefore})
		storm(t, b)
		fence := claim(t, a, 2000001)
		sameLoad(t, a, fence)
		f.Remove()
		if m.Get(&m.Warm) != 0 || m.Get(&m.Cold) != 2 {
			t.Fatalf("%d loads from an image, %d without", m.Get(&m.Warm), m.Get(&m.Cold))
		}
		warm(t, a)
		sameLoad(t, a, fence)
		if m.Get(&m.Warm) != 1 {
			t.Errorf("%d loads from an image", m.Get(&m.Warm))
		}
	})
}

// After a lost connection the standby cache reads a new cache by itself.
func TestImageIsReadAgain(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		srv, cfg := ownServer(t, nil)
		a, b := open(t, cfg), open(t, cfg)
		before := srv.Sessions()
		cluster60(t, a, b)
		srv.Cut(imageSession(t, srv, before))
		storm(t, b)
		deadline := time.Now().Add(20 * time.Second)
		for a.Standby.Image().Topics != 70 {
			if time.Now().After(deadline) {
				t.Fatalf("%+v", a.Standby.Image())
			}
			time.Sleep(10 * time.Millisecond)
		}
		warm(t, a)
		sameLoad(t, a, claim(t, a, 2000001))
	})
}

// pinging reports the pings that are written to a connection.
type pinging struct {
	net.Conn
	pings chan struct{}
}

func (p pinging) Write(b []byte) (int, error) {
	if isRequest(b, jute.OpPing) {
		client.Signal(p.pings)
	}
	return p.Conn.Write(b)
}

// In an idle cluster the standby cache pings before its first connection times out.
func TestImageOfAnIdleCluster(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		pings := make(chan struct{}, 1)
		var following atomic.Bool
		_, cfg := ownServer(t, func(network, addr string, timeout time.Duration) (net.Conn, error) {
			c, err := servertest.Dial(network, addr, timeout)
			if err == nil && following.Swap(false) {
				c = pinging{c, pings}
			}
			return c, err
		})
		cfg.SessionTimeout = 6 * time.Second
		s := open(t, cfg)
		following.Store(true)
		warm(t, s)
		within(t, "a ping", pings)
	})
}

// The verification covers only the changes up to the claim. A later topic may be missing in the cache although no watch of the session
// reports it.
func TestTopicThatTheImageLacks(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		a, b := pair(t)
		fence := claim(t, a, 2000001)
		putTopic(t, b, "late", 1)
		warm(t, a)
		a.Standby.DropTopic("late")
		begun, f := time.Now(), follow(t, a, fence)
		if len(f.loaded.Topics) != 0 {
			t.Fatalf("%+v", f.loaded)
		}
		ev := until(t, f, "the topic", func(api.TopicsChanged) bool { return true })
		if took := time.Since(begun); len(ev.Topics) != 1 || servertest.HasFakeTime(t) && took > 0 { // not by the reconciliation
			t.Errorf("%+v is delivered after %v", ev.Topics, took)
		}
	})
}

// oldServer rejects addWatch, like ZooKeeper before 3.6.
type oldServer struct{ net.Conn }

func (o oldServer) Write(b []byte) (int, error) {
	if isRequest(b, jute.OpAddWatch) {
		b = slices.Clone(b)
		binary.BigEndian.PutUint32(b[8:], 4711)
	}
	return o.Conn.Write(b)
}

func TestNoImageFromOldServers(t *testing.T) {
	_, cfg := ownServer(t, func(network, addr string, timeout time.Duration) (net.Conn, error) {
		c, err := servertest.Dial(network, addr, timeout)
		return oldServer{c}, err
	})
	a := open(t, cfg)
	a.multiInBatches(t, a.topicOps("t", 3, 1))
	a.Standby.StartCache(1000)
	deadline := time.Now().Add(20 * time.Second)
	for a.Standby.Image().Why != standby.ErrNoAddWatch.Error() {
		if time.Now().After(deadline) {
			t.Fatalf("%+v", a.Standby.Image())
		}
		time.Sleep(time.Millisecond)
	}
	sameLoad(t, a, claim(t, a, 2000001))
}

// Without changes the standby cache sends no reads, and it reads many changes together.
func TestImageCostsLittle(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		a, b := pair(t)
		m := &servertest.Counts{}
		cfg := a.cfg
		cfg.Metrics = m
		a = open(t, cfg)
		cluster60(t, a, b)
		begun := m.Get(&m.ImageRequests)
		var ops []jute.MultiOp
		for i := range 10_000 {
			id := partition.ID{Topic: "t" + strconv.Itoa(i%60), Number: int32(i / 60 % 50)}
			ops = append(ops, b.tree.OpSet(znode.StatePath(id), []byte(stateText(i)), -1))
		}
		b.multiInBatches(t, ops)
		warm(t, a)
		if n := m.Get(&m.ImageRequests) - begun; n == 0 || n > 200 {
			t.Errorf("%d requests for ten thousand changes", n)
		}
	})
}

// traffic counts the requests and bytes of a standby cache.
type traffic struct {
	servertest.Counts
	mu                             sync.Mutex
	requests, reads, bytes, events int
}

func (c *traffic) ImageRequest(n int) { c.mu.Lock(); c.requests++; c.reads += n; c.mu.Unlock() }

func (c *traffic) ImageReceived(n int, event bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bytes += n
	if event {
		c.events++
	}
}

// hundredThousand are 2,000 topics of 50 partitions.
func hundredThousand(b *testing.B, m zkstore.Metrics) (*session, epoch.Fence) {
	addr, chroot := servertest.Shared(b)
	s, err := connect(b.Context(), zkstore.Config{Servers: []string{addr}, Chroot: chroot, SessionTimeout: 10 * time.Second, Metrics: m})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(s.Close)
	if err := s.tree.EnsurePaths(b.Context()); err != nil {
		b.Fatal(err)
	}
	err = parallel.Do(b.Context(), benchsize.Of(2000), 4, func(_ context.Context, i int) error {
		_, err := s.conn.Multi(s.topicOps("topic-"+strconv.Itoa(i), 50, 1)...)
		return err
	})
	if err != nil {
		b.Fatal(err)
	}
	fence, err := s.Role.Claim(b.Context(), zkstore.Claim{ID: 1, EpochVersion: -1})
	if err != nil {
		b.Fatal(err)
	}
	return s, fence
}

// BenchmarkClaim loads 100,000 partitions.
func BenchmarkClaim(b *testing.B) {
	s, fence := hundredThousand(b, nil)
	for _, way := range []string{"cold", "warm"} {
		b.Run(way, func(b *testing.B) {
			b.ReportAllocs()
			for range b.N {
				if way == "warm" {
					b.StopTimer()
					warm(b, s)
					b.StartTimer()
				}
				c, err := s.Store(fence).Load(b.Context())
				if err != nil || len(c.States) != benchsize.Of(100_000) {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkStandby measures the requests of a standby to ZooKeeper while 60,000 of 100,000 partitions change, as after the loss of a
// broker, and the memory of its cache.
func BenchmarkStandby(b *testing.B) {
	m := &traffic{}
	s, _ := hundredThousand(b, m)
	heap := func() uint64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before := heap()
	s.Standby.StartCache(20_000)
	warm(b, s)
	image := heap() - before
	for i := range b.N {
		m.mu.Lock()
		m.requests, m.reads, m.bytes, m.events = 0, 0, 0, 0
		m.mu.Unlock()
		var ops []jute.MultiOp
		for n := range benchsize.Of(60_000) {
			ops = append(ops, s.tree.OpSet(znode.StatePath(partition.ID{Topic: "topic-" + strconv.Itoa(n/30), Number: int32(n % 30)}),
				[]byte(stateText(i+2)), -1))
		}
		b.ResetTimer()
		s.multiInBatches(b, ops)
		warm(b, s)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	b.ReportMetric(float64(image)/100_000, "B/partition")
	b.ReportMetric(float64(m.requests), "requests")
	b.ReportMetric(float64(m.reads), "reads")
	b.ReportMetric(float64(m.events), "events")
	b.ReportMetric(float64(m.bytes)/1e6, "MB")
}
