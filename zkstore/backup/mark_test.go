package backup_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// lostChanges leave the controller epoch as it is.
var lostChanges = map[string]func(*testing.T, *session){
	"an election": func(t *testing.T, s *session) {
		_, err := s.conn.Transact(t.Context(), "election", []jute.MultiOp{s.tree.OpSet(ordersState, nil, -1)})
		succeed(t, err)
	},
	"producer ids": func(t *testing.T, s *session) {
		write(t, s, znode.PathProducerIDs, string(znode.EncodeBlock(1, 6000)))
		s.Marks.Track(markOf(t, s))
	},
	"a topic": func(t *testing.T, s *session) {
		write(t, s, "/brokers/topics/new", onBroker1)
		s.conn.Watch(t.Context(), "/brokers/topics/new")
	},
	"a deleted topic": func(t *testing.T, s *session) {
		write(t, s, "/brokers/topics/new", onBroker1)
		s.conn.Watch(t.Context(), "/brokers/topics/new")
		erase(t, s, "/brokers/topics/new")
	},
}

// The older files have the session, and the server's zxid is above all that the session has seen.
func TestTreeThatHasGoneBack(t *testing.T) {
	for name, change := range lostChanges {
		synctest.Test(t, func(t *testing.T) {
			z := newSite(t)
			s := z.shop()
			s.Marks.Track(markOf(t, s))
			older := z.files()
			change(t, s)
			z.restart(z.files(), 0)
			if _, err := s.Reader.ReadClusterID(t.Context()); err != nil {
				t.Fatalf("%s: after a mere restart: %v", name, err)
			}
			z.restart(older, 10)
			if _, err := s.Reader.ReadClusterID(t.Context()); !errors.Is(err, zkstore.ErrSession) {
				t.Fatalf("%s: the session has continued on older data: %v", name, err)
			}
			last, next := s.Marks.Mark(), z.connect(true)
			if why, err := next.Marks.WhyBehind(t.Context(), last); why == "" {
				t.Fatalf("%s: a new session has noticed nothing: %v", name, err)
			}
			z.server.Load().Inject(simzk.Fault{Op: jute.OpMulti, Skip: 1, Times: 1, Do: simzk.CutAfter})
			succeed(t, next.Restores.RecordRestore(t.Context(), last))
			succeed(t, next.Restores.RecordRestore(t.Context(), last)) // another Baton
			r, _ := next.Restores.ReadRestored(t.Context())
			if m := markOf(t, next); r == nil || m.NextProducerID < 1e9 || m.Epoch < 1007 || m.Epoch > 2000 {
				t.Errorf("%s: the marker is %+v, and the tree %+v", name, r, m)
			}
		})
	}
}

func TestLaggingServerHasNotGoneBack(t *testing.T) {
	for name, change := range lostChanges {
		synctest.Test(t, func(t *testing.T) {
			z := newSite(t)
			s, lagging := z.shop(), z.connect(true)
			s.Marks.Track(markOf(t, s))
			time.Sleep(time.Millisecond) // the first sync of the lease would end the lag
			z.server.Load().Lag(lagging.ID())
			change(t, s)
			if why, err := lagging.Marks.WhyBehind(t.Context(), s.Marks.Mark()); why != "" || err != nil {
				t.Errorf("%s: %s, %v", name, why, err)
			}
		})
	}
}

func TestRecordedRestoreLeavesKafkasControllerWorking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t).shop()
		succeed(t, s.tree.CreateEphemeral(t.Context(), znode.PathController, []byte(`{"version":1,"brokerid":1,"timestamp":"1"}`)))
		succeed(t, s.Restores.RecordRestore(t.Context(), markOf(t, s)))
		if m := markOf(t, s); m.Epoch != 7 || m.NextProducerID < 1e9 {
			t.Errorf("the tree is %+v", m)
		}
	})
}

// A tool that copies znodes creates them again, so their zxids are the newest ones.
func TestLowerContentsProveARestore(t *testing.T) {
	for _, c := range []struct {
		path, data string // no data: the znode is missing
		proves     bool
	}{
		{znode.PathControllerEpoch, "6", true},
		{znode.PathControllerEpoch, "7", false},
		{znode.PathControllerEpoch, "-1", false},
		{znode.PathControllerEpoch, "six", false},
		{znode.PathControllerEpoch, "", false},
		{znode.PathProducerIDs, string(znode.EncodeBlock(1, 5000)), true},
		{znode.PathProducerIDs, string(znode.EncodeBlock(2, 6000)), false},
		{znode.PathProducerIDs, "{", false},
		{znode.PathProducerIDs, "", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			z := newSite(t)
			s := z.shop()
			write(t, s, znode.PathProducerIDs, string(znode.EncodeBlock(1, 6000)))
			before := markOf(t, s)
			s.Marks.Track(before)
			if erase(t, s, c.path); c.data != "" {
				write(t, s, c.path, c.data)
			}
			s.Marks.Track(markOf(t, s))
			last, next := s.Marks.Mark(), z.connect(true)
			if last.Epoch != before.Epoch || last.NextProducerID != before.NextProducerID {
				t.Errorf("%+v: the session has forgotten what it had seen: %+v", c, last)
			}
			if why, err := next.Marks.WhyBehind(t.Context(), last); why != "" != c.proves || err != nil {
				t.Errorf("%+v: the proof is %q, %v", c, why, err)
			}
			if same, err := next.Marks.Continues(t.Context(), before, markOf(t, next)); same == c.proves || err != nil {
				t.Errorf("%+v: the tree continues the earlier one: %t, %v", c, same, err)
			}
			succeed(t, next.Restores.RecordRestore(t.Context(), last))
			if why, err := next.Marks.WhyLower(t.Context(), last); why != "" || err != nil {
				t.Errorf("%+v: after the jumps, the proof is %q, %v", c, why, err)
			}
		})
	}
}

func TestLaggingServerHasNoLowerContents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		z := newSite(t)
		s, lagging := z.shop(), z.connect(true)
		time.Sleep(time.Millisecond) // the first sync of the lease would end the lag
		z.server.Load().Lag(lagging.ID())
		write(t, s, znode.PathControllerEpoch, "8")
		if why, err := lagging.Marks.WhyLower(t.Context(), markOf(t, s)); why != "" || err != nil {
			t.Errorf("%s, %v", why, err)
		}
	})
}
