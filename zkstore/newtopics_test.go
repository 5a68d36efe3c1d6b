package zkstore

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"baton/controller/api"
	"baton/partition"
	"baton/testbed/simzk"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// Many new topics are read by multiRead, and their later changes are reported.
func TestManyNewTopics(t *testing.T) {
	servertest.InFakeTime(t, func(t *testing.T) {
		srv, cfg := ownServer(t, nil)
		a, b := open(t, cfg), open(t, cfg)
		putTopic(t, b, "old", 1)
		f := follow(t, a, claim(t, a, 2000001))
		var alone atomic.Int32
		count := srv.Inject(simzk.Fault{Op: jute.OpGetData, Match: func(r simzk.Request) bool { alone.Add(1); return false },
			Do: simzk.Hold})
		const many = 3 * newSlice / 2
		var ops []jute.MultiOp
		for n := range many {
			ops = append(ops, b.tree.OpCreate(znode.TopicPath(fmt.Sprint("new", n)), []byte(topicText("1,2,3", "2,3,1")), 0))
		}
		b.multiInBatches(t, ops)
		seen := map[string]int{}
		until(t, f, "the new topics", func(e api.TopicsChanged) bool {
			for _, topic := range e.Topics {
				seen[topic.Name] += len(topic.Partitions)
			}
			return len(seen) == many
		})
		count.Remove()
		for name, n := range seen {
			if n != 2 {
				t.Errorf("%s was delivered with %d partitions", name, n)
			}
		}
		// Some topics may have been read one by one, because there were too few for multiRead. They are watched already.
		if n := alone.Load(); n > many/2 {
			t.Errorf("%d reads of one znode for %d topics", n, many)
		}

		time.Sleep(2 * reconcileEvery / reconcileSteps) // the watches are set by then
		write(t, b, znode.TopicPath("new7"), topicText("1,2,3", "2,3,1", "3,1,2"))
		until(t, f, "a third partition", func(e api.TopicsChanged) bool { return len(e.Topics) == 1 && len(e.Topics[0].Partitions) == 3 })
		erase(t, b, znode.TopicPath("new8"))
		until(t, f, "the end of one", func(e api.TopicsChanged) bool { return len(e.Gone) == 1 && e.Gone[0] == "new8" })
	})
}

// No states are read for a topic without children.
func TestNewTopicsHaveNoStates(t *testing.T) {
	_, st := newTree(t, Config{})
	var topics []znode.FoundTopic
	for i, children := range []int32{0, 1, 0, 2} {
		n := jute.Znode{Exists: true, Stat: jute.Stat{Czxid: 5, Mzxid: 5, NumChildren: children}, Data: []byte(topicText("1,2", "2,1"))}
		topics = append(topics, znode.ReadTopic(fmt.Sprint("t", i), n))
	}
	var asked []partition.ID
	out, err := st.compare(t.Context(), topics, func(_ context.Context, ids []partition.ID) ([]api.StateRead, error) {
		asked = ids
		return make([]api.StateRead, len(ids)), nil
	})
	if err != nil || len(out.Topics) != 4 || !slices.Equal(asked, []partition.ID{{Topic: "t1", Number: 0}, {Topic: "t1", Number: 1}, {Topic: "t3", Number: 0}, {Topic: "t3", Number: 1}}) {
		t.Errorf("%d topics, states asked for: %v, %v", len(out.Topics), asked, err)
	}
}
