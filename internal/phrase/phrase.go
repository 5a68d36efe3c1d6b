// Package phrase writes numbers and lists for readers.
package phrase

import (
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
