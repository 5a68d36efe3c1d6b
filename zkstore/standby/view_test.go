package standby_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster/observed"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/testbed/simzk"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/convert"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"
	"baton/zkstore/standby"
	"baton/zkstore/znode"
)

// standbyWithTopics returns a standby whose cache has topic t with two states and topic u with none, and another session.
func standbyWithTopics(t *testing.T, observe bool) (srv *simzk.Server, s, other *session, m *servertest.Counts) {
	t.Helper()
	srv, cfg := ownServer(t, nil)
	other, m = open(t, cfg), &servertest.Counts{}
	cfg.Metrics, cfg.Observe = m, observe
	s = open(t, cfg)
	other.multiInBatches(t, other.topicOps("t", 2, 4))
	write(t, other, znode.TopicPath("u"), topicText("1"))
	if s.Standby.ViewCache(func(standby.Cache) {}) || s.Standby.Image().Why != "no standby cache" {
		t.Error("there is a cache before it is started")
	}
	warm(t, s)
	return srv, s, other, m
}

func TestViewCache(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		_, s, other, _ := standbyWithTopics(t, false)
		write(t, other, znode.StatePath(pid(1)), "garbage")
		time.Sleep(time.Second)
		ok := s.Standby.ViewCache(func(c standby.Cache) {
			created, partitions := c.Topic("t")
			none, _ := c.Topic("none")
			if names := slices.Sorted(slices.Values(c.TopicNames())); text(names, partitions, none, c.Behind()) != "[t u] 2 0 false" ||
				created == 0 {
				t.Errorf("topics %v, t has czxid %d and %d partitions", names, created, partitions)
			}
			good, bad, missing := c.State("t", 0), c.State("t", 1), c.State("u", 0)
			if !good.Exists || good.State.LeaderEpoch != 4 || good.Zxid == 0 || !bad.Exists || bad.Bad == "" || bad.ID != pid(1) || missing.Exists {
				t.Errorf("%+v, %+v, %+v", good, bad, missing)
			}
		})
		if st := s.Standby.Image(); !ok || st.Age > time.Second || text(st.Topics, st.Partitions, st.Dirty, st.Unsupported) != "2 3 0 false" {
			t.Errorf("%t, %+v", ok, st)
		}
	})
}

// Questions of operators are answered from the cache, unless that is far behind or the question names topics.
func TestReadClusterUsesTheCache(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		srv, s, other, _ := standbyWithTopics(t, false)
		expect := func(when string, only []string, leaderEpoch epoch.Leader) {
			t.Helper()
			if c, err := s.ReadCluster(t.Context(), only); err != nil || c.States[0].State.LeaderEpoch != leaderEpoch || c.States[0].Age == 0 {
				t.Errorf("%s: %+v, %v", when, c, err)
			}
		}
		srv.Inject(simzk.Fault{Op: jute.OpMultiRead, Do: simzk.Hold})
		write(t, other, znode.StatePath(pid(0)), stateText(5))
		time.Sleep(time.Second)
		expect("shortly after a change", nil, 4)
		expect("for one topic", []string{"t"}, 5)
		if st := s.Standby.Image(); st.Age < time.Second {
			t.Errorf("%+v", st)
		}
		s.Standby.FallBehind(11 * time.Second)
		expect("far behind", nil, 5)
	})
}

// A claim does not wait for long for a cache whose server does not answer, or whose connection is lost. It reads everything instead.
func TestClaimWithoutAVerification(t *testing.T) {
	for do, limit := range map[simzk.Action]time.Duration{simzk.Hold: standby.VerifyWithin, simzk.CutBefore: 0} {
		servertest.InFakeTime(t, func(t *testing.T) {
			srv, s, other, m := standbyWithTopics(t, false)
			fence := claim(t, s, 2000001)
			srv.Inject(simzk.Fault{Op: jute.OpSync, Session: imageSession(t, srv, []int64{s.ID(), other.ID()}), Do: do})
			begun := time.Now()
			c, err := s.Store(fence).Load(t.Context())
			if took := time.Since(begun); err != nil || len(c.States) != 2 || took != limit || m.Get(&m.Cold) != 1 {
				t.Errorf("%+v, %v after %v", c, err, took)
			}
		})
	}
}

