package zkstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/zkstore/znode"
)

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

func commitAll(t *testing.T, st *Store, writes ...api.WriteBody) (map[uint64]api.Result, error) {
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

func sets(n int) (paths []string, writes []api.WriteBody) {
	for i := range n {
		paths = append(paths, znode.StatePath(pid(i)))
		writes = append(writes, api.SetState{ID: pid(i), State: stateOf(1, 0, 1, 2)})
	}
	return paths, writes
}

func TestSetStatesAreBatched(t *testing.T) {
	paths, writes := sets(25)
	tr, st := newTree(t, Config{MaxBatch: 10}, paths...)
	got, err := commitAll(t, st, writes...)
	if err != nil {
		t.Fatal(err)
	}
	for seq, r := range got {
		if r.Outcome != api.Applied || r.Version != 1 {
			t.Errorf("write %d: %+v", seq, r)
		}
	}
	slices.Sort(tr.multis)
	if !slices.Equal(tr.multis, []int{6, 11, 11}) {
		t.Errorf("multis of %v operations", tr.multis)
	}
}

func TestBatchesAreBoundedInBytes(t *testing.T) {
	big := make([]int32, 20000)
	for i := range big {
		big[i] = int32(i + 100000)
	}
	paths, writes := sets(20)
	for i := range writes {
		writes[i] = api.SetState{ID: pid(i), State: stateOf(100000, 0, big...)}
	}
	tr, st := newTree(t, Config{}, paths...)
	if _, err := commitAll(t, st, writes...); err != nil {
		t.Fatal(err)
	}
	if len(tr.multis) < 3 || slices.Max(tr.multis) > 8 {
		t.Errorf("multis of %v operations of 140 KB each", tr.multis)
	}
}

func TestConflictInTheMiddleIsTakenOut(t *testing.T) {
	for _, conflicts := range []int{1, 12} {
		paths, writes := sets(30)
		tr, st := newTree(t, Config{}, paths...)
		for i := range conflicts {
			tr.put(paths[2*i+1], string(znode.EncodeState(stateOf(2, 0, 2))))
		}
		got, err := commitAll(t, st, writes...)
		if err != nil {
			t.Fatal(err)
		}
		for i := range 30 {
			r, moved := got[uint64(i)], i%2 == 1 && i/2 < conflicts
			switch {
			case moved && (r.Outcome != api.Conflict || !r.Found.Exists || r.Found.State.Leader != 2 || r.Found.Zxid == 0):
				t.Errorf("%d conflicts, write %d: %+v, want a conflict with what is there", conflicts, i, r)
			case !moved && (r.Outcome != api.Applied || r.Version != 1):
				t.Errorf("%d conflicts, write %d: %+v, want applied", conflicts, i, r)
			}
		}
		if len(tr.multis) != 2 {
			t.Errorf("%d conflicts took %d multis", conflicts, len(tr.multis))
		}
	}
}

func TestUnknownOutcomes(t *testing.T) {
	for _, fate := range []string{"before", "after"} {
		paths, writes := sets(3)
		writes = append(writes, api.CreateState{ID: partition.ID{Topic: "new", Number: 0}, State: stateOf(1, 0, 1)},
			api.CreateTopic{Name: "made", ID: cluster.TopicID{9}, Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1}}}}},
			api.DeleteNotifications{Paths: []string{znode.PathLogDirEvents + "/a"}})
		tr, st := newTree(t, Config{InFlight: 1}, append(paths, znode.TopicPath("new"), znode.PathTopicConfigs, znode.PathLogDirEvents+"/a")...)
		lost := map[int]bool{}
		tr.lose = func(n int) string {
			if n%2 == 1 {
				lost[n] = true
				return fate
			}
			return ""
		}
		got, err := commitAll(t, st, writes...)
		if err != nil {
			t.Fatal(err)
		}
		for seq, r := range got {
			if r.Outcome != api.Applied || (seq < 3 && r.Version != 1) {
				t.Errorf("reply lost %s: write %d: %+v", fate, seq, r)
			}
		}
		for _, p := range paths {
			if v := tr.nodes[p].stat.Version; v != 1 {
				t.Errorf("reply lost %s: %s was written %d times", fate, p, v)
			}
		}
		if len(lost) == 0 {
			t.Error("nothing was lost")
		}
	}
}

