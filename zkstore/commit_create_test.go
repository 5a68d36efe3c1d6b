package zkstore

import (
	"fmt"
	"maps"
	"testing"

	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/znode"
)

// TestPartitionsZnodeIsMadeOnce: the states of a new topic come in several commits, each of which takes one multi. The same holds
// for a topic that was deleted and created again, and for one whose partitions znode another client has removed.
func TestPartitionsZnodeIsMadeOnce(t *testing.T) {
	tr, st := newTree(t, Config{}, znode.TopicPath("t"))
	commit := func(what string, multis int, w api.WriteBody) {
		t.Helper()
		got := &results{m: map[uint64]api.Result{}}
		before := len(tr.multis)
		if err := st.Commit(t.Context(), []api.Write{{Seq: 1, Body: w}}, got.done); err != nil {
			t.Fatal(err)
		}
		if n := len(tr.multis) - before; multis > 0 && n != multis || got.m[1].Outcome != api.Applied {
			t.Errorf("%s: %d multis, want %d: %+v", what, n, multis, got.m[1])
		}
	}
	create := func(number int32) api.WriteBody {
		return api.CreateState{ID: partition.ID{Topic: "t", Number: number}, State: stateOf(1, 0, 1)}
	}
	for number := range int32(3) {
		commit("one of a new topic", 1, create(number))
	}
	commit("the end", 0, api.DeleteTopic{Name: "t", Version: tr.nodes[znode.TopicPath("t")].stat.Version})
	tr.put(znode.TopicPath("t"), "")
	commit("recreated", 1, create(0))
	for _, below := range []string{"/0/state", "/0", ""} {
		delete(tr.nodes, znode.PartitionsPath("t")+below)
	}
	commit("after it was removed by hand", 2, create(0))
}

func TestNewTopicsShareAMulti(t *testing.T) {
	for name, c := range map[string]struct {
		existing []string
		lose     string
		refused  int
	}{
		"as expected":       {},
		"old settings":      {existing: []string{znode.TopicConfigPath("t3")}},
		"one exists":        {existing: []string{znode.TopicPath("t3")}, refused: 1},
		"the reply is lost": {lose: "after"},
	} {
		tr, st := newTree(t, Config{MaxBatch: 100}, znode.PathTopics, znode.TopicConfigPath("other"))
		for _, path := range c.existing {
			tr.put(path, `{"version":1,"config":{}}`)
		}
		tr.lose = func(int) (how string) {
			how, c.lose = c.lose, ""
			return how
		}
		var writes []api.WriteBody
		for i := range byte(10) {
			writes = append(writes, api.CreateTopic{Name: fmt.Sprint("t", i), ID: [16]byte{15: i + 2},
				Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1}}}}})
		}
		got, err := commitAll(t, st, writes...)
		refused := maps.Clone(got)
		maps.DeleteFunc(refused, func(_ uint64, r api.Result) bool { return r.Outcome == api.Applied })
		if err != nil || len(refused) != c.refused || tr.nodes[znode.TopicPath("t9")] == nil || name == "as expected" && len(tr.multis) != 1 {
			t.Errorf("%s: %d multis, refused %+v, %v", name, len(tr.multis), refused, err)
		}
	}
}

func TestAssignmentsShareAMulti(t *testing.T) {
	for name, c := range map[string]struct {
		version   int32 // that the planner knows of t3
		lose      string
		conflicts int
	}{"as expected": {}, "one has changed": {version: 7, conflicts: 1}, "the reply is lost": {lose: "after"}} {
		var paths []string
		var writes []api.WriteBody
		for i := range 10 {
			w := api.SetTopic{Name: fmt.Sprint("t", i), ID: [16]byte{15: 9},
				Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1, 2}}}}}
			if i == 3 {
				w.Version = c.version
			}
			paths, writes = append(paths, znode.TopicPath(w.Name)), append(writes, w)
		}
		tr, st := newTree(t, Config{}, paths...)
		tr.lose = func(int) (how string) {
			how, c.lose = c.lose, ""
			return how
		}
		got, err := commitAll(t, st, writes...)
		maps.DeleteFunc(got, func(_ uint64, r api.Result) bool { return r.Outcome == api.Applied && r.Version == 1 })
		if err != nil || len(got) != c.conflicts || tr.nodes[znode.TopicPath("t9")].stat.Version != 1 ||
			name == "as expected" && len(tr.multis) != 1 {
			t.Errorf("%s: %d multis, not applied %+v, %v", name, len(tr.multis), got, err)
		}
	}
}
