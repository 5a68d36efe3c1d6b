package zkstore

import (
	"fmt"
	"slices"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/internal/client"
	"baton/zkstore/znode"
)

// A topic that Commit has created is removed by hand before Run has read it. Run reports its end, always after the result of the
// creation, because the planner knows the topic from this result.
func TestCreatedTopicIsRemovedByHand(t *testing.T) {
	for _, c := range []struct {
		name string
		// The topic is removed before the result is delivered, and the list of topics is read at these moments. A list that is read with
		// the topic is followed by a read of the topic, which finds nothing.
		readBefore, readAfter, listed bool
	}{
		{"list read before the result", true, false, false},
		{"list read after the result", false, true, false},
		{"list read before and after the result", true, true, false},
		{"topic removed between the reads of the list and of the topic", true, false, true},
		{"no event about the list", false, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			tr, st := newTree(t, Config{}, znode.PathTopicConfigs, znode.PathTopics)
			var order []string
			r := newRunner(st, func(ev api.Event) {
				e := ev.(api.TopicsChanged)
				order = append(order, fmt.Sprintf("topics %d, gone %v", len(e.Topics), e.Gone))
			})
			step := func(list bool) {
				if list {
					st.markLists(znode.PathTopics)
				}
				if err := r.step(t.Context(), st.takePending()); err != nil {
					t.Fatal(err)
				}
			}
			w := api.Write{Seq: 1, Body: api.CreateTopic{Name: "t", ID: cluster.TopicID{1}, Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1}}}}}}
			err := st.Commit(t.Context(), []api.Write{w}, func(rs []api.Result) {
				if c.listed {
					r.queueTopic("t", false)
				}
				delete(tr.nodes, znode.TopicPath("t"))
				if c.readBefore {
					step(!c.listed)
				}
				order = append(order, fmt.Sprint("result ", rs[0].Outcome == api.Applied))
			})
			if err != nil {
				t.Fatal(err)
			}
			step(c.readAfter)
			step(true)
			if want := []string{"result true", "topics 0, gone [t]"}; !slices.Equal(order, want) {
				t.Errorf("%q, want %q", order, want)
			}
		})
	}
}

// Many topics that Commit has created are read like other new topics: by multiRead, and each once.
func TestCreatedTopicsAreReadOnce(t *testing.T) {
	tr, st := newTree(t, Config{}, znode.PathTopicConfigs, znode.PathTopics)
	var writes []api.WriteBody
	for i := range 2 * client.ManyReads {
		writes = append(writes, api.CreateTopic{Name: fmt.Sprint("t", i), ID: cluster.TopicID{byte(i)}, Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1}}}}})
	}
	seen := map[string]int{}
	r := newRunner(st, func(ev api.Event) {
		for _, topic := range ev.(api.TopicsChanged).Topics {
			seen[topic.Name]++
		}
	})
	half := len(writes) / 2
	for _, part := range [][]api.WriteBody{writes[:half], writes[half:]} {
		if _, err := commitAll(t, st, part...); err != nil {
			t.Fatal(err)
		}
		d := st.takePending()
		unwatched := len(r.unwatched)
		d.lists[slices.IndexFunc(st.lists, func(l watchedList) bool { return l.has(znode.PathTopics) })] = true
		if err := r.step(t.Context(), d); err != nil {
			t.Fatal(err)
		}
		if len(d.created) != half || len(r.unwatched)-unwatched != half {
			t.Errorf("%d topics to read, %d by multiRead, want %d", len(d.created), len(r.unwatched)-unwatched, half)
		}
	}
	if len(seen) != len(writes) || len(r.topics.polled) != 0 || len(tr.nodes) == 0 {
		t.Errorf("%d topics delivered, %d are waiting", len(seen), len(r.topics.polled))
	}
	for name, n := range seen {
		if n != 1 {
			t.Errorf("%s was delivered %d times", name, n)
		}
	}
}
