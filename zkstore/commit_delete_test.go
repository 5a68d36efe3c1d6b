package zkstore

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// doomed creates a topic with n partitions, its configuration and its marker.
func doomed(n int) []string {
	paths := []string{znode.TopicConfigPath("t"), znode.MarkerPath("t"), znode.TopicPath("u"), znode.TopicConfigPath("u"),
		znode.TopicPath("t"), znode.PartitionsPath("t")}
	for i := range n {
		paths = append(paths, znode.StatePath(pid(i)))
	}
	return paths
}

// deleteAll deletes a topic step by step, as the planner does, and returns the number of steps.
func deleteAll(t *testing.T, st *Store, version int32) int {
	t.Helper()
	for n := 1; n < 1000; n++ {
		got, err := commitAll(t, st, api.DeleteTopic{Name: "t", Version: version})
		if err != nil || got[0].Outcome != api.Applied {
			t.Fatalf("slice %d: %+v, %v", n, got[0], err)
		}
		if !got[0].More {
			return n
		}
	}
	t.Fatal("never done")
	return 0
}

func TestTopicIsDeletedInSlices(t *testing.T) {
	for partitions, want := range map[int]int{0: 1, 1: 1, 3: 1, 4: 2, 6: 2, 25: 9} {
		tr, st := newTree(t, Config{MaxBatch: 10}, doomed(partitions)...)
		if n := deleteAll(t, st, 0); n != want {
			t.Errorf("%d partitions took %d multis, want %d", partitions, n, want)
		}
		for path := range tr.nodes {
			if strings.HasPrefix(path, znode.TopicPath("t")) || path == znode.TopicConfigPath("t") || path == znode.MarkerPath("t") {
				t.Errorf("%d partitions: %s is left", partitions, path)
			}
		}
		if tr.nodes[znode.TopicPath("u")] == nil || tr.nodes[znode.TopicConfigPath("u")] == nil {
			t.Error("another topic was touched")
		}
		for _, size := range tr.multis {
			if size > 12 { // the fence and the version
				t.Errorf("a multi of %d operations", size)
			}
		}
	}
}

// The marker must be deleted last, because it tells the next controller that the deletion is not complete.
func TestMarkerGoesLast(t *testing.T) {
	tr, st := newTree(t, Config{MaxBatch: 10}, doomed(25)...)
	for more := true; more; {
		if tr.nodes[znode.MarkerPath("t")] == nil || tr.nodes[znode.TopicPath("t")] == nil || tr.nodes[znode.TopicConfigPath("t")] == nil {
			t.Fatal("marker, topic or configuration went before the last slice")
		}
		got, err := commitAll(t, st, api.DeleteTopic{Name: "t"})
		if err != nil {
			t.Fatal(err)
		}
		more = got[0].More
	}
}

func TestTopicDeletionFindsWhatOthersLeft(t *testing.T) {
	for name, c := range map[string]struct {
		without []string
		lose    map[int]string
	}{
		"nothing lost":     {},
		"no configuration": {without: []string{znode.TopicConfigPath("t")}},
		"no marker":        {without: []string{znode.MarkerPath("t")}},
		"a state is gone":  {without: []string{znode.StatePath(pid(1))}},
		"only marker and config": {without: []string{znode.StatePath(pid(0)), znode.StatePath(pid(1)), znode.PartitionPath(pid(0)),
			znode.PartitionPath(pid(1)), znode.PartitionsPath("t"), znode.TopicPath("t")}},
		"all gone": {without: []string{znode.StatePath(pid(0)), znode.StatePath(pid(1)), znode.PartitionPath(pid(0)),
			znode.PartitionPath(pid(1)), znode.PartitionsPath("t"), znode.TopicPath("t"), znode.MarkerPath("t"), znode.TopicConfigPath("t")}},
		"request lost":              {lose: map[int]string{1: "before"}},
		"answer lost":               {lose: map[int]string{1: "after"}},
		"answers lost in a row":     {lose: map[int]string{1: "before", 2: "before", 3: "after"}},
		"lost while something gone": {without: []string{znode.TopicConfigPath("t")}, lose: map[int]string{1: "after", 2: "after"}},
	} {
		t.Run(name, func(t *testing.T) {
			tr, st := newTree(t, Config{}, doomed(2)...)
			for _, p := range c.without {
				delete(tr.nodes, p)
			}
			tr.lose = func(n int) string { return c.lose[n] }
			deleteAll(t, st, 0)
			for path := range tr.nodes {
				if strings.HasPrefix(path, znode.TopicPath("t")) || path == znode.TopicConfigPath("t") || path == znode.MarkerPath("t") {
					t.Errorf("%s is left", path)
				}
			}
		})
	}
}

