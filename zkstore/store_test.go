package zkstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/controller/api"
	"baton/epoch"
	"baton/partition"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

const brokerJSON = `{"version":5,"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"},"endpoints":["PLAINTEXT://h:9092"],"features":{}}`

func putTopic(t *testing.T, s *Session, name string, parts int) {
	t.Helper()
	var list []api.PartitionRead
	for i := range parts {
		list = append(list, api.PartitionRead{Number: int32(i), Assignment: partition.Assignment{Replicas: []int32{1, 2}}})
	}
	write(t, s, znode.TopicPath(name), string(znode.EncodeTopic(znode.FreshTopicID(), list, 0)))
}

func putState(t *testing.T, s *Session, id partition.ID) {
	t.Helper()
	write(t, s, znode.StatePath(id), string(znode.EncodeState(stateOf(1, 0, 1, 2))))
}

// following is a store after Load, with Run in progress.
type following struct {
	*Store
	loaded *api.Claimed
	events chan api.Event
	ended  chan error
}

func follow(t *testing.T, s *Session, fence epoch.Fence) *following {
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

func TestLoadAndRun(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		a, b := pair(t)
		ephemeral(t, b, znode.PathBrokerIDs+"/1", brokerJSON)
		ephemeral(t, b, znode.PathBrokerIDs+"/2", `rubbish`)
		ephemeral(t, b, znode.PathBrokerIDs+"/x", brokerJSON)
		putTopic(t, b, "t", 2)
		putState(t, b, pid(0))
		write(t, b, znode.TopicPath("bad"), "rubbish")
		write(t, b, znode.PathBatonIDs+"/2000001", "")
		write(t, b, znode.PathDeleteTopics+"/d", "")
		f := follow(t, a, claim(t, a, 2000001))
		c := f.loaded
		if len(c.Brokers) != 1 || len(c.BadBrokers) != 2 || len(c.Topics) != 2 || len(c.States) != 1 || len(c.Batons) != 1 ||
			len(c.Deleting) != 1 ||
			c.Topics[0].Bad == "" || c.Topics[1].Name != "t" || len(c.Topics[1].Partitions) != 2 || c.States[0].Zxid == 0 ||
			c.Brokers[0].Epoch == 0 {
			t.Fatalf("%+v", c)
		}

		ephemeral(t, b, znode.PathBrokerIDs+"/3", brokerJSON)
		until(t, f, "broker 3", func(e api.BrokersChanged) bool {
			return len(e.Brokers) == 2 && len(e.Bad) == 2 && len(e.BadIDs) == 1
		})
		erase(t, b, znode.PathBrokerIDs+"/1")
		ephemeral(t, b, znode.PathBrokerIDs+"/1", brokerJSON)
		until(t, f, "a bounce", func(e api.BrokersChanged) bool {
			return len(e.Brokers) == 2 && e.Brokers[0].Epoch > c.Brokers[0].Epoch
		})
		f.RereadBrokers()
		until(t, f, "the brokers asked for", func(e api.BrokersChanged) bool { return len(e.Brokers) == 2 })

		putTopic(t, b, "u", 1)
		until(t, f, "a new topic", func(e api.TopicsChanged) bool {
			return len(e.Topics) == 1 && e.Topics[0].Name == "u" && len(e.States) == 0
		})
		putState(t, b, pid(2))
		putTopic(t, b, "t", 4)
		until(t, f, "more partitions", func(e api.TopicsChanged) bool {
			return len(e.Topics) == 1 && len(e.Topics[0].Partitions) == 4 && len(e.States) == 1 && e.States[0].ID == pid(2)
		})
		erase(t, b, znode.TopicPath("u"))
		until(t, f, "a deleted topic", func(e api.TopicsChanged) bool { return len(e.Gone) == 1 && e.Gone[0] == "u" })

		erase(t, b, znode.PathDeleteTopics+"/d")
		until(t, f, "the end of a deletion", func(e api.WorkChanged) bool { return len(e.Deleting) == 0 })
		write(t, b, znode.PathReassign, `{"version":1,"partitions":[{"topic":"y","partition":0,"replicas":[1]}]}`)
		until(t, f, "a reassignment", func(e api.WorkChanged) bool { return len(e.Reassigning.Items) == 1 })
		write(t, b, znode.PathBatonIDs+"/2000002", "")
		until(t, f, "a Baton", func(e api.BatonsChanged) bool { return len(e.IDs) == 2 })
		write(t, b, znode.PathLogDirEvents+"/log_dir_event_0000000001", `{"version":1,"broker":3,"event":1}`)
		e := until(t, f, "a failed directory", func(e api.LogDirFailed) bool { return len(e.Brokers) == 1 && e.Brokers[0] == 3 })
		if got, err := commitAll(t, f.Store, api.DeleteNotifications{Paths: e.Paths}); err != nil || got[0].Outcome != api.Applied {
			t.Errorf("%+v, %v", got, err)
		}

		claim(t, b, 2)
		if err := within(t, "the end of the role", f.ended); !errors.Is(err, epoch.ErrFenced) && !errors.Is(err, ErrRoleLost) {
			t.Errorf("Run ended with %v", err)
		}
		if _, err := commitAll(t, f.Store, api.NextProducerIDs{Broker: 1}); !errors.Is(err, epoch.ErrFenced) {
			t.Errorf("commit under the old fence: %v", err)
		}
	})
}

