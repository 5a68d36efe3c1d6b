// Package ordered makes results independent of the order of maps.
package ordered

import (
	"cmp"
	"slices"
)

// Keys returns the keys of a map, sorted, with one allocation. The result is nil for an empty map.
func Keys[K cmp.Ordered, V any](m map[K]V) []K {
	keys := slices.Grow([]K(nil), len(m))
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}

// KeysFunc is Keys for the order of a function.
func KeysFunc[K comparable, V any](m map[K]V, compare func(a, b K) int) []K {
	keys := slices.Grow([]K(nil), len(m))
	for key := range m {
		keys = append(keys, key)
	}
	slices.SortFunc(keys, compare)
	return keys
}
