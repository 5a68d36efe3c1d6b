package zkstore

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/testbed/kit/tier"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"

	"github.com/go-zookeeper/zk"

	"baton/partition/election"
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
	active, standby *Session
	store           *Store
	version         int32 // of all states
}

func newChanging(t *testing.T) *changing {
	if !hasFakeTime(t) {
		t.Parallel()
	}
	c := &changing{}
	c.standby, c.active = pair(t)
	c.standby.cfg.Observe = true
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
	eventually(t, "the pause", func() (found bool) {
		c.change(t)
		c.standby.withCache(func(f *standbyCache) {
			if found = f.img.watch == paused && len(f.inFlight) == 0; found {
				f.img.promisedAt, f.img.listedAt = time.Now().Add(time.Hour), time.Now().Add(time.Hour)
			}
		})
		return found
	})
}

func (c *changing) entries(t *testing.T) []string {
	t.Helper()
	names, err := c.standby.conn.List(t.Context(), pathWrites)
	if err != nil {
		t.Fatal(err)
	}
	return names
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
			s, entry := c.active, childPath(pathWrites, "short-lived")
			s.multiInBatches(t, []jute.MultiOp{s.opSet(statePath(byHand), []byte(stateText(4711)), -1), s.opCreate(entry, nil, 0), s.opDelete(entry, -1)})
		},
		"brokers write topics": func(t *testing.T, c *changing) {
			s := c.active
			s.multiInBatches(t, slices.Concat(s.dropOps("t0", 50), s.dropOps("t1", 50), s.topicOps("t1", 20, 7), s.topicOps("new", 5, 1),
				[]jute.MultiOp{s.opSet(topicPath("t2"), []byte(topicText(slices.Repeat([]string{"3,4"}, 60)...)), -1)}))
		},
		"another controller claims and writes": func(t *testing.T, c *changing) {
			c.store = c.active.Store(claim(t, c.active, 1))
			c.change(t)
		},
		"the promise ends": func(t *testing.T, c *changing) {
			c.store.LogWrites(false)
			if err := c.store.log.end(t.Context()); err != nil {
				t.Fatal(err)
			}
			c.change(t)
		},
		"entries are forbidden": func(t *testing.T, c *changing) {
			if _, err := c.active.conn.SetACL(c.active.abs(pathWrites), zk.WorldACL(zk.PermAll&^zk.PermCreate), -1); err != nil {
				t.Fatal(err)
			}
			c.change(t)
		},
		"there are too many entries": func(t *testing.T, c *changing) {
			c.store.log.mu.Lock()
			c.store.log.written = append(c.store.log.written, slices.Repeat([]writtenEntry{{"none", time.Now()}}, maxEntries)...)
			c.store.log.mu.Unlock()
			before := c.entries(t)
			if c.change(t); len(c.entries(t)) > len(before) {
				t.Error("more entries are written")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inFakeTimeIfShort(t, func(t *testing.T) {
				c := newChanging(t)
				c.pause(t)
				happens(t, c)
				sameLoad(t, c.standby, claim(t, c.standby, 2000002))
			})
		})
	}
}

var byHand = partition.ID{Topic: "t59", Number: 7}

func TestStandbyFindsAStateThatWasChangedByHandInAPause(t *testing.T) {
	inFakeTimeIfShort(t, func(t *testing.T) {
		c := newChanging(t)
		c.pause(t)
		write(t, c.active, statePath(byHand), stateText(4711))
		c.change(t) // the pause ends soon after it
		c.standby.withCache(func(f *standbyCache) { f.img.promisedAt = time.Now(); client.Signal(f.wake) })
		warm(t, c.standby)
		sameLoad(t, c.standby, claim(t, c.standby, 2000002))
	})
}