// A topic was deleted and created again between two reads. Its states are read as those of a new topic. It is not reported as
// deleted, because the planner may know the new one already.
func TestRecreatedTopic(t *testing.T) {
	a, b := pair(t)
	putTopic(t, b, "t", 1)
	putState(t, b, pid(0))
	st := a.Store(claim(t, a, 2_000_001))
	look := func() api.TopicsChanged {
		t.Helper()
		ev, err := st.readTopics(t.Context(), []string{"t"})
		if err != nil {
			t.Fatal(err)
		}
		return ev
	}
	first := look()
	if len(first.Topics) != 1 || len(first.States) != 1 || len(first.Gone) != 0 {
		t.Fatalf("at first: %+v", first)
	}
	for _, path := range []string{znode.StatePath(pid(0)), znode.PartitionPath(pid(0)), znode.PartitionsPath("t"), znode.TopicPath("t")} {
		erase(t, b, path)
	}
	putTopic(t, b, "t", 1)
	putState(t, b, pid(0))
	if err := a.conn.CatchUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	again := look()
	if len(again.Gone) != 0 || len(again.Topics) != 1 || len(again.States) != 1 || again.Topics[0].Created <= first.Topics[0].Created {
		t.Errorf("recreated: %+v", again)
	}
	if more := look(); len(more.Gone)+len(more.Topics) > 0 {
		t.Errorf("nothing changed: %+v", more)
	}
}

// An operator deletes /controller. The controller must notice it before its next write.
func TestARemovedControllerZnodeEndsTheRole(t *testing.T) {
	a, b := pair(t)
	f := follow(t, a, claim(t, a, 2_000_001))
	erase(t, b, znode.PathController)
	if err := within(t, "the end of the role", f.ended); !errors.Is(err, ErrRoleLost) {
		t.Errorf("Run ended with %v", err)
	}
}