func TestUnknownOutcomeThenAnotherWriter(t *testing.T) {
	paths, writes := sets(2)
	tr, st := newTree(t, Config{}, paths...)
	tr.lose = func(n int) string {
		if n == 1 {
			n := tr.nodes[paths[0]]
			n.data, n.stat.Version = znode.EncodeState(stateOf(2, 0, 2)), 1
			return "before"
		}
		return ""
	}
	got, err := commitAll(t, st, writes...)
	if err != nil || got[0].Outcome != api.Conflict || got[1].Outcome != api.Applied {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestFencedCommit(t *testing.T) {
	paths, writes := sets(5)
	tr, st := newTree(t, Config{}, paths...)
	tr.put(znode.PathControllerEpoch, "6")
	got, err := commitAll(t, st, writes...)
	if !errors.Is(err, epoch.ErrFenced) || len(got) != 0 {
		t.Errorf("%v, %v", got, err)
	}
}

func TestEndedSession(t *testing.T) {
	paths, writes := sets(5)
	_, st := newTree(t, Config{}, paths...)
	st.s.Close()
	if _, err := commitAll(t, st, writes...); !errors.Is(err, ErrSession) {
		t.Errorf("error %v, want ErrSession", err)
	}
}

func TestBrokenStateIsNotOverwritten(t *testing.T) {
	paths, writes := sets(2)
	tr, st := newTree(t, Config{}, paths...)
	tr.put(paths[0], "garbage")
	got, err := commitAll(t, st, writes...)
	if err != nil || got[0].Outcome != api.Conflict || got[0].Found.Bad == "" || got[1].Outcome != api.Applied {
		t.Errorf("%+v, %v", got, err)
	}
	if string(tr.nodes[paths[0]].data) != "garbage" {
		t.Error("garbage was overwritten")
	}
}

func TestCreateStates(t *testing.T) {
	// t: nothing below the topic; u: one partition's parent and another's state; gone: no topic.
	u := func(n int32) partition.ID { return partition.ID{Topic: "u", Number: n} }
	tr, st := newTree(t, Config{}, znode.TopicPath("t"), znode.PartitionPath(u(1)), znode.StatePath(u(2)))
	tr.put(znode.StatePath(u(2)), string(znode.EncodeState(partition.State{ControllerEpoch: 3, LeaderAndISR: stateOf(9, 0, 9).LeaderAndISR})))
	var writes []api.WriteBody
	for _, id := range []partition.ID{pid(0), pid(1), u(0), u(1), u(2), {Topic: "gone"}} {
		writes = append(writes, api.CreateState{ID: id, State: stateOf(1, 0, 1, 2)})
	}
	got, err := commitAll(t, st, writes...)
	if err != nil {
		t.Fatal(err)
	}
	want := []api.Outcome{api.Applied, api.Applied, api.Applied, api.Applied, api.Conflict, api.Failed}
	for i, w := range want {
		if got[uint64(i)].Outcome != w {
			t.Errorf("write %d: %+v, want outcome %d", i, got[uint64(i)], w)
		}
	}
	if !got[5].Gone {
		t.Errorf("of a topic that is gone: %+v", got[5])
	}
	if f := got[4].Found; f.State.Leader != 9 {
		t.Errorf("found %+v", f)
	}
}

func TestCreateManyStatesOfOneTopic(t *testing.T) {
	tr, st := newTree(t, Config{MaxBatch: 100}, znode.TopicPath("t"))
	var writes []api.WriteBody
	for i := range 300 {
		writes = append(writes, api.CreateState{ID: pid(i), State: stateOf(1, 0, 1)})
	}
	got, err := commitAll(t, st, writes...)
	if err != nil {
		t.Fatal(err)
	}
	for seq, r := range got {
		if r.Outcome != api.Applied {
			t.Errorf("write %d: %+v", seq, r)
		}
	}
	if slices.Max(tr.multis) > 201 || len(tr.multis) > 16 {
		t.Errorf("multis of %v operations", tr.multis)
	}
}

func TestTopicsAndProducerIDs(t *testing.T) {
	tr, st := newTree(t, Config{InFlight: 1}, znode.TopicPath("old"), znode.PathTopicConfigs+"/made", znode.PathProducerIDs,
		znode.PathLogDirEvents)
	parts := []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1, 2}, Adding: []int32{2}}}}
	got, err := commitAll(t, st,
		api.CreateTopic{Name: "made", ID: cluster.TopicID{1}, Partitions: parts},
		api.CreateTopic{Name: "old", ID: cluster.TopicID{2}, Partitions: parts},
		api.SetTopic{Name: "old", Version: 0, ID: cluster.TopicID{3}, Partitions: parts},
		api.SetTopic{Name: "absent", Version: 0, Partitions: parts},
		api.NextProducerIDs{Broker: 4},
		api.NextProducerIDs{Broker: 4},
		api.DeleteNotifications{Paths: []string{znode.PathLogDirEvents + "/no"}})
	if err != nil {
		t.Fatal(err)
	}
	want := []api.Outcome{api.Applied, api.Conflict, api.Applied, api.Conflict, api.Applied, api.Applied, api.Applied}
	for i, w := range want {
		if got[uint64(i)].Outcome != w {
			t.Errorf("write %d: %+v, want outcome %d", i, got[uint64(i)], w)
		}
	}
	if got[4].Start+got[5].Start != 1000 || got[4].Length != 1000 {
		t.Errorf("producer ids %+v, %+v", got[4], got[5])
	}
	id, back, err := znode.DecodeTopic(tr.nodes[znode.TopicPath("old")].data)
	if err != nil || id != (cluster.TopicID{3}) || len(back) != 1 || !back[0].Assignment.Reassigning() {
		t.Errorf("%v %v %v", id, back, err)
	}
	tr.put(znode.PathProducerIDs, "{}")
	got, err = commitAll(t, st, api.NextProducerIDs{Broker: 4})
	if err != nil || got[0].Outcome != api.Failed || string(tr.nodes[znode.PathProducerIDs].data) != "{}" {
		t.Errorf("%+v, %v", got, err)
	}
}

// A state has its age, both when it is read and when a conflict returns it.
func TestStatesHaveAnAge(t *testing.T) {
	tr, st := newTree(t, Config{}, znode.StatePath(pid(0)), znode.StatePath(pid(1)))
	for _, path := range []string{znode.StatePath(pid(0)), znode.StatePath(pid(1))} {
		tr.nodes[path].stat.Mtime = time.Now().Add(-time.Minute).UnixMilli()
	}
	read, err := st.ReadStates(t.Context(), []partition.ID{pid(0), pid(2)})
	if err != nil || read[0].Age < 60_000 || read[1].Exists || read[1].Age != 0 {
		t.Errorf("%+v, %v", read, err)
	}
	moved := func(n int) api.WriteBody { return api.SetState{ID: pid(n), State: stateOf(1, 7, 1, 2)} }
	got, err := commitAll(t, st, moved(0), moved(1))
	if err != nil || got[0].Found.Age < 60_000 || got[1].Found.Age < 60_000 {
		t.Errorf("%+v, %v", got, err)
	}
}
