package standby_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"baton/controller/api"
	"baton/partition"
	"baton/testbed/kit/tier"
	"baton/zkstore"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"
	"baton/zkstore/standby"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("timed out waiting for", what)
		}
	}
}

// changing is an active Baton with the topics of cluster60, and its standby.
type changing struct {
	active, standby *session
	store           *zkstore.Store
	version         int32 // of all states
}

func newChanging(t *testing.T) *changing {
	if !servertest.HasFakeTime(t) {
		t.Parallel()
	}
	c := &changing{}
	addr, chroot := servertest.Shared(t)
	cfg := zkstore.Config{Servers: []string{addr}, Chroot: chroot, SessionTimeout: 10 * time.Second}
	c.active = open(t, cfg)
	cfg.Observe = true
	c.standby = open(t, cfg)
	cluster60(t, c.standby, c.active)
	c.store = c.active.Store(claim(t, c.active, 2000001))
	c.store.LogWrites(true)
	return c
}

// change writes all states, but those of the last topic.
func (c *changing) change(t *testing.T) {
	t.Helper()
	var writes []api.WriteBody
	for n := range 59 * 50 {
		writes = append(writes, api.SetState{ID: partition.ID{Topic: "t" + strconv.Itoa(n/50), Number: int32(n % 50)}, State: stateOf(2, c.version, 2, 3+int32(n%2))})
	}
	c.version++
	results, err := commitAll(t, c.store, writes...)
	for _, r := range results {
		if r.Outcome != api.Applied {
			t.Fatalf("%+v", r)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// pause returns when the standby has no watch on states. It does not set one again before a claim.
func (c *changing) pause(t *testing.T) {
	t.Helper()
	eventually(t, "the pause", func() bool {
		c.change(t)
		return c.standby.Standby.HoldPause()
	})
}

func (c *changing) entries(t *testing.T) []string {
	t.Helper()
	names, err := c.standby.conn.List(t.Context(), znode.PathWrites)
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// endedPromises rises with the end of each promise.
func (c *changing) endedPromises(t *testing.T) int32 {
	t.Helper()
	n, err := c.active.conn.Read(t.Context(), znode.PathWrites)
	if err != nil {
		t.Fatal(err)
	}
	return n.Stat.Version
}

// Whatever happens while the standby does not watch, its claim loads what ZooKeeper has.
func TestClaimDuringALargeChange(t *testing.T) {
	for name, happens := range map[string]func(*testing.T, *changing){
		"more states are written": func(t *testing.T, c *changing) { c.change(t) },
		"the session ends with its entries": func(t *testing.T, c *changing) {
			c.change(t)
			c.active.Close()
		},
		"an entry is deleted at once": func(t *testing.T, c *changing) {
			s, entry := c.active, znode.ChildPath(znode.PathWrites, "short-lived")
			s.multiInBatches(t, []jute.MultiOp{s.tree.OpSet(znode.StatePath(byHand), []byte(stateText(4711)), -1), s.tree.OpCreate(entry, nil, 0),
				s.tree.OpDelete(entry, -1)})
		},
		"brokers write topics": func(t *testing.T, c *changing) {
			s := c.active
			s.multiInBatches(t, slices.Concat(s.dropOps("t0", 50), s.dropOps("t1", 50), s.topicOps("t1", 20, 7), s.topicOps("new", 5, 1),
				[]jute.MultiOp{s.tree.OpSet(znode.TopicPath("t2"), []byte(topicText(slices.Repeat([]string{"3,4"}, 60)...)), -1)}))
		},
		"another controller claims and writes": func(t *testing.T, c *changing) {
			c.store = c.active.Store(claim(t, c.active, 1))
			c.change(t)
		},
		"the promise ends": func(t *testing.T, c *changing) {
			before := c.endedPromises(t)
			c.change(t) // a slow server may have let the promise of the pause end
			c.store.LogWrites(false)
			eventually(t, "the end of the promise", func() bool { return c.endedPromises(t) > before })
			c.change(t)
		},
		"entries are forbidden": func(t *testing.T, c *changing) {
			if _, err := c.active.conn.SetACL(c.active.tree.Abs(znode.PathWrites), zk.WorldACL(zk.PermAll&^zk.PermCreate), -1); err != nil {
				t.Fatal(err)
			}
			c.change(t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.InFakeTimeIfShort(t, func(t *testing.T) {
				c := newChanging(t)
				c.pause(t)
				happens(t, c)
				sameLoad(t, c.standby, claim(t, c.standby, 2000002))
			})
		})
	}
}

// No entry expires here, because no time passes.
func TestClaimAfterTooManyEntries(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		const maxEntries = 4000
		c := newChanging(t)
		c.pause(t)
		for version := range int32(maxEntries - len(c.entries(t))) {
			if _, err := commitAll(t, c.store, api.SetState{ID: byHand, State: stateOf(2, version, 2)}); err != nil {
				t.Fatal(err)
			}
		}
		if c.change(t); len(c.entries(t)) != maxEntries || c.endedPromises(t) == 0 {
			t.Errorf("there are %d entries, and %d promises have ended", len(c.entries(t)), c.endedPromises(t))
		}
		sameLoad(t, c.standby, claim(t, c.standby, 2000002))
	})
}

var byHand = partition.ID{Topic: "t59", Number: 7}

func TestStandbyFindsAStateThatWasChangedByHandInAPause(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		c := newChanging(t)
		c.pause(t)
		write(t, c.active, znode.StatePath(byHand), stateText(4711))
		c.change(t) // the pause ends soon after it
		c.standby.Standby.EndPause()
		warm(t, c.standby)
		sameLoad(t, c.standby, claim(t, c.standby, 2000002))
	})
}

