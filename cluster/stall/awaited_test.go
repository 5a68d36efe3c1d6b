package stall

import (
	"maps"
	"slices"
	"testing"

	"baton/isr"
	"baton/partition"
)

// Broker 3 is doubtful. Broker 1 leads both partitions, and has had a record above the high watermark in the first one.
func TestWhenWritesWaitForADoubtfulFollower(t *testing.T) {
	first, second := Key{ID: partition.ID{Topic: "t"}, Leader: 1}, Key{ID: partition.ID{Topic: "t", Number: 1}, Leader: 1}
	all := isr.Set{1, 2, 3}
	held, idle := Followed{ISR: all, End: 11, High: 10}, Followed{ISR: all, End: 5, High: 5}
	withheld := Followed{ISR: all, End: 11, High: Withheld}
	for name, c := range map[string]struct {
		was, is, other Followed
		secondFollower int64
		want           []int32
	}{
		"only it lacks the record":           {held, held, idle, 11, []int32{3}},
		"more records wait by now":           {held, Followed{ISR: all, End: 20, High: 10}, idle, 11, []int32{3}},
		"a new leader hides its watermark":   {withheld, withheld, idle, 11, []int32{3}},
		"the other follower lacks it, too":   {held, held, idle, 10, nil},
		"the record is committed":            {held, Followed{ISR: all, End: 12, High: 11}, idle, 11, nil},
		"it has fetched in another one":      {held, held, Followed{ISR: all, End: 6, High: 6}, 11, nil},
		"the record has only just come":      {Followed{ISR: all, End: 10, High: 10}, held, idle, 11, nil},
		"the leader epoch has changed":       {held, Followed{Epoch: 1, ISR: all, End: 11, High: 10}, idle, 11, nil},
		"the ISR has only two replicas":      {Followed{ISR: isr.Set{1, 3}, End: 11, High: 10}, held, idle, 11, nil},
		"it has left the ISR of another one": {held, held, Followed{ISR: isr.Set{1, 2}, End: 6, High: 6}, 11, []int32{3}},
	} {
		got := Awaited(isr.Set{3}, map[Key]Followed{first: c.was, second: idle}, map[Key]Followed{first: c.is, second: c.other},
			map[Copy]int64{{first, 2}: c.secondFollower})
		if !slices.Equal(slices.Sorted(maps.Keys(got)), c.want) || c.want != nil && !slices.Equal(got[3], []partition.ID{first.ID}) {
			t.Errorf("%s: writes wait for %v, want %v", name, got, c.want)
		}
	}
}
