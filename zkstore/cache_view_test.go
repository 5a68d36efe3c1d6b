package zkstore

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
	"baton/zkstore/jute"
)

// standbyWithTopics returns a standby whose cache has topic t with two states and topic u with none, and another session.
func standbyWithTopics(t *testing.T, observe bool) (srv *simzk.Server, standby, other *Session, m *counts) {
	t.Helper()
	srv, cfg := ownServer(t, nil)
	other, m = open(t, cfg), &counts{}
	cfg.Metrics, cfg.Observe = m, observe
	standby = open(t, cfg)
	other.multiInBatches(t, other.topicOps("t", 2, 4))
	write(t, other, topicPath("u"), topicText("1"))
	if standby.ViewCache(func(Cache) {}) || standby.Image().Why != "no standby cache" {
		t.Error("there is a cache before it is started")
	}
	warm(t, standby)
	return srv, standby, other, m
}

func TestViewCache(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		_, s, other, _ := standbyWithTopics(t, false)
		write(t, other, statePath(pid(1)), "garbage")
		time.Sleep(time.Second)
		ok := s.ViewCache(func(c Cache) {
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
		if st := s.Image(); !ok || st.Age > time.Second || text(st.Topics, st.Partitions, st.Dirty, st.Unsupported) != "2 3 0 false" {
			t.Errorf("%t, %+v", ok, st)
		}
	})
}

// Questions of operators are answered from the cache, unless that is far behind or the question names topics.
func TestReadClusterUsesTheCache(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		srv, s, other, _ := standbyWithTopics(t, false)
		expect := func(when string, only []string, leaderEpoch epoch.Leader) {
			t.Helper()
			if c, err := s.ReadCluster(t.Context(), only); err != nil || c.States[0].State.LeaderEpoch != leaderEpoch || c.States[0].Age == 0 {
				t.Errorf("%s: %+v, %v", when, c, err)
			}
		}
		srv.Inject(simzk.Fault{Op: jute.OpMultiRead, Do: simzk.Hold})
		write(t, other, statePath(pid(0)), stateText(5))
		time.Sleep(time.Second)
		expect("shortly after a change", nil, 4)
		expect("for one topic", []string{"t"}, 5)
		if st := s.Image(); st.Age < time.Second {
			t.Errorf("%+v", st)
		}
		s.withCache(func(sc *standbyCache) { sc.currentAt = time.Now().Add(-maxCacheLag - time.Second) })
		expect("far behind", nil, 5)
	})
}

// A claim does not wait for long for a cache whose server does not answer, or whose connection is lost. It reads everything instead.
func TestClaimWithoutAVerification(t *testing.T) {
	for do, limit := range map[simzk.Action]time.Duration{simzk.Hold: verifyWithin, simzk.CutBefore: 0} {
		inFakeTime(t, func(t *testing.T) {
			srv, s, other, m := standbyWithTopics(t, false)
			fence := claim(t, s, 2000001)
			srv.Inject(simzk.Fault{Op: jute.OpSync, Session: imageSession(t, srv, []int64{s.ID(), other.ID()}), Do: do})
			begun := time.Now()
			c, err := s.Store(fence).Load(t.Context())
			if took := time.Since(begun); err != nil || len(c.States) != 2 || took != limit || m.get(&m.cold) != 1 {
				t.Errorf("%+v, %v after %v", c, err, took)
			}
		})
	}
}

// The cache reconnects after a pause that doubles, and is short again after the cache was complete.
func TestCacheReconnects(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		srv, s, other, m := standbyWithTopics(t, false)
		srv.Inject(simzk.Fault{Op: jute.OpAddWatch, Times: 2, Do: simzk.CutBefore})
		for _, want := range []time.Duration{(1 + 2 + 4) * time.Second, time.Second} {
			srv.Cut(slices.Max(srv.Sessions()))
			time.Sleep(want - 100*time.Millisecond)
			if st := s.Image(); st.Warm || st.Why == "" || s.ViewCache(func(Cache) {}) {
				t.Errorf("before %v: %+v", want, st)
			}
			if time.Sleep(200 * time.Millisecond); !s.Image().Warm {
				t.Errorf("after %v: %+v", want, s.Image())
			}
		}
		sessions := len(srv.Sessions())
		s.StartCache(1)
		if synctest.Wait(); m.get(&m.imageLosses) != 4 || len(srv.Sessions()) != sessions {
			t.Errorf("%d losses; a second start has opened %d sessions", m.get(&m.imageLosses), len(srv.Sessions())-sessions)
		}
		sameLoad(t, s, claimOver(t, s, other))
		if time.Sleep(time.Minute); len(srv.Sessions()) != 1 {
			t.Errorf("%d sessions after the claim", len(srv.Sessions()))
		}
	})
}

// The cache reads no more znodes a second than it may.
func TestCacheKeepsItsRate(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		a, b := pair(t)
		b.multiInBatches(t, b.topicOps("t", 2*readsOfBatch+1, 1))
		a.StartCache(readsOfBatch)
		time.Sleep(1900 * time.Millisecond)
		if st := a.Image(); st.Warm || st.Dirty != 1 {
			t.Errorf("after less than two seconds: %+v", st)
		}
		if time.Sleep(200 * time.Millisecond); !a.Image().Warm {
			t.Errorf("after two seconds: %+v", a.Image())
		}
	})
}

