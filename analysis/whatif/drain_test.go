package whatif

import (
	"fmt"
	"testing"

	"baton/analysis/snapshot"
)

func TestDrain(t *testing.T) {
	offline := led(ids3(3, 1, 2), []int32{3, 1})
	offline.Offline = []int32{2}
	d := document(led(ids3(1, 2, 3), ids3(1, 2, 3)), led(ids3(1, 3, 2), ids3(1, 3, 2)), led([]int32{1, 4}, []int32{1}), led(ids3(2, 1, 3), ids3(2, 1, 3)), offline)
	d.Topics = append(d.Topics, snapshot.Topic{Name: "x", Marked: true, Deleting: true, Partitions: []snapshot.Partition{led(ids3(1, 2, 3), ids3(1, 2, 3))}})
	for _, c := range []struct {
		ids, drained []int32
		want         string
	}{
		{[]int32{1}, nil, "3 leaders, 2 move, 1 partition has no other in-sync replica that can lead (t-2), [{2 1 2} {3 1 2}]"},
		{[]int32{1}, []int32{2}, "3 leaders, 2 move, 1 partition has no other in-sync replica that can lead (t-2), [{3 1 3}]"},
		{[]int32{1, 2, 3}, nil, "5 leaders, 0 move, 5 partitions have no other in-sync replica that can lead (t-0, t-1, t-2, t-3, t-4), []"},
		{[]int32{4}, nil, "0 leaders, 0 move, <nil>, []"},
	} {
		d.Drained = c.drained
		p, err := Drain(d, c.ids)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%d leaders, %d move, %v, %v", p.Leads, p.Moves, p.Staying, p.Leaders); got != c.want {
			t.Errorf("%v:\ngot  %s\nwant %s", c.ids, got, c.want)
		}
	}
	if _, err := Drain(d, []int32{9}); err == nil {
		t.Error("an unknown broker is drained")
	}
}

func TestNotInSync(t *testing.T) {
	moving := led(ids3(1, 2, 3), []int32{1, 2})
	moving.Removing = []int32{3}
	d := document(led(ids3(1, 2, 3), ids3(1, 2, 3)), led(ids3(1, 2, 4), []int32{1, 2}), moving)
	d.Brokers[1].Leaving = true
	d.Brokers = append(d.Brokers, snapshot.Broker{ID: 5, Suspected: true})
	d.Topics = append(d.Topics, snapshot.Topic{Name: "x", Marked: true, Partitions: []snapshot.Partition{led([]int32{1, 3}, []int32{1})}})
	for _, c := range []struct {
		ids  []int32
		want string
	}{
		{[]int32{3}, ""},
		{[]int32{3, 1}, ""},
		{[]int32{2}, "broker 2 is shutting down"},
		{[]int32{4}, "1 partition is not in sync on broker 4 (t-1)"},
		{[]int32{3, 4}, "1 partition is not in sync on them (t-1)"},
		{[]int32{1, 7}, "broker 7 is offline"},
		{[]int32{5}, "broker 5 accepts no connections"},
	} {
		if got := NotInSync(d, c.ids); got != c.want {
			t.Errorf("%v: %q, want %q", c.ids, got, c.want)
		}
	}
}

// A restarted broker waits only for replicas that can get in sync.
func TestNotInSyncEnds(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*snapshot.Document, *snapshot.Partition)
		accept []string
		want   string
	}{
		"behind":                            {want: "1 partition is not in sync on broker 3 (t-0)--accept-offline t"},
		"accepted":                          {accept: []string{"t"}},
		"in a failed log directory":         {want: "1 partition is in a failed log directory on broker 3 (t-0)--accept-offline t", change: func(_ *snapshot.Document, p *snapshot.Partition) { p.FailedDirs, p.Offline = []int32{3}, []int32{3} }},
		"added by a reassignment":           {change: func(_ *snapshot.Document, p *snapshot.Partition) { p.Adding = []int32{3} }},
		"a leader will be elected soon":     {change: func(_ *snapshot.Document, p *snapshot.Partition) { p.Leader = -1 }, want: "1 partition is not in sync on broker 3 (t-0)--accept-offline t"},
		"its state is invalid":              {change: func(_ *snapshot.Document, p *snapshot.Partition) { p.Leader, p.Unreadable = -1, "no JSON" }},
		"all in-sync replicas lost records": {change: func(_ *snapshot.Document, p *snapshot.Partition) { p.Leader, p.LostRecords = -1, true }},
		"offline": {change: func(d *snapshot.Document, p *snapshot.Partition) {
			p.Leader, p.Offline, d.Brokers = -1, []int32{1, 2}, d.Brokers[2:]
		}},
	} {
		d := document(led(ids3(1, 2, 3), []int32{1, 2}))
		if c.change != nil {
			c.change(d, &d.Topics[0].Partitions[0])
		}
		got := ""
		if r := WhyNotInSync(d, []int32{3}, Accept{Offline: c.accept}); r != nil {
			got = r.String() + r.Accept
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// NotInSync returns why a replica on one of the brokers is not in sync, empty if all are. See WhyNotInSync.
func NotInSync(doc *snapshot.Document, ids []int32) string {
	if r := WhyNotInSync(doc, ids, Accept{}); r != nil {
		return r.String()
	}
	return ""
}
