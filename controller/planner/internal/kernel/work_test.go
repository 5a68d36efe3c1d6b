package kernel

import (
	"maps"
	"math"
	"math/rand/v2"
	"testing"

	"baton/partition"
)

type numberWork int

func (w numberWork) Empty() bool { return w == 0 }

func TestAWorkTableBehavesLikeAMap(t *testing.T) {
	var all WorkTables
	table, want, random := NewWorkTable[numberWork](&all), map[partition.ID]numberWork{}, rand.New(rand.NewPCG(1, 2))
	numbers := []int32{math.MinInt32, -1, 0, 1, pageSize - 1, pageSize, math.MaxInt32} // a client can name any partition
	for step := range numberWork(5_000) {
		id := partition.ID{Topic: []string{"", "a"}[random.IntN(2)], Number: numbers[random.IntN(len(numbers))]}
		switch random.IntN(4) {
		case 0:
			*table.Add(id), want[id] = step+1, step+1
		case 1:
			*table.Of(id) = 0
			delete(want, id)
		case 2:
			all.DropPartition(id)
			delete(want, id)
		default:
			all.Compact()
		}
		got := map[partition.ID]numberWork{}
		for key, w := range table.All {
			if !w.Empty() {
				got[key] = *w
			}
		}
		if !maps.Equal(got, want) || *table.Of(id) != want[id] {
			t.Fatalf("step %d, %v: the table has %v, want %v", step, id, got, want)
		}
	}
	for id := range want {
		all.DropPartition(id)
	}
	if all.Compact(); table.pages != nil {
		t.Errorf("%d pages are left", len(table.pages))
	}
}
