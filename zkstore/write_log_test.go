package zkstore

import (
	"math/rand/v2"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

// Only a change that is known to be large is announced, and only once.
func TestAnnouncement(t *testing.T) {
	l, now := &writeLog{s: offline(Config{MaxBatch: 250}), allowed: true, keeping: true}, time.Now()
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
	l, now := &writeLog{s: offline(Config{MaxBatch: 10}), allowed: true, keeping: true}, time.Now()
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
	if next := l.begin(1, 10, now); !next.promise || !strings.HasSuffix(next.name, znode.PromiseSuffix) {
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
	s := offline(Config{Chroot: "/kafka"})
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
		read, err := znode.DecodeState(znode.EncodeState(state), int32(state.PartitionEpoch)+1)
		if err != nil {
			t.Fatal(err)
		}
		id := partition.ID{Topic: "t" + strconv.Itoa(n/7), Number: int32(n)}
		op, known := s.opsOfSets([]*stateItem{{id: id, state: state}})[0], &read
		if n%10 == 0 {
			op = []jute.MultiOp{s.tree.OpDelete(znode.StatePath(id), -1), s.tree.OpCreate(znode.StatePath(id), nil, 0),
				s.tree.OpSet(znode.StatePath(id), nil, 1)}[n%3]
		}
		if n%10 == 0 || state.LostRecords || state.Damaged != nil || state.Committed != nil || state.Recovery == isr.Recovering {
			known = nil
		}
		ops, want = append(ops, op, s.tree.OpDelete(znode.PartitionPath(id), -1), s.tree.OpSet(znode.TopicPath(id.Topic), nil, 1)),
			append(want, known)
	}
	n := 0
	err := znode.DecodeEntry(s.encodeEntry(ops), func(id partition.ID, got *partition.State) {
		if id != (partition.ID{Topic: "t" + strconv.Itoa(n/7), Number: int32(n)}) || !reflect.DeepEqual(got, want[n]) {
			t.Fatalf("%d: %v is %+v, expected %+v", n, id, got, want[n])
		}
		n++
	})
	if err != nil || n != len(want) {
		t.Errorf("%d states, %v", n, err)
	}
}

// Entries that cannot be deleted at first are deleted later, so that they do not pile up in ZooKeeper.
func TestDeletionOfEntriesIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr, st := smallCluster(t)
		tr.unreadable = map[string]error{znode.PathWrites: zk.ErrNoAuth}
		st.LogWrites(true)
		st.Announce(250, 1000)
		for _, want := range []bool{true, false} {
			time.Sleep(2 * entryAge)
			tr.change(func() {
				if tr.unreadable = nil; (tr.nodes[znode.PathWrites+"/5-1"+znode.PromiseSuffix] != nil) != want {
					t.Errorf("the entry exists: %t", !want)
				}
			})
		}
	})
}
