package zkstore

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"baton/controller/api"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

func markAll(topics int) (paths []string, writes []api.Write) {
	for n := range topics {
		name := fmt.Sprint("t", n)
		paths = append(paths, znode.TopicPath(name))
		writes = append(writes, api.Write{Seq: uint64(n), Class: api.Topics, Body: api.MarkTopic{Topic: name}})
	}
	return append(paths, znode.PathDeleteTopics), writes
}

func TestManyTopicsYieldToElections(t *testing.T) {
	lost := func(st *Store) { st.event(client.Event{Type: jute.EventChildrenChanged, Path: znode.PathBrokerIDs}) }
	for name, c := range map[string]struct {
		topics int
		before func(*Store)
		waits  time.Duration
	}{
		"no election":       {500, func(*Store) {}, 0},
		"a broker is lost":  {500, lost, electionGap},
		"endless elections": {500, func(st *Store) { st.elections.begin() }, longestYield},
		"a few topics":      {5, func(st *Store) { st.elections.begin() }, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			paths, writes := markAll(c.topics)
			_, st := newTree(t, Config{}, paths...)
			got, began := &results{m: map[uint64]api.Result{}}, time.Now()
			c.before(st)
			if err := st.Commit(t.Context(), writes, got.done); err != nil || len(got.m) != c.topics || time.Since(began) != c.waits {
				t.Errorf("%s: %d results after %v, want %d after %v: %v", name, len(got.m), time.Since(began), c.topics, c.waits, err)
			}
		})
	}
}

func TestAnElectionPassesTopicsThatYield(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		paths, marks := markAll(500)
		states, bodies := sets(1)
		_, st := newTree(t, Config{InFlight: 1}, append(paths, states...)...)
		marked, elected := &results{m: map[uint64]api.Result{}}, &results{m: map[uint64]api.Result{}}
		end, done := st.elections.begin(), make(chan error)
		go func() { done <- st.Commit(t.Context(), marks, marked.done) }()
		synctest.Wait()
		err := st.Commit(t.Context(), []api.Write{{Body: bodies[0], Class: api.Offline}}, elected.done)
		if synctest.Wait(); err != nil || len(elected.m) != 1 || len(marked.m) != 0 {
			t.Errorf("%d states and %d markers are written: %v", len(elected.m), len(marked.m), err)
		}
		end()
		if err := <-done; err != nil || len(marked.m) != len(marks) {
			t.Errorf("%d markers are written in the end: %v", len(marked.m), err)
		}
	})
}