func TestClaimFindsAStateThatWasChangedByHandInAPause(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		c := newChanging(t)
		// The promise must not end, or all states would be read for the claim.
		if _, err := c.active.conn.SetACL(c.active.tree.Abs(znode.PathWrites), zk.WorldACL(zk.PermAll&^zk.PermWrite), -1); err != nil {
			t.Fatal(err)
		}
		c.pause(t)
		write(t, c.active, znode.StatePath(byHand), stateText(4711))
		f := follow(t, c.standby, claim(t, c.standby, 2000002))
		if slices.ContainsFunc(f.loaded.States, func(s api.StateRead) bool { return s.State.LeaderEpoch == 4711 }) {
			if !servertest.HasFakeTime(t) {
				tier.Unable(t, "the machine is too slow to verify the cache within %v", standby.VerifyWithin)
			}
			t.Fatal("the claim has not used the cache")
		}
		ev := until(t, f, "the state", func(api.ISRChanged) bool { return true })
		if !slices.Equal(ev.Partitions, []partition.ID{byHand}) {
			t.Errorf("%+v", ev)
		}
	})
}

// Registrations are not watched in a pause either. Comparisons with a broker's controller begin with those that exist afterwards.
func TestRegistrationsAfterAPause(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		c := newChanging(t)
		write(t, c.active, znode.ChildPath(znode.PathBrokerIDs, "1"), brokerJSON)
		registered := c.standby.Standby.Brokers
		eventually(t, "broker 1", func() bool { return slices.Equal(registered(), []int32{1}) })
		c.pause(t)
		c.active.multiInBatches(t, []jute.MultiOp{c.active.tree.OpDelete(znode.ChildPath(znode.PathBrokerIDs, "1"), -1),
			c.active.tree.OpCreate(znode.ChildPath(znode.PathBrokerIDs, "2"), []byte(brokerJSON), 0)})
		c.standby.Standby.EndPause()
		eventually(t, "broker 2 alone", func() bool { return slices.Equal(registered(), []int32{2}) })
	})
}

// Entries exist only around large changes, and only where leaders do not write states.
func TestWhenEntriesExist(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		c := newChanging(t)
		if _, err := commitAll(t, c.store, api.SetState{ID: byHand, State: stateOf(2, 0, 2)}); err != nil || len(c.entries(t)) > 0 {
			t.Fatalf("after one state: %v, %v", c.entries(t), err)
		}
		c.store.LogWrites(false)
		if c.change(t); len(c.entries(t)) > 0 {
			t.Fatalf("while leaders write states: %v", c.entries(t))
		}
		c.store.LogWrites(true)
		eventually(t, "entries", func() bool { c.change(t); return len(c.entries(t)) > 0 })
		eventually(t, "their deletion", func() bool { return len(c.entries(t)) == 0 })
	})
}