// describeChanges has one line for each change.
func describeChanges(changes []observed.Change) string {
	return strings.Join(mapped(changes, func(c observed.Change) string {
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
	inFakeTime(t, func(t *testing.T) {
		srv, s, other, _ := standbyWithTopics(t, true)
		put := func(path, data string) func() { return func() { write(t, other, path, data) } }
		remove := func(path string) func() { return func() { erase(t, other, path) } }
		leader := func(id int32, isr ...int32) func() {
			return put(statePath(pid(0)), string(encodeState(stateOf(id, 0, isr...))))
		}
		const configs = `; config "" false false; config "t" true false`
		for i, step := range []struct {
			do   func()
			want string
		}{
			{put(pathBrokerIDs+"/1", brokerJSON), ""},
			{put(pathControllerEpoch, "7"), ""},
			{put(topicConfigPath("t"), uncleanJSON("true")), ""},
			{put(pathLogDirEvents+"/e0", "{"), ""},
			{put(pathController, `{"version":1,"brokerid":1}`), "began; registered 1; claimed by 1 epoch 7"},
			{leader(2, 2), "written t-0 1 2"},
			{leader(3, 3), "written t-0 2 3" + configs},
			{leader(-1, 3), "written t-0 3 -1" + configs},
			{leader(-1, 3), "written t-0 -1 -1" + configs},
			{put(statePath(partition.ID{Topic: "u"}), string(encodeState(stateOf(1, 0, 1)))), "written u-0 0 1"},
			{put(statePath(pid(0)), "garbage"), ""},
			{leader(3, 3), ""},
			{put(topicPath("t"), topicText("1,2,3", "2,1")), "assigned t-1 [1 2 3] [2 1]"},
			{put(pathLogDirEvents+"/e1", `{"version":1,"broker":1,"event":1}`), "log directory of 1"},
			{put(pathLogDirEvents+"/e2", "{"), "log directory of -1"},
			{put(pathLogDirEvents+"/e2", "{}"), ""},
			{put(pathBrokerIDs+"/x", brokerJSON), ""},
			{remove(pathBrokerIDs + "/x"), ""},
			{put(markerPath("t"), ""), ""},
			{put(topicPath("t"), topicText("1", "2")), ""},
			{remove(markerPath("t")), ""},
			{put(pathBrokerIDs+"/2", brokerJSON), "registered 2"},
			{func() { time.Sleep(reviewAfter - 5*time.Second) }, "untouched t-0"}, // its leader has been offline since the watch began
			{leader(3, 3), "written t-0 3 3"},
			{func() { time.Sleep(reviewQuiet - 3*time.Second) }, ""},
			{func() { time.Sleep(time.Second) }, "untouched t-1"},
			{remove(pathBrokerIDs + "/2"), "unregistered 2; listed"},
			{func() { time.Sleep(reviewAfter) }, "untouched t-1"},
			{put(pathControllerEpoch, "8"), ""},
			{put(pathController, `{"version":1,"brokerid":2}`), "claimed by 2 epoch 8"},
			{put(pathController, `{"version":2,"brokerid":3000,"kraftControllerEpoch":1}`), "the controller is no broker"},
			{leader(1, 1), ""},
			{put(pathController, `{"version":1,"brokerid":1}`), "began; registered 1; claimed by 1 epoch 8"},
			{func() { srv.Cut(slices.Max(srv.Sessions())) }, observed.Disconnected + "; began; registered 1; claimed by 1 epoch 8"},
			{func() { claim(t, s, 2000001) }, observed.Takeover},
		} {
			step.do()
			time.Sleep(1100 * time.Millisecond)
			if got := describeChanges(s.TakeChanges()); got != step.want {
				t.Errorf("step %d: %q, want %q", i, got, step.want)
			}
		}
	})
}

// A large change is announced before its first write, so the standby gets no event for its states. It watches again soon afterwards.
func TestAnnouncedChange(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		_, s, active, _ := standbyWithTopics(t, false)
		st := active.Store(claim(t, active, 2000001))
		behind := func() (is bool) {
			synctest.Wait()
			s.ViewCache(func(c Cache) { is = c.Behind() })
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
		if time.Sleep(watchAgainAfter + 100*time.Millisecond); behind() {
			t.Error("the standby still pauses")
		}
		s.ViewCache(func(c Cache) {
			if got := c.State("t", 0).State; got.Leader != 2 || got.PartitionEpoch != 1 || !slices.Equal(got.ISR, isr.Set{2}) {
				t.Errorf("the write log has given %+v", got)
			}
		})
		if dirty := s.Image().Dirty; dirty != 3 {
			t.Errorf("%d states wait for their check", dirty)
		}
		entries := func() int {
			names, _ := active.children(t.Context(), pathWrites)
			return len(names)
		}
		if time.Sleep(entryAge - time.Second); entries() != 2 {
			t.Errorf("standbys have had less than %v for the entries", entryAge)
		}
		time.Sleep(2 * time.Second)
		if _, err := commitAll(t, st, api.SetState{ID: pid(0), State: stateOf(2, 1, 2)}); err != nil || entries() != 0 ||
			s.Image().Dirty > 1 {
			t.Errorf("afterwards there are %d entries, and the cache is %+v: %v", entries(), s.Image(), err)
		}
	})
}

// The standby does not watch again as long as a large change gives new promises.
func TestPauseLastsAsLongAsTheChange(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		_, s, active, _ := standbyWithTopics(t, false)
		for i := range 10 {
			write(t, active, fmt.Sprint(pathWrites, "/1-", i, promiseSuffix), string([]byte{entryFormat}))
			for range 4 {
				time.Sleep(watchAgainAfter / 10)
				s.ViewCache(func(c Cache) {
					if !c.Behind() {
						t.Fatalf("the pause has ended after %d promises", i+1)
					}
				})
			}
		}
		s.withCache(func(sc *standbyCache) {
			if sc.img.entries.read > 0 || sc.img.states.marked != 3 {
				t.Errorf("the standby reads during the change: %+v, %+v", sc.img.entries, sc.img.states)
			}
		})
	})
}