func TestCommitOnServer(t *testing.T) {
	a, b := pair(t)
	putTopic(t, b, "t", 10)
	putState(t, b, pid(3))
	write(t, b, znode.PartitionPath(pid(4)), "")
	st := a.Store(claim(t, a, 2000001))
	st.fence.Epoch = 5 // what stateOf writes
	var writes []api.WriteBody
	for i := range 10 {
		writes = append(writes, api.CreateState{ID: pid(i), State: stateOf(2, 0, 2)})
	}
	got, err := commitAll(t, st, writes...)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		want := api.Applied
		if i == 3 {
			want = api.Conflict
		}
		if got[uint64(i)].Outcome != want {
			t.Errorf("create %d: %+v", i, got[uint64(i)])
		}
	}
	putState(t, b, pid(7)) // moves it to version 1
	for i := range writes {
		writes[i] = api.SetState{ID: pid(i), State: stateOf(1, 0, 1)}
	}
	if got, err = commitAll(t, st, writes...); err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		r, want := got[uint64(i)], api.Applied
		if i == 7 {
			want = api.Conflict
		}
		if r.Outcome != want || (want == api.Applied && r.Version != 1) {
			t.Errorf("set %d: %+v", i, r)
		}
	}
	if f := got[7].Found; f.State.PartitionEpoch != 1 || f.Zxid == 0 {
		t.Errorf("found %+v", f)
	}
	got, err = commitAll(t, st, api.CreateTopic{Name: "new", ID: znode.FreshTopicID(),
		Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1}}}}},
		api.CreateTopic{Name: "t", ID: znode.FreshTopicID()}, api.NextProducerIDs{Broker: 1}, api.NextProducerIDs{Broker: 1})
	if err != nil || got[0].Outcome != api.Applied || got[1].Outcome != api.Conflict || got[2].Start+got[3].Start != 1000 {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestCommitWithLostReply(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		addr, chroot := servertest.Shared(t)
		p := newProxy(t, addr)
		s := open(t, Config{Servers: []string{p.addr()}, Chroot: chroot, SessionTimeout: 10 * time.Second})
		putTopic(t, s, "t", 3)
		st := s.Store(claim(t, s, 2000001))
		for _, kind := range []string{"create", "set"} {
			var writes []api.WriteBody
			for i := range 3 {
				if kind == "create" {
					writes = append(writes, api.CreateState{ID: pid(i), State: stateOf(1, 0, 1, 2)})
				} else {
					writes = append(writes, api.SetState{ID: pid(i), State: stateOf(2, 0, 2)})
				}
			}
			id := s.ID()
			p.loseReply(14)
			got, err := commitAll(t, st, writes...)
			if err != nil {
				t.Fatal(err)
			}
			within(t, "the loss of the reply", p.lost)
			for i := range 3 {
				if r := got[uint64(i)]; r.Outcome != api.Applied || (kind == "set" && r.Version != 1) {
					t.Errorf("%s %d: %+v", kind, i, r)
				}
			}
			if s.ID() != id {
				t.Error("the session changed")
			}
		}
	})
}

// All data changes during a disconnect, and all changes are delivered afterwards.
func TestNothingIsLostOverAReconnect(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		addr, chroot := servertest.Shared(t)
		p := newProxy(t, addr)
		a := open(t, Config{Servers: []string{p.addr()}, Chroot: chroot, SessionTimeout: 20 * time.Second})
		b := open(t, Config{Servers: []string{addr}, Chroot: chroot, SessionTimeout: 20 * time.Second})
		const n = 300
		for i := range n {
			putTopic(t, b, fmt.Sprintf("t%d", i), 1)
		}
		f := follow(t, a, claim(t, a, 2000001))
		for round := range 2 {
			p.cut(true)
			ephemeral(t, b, znode.PathBrokerIDs+fmt.Sprintf("/%d", round+1), brokerJSON)
			for i := range n {
				putTopic(t, b, fmt.Sprintf("t%d", i), round+2)
			}
			erase(t, b, znode.TopicPath(fmt.Sprintf("t%d", round)))
			putTopic(t, b, fmt.Sprintf("new%d", round), 1)
			p.allow()
			brokers, gone, fresh, grown := false, false, false, map[string]bool{}
			for !brokers || !gone || !fresh || len(grown) < n-1-round {
				switch e := within(t, "the changes during the disconnect", f.events).(type) {
				case api.BrokersChanged:
					brokers = len(e.Brokers) == round+1
				case api.TopicsChanged:
					gone = gone || len(e.Gone) > 0
					for _, x := range e.Topics {
						fresh = fresh || x.Name == fmt.Sprintf("new%d", round)
						if len(x.Partitions) == round+2 {
							grown[x.Name] = true
						}
					}
				}
			}
		}
		// The watches are set again.
		putTopic(t, b, "t50", 9)
		until(t, f, "a change after it", func(e api.TopicsChanged) bool { return len(e.Topics) == 1 && len(e.Topics[0].Partitions) == 9 })
	})
}

