package zkstore

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/zkstore/znode"
)

// The next controller loads what was saved of removed topics, until it is deleted.
func TestRemovedTopicsAreSaved(t *testing.T) {
	state := stateOf(1, 17, 1, 2)
	removed := api.RemovedTopic{Name: "a", ID: cluster.TopicID{1}, Partitions: make([]api.RemovedPartition, 12)}
	for i := range removed.Partitions {
		removed.Partitions[i].Number, removed.Partitions[i].Assignment.Replicas = int32(i), []int32{1, 2, 3}
	}
	p := &removed.Partitions[2]
	p.State, p.Lapsed, p.Removed, p.Assignment.Adding, p.Assignment.Removing = &state, []int32{2}, []int32{4}, []int32{3}, []int32{1}
	withoutID := api.RemovedTopic{Name: "b", Partitions: removed.Partitions[:1]}
	superseded := api.RemovedTopic{Name: "c", ID: cluster.TopicID{2}, SupersededBy: cluster.TopicID{3}}
	tr, st := smallCluster(t)
	for _, step := range []struct {
		save api.RemovedTopic
		want []api.RemovedTopic
	}{
		{removed, []api.RemovedTopic{removed}},
		{withoutID, []api.RemovedTopic{removed, withoutID}},
		{superseded, []api.RemovedTopic{removed, withoutID, superseded}},
		{api.RemovedTopic{Name: "a"}, []api.RemovedTopic{withoutID, superseded}},
	} {
		if got, err := commitAll(t, st, api.SaveRemovedTopic{RemovedTopic: step.save}); err != nil || got[0].Outcome != api.Applied {
			t.Fatalf("%+v, %v", got, err)
		}
		for i := range step.want {
			step.want[i].Zxid = tr.nodes[znode.ChildPath(znode.PathRemoved, step.want[i].Name)].stat.Mzxid
		}
		if c, err := st.s.Store(st.fence).Load(t.Context()); err != nil || !reflect.DeepEqual(c.Removed, step.want) || len(c.Alarms) > 0 {
			t.Errorf("after saving %s: %+v, %v", step.save.Name, c, err)
		}
	}
	if data := string(tr.nodes[znode.PathRemoved+"/b"].data); data != `{"version":1,"partitions":{"0":{"replicas":[1,2,3]}}}` {
		t.Errorf("the released format has changed: %s", data)
	}
}

// Without a time, the verdict would name no backup.
func TestRemovalThatIsNotRecordedYetIsNew(t *testing.T) {
	_, st := smallCluster(t)
	before := time.Now().Truncate(time.Millisecond)
	if r, err := st.s.Records.ReadRemoval(t.Context(), []string{"gone"}); err != nil || r.Since.Before(before) {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestInvalidRemovedTopics(t *testing.T) {
	for data, want := range map[string]string{
		`{}`:                                                           `"version" 1, found 0`,
		`{"version":2,"partitions":7}`:                                 "a later release",
		`{"version":1,"partitions":7}`:                                 "expected JSON",
		`{"version":1,"topic_id":"x"}`:                                 "topic_id",
		`{"version":1,"superseded_by":"x"}`:                            "base64url",
		`{"version":1,"partitions":{"0":{}}}`:                          "with its replicas",
		`{"version":1,"partitions":{"x":{"replicas":[1]}}}`:            "partition number",
		`{"version":1,"partitions":{"0":{"replicas":[1],"state":{}}}}`: "partition 0: expected",
	} {
		tr, st := smallCluster(t)
		tr.put(znode.PathRemoved+"/a", data)
		c, err := st.Load(t.Context())
		if err != nil || len(c.Removed) > 0 || len(c.Alarms) != 1 || !strings.Contains(c.Alarms[0], want) {
			t.Errorf("%s: %+v, %v", data, c, err)
		}
	}
}
