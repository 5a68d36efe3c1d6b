// Package phrase writes numbers, lists and names for readers.
package phrase

import (
	"cmp"
	"iter"
	"slices"
	"strconv"
	"strings"
)

// Count returns a number with its noun: "1 topic", "2 topics".
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}

// Many is Count with commas: "1,397 topics".
func Many(n int, noun string) string {
	if n == 1 {
		return Count(n, noun)
	}
	return Thousands(n) + " " + noun + "s"
}

// Thousands returns a number with commas: 1,397.
func Thousands(n int) string {
	s := strconv.Itoa(n)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// IDs returns the ids of brokers: "1, 2".
func IDs(ids []int32) string {
	return strings.Join(Each(ids, func(id int32) string { return strconv.Itoa(int(id)) }), ", ")
}

// Each returns the text of each item. The result is never nil.
func Each[T any](items []T, text func(T) string) []string {
	out := make([]string, len(items))
	for i, item := range items {
		out[i] = text(item)
	}
	return out
}

// Internal reports whether a topic, or a partition by its name, belongs to Kafka or one of its tools: __consumer_offsets, _schemas.
func Internal(name string) bool { return strings.HasPrefix(name, "_") }

// UsersFirst orders the names of users' topics and partitions before internal ones, for a stable sort. By the alphabet, the 50
// partitions of __consumer_offsets would fill every list that has room for a few.
func UsersFirst(a, b string) int {
	switch x, y := Internal(a), Internal(b); {
	case x == y:
		return 0
	case y:
		return -1
	}
	return 1
}

// Topics returns the names of topics in the order for readers: users' topics first, then by the alphabet.
func Topics(names iter.Seq[string]) []string {
	return slices.SortedFunc(names, func(a, b string) int { return cmp.Or(UsersFirst(a, b), cmp.Compare(a, b)) })
}

// Few returns at most limit names of partitions, users' first and otherwise in their order. It sorts names in place.
func Few(names []string, limit int) []string {
	slices.SortStableFunc(names, UsersFirst)
	return names[:min(len(names), limit)]
}

// Baton is the one name by which operators know a Baton. Its instance.name alone is often also the host of a broker.
func Baton(id int32, name string) string { return "Baton " + strconv.Itoa(int(id)) + " (" + name + ")" }
