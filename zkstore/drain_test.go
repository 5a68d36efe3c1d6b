package zkstore

import (
	"reflect"
	"strings"
	"testing"

	"baton/controller/api"
	"baton/zkstore/znode"
)

func TestDrainedAreSaved(t *testing.T) {
	three := api.DrainedBroker{ID: 3, Who: "ann@host", Why: "a \"new\" disk", Since: 1798070400123, PerSecond: 100}
	four := api.DrainedBroker{ID: 4, Since: 1798070400000, PerSecond: 1}
	for _, fate := range []string{"", "before", "after"} {
		tr, st := newTree(t, Config{}, znode.PathBatonIDs)
		for _, want := range [][]api.DrainedBroker{{three}, {three, four}, {three, four}, {four}, nil, nil, {three}} {
			lost := false
			tr.lose = func(int) string {
				if lost {
					return ""
				}
				lost = true
				return fate
			}
			got, err := commitAll(t, st, api.SaveDrained{Brokers: want})
			if err != nil || got[0].Outcome != api.Applied {
				t.Fatalf("reply lost %q: %+v, %v", fate, got, err)
			}
			tr.lose = func(int) string { return "" }
			if have, err := st.readDrained(t.Context()); err != nil || !reflect.DeepEqual(have, want) {
				t.Errorf("reply lost %q: read %+v, want %+v, %v", fate, have, want, err)
			}
			if n := tr.nodes[znode.PathDrained]; want == nil && n != nil {
				t.Errorf("%s still exists", znode.PathDrained)
			}
		}
	}
}

// An unreadable znode does not stop a claim, and `drain` and `undrain` fail until an operator deletes it.
func TestUnreadableDrained(t *testing.T) {
	for _, data := range []string{"", "[]", "{", `{"version":2,"brokers":[]}`, `{"version":1,"brokers":[{"id":-1,"leaders_per_second":1}]}`, `{"version":1,"brokers":[{"id":1}]}`} {
		tr, st := newTree(t, Config{}, znode.PathBatonIDs)
		tr.put(znode.PathDrained, data)
		if have, err := st.readDrained(t.Context()); err != nil || have != nil {
			t.Errorf("%q: %+v, %v", data, have, err)
		}
		if len(st.alarms) != 1 || !strings.HasPrefix(st.alarms[0], znode.PathDrained+": ") {
			t.Errorf("%q: alarms %q", data, st.alarms)
		}
		four := []api.DrainedBroker{{ID: 4, PerSecond: 1}}
		for _, brokers := range [][]api.DrainedBroker{four, nil} {
			got, err := commitAll(t, st, api.SaveDrained{Brokers: brokers})
			if err != nil || got[0].Outcome != api.Failed || got[0].Reason != st.alarms[0] || string(tr.nodes[znode.PathDrained].data) != data {
				t.Errorf("%q: saving %v: %+v, %v", data, brokers, got, err)
			}
		}
		delete(tr.nodes, znode.PathDrained)
		if got, err := commitAll(t, st, api.SaveDrained{Brokers: four}); err != nil || got[0].Outcome != api.Applied {
			t.Errorf("%q: %+v, %v", data, got, err)
		}
		if have, err := st.readDrained(t.Context()); err != nil || !reflect.DeepEqual(have, four) {
			t.Errorf("%q deleted: %+v, %v", data, have, err)
		}
	}
}
