package planner

import (
	"cmp"
	"maps"
	"slices"

	"baton/partition"
)

func sorted[V any](set map[partition.ID]V) []partition.ID {
	return slices.SortedFunc(maps.Keys(set), partition.Compare)
}

// sortedKeys returns the keys of a map, sorted, so that plans do not depend on the order of maps.
func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K {
	keys := make([]K, 0, len(m))
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}
