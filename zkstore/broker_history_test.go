package zkstore

import (
	"reflect"
	"strings"
	"testing"

	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/znode"
)

func TestBrokerHistoryIsSaved(t *testing.T) {
	first := api.BrokerHistory{ControllerEpoch: 7, Seen: 5, Offline: []api.BrokerSince{{ID: 3, For: 62_000}}, Registered: []api.BrokerSince{{ID: 2}}, Unknown: []int32{9},
		Uncompared: []int32{3}, ListsFor: 4}
	first.LossFor = 500_000
	first.Incomplete = []api.IncompleteReplicas{{ID: partition.ID{Topic: "t", Number: 2}, Created: 1 << 40, Copies: []int32{4},
		NeverInSync: []int32{4}, UpTo: 6,
		Gaps: partition.Gaps{{Broker: 1, Epoch: 9, From: 3, To: 80, Compacted: true}}}}
	first.Deletions = []api.PendingDeletion{{Broker: 3, Topic: "u", Partitions: []int32{0, 2}, FailedIn: 1 << 40, Exclusive: true},
		{Broker: 4, Topic: "u", Partitions: []int32{1}, Metadata: true}}
	first.Removed = []api.RemovedReplica{{ID: partition.ID{Topic: "t", Number: 1}, Created: 1 << 40, Broker: 3}}
	first.Compared = []api.ComparedBroker{{ID: 2, Epoch: 1 << 40, Awaited: 9, Acknowledged: 7, Known: -1, Failed: true, HasRecords: true}}
	first.Interrupted = []api.InterruptedWait{{ID: 2, Began: 90_000, For: 40_000}}
	for _, fate := range []string{"", "before", "after"} {
		tr, st := newTree(t, Config{}, znode.PathBatonIDs)
		if have, err := st.readBrokerHistory(t.Context()); err != nil || have != nil {
			t.Fatalf("read %+v before there is one, %v", have, err)
		}
		for _, want := range []api.BrokerHistory{first, first, {ControllerEpoch: 8}} {
			lost := false
			tr.lose = func(int) string {
				if lost {
					return ""
				}
				lost = true
				return fate
			}
			got, err := commitAll(t, st, api.SaveBrokerHistory{BrokerHistory: want})
			if err != nil || got[0].Outcome != api.Applied {
				t.Fatalf("reply lost %q: %+v, %v", fate, got, err)
			}
			tr.lose = func(int) string { return "" }
			have, err := st.readBrokerHistory(t.Context())
			if err != nil || have == nil {
				t.Fatalf("reply lost %q: read %+v, %v", fate, have, err)
			}
			if have.Age = 0; !reflect.DeepEqual(*have, want) {
				t.Errorf("reply lost %q: read %+v, want %+v", fate, have, want)
			}
		}
	}
}

// An unreadable znode does not stop a claim, and is left as it is until an operator deletes it.
func TestUnreadableBrokerHistory(t *testing.T) {
	for _, data := range []string{"", "[]", "{", `{"version":2}`, `{"version":1,"offline":[{"id":-1,"ms":1}]}`, `{"version":1,"registered":[{"id":1,"ms":-1}]}`, `{"version":1,"seen_ms":-1}`,
		`{"version":1,"loss_ms":-1}`, `{"version":1,"compared":[{"id":1,"known_ms":-2}]}`} {
		tr, st := newTree(t, Config{}, znode.PathBatonIDs)
		tr.put(znode.PathBrokers, data)
		if have, err := st.readBrokerHistory(t.Context()); err != nil || have != nil {
			t.Errorf("%q: %+v, %v", data, have, err)
		}
		if len(st.alarms) != 1 || !strings.HasPrefix(st.alarms[0], znode.PathBrokers+": ") {
			t.Errorf("%q: alarms %q", data, st.alarms)
		}
		if got, err := commitAll(t, st, api.SaveBrokerHistory{}); err != nil || got[0].Outcome != api.Failed ||
			string(tr.nodes[znode.PathBrokers].data) != data {
			t.Errorf("%q: %+v, %v, the znode is %q", data, got, err, tr.nodes[znode.PathBrokers].data)
		}
		delete(tr.nodes, znode.PathBrokers)
		if got, err := commitAll(t, st, api.SaveBrokerHistory{}); err != nil || got[0].Outcome != api.Applied {
			t.Errorf("%q deleted: %+v, %v", data, got, err)
		}
	}
}