func TestClaimFindsAStateThatWasChangedByHandInAPause(t *testing.T) {
	inFakeTimeIfShort(t, func(t *testing.T) {
		c := newChanging(t)
		c.store.log.keeping = true // the promise does not end, or all states would be read for the claim
		c.pause(t)
		write(t, c.active, statePath(byHand), stateText(4711))
		f := follow(t, c.standby, claim(t, c.standby, 2000002))
		if slices.ContainsFunc(f.loaded.States, func(s api.StateRead) bool { return s.State.LeaderEpoch == 4711 }) {
			if !hasFakeTime(t) {
				tier.Unable(t, "the machine is too slow to verify the cache within %v", verifyWithin)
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
	inFakeTimeIfShort(t, func(t *testing.T) {
		c := newChanging(t)
		write(t, c.active, childPath(pathBrokerIDs, "1"), brokerJSON)
		registered := func() (ids []int32) {
			c.standby.withCache(func(f *standbyCache) { ids = slices.Sorted(maps.Keys(f.img.reporter.brokers)) })
			return ids
		}
		eventually(t, "broker 1", func() bool { return slices.Equal(registered(), []int32{1}) })
		c.pause(t)
		c.active.multiInBatches(t, []jute.MultiOp{c.active.opDelete(childPath(pathBrokerIDs, "1"), -1),
			c.active.opCreate(childPath(pathBrokerIDs, "2"), []byte(brokerJSON), 0)})
		c.standby.withCache(func(f *standbyCache) { f.img.promisedAt = time.Now(); client.Signal(f.wake) })
		eventually(t, "broker 2 alone", func() bool { return slices.Equal(registered(), []int32{2}) })
	})
}

// Entries exist only around large changes, and only where leaders do not write states.
func TestWhenEntriesExist(t *testing.T) {
	inFakeTimeIfShort(t, func(t *testing.T) {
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

// Only a change that is known to be large is announced, and only once.
func TestAnnouncement(t *testing.T) {
	l, now := &writeLog{s: &Session{cfg: Config{MaxBatch: 250}}, allowed: true, keeping: true}, time.Now()
	if l.expect(1, 60_000, now) || l.expect(250, 500, now) {
		t.Error("a small change is announced")
	}
	if !l.expect(250, 60_000, now) || !l.begin(1, 250, now).promise {
		t.Error("the first transaction of a large change gives no promise")
	}
	if l.expect(1000, 59_000, now.Add(time.Millisecond)) {
		t.Error("it is announced again")
	}
}

// A promise covers all later transactions. So none is given while one without an entry may still be applied.
func TestNoPromiseBeforeEarlierTransactionsHaveEnded(t *testing.T) {
	l, now := &writeLog{s: &Session{cfg: Config{MaxBatch: 10}}, allowed: true, keeping: true}, time.Now()
	var first []logged
	for range largeBatches - 1 {
		first = append(first, l.begin(1, 10, now))
	}
	for _, earlier := range first {
		if next := l.begin(1, 10, now); earlier.name != "" || next.name == "" || next.promise {
			t.Fatalf("%+v after %+v", next, earlier)
		}
		l.finish(earlier, true, true, now)
	}
	if next := l.begin(1, 10, now); !next.promise || !strings.HasSuffix(next.name, promiseSuffix) {
		t.Errorf("no promise: %+v", next)
	}
	if small := l.begin(1, 1, now.Add(time.Second)); small.name == "" || small.promise {
		t.Errorf("a small transaction after the change: %+v", small)
	}
}

// An entry says of a state what a read of its znode says, or that it has to be read.
func TestEntriesAreWhatIsRead(t *testing.T) {
	if n := reflect.TypeFor[partition.State]().NumField() + reflect.TypeFor[isr.LeaderAndISR]().NumField(); n != 10 {
		t.Fatal("a state has a new field: add it to entries, or to isOrdinary")
	}
	s := &Session{cfg: Config{Chroot: "/kafka"}}
	rng := rand.New(rand.NewPCG(1, 2))
	var ops []jute.MultiOp
	var want []*partition.State
	for n := range 1000 {
		state := stateOf(rng.Int32N(3)-1, rng.Int32N(1<<rng.IntN(30)+1), 1, 0, rng.Int32N(1<<30)+2)
		state.LeaderEpoch, state.Recovery = epoch.Leader(rng.Int32N(1<<30)), isr.Recovery(rng.IntN(5)/4)
		state.LostRecords = state.Leader == isr.NoLeader && rng.IntN(2) == 0
		if state.Leader == isr.NoLeader && n%3 == 0 {
			state.Damaged = &isr.Set{7}
		} else if n%3 == 1 {
			state = state.WithCommitted(&election.HighWatermark{End: 5})
		}
		read, err := decodeState(encodeState(state), int32(state.PartitionEpoch)+1)
		if err != nil {
			t.Fatal(err)
		}
		id := partition.ID{Topic: "t" + strconv.Itoa(n/7), Number: int32(n)}
		op, known := s.opsOfSets([]*stateItem{{id: id, state: state}})[0], &read
		if n%10 == 0 {
			op = []jute.MultiOp{s.opDelete(statePath(id), -1), s.opCreate(statePath(id), nil, 0), s.opSet(statePath(id), nil, 1)}[n%3]
		}
		if n%10 == 0 || state.LostRecords || state.Damaged != nil || state.Committed != nil || state.Recovery == isr.Recovering {
			known = nil
		}
		ops, want = append(ops, op, s.opDelete(partitionPath(id), -1), s.opSet(topicPath(id.Topic), nil, 1)), append(want, known)
	}
	n := 0
	err := decodeEntry(s.encodeEntry(ops), func(id partition.ID, got *partition.State) {
		if id != (partition.ID{Topic: "t" + strconv.Itoa(n/7), Number: int32(n)}) || !reflect.DeepEqual(got, want[n]) {
			t.Fatalf("%d: %v is %+v, expected %+v", n, id, got, want[n])
		}
		n++
	})
	if err != nil || n != len(want) {
		t.Errorf("%d states, %v", n, err)
	}
}

func FuzzEntry(f *testing.F) {
	s := &Session{}
	f.Add(s.encodeEntry(s.opsOfSets([]*stateItem{{id: pid(1), state: stateOf(1, 2, 1, 2)}, {id: pid(2)}})))
	f.Add([]byte{entryFormat, 1, 't', 0, 2, 1, 1, 2, 0, 0, 0}) // broker 1 is in the ISR twice
	f.Fuzz(func(t *testing.T, data []byte) {
		_ = decodeEntry(data, func(id partition.ID, state *partition.State) {
			if id.Topic == "" || id.Number < 0 {
				t.Fatal(id)
			}
			if state != nil {
				if _, err := decodeState(encodeState(*state), 0); err != nil {
					t.Fatalf("%+v is no valid state: %v", state, err)
				}
			}
		})
	})
}

// loggingModel is a server with a controller that logs its writes, and a standby cache that pauses. It is as asynchronous as model.
type loggingModel struct {
	model
	requests  []func() // on their way to the server
	promised  bool
	verifying bool
	created   int32 // entries
	endedAt   int64 // the mzxid of their parent
}

// write is a transaction. Each state that it changes is in its entry, if a promise was given.
func (m *loggingModel) write() {
	m.told = nil
	m.model.write()
	s, name := &Session{}, strconv.FormatInt(m.zxid, 10)
	var ops []jute.MultiOp
	for _, path := range m.told {
		op := s.opDelete(path, -1)
		if id, _ := parseImagePath(path); m.nodes[path].Exists && id.Number >= 0 && m.rng.IntN(4) > 0 {
			state, _ := decodeState(m.nodes[path].Data, 0)
			op = s.opsOfSets([]*stateItem{{id: id, state: state}})[0]
		}
		ops = append(ops, op)
	}
	if m.rng.IntN(4) == 0 {
		name, m.promised = name+promiseSuffix, true
	}
	if m.promised {
		m.nodes[childPath(pathWrites, name)] = znode{Exists: true, Data: s.encodeEntry(ops), Stat: jute.Stat{Czxid: m.zxid, Mzxid: m.zxid}}
		m.created++
		m.logEvent(childPath(pathWrites, name))
	}
}

func (m *loggingModel) logEvent(path string) {
	if !m.deaf || path == pathControllerEpoch {
		m.back = append(m.back, func(img *image) { img.logEvent(path, false, !m.verifying, time.Time{}) })
	}
}

// listEntries answers in no particular order, as ZooKeeper does.
func (m *loggingModel) listEntries() {
	l := &logList{}
	for _, path := range slices.Sorted(maps.Keys(m.nodes)) {
		if name, ok := strings.CutPrefix(path, pathWrites+"/"); ok {
			l.names = append(l.names, name)
		}
	}
	m.rng.Shuffle(len(l.names), func(i, j int) { l.names[i], l.names[j] = l.names[j], l.names[i] })
	l.stat = jute.Stat{Mzxid: m.endedAt + 1, NumChildren: int32(len(l.names)), Cversion: 2*m.created - int32(len(l.names))}
	m.back = append(m.back, func(img *image) { img.logListed(l, time.Time{}) })
}

// ask sends the standby cache's next request.
func (m *loggingModel) ask(img *image) {
	switch next, due, _ := img.nextWatch(m.verifying, time.Time{}.Add(time.Duration(m.rng.IntN(4)/3)*watchAgainAfter)); {
	case due && next == paused:
		m.requests = append(m.requests, m.listEntries, func() { m.deaf = true })
	case due:
		m.requests = append(m.requests, func() { m.deaf = false }, m.listEntries, func() {
			names := m.topics()
			m.back = append(m.back, func(img *image) { img.resume(m.verifying); img.list(names) })
		})
	case img.watch == paused && m.rng.IntN(4) == 0:
		m.requests = append(m.requests, m.listEntries)
	default:
		if ids, _ := img.take(); len(ids) > 0 {
			m.asked = append(m.asked, ids)
			m.requests = append(m.requests, m.answer)
		}
	}
}

// step lets the standby cache ask, the server handle a request, or the standby cache get a frame.
func (m *loggingModel) step(img *image) {
	switch m.rng.IntN(3) {
	case 0:
		m.ask(img)
	case 1:
		m.hear(img)
	case 2:
		if len(m.requests) > 0 {
			m.requests[0]()
			m.requests = m.requests[1:]
		}
	}
}

// A verified cache equals the server's data however pauses, promises, claims of others and lost entries fall between events and answers.
func TestImageIsExactAfterPauses(t *testing.T) {
	pauses := 0
	seeds := tier.Pick[uint64](500, 10_000, 10_000)
	for seed := range seeds {
		m := &loggingModel{model: model{rng: rand.New(rand.NewPCG(seed, 2)), nodes: map[string]znode{}, zxid: 1}}
		img := newImage()
		img.list(nil)
		for range m.rng.IntN(400) {
			switch n := m.rng.IntN(200); {
			case n == 0:
				m.promised = false
				m.logEvent(pathControllerEpoch)
			case n == 1:
				m.promised, m.endedAt = false, m.endedAt+1
				m.logEvent(pathWrites)
			case n == 2:
				delete(m.nodes, childPath(pathWrites, strconv.FormatInt(m.zxid, 10)))
			case n < 35:
				m.write()
			default:
				m.step(img)
			}
		}
		m.logEvent(pathControllerEpoch) // the claim
		if m.verifying = true; img.watch != watching {
			pauses++
		}
		for img.watch == removing || img.watch == paused {
			m.ask(img)
		}
		synced := false
		m.requests = append(m.requests, func() { m.back = append(m.back, func(img *image) { img.setGoal(); synced = true }) })
		for steps := 0; !synced || !img.goalReached(); steps++ {
			if m.step(img); steps > 10_000 {
				t.Fatalf("seed %d: never verified", seed)
			}
		}
		m.compare(t, img, seed)
	}
	if pauses < int(seeds)/10 {
		t.Errorf("only %d claims during a pause", pauses)
	}
}

// Entries that cannot be deleted at first are deleted later, so that they do not pile up in ZooKeeper.
func TestDeletionOfEntriesIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr, st := smallCluster(t)
		tr.unreadable = map[string]error{pathWrites: zk.ErrNoAuth}
		st.LogWrites(true)
		st.Announce(250, 1000)
		for _, want := range []bool{true, false} {
			time.Sleep(2 * entryAge)
			tr.change(func() {
				if tr.unreadable = nil; (tr.nodes[pathWrites+"/5-1"+promiseSuffix] != nil) != want {
					t.Errorf("the entry exists: %t", !want)
				}
			})
		}
	})
}
