package whatif

import (
	"fmt"
	"strings"
	"testing"

	"baton/analysis/snapshot"
)

// racked puts brokers 1 and 2 in rack a, and 3 and 4 in rack b.
func racked(d *snapshot.Document) *snapshot.Document {
	for i := range d.Brokers {
		rack := string(rune('a' + i/2))
		d.Brokers[i].Rack = &rack
	}
	return d
}

func TestCanStopTogether(t *testing.T) {
	d := racked(document(led(ids3(1, 3, 4), ids3(1, 3, 4)), led(ids3(2, 3, 4), ids3(2, 3, 4))))
	for _, c := range []struct {
		ids  []int32
		want string // the first reason; empty: yes
	}{
		{[]int32{1}, ""},
		{[]int32{1, 2}, ""},
		{[]int32{3, 4}, "2 partitions would be under min.insync.replicas"},
		{[]int32{1, 2, 3, 4}, "2 partitions would go offline"},
	} {
		v, err := CanStopTogether(d, c.ids, Accept{})
		if err != nil || v.OK != (c.want == "") || !v.OK && !strings.HasPrefix(v.Reasons[0].String(), c.want) {
			t.Errorf("%v: %+v, %v", c.ids, v, err)
		}
		if v.Broker != c.ids[0] || len(c.ids) == 1 && v.Brokers != nil || len(c.ids) > 1 && fmt.Sprint(v.Brokers) != fmt.Sprint(c.ids) {
			t.Errorf("%v: brokers %d, %v", c.ids, v.Broker, v.Brokers)
		}
	}
	d = document(led([]int32{3}, []int32{3}), led(ids3(1, 2, 4), ids3(1, 2, 4)))
	d.Brokers = d.Brokers[:3]
	d.Away = []snapshot.Away{{ID: 4}}
	d.Topics[0].Partitions[1].Offline = []int32{4}
	v, err := CanStopTogether(d, []int32{3, 4}, Accept{})
	if err != nil || v.OK || len(v.Reasons) != 1 || v.Reasons[0].String() != "1 partition would go offline: its only replica is on one of these brokers (t-0)" {
		t.Errorf("one of them offline: %+v, %v", v, err)
	}
	if v, err := CanStopTogether(d, []int32{4}, Accept{}); err != nil || !v.OK || !v.Gone {
		t.Errorf("offline already: %+v, %v", v, err)
	}
	if _, err := CanStopTogether(d, []int32{1, 9}, Accept{}); err == nil || !strings.Contains(err.Error(), "unknown broker 9") {
		t.Error(err)
	}
}

func TestRestartOrderNamesOfflineBrokers(t *testing.T) {
	d := document(led(ids3(1, 2, 4), ids3(1, 2, 4)))
	d.Brokers, d.Away = d.Brokers[:3], []snapshot.Away{{ID: 4}, {ID: 5}} // 5 has no replicas: it was removed from the cluster
	if o := RestartOrder(d, 0); fmt.Sprint(o.Offline) != "[4]" {
		t.Errorf("offline: %v", o.Offline)
	}
}

func TestRestartOrder(t *testing.T) {
	across, within := led(ids3(3, 1, 4), ids3(3, 1, 4)), led(ids3(1, 2, 3), ids3(1, 2, 3))
	for _, c := range []struct {
		name   string
		d      *snapshot.Document
		atOnce int
		want   string
		why    []string
	}{
		{"fewest leaders first", racked(document(led([]int32{1, 3}, []int32{1, 3}), led([]int32{2, 4}, []int32{2, 4}), led([]int32{4}, []int32{4}))), 0, "[3 4] [1 2]",
			[]string{"rack b leads the fewest partitions", "rack a leads at least as many partitions as those before; all its brokers can restart together"}},
		{"rack with common partitions", racked(document(across, across, within)), 0, "[2] [1] [4] [3]",
			[]string{"rack a leads the fewest", "the rest of rack a", "rack b leads at least as many partitions as those before; broker 3 has to wait, because t-0", "the rest of rack b"}},
		{"one at a time", racked(document(led([]int32{1, 3}, []int32{1, 3}))), 1, "[3] [4] [2] [1]", nil},
		{"without racks", document(led([]int32{1, 3}, []int32{1, 3})), 0, "[2] [3] [4] [1]", []string{"this broker leads the fewest partitions"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := RestartOrder(c.d, c.atOnce)
			var got []string
			for i, s := range o.Steps {
				got = append(got, fmt.Sprint(s.Brokers))
				if i < len(c.why) && !strings.HasPrefix(s.Why, c.why[i]) {
					t.Errorf("step %d: %s", i+1, s.Why)
				}
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("%v, expected %s\n%+v", got, c.want, o.Steps)
			}
		})
	}
}