func TestTopicOfAnotherVersionIsNotDeleted(t *testing.T) {
	tr, st := newTree(t, Config{}, doomed(2)...)
	tr.put(znode.TopicPath("t"), "somebody wrote")
	got, err := commitAll(t, st, api.DeleteTopic{Name: "t", Version: 0})
	if err != nil || got[0].Outcome != api.Conflict || tr.nodes[znode.StatePath(pid(0))] == nil {
		t.Errorf("%+v, %v", got[0], err)
	}
}

func TestUnexpectedZnodesBelowATopicAreDeleted(t *testing.T) {
	a, _ := pair(t)
	st := a.Store(claim(t, a, 2_000_001))
	for _, p := range doomed(3) {
		write(t, a, p, "")
	}
	for i := range 7 {
		write(t, a, fmt.Sprintf("%s/stray%d/deep", znode.PartitionPath(pid(1)), i), "")
	}
	write(t, a, znode.PartitionsPath("t")+"/not-a-number/x", "")
	write(t, a, znode.TopicPath("t")+"/other", "")
	n, err := a.get(t.Context(), znode.TopicPath("t"))
	if err != nil {
		t.Fatal(err)
	}
	deleteAll(t, st, n.stat.Version)
	for _, p := range []string{znode.TopicPath("t"), znode.TopicConfigPath("t"), znode.MarkerPath("t")} {
		if n, err := a.get(t.Context(), p); err != nil || n.exists {
			t.Errorf("%s is left (%v)", p, err)
		}
	}
}

func TestMarkers(t *testing.T) {
	a, _ := pair(t)
	st := a.Store(claim(t, a, 2_000_001))
	one := func(body api.WriteBody) api.Outcome {
		t.Helper()
		got, err := commitAll(t, st, body)
		if err != nil {
			t.Fatal(err)
		}
		return got[0].Outcome
	}
	want := func(what string, got, want api.Outcome) {
		t.Helper()
		if got != want {
			t.Errorf("%s: outcome %d, want %d", what, got, want)
		}
	}
	want("mark without a topic", one(api.MarkTopic{Topic: "t"}), api.Conflict)
	write(t, a, znode.TopicPath("t"), "")
	want("confirm without a marker", one(api.ConfirmMarker{Topic: "t"}), api.Conflict)
	want("mark", one(api.MarkTopic{Topic: "t"}), api.Applied)
	want("mark again", one(api.MarkTopic{Topic: "t"}), api.Applied)
	want("confirm", one(api.ConfirmMarker{Topic: "t"}), api.Applied)
	want("drop as unknown", one(api.DropMarker{Topic: "t"}), api.Conflict)
	want("drop as known", one(api.DropMarker{Topic: "t", Known: true}), api.Applied)
	want("drop again", one(api.DropMarker{Topic: "t", Known: true}), api.Applied)
	want("confirm what was dropped", one(api.ConfirmMarker{Topic: "t"}), api.Conflict)
	write(t, a, znode.MarkerPath("t"), "")
	erase(t, a, znode.TopicPath("t"))
	want("confirm without the topic", one(api.ConfirmMarker{Topic: "t"}), api.Conflict)
	want("drop of an unknown topic", one(api.DropMarker{Topic: "t"}), api.Applied)
}

