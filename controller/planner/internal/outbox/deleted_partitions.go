package outbox

import (
	"iter"
	"slices"

	"baton/cluster"
	"baton/partition"
)

// deletedPartitions numbers the partitions that brokers have to remove from their metadata. These may have left the image, and so have no
// slots. With the numbers, each name is kept and sorted once, and each broker needs only a bit for it. The zero value is empty.
type deletedPartitions struct {
	numbers map[partition.ID]int32
	ids     []partition.ID // by number
	unused  []int32
	// Each number that is in use is in one of these. sorted is in the order of the names.
	sorted, added []int32
}

// number returns the number of a partition, and gives it one if it has none.
func (d *deletedPartitions) number(id partition.ID) int32 {
	n, known := d.numbers[id]
	if known {
		return n
	}
	if last := len(d.unused) - 1; last >= 0 {
		n, d.unused = d.unused[last], d.unused[:last]
		d.ids[n] = id
	} else {
		n, d.ids = int32(len(d.ids)), append(d.ids, id)
	}
	if d.numbers == nil {
		d.numbers = map[partition.ID]int32{}
	}
	d.numbers[id], d.added = n, append(d.added, n)
	return n
}

// has reports whether a set of numbers has a partition.
func (d *deletedPartitions) has(set *cluster.Slots, id partition.ID) bool {
	if set.Len() == 0 {
		return false
	}
	n, known := d.numbers[id]
	return known && set.Has(n)
}

// byName iterates over the partitions of a set in the order of their names.
func (d *deletedPartitions) byName(set *cluster.Slots) iter.Seq2[int32, partition.ID] {
	d.sortAdded()
	return func(yield func(int32, partition.ID) bool) {
		for i, left := 0, set.Len(); left > 0; i++ {
			if n := d.sorted[i]; set.Has(n) {
				if left--; !yield(n, d.ids[n]) {
					return
				}
			}
		}
	}
}

// list returns the partitions of a set, sorted.
func (d *deletedPartitions) list(set *cluster.Slots) (ids []partition.ID) {
	for _, id := range d.byName(set) {
		ids = append(ids, id)
	}
	return ids
}

func (d *deletedPartitions) sortAdded() {
	d.sorted, d.added = mergeInto(d.sorted, d.added, func(a, b int32) int { return partition.Compare(d.ids[a], d.ids[b]) }), nil
}

// retain frees all numbers but those of a set.
func (d *deletedPartitions) retain(set *cluster.Slots) {
	switch set.Len() {
	case 0:
		*d = deletedPartitions{}
	case len(d.numbers):
	default:
		d.sortAdded()
		d.sorted = slices.DeleteFunc(d.sorted, func(n int32) bool {
			if !set.Has(n) {
				delete(d.numbers, d.ids[n])
				d.unused = append(d.unused, n)
			}
			return !set.Has(n)
		})
	}
}
