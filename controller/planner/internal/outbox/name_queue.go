package outbox

import (
	"slices"

	"baton/partition"
)

// nameQueue has values for partitions that are sent in portions, in the order of their names. It is for partitions that may have left the
// image, and so have no slots. It keeps its order between requests, so that a portion costs what it contains, however many others wait.
// The zero value is empty.
type nameQueue[V any] struct {
	values map[partition.ID]V // only put may add a key
	// Each key of values is in sorted or in added. Both may also have partitions that were removed since.
	sorted, added []partition.ID
}

func (q *nameQueue[V]) len() int { return len(q.values) }

// get returns the zero value for a partition that is not queued.
func (q *nameQueue[V]) get(id partition.ID) V { return q.values[id] }

func (q *nameQueue[V]) has(id partition.ID) bool {
	_, has := q.values[id]
	return has
}

// put adds a partition or replaces its value. A new name is sorted in only when the queue is next read, so that many cost one sort.
func (q *nameQueue[V]) put(id partition.ID, v V) {
	if q.values == nil {
		q.values = map[partition.ID]V{}
	}
	if !q.has(id) {
		q.added = append(q.added, id)
	}
	q.values[id] = v
}

// remove frees the memory with the last partition, because a map that was large stays slow to iterate over.
func (q *nameQueue[V]) remove(id partition.ID) {
	if delete(q.values, id); len(q.values) == 0 {
		*q = nameQueue[V]{}
	}
}

// firstWhere returns the first n partitions by name that are wanted, and leaves them in the queue. It looks at none after the last of
// them. wanted must not change the queue.
func (q *nameQueue[V]) firstWhere(n int, wanted func(partition.ID, V) bool) (ids []partition.ID) {
	q.sorted, q.added = mergeInto(q.sorted, q.added, partition.Compare), nil // a name that was removed and put again may be in both
	seen, kept := 0, 0
	for ; seen < len(q.sorted) && len(ids) < n; seen++ {
		id := q.sorted[seen]
		v, queued := q.values[id]
		if !queued {
			continue
		}
		q.sorted[kept] = id
		kept++
		if wanted(id, v) {
			ids = append(ids, id)
		}
	}
	// The gap of the removed partitions is closed from the front, so that the long rest does not move.
	copy(q.sorted[seen-kept:], q.sorted[:kept])
	q.sorted = q.sorted[seen-kept:]
	return ids
}

// mergeInto returns sorted together with added, without duplicates. It changes added.
func mergeInto[T comparable](sorted, added []T, compare func(a, b T) int) []T {
	if len(added) == 0 {
		return sorted
	}
	slices.SortFunc(added, compare)
	merged := make([]T, 0, len(sorted)+len(added))
	for _, v := range slices.Compact(added) {
		if i, found := slices.BinarySearchFunc(sorted, v, compare); !found {
			merged, sorted = append(append(merged, sorted[:i]...), v), sorted[i:]
		}
	}
	return append(merged, sorted...)
}