func TestNoAuth(t *testing.T) {
	a, b := pair(t)
	putTopic(t, b, "t", 3)
	for i := range 3 {
		putState(t, b, pid(i))
	}
	acl := []zk.ACL{{Perms: zk.PermAdmin, Scheme: "world", ID: "anyone"}}
	if _, err := b.conn.SetACL(b.tree.Abs(znode.StatePath(pid(1))), acl, -1); err != nil {
		t.Fatal(err)
	}
	f := follow(t, a, claim(t, a, 2000001))
	if len(f.loaded.States) != 3 || f.loaded.States[1].Bad == "" || !f.loaded.States[1].Exists {
		t.Errorf("%+v", f.loaded.States)
	}
	_, writes := sets(3)
	got, err := commitAll(t, f.Store, writes...)
	if err != nil || got[0].Outcome != api.Applied || got[2].Outcome != api.Applied ||
		got[1].Outcome != api.Failed || !strings.Contains(got[1].Reason, znode.StatePath(pid(1))) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestLargeTopic(t *testing.T) {
	a, b := pair(t)
	const n = 50000
	putTopic(t, b, "big", n)
	data, err := b.get(t.Context(), znode.TopicPath("big"))
	if err != nil || len(data.data) < 500_000 {
		t.Fatal(len(data.data), err)
	}
	st := a.Store(claim(t, a, 2000001))
	ev, err := st.readTopics(t.Context(), []string{"big"})
	if err != nil {
		t.Fatal(err)
	}
	r := ev.Topics[0]
	if r.Bad != "" || len(r.Partitions) != n {
		t.Fatal(len(r.Partitions), r.Bad)
	}
	got, err := commitAll(t, st, api.SetTopic{Name: "big", Version: r.Version, ID: r.ID, Partitions: r.Partitions})
	if err != nil || got[0].Outcome != api.Applied {
		t.Errorf("%+v, %v", got, err)
	}
	more := append(r.Partitions, r.Partitions...)
	for i := range more {
		more[i].Number = int32(i + 100000)
	}
	got, err = commitAll(t, st, api.SetTopic{Name: "big", Version: r.Version + 1, ID: r.ID, Partitions: more})
	if err != nil || got[0].Outcome != api.Failed {
		t.Errorf("%+v, %v", got, err)
	}
}

// BenchmarkLoad reads the image of 1,000 topics of 20 partitions each.
func BenchmarkLoad(b *testing.B) {
	addr, chroot := servertest.Shared(b)
	s, err := Connect(b.Context(), Config{Servers: []string{addr}, Chroot: chroot, SessionTimeout: 10 * time.Second})
	if err != nil {
		b.Fatal(err)
	}
	defer s.Close()
	if err := s.tree.EnsurePaths(b.Context()); err != nil {
		b.Fatal(err)
	}
	fence, err := s.Role.Claim(b.Context(), Claim{ID: 2000001, EpochVersion: -1})
	if err != nil {
		b.Fatal(err)
	}
	var topics, states []api.Write
	for i := range 1000 {
		name := fmt.Sprintf("t%d", i)
		w := api.CreateTopic{Name: name, ID: znode.FreshTopicID()}
		for p := range 20 {
			w.Partitions = append(w.Partitions, api.PartitionRead{Number: int32(p), Assignment: partition.Assignment{Replicas: []int32{1, 2, 3}}})
			states = append(states, api.Write{Body: api.CreateState{ID: partition.ID{Topic: name, Number: int32(p)}, State: stateOf(1, 0, 1, 2, 3)}})
		}
		topics = append(topics, api.Write{Body: w})
	}
	for _, ws := range [][]api.Write{topics, states} {
		if err := s.Store(fence).Commit(b.Context(), ws, func([]api.Result) {}); err != nil {
			b.Fatal(err)
		}
	}
	for b.Loop() {
		c, err := s.Store(fence).Load(b.Context())
		if err != nil || len(c.States) != 20000 {
			b.Fatal(len(c.States), err)
		}
	}
	b.ReportMetric(20000*float64(b.N)/b.Elapsed().Seconds(), "states/s")
	var sets []api.Write
	for _, w := range states {
		sets = append(sets, api.Write{Body: api.SetState(w.Body.(api.CreateState))})
	}
	begun := time.Now()
	if err := s.Store(fence).Commit(b.Context(), sets, func([]api.Result) {}); err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(20000/time.Since(begun).Seconds(), "sets/s")
}

// Numbers are added in any order, with gaps and repetitions.
func TestPartitionSet(t *testing.T) {
	var s partitionSet
	for i, n := range []int32{5, 0, 1, 1, 3, 2, 5, 4, 9} {
		if had := i == 3 || i == 6; s.has(n) != had {
			t.Errorf("%d: %v", n, !had)
		}
		if s.add(n); !s.has(n) {
			t.Errorf("%d was added", n)
		}
	}
	for n := range int32(12) {
		if want := n < 6 || n == 9; s.has(n) != want {
			t.Errorf("%d: %v", n, !want)
		}
	}
}