// The cache reconnects after a pause that doubles, and is short again after the cache was complete.
func TestCacheReconnects(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		srv, s, other, m := standbyWithTopics(t, false)
		srv.Inject(simzk.Fault{Op: jute.OpAddWatch, Times: 2, Do: simzk.CutBefore})
		for _, want := range []time.Duration{(1 + 2 + 4) * time.Second, time.Second} {
			srv.Cut(slices.Max(srv.Sessions()))
			time.Sleep(want - 100*time.Millisecond)
			if st := s.Standby.Image(); st.Warm || st.Why == "" || s.Standby.ViewCache(func(standby.Cache) {}) {
				t.Errorf("before %v: %+v", want, st)
			}
			if time.Sleep(200 * time.Millisecond); !s.Standby.Image().Warm {
				t.Errorf("after %v: %+v", want, s.Standby.Image())
			}
		}
		sessions := len(srv.Sessions())
		s.Standby.StartCache(1)
		if synctest.Wait(); m.Get(&m.ImageLosses) != 4 || len(srv.Sessions()) != sessions {
			t.Errorf("%d losses; a second start has opened %d sessions", m.Get(&m.ImageLosses), len(srv.Sessions())-sessions)
		}
		sameLoad(t, s, claimOver(t, s, other))
		if time.Sleep(time.Minute); len(srv.Sessions()) != 1 {
			t.Errorf("%d sessions after the claim", len(srv.Sessions()))
		}
	})
}

// The cache reads no more znodes a second than it may.
func TestCacheKeepsItsRate(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		a, b := pair(t)
		b.multiInBatches(t, b.topicOps("t", 2*access.ReadsOfBatch+1, 1))
		a.Standby.StartCache(access.ReadsOfBatch)
		time.Sleep(1900 * time.Millisecond)
		if st := a.Standby.Image(); st.Warm || st.Dirty != 1 {
			t.Errorf("after less than two seconds: %+v", st)
		}
		if time.Sleep(200 * time.Millisecond); !a.Standby.Image().Warm {
			t.Errorf("after two seconds: %+v", a.Standby.Image())
		}
	})
}

// describeChanges has one line for each change.
func describeChanges(changes []observed.Change) string {
	return strings.Join(convert.All(changes, func(c observed.Change) string {
		switch {
		case c.At.IsZero():
			return "without a time"
		case c.Began:
			return "began"
		case c.Registered != nil:
			return text("registered", c.Registered.Broker)
		case c.Unregistered != nil:
			return text("unregistered", c.Unregistered.Broker)
		case c.Listed != 0:
			return "listed"
		case c.Claimed != nil:
			return text("claimed by", c.Claimed.Broker, "epoch", c.Claimed.Epoch)
		case c.FailedDir != nil:
			return text("log directory of", *c.FailedDir)
		case c.Config != nil:
			return text("config", strconv.Quote(c.Config.Topic), c.Config.Unclean != nil, c.Config.Unknown)
		case c.Assigned != nil:
			return text("assigned", c.Assigned.ID, c.Assigned.Before.Replicas, c.Assigned.After.Replicas)
		case c.Written != nil:
			return text("written", c.Written.ID, c.Written.Before.Leader, c.Written.After.Leader)
		case c.Untouched != nil:
			return text("untouched", c.Untouched.ID)
		}
		return c.Ended
	}), "; ")
}

// A standby reports what Kafka's controller decides, and what it bases that on.
func TestStandbyObservesABroker(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		srv, s, other, _ := standbyWithTopics(t, true)
		put := func(path, data string) func() { return func() { write(t, other, path, data) } }
		remove := func(path string) func() { return func() { erase(t, other, path) } }
		leader := func(id int32, isr ...int32) func() {
			return put(znode.StatePath(pid(0)), string(znode.EncodeState(stateOf(id, 0, isr...))))
		}
		const configs = `; config "" false false; config "t" true false`
		for i, step := range []struct {
			do   func()
			want string
		}{
			{put(znode.PathBrokerIDs+"/1", brokerJSON), ""},
			{put(znode.PathControllerEpoch, "7"), ""},
			{put(znode.TopicConfigPath("t"), uncleanJSON("true")), ""},
			{put(znode.PathLogDirEvents+"/e0", "{"), ""},
			{put(znode.PathController, `{"version":1,"brokerid":1}`), "began; registered 1; claimed by 1 epoch 7"},
			{leader(2, 2), "written t-0 1 2"},
			{leader(3, 3), "written t-0 2 3" + configs},
			{leader(-1, 3), "written t-0 3 -1" + configs},
			{leader(-1, 3), "written t-0 -1 -1" + configs},
			{put(znode.StatePath(partition.ID{Topic: "u"}), string(znode.EncodeState(stateOf(1, 0, 1)))), "written u-0 0 1"},
			{put(znode.StatePath(pid(0)), "garbage"), ""},
			{leader(3, 3), ""},
			{put(znode.TopicPath("t"), topicText("1,2,3", "2,1")), "assigned t-1 [1 2 3] [2 1]"},
			{put(znode.PathLogDirEvents+"/e1", `{"version":1,"broker":1,"event":1}`), "log directory of 1"},
			{put(znode.PathLogDirEvents+"/e2", "{"), "log directory of -1"},
			{put(znode.PathLogDirEvents+"/e2", "{}"), ""},
			{put(znode.PathBrokerIDs+"/x", brokerJSON), ""},
			{remove(znode.PathBrokerIDs + "/x"), ""},
			{put(znode.MarkerPath("t"), ""), ""},
			{put(znode.TopicPath("t"), topicText("1", "2")), ""},
			{remove(znode.MarkerPath("t")), ""},
			{put(znode.PathBrokerIDs+"/2", brokerJSON), "registered 2"},
			{func() { time.Sleep(standby.ReviewAfter - 5*time.Second) }, "untouched t-0"}, // its leader has been offline since the watch began
			{leader(3, 3), "written t-0 3 3"},
			{func() { time.Sleep(standby.ReviewQuiet - 3*time.Second) }, ""},
			{func() { time.Sleep(time.Second) }, "untouched t-1"},
			{remove(znode.PathBrokerIDs + "/2"), "unregistered 2; listed"},
			{func() { time.Sleep(standby.ReviewAfter) }, "untouched t-1"},
			{put(znode.PathControllerEpoch, "8"), ""},
			{put(znode.PathController, `{"version":1,"brokerid":2}`), "claimed by 2 epoch 8"},
			{put(znode.PathController, `{"version":2,"brokerid":3000,"kraftControllerEpoch":1}`), "the controller is no broker"},
			{leader(1, 1), ""},
			{put(znode.PathController, `{"version":1,"brokerid":1}`), "began; registered 1; claimed by 1 epoch 8"},
			{func() { srv.Cut(slices.Max(srv.Sessions())) }, observed.Disconnected + "; began; registered 1; claimed by 1 epoch 8"},
			{func() { claim(t, s, 2000001) }, observed.Takeover},
		} {
			step.do()
			time.Sleep(1100 * time.Millisecond)
			if got := describeChanges(s.Standby.TakeChanges()); got != step.want {
				t.Errorf("step %d: %q, want %q", i, got, step.want)
			}
		}
	})
}