// Kafka's controller was stopped between deleting a topic and its configuration. The next controller removes the configuration with
// the marker, so that a later topic of that name does not get it.
func TestConfigurationOfADeletedTopicGoesWithItsMarker(t *testing.T) {
	tr, st := newTree(t, Config{}, znode.TopicConfigPath("t"), znode.MarkerPath("t"), znode.TopicPath("u"), znode.TopicConfigPath("u"),
		znode.MarkerPath("u"))
	got, err := commitAll(t, st, api.DropMarker{Topic: "t"}, api.DropMarker{Topic: "u", Known: true})
	if err != nil || got[0].Outcome != api.Applied || got[1].Outcome != api.Applied {
		t.Fatalf("%+v, %v", got, err)
	}
	for path, there := range map[string]bool{znode.TopicConfigPath("t"): false, znode.MarkerPath("t"): false, znode.TopicConfigPath("u"): true,
		znode.MarkerPath("u"): false} {
		if (tr.nodes[path] != nil) != there {
			t.Errorf("%s is there: %v", path, !there)
		}
	}
}

func TestALargeTopicIsListedTwice(t *testing.T) {
	tr, st := newTree(t, Config{MaxBatch: 10}, doomed(300)...)
	lists := 0
	tr.fail = func(_ jute.Op, path string) error {
		if path == znode.PartitionsPath("t") {
			lists++
		}
		return nil
	}
	if n := deleteAll(t, st, 0); n != 100 || lists != 2 || tr.nodes[znode.TopicPath("t")] != nil {
		t.Errorf("%d multis and %d lists", n, lists)
	}
}

func TestSmallTopicsShareAMulti(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*tree)
		left   []string
	}{
		"as expected":           {change: func(*tree) {}},
		"a state is missing":    {change: func(tr *tree) { delete(tr.nodes, znode.StatePath(partition.ID{Topic: "t3"})) }},
		"a znode of a stranger": {change: func(tr *tree) { tr.put(znode.TopicPath("t3")+"/other", "") }},
		"a topic has changed":   {change: func(tr *tree) { tr.put(znode.TopicPath("t3"), "{}") }, left: []string{"t3"}},
	} {
		var paths, left []string
		var writes []api.WriteBody
		for i := range 10 {
			topic := fmt.Sprint("t", i)
			paths = append(paths, znode.TopicConfigPath(topic), znode.MarkerPath(topic), znode.StatePath(partition.ID{Topic: topic}))
			writes = append(writes, api.DeleteTopic{Name: topic, Partitions: 1})
		}
		tr, st := newTree(t, Config{MaxBatch: 100}, paths...)
		c.change(tr)
		got, err := commitAll(t, st, writes...)
		if err != nil {
			t.Fatal(err)
		}
		for i, r := range got {
			topic := fmt.Sprint("t", i)
			exists := tr.nodes[znode.TopicPath(topic)] != nil
			if exists {
				left = append(left, topic)
			}
			if exists == (r.Outcome == api.Applied) || exists != (tr.nodes[znode.MarkerPath(topic)] != nil) {
				t.Errorf("%s: %s exists: %t, with %+v", name, topic, exists, r)
			}
		}
		if !slices.Equal(left, c.left) || name == "as expected" && len(tr.multis) != 1 {
			t.Errorf("%s: %v are left after %d multis", name, left, len(tr.multis))
		}
	}
}

func TestALongListWaitsForBatonsOwnChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, st := newTree(t, Config{})
		r := newRunner(st, func(api.Event) {})
		postpones := func(names int, after time.Duration, write api.WriteBody) bool {
			time.Sleep(time.Minute)
			var p pace
			p.read(names)
			time.Sleep(after)
			st.ownChanges.note(write)()
			return r.postpones(&p, znode.PathTopics)
		}
		if !postpones(10_000, time.Second, api.DeleteTopic{}) {
			t.Error("a long list is read after each of Baton's own changes")
		}
		if postpones(shortList, 0, api.DeleteTopic{}) || postpones(10_000, 2*time.Second, api.DeleteTopic{}) ||
			postpones(10_000, 0, api.SetState{}) {
			t.Error("a list waits although it is short, has waited enough, or was changed by another client")
		}
	})
}
