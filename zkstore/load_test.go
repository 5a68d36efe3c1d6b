package zkstore

import (
	"fmt"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

// topicVersion is the znode of topic t as a server returns it, and what has to be delivered after it was read.
type topicVersion struct {
	czxid, mzxid int64 // 0: it does not exist
	partitions   int   // 0: its content is invalid
	childless    bool
	errors       map[string]error
	want         string
}

// TestWhatIsDeliveredOfATopic checks the list at compare.
func TestWhatIsDeliveredOfATopic(t *testing.T) {
	refused := map[string]error{znode.TopicPath("t"): zk.ErrNoAuth}
	for name, versions := range map[string][]topicVersion{
		"each version once": {
			{czxid: 10, mzxid: 10, partitions: 1, want: "version 10, states [0]"},
			{czxid: 10, mzxid: 10, partitions: 1},
			{czxid: 10, mzxid: 11, partitions: 1, want: "version 11, states []"},
			{czxid: 10, mzxid: 11, partitions: 1},
		},
		"never an older version": {
			{czxid: 10, mzxid: 12, partitions: 2, want: "version 12, states [0 1]"},
			{czxid: 10, mzxid: 11, partitions: 1},
			{czxid: 10, mzxid: 12, partitions: 2},
		},
		"never an earlier topic of the same name": {
			{czxid: 10, mzxid: 10, partitions: 1, want: "version 10, states [0]"},
			{czxid: 5, mzxid: 6, partitions: 3},
			{czxid: 10, mzxid: 11, partitions: 2, want: "version 11, states [1]"},
		},
		"a topic without children has no states": {
			{czxid: 10, mzxid: 10, partitions: 1, childless: true, want: "version 10, states []"},
			{czxid: 10, mzxid: 11, partitions: 2, want: "version 11, states [1]"},
		},
		"a recreated topic has only new partitions": {
			{czxid: 10, mzxid: 10, partitions: 3, want: "version 10, states [0 1 2]"},
			{czxid: 20, mzxid: 20, partitions: 1, want: "version 20, states [0]"},
			{czxid: 20, mzxid: 21, partitions: 3, want: "version 21, states [1 2]"},
		},
		"invalid content keeps the partitions": {
			{czxid: 10, mzxid: 10, partitions: 1, want: "version 10, states [0]"},
			{czxid: 10, mzxid: 11, want: "unreadable"},
			{czxid: 10, mzxid: 11},
			{czxid: 10, mzxid: 12, partitions: 2, want: "version 12, states [1]"},
		},
		"a refused read keeps the partitions": {
			{czxid: 10, mzxid: 10, partitions: 1, want: "version 10, states [0]"},
			{czxid: 10, mzxid: 10, partitions: 1, errors: refused, want: "unreadable"},
			{czxid: 10, mzxid: 10, partitions: 1, errors: refused},
			{czxid: 10, mzxid: 11, partitions: 2, want: "version 11, states [1]"},
		},
		"a deletion once": {
			{},
			{czxid: 10, mzxid: 10, partitions: 1, want: "version 10, states [0]"},
			{want: "deleted"},
			{},
			{czxid: 20, mzxid: 20, partitions: 1, want: "version 20, states [0]"},
		},
		"nothing is recorded after an error": {
			{czxid: 10, mzxid: 10, partitions: 1, errors: map[string]error{znode.StatePath(pid(0)): zk.ErrSessionExpired}, want: "error"},
			{czxid: 10, mzxid: 10, partitions: 1, want: "version 10, states [0]"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			tr, st := newTree(t, Config{}, znode.StatePath(pid(0)), znode.StatePath(pid(1)), znode.StatePath(pid(2)))
			for i, v := range versions {
				v.putInto(tr)
				st.delivered.configs["t"] = settingsStamp{}
				got := describeDelivery(st.readTopics(t.Context(), []string{"t"}))
				if got != v.want {
					t.Errorf("read %d: %q, want %q", i, got, v.want)
				}
				if _, follows := st.delivered.configs["t"]; follows != (v.czxid != 0) {
					t.Errorf("read %d: its configuration is followed: %v", i, follows)
				}
				if got == "error" { // it has ended the session
					delivered := st.delivered
					tr, st = newTree(t, Config{}, znode.StatePath(pid(0)))
					st.delivered = delivered
				}
			}
		})
	}
}

func (v topicVersion) putInto(tr *tree) {
	tr.unreadable = v.errors
	delete(tr.nodes, znode.TopicPath("t"))
	if v.czxid == 0 {
		return
	}
	n := &treeNode{data: []byte("invalid"), stat: zk.Stat{Czxid: v.czxid, Mzxid: v.mzxid, NumChildren: 1}}
	if v.childless {
		n.stat.NumChildren = 0
	}
	var parts []api.PartitionRead
	for i := range v.partitions {
		parts = append(parts, api.PartitionRead{Number: int32(i), Assignment: partition.Assignment{Replicas: []int32{3}}})
		n.data = znode.EncodeTopic(cluster.TopicID{1}, parts, 0)
	}
	tr.nodes[znode.TopicPath("t")] = n
}

func describeDelivery(ev api.TopicsChanged, err error) string {
	var states []int32
	for _, s := range ev.States {
		states = append(states, s.ID.Number)
	}
	switch {
	case err != nil:
		return "error"
	case len(ev.Topics)+len(ev.Gone) > 1, len(ev.Topics) == 0 && len(states) > 0:
		return fmt.Sprintf("%+v", ev)
	case len(ev.Gone) == 1:
		return "deleted"
	case len(ev.Topics) == 0:
		return ""
	case ev.Topics[0].Bad != "":
		return "unreadable"
	}
	return fmt.Sprintf("version %d, states %v", ev.Topics[0].Zxid, states)
}