// entryAge is how long standbys have to read an entry of the write log.
const entryAge = 5 * time.Second

// A large change is announced before its first write, so the standby gets no event for its states. It watches again soon afterwards.
func TestAnnouncedChange(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		_, s, active, _ := standbyWithTopics(t, false)
		st := active.Store(claim(t, active, 2000001))
		behind := func() (is bool) {
			synctest.Wait()
			s.Standby.ViewCache(func(c standby.Cache) { is = c.Behind() })
			return is
		}
		if st.Announce(250, 750); behind() {
			t.Error("the standby pauses although leaders write states")
		}
		st.LogWrites(true)
		if st.Announce(49, 5000); behind() {
			t.Error("the standby pauses for a small change")
		}
		if st.Announce(50, 950); !behind() {
			t.Error("the standby does not pause")
		}
		if _, err := commitAll(t, st, api.SetState{ID: pid(0), State: stateOf(2, 0, 2)}); err != nil {
			t.Fatal(err)
		}
		if time.Sleep(standby.WatchAgainAfter + 100*time.Millisecond); behind() {
			t.Error("the standby still pauses")
		}
		s.Standby.ViewCache(func(c standby.Cache) {
			if got := c.State("t", 0).State; got.Leader != 2 || got.PartitionEpoch != 1 || !slices.Equal(got.ISR, isr.Set{2}) {
				t.Errorf("the write log has given %+v", got)
			}
		})
		if dirty := s.Standby.Image().Dirty; dirty != 3 {
			t.Errorf("%d states wait for their check", dirty)
		}
		entries := func() int {
			names, _ := active.tree.Children(t.Context(), znode.PathWrites)
			return len(names)
		}
		if time.Sleep(entryAge - time.Second); entries() != 2 {
			t.Errorf("standbys have had less than %v for the entries", entryAge)
		}
		time.Sleep(2 * time.Second)
		if _, err := commitAll(t, st, api.SetState{ID: pid(0), State: stateOf(2, 1, 2)}); err != nil || entries() != 0 ||
			s.Standby.Image().Dirty > 1 {
			t.Errorf("afterwards there are %d entries, and the cache is %+v: %v", entries(), s.Standby.Image(), err)
		}
	})
}

// The standby does not watch again as long as a large change gives new promises.
func TestPauseLastsAsLongAsTheChange(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		_, s, active, _ := standbyWithTopics(t, false)
		for i := range 10 {
			write(t, active, fmt.Sprint(znode.PathWrites, "/1-", i, znode.PromiseSuffix), string([]byte{znode.EntryFormat}))
			for range 4 {
				time.Sleep(standby.WatchAgainAfter / 10)
				s.Standby.ViewCache(func(c standby.Cache) {
					if !c.Behind() {
						t.Fatalf("the pause has ended after %d promises", i+1)
					}
				})
			}
		}
		if read, marked := s.Standby.Progress(); read > 0 || marked != 3 {
			t.Errorf("the standby reads during the change: %d entries, %d states", read, marked)
		}
	})
}
