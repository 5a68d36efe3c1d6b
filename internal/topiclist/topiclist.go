// Package topiclist reads and writes the values of flags that name topics. A value has names or patterns, separated by commas.
package topiclist

import (
	"path"
	"slices"
	"strings"

	"baton/internal/phrase"
)

// Items returns the names and patterns in some values.
func Items(values []string) (items []string) {
	for _, value := range values {
		items = append(items, phrase.Each(strings.Split(value, ","), strings.TrimSpace)...)
	}
	return items
}

// Set is the topics that some values select.
type Set struct {
	names    map[string]bool
	patterns []string
}

// Of returns the set for some values.
func Of(values ...string) Set {
	s := Set{names: map[string]bool{}}
	for _, item := range Items(values) {
		if s.names[item] = true; strings.ContainsAny(item, "*?[") {
			s.patterns = append(s.patterns, item)
		}
	}
	for _, value := range values { // a topic that was written into ZooKeeper by hand can have a comma
		s.names[value] = true
	}
	return s
}

// Has reports whether the set has a topic. An invalid pattern matches none.
func (s Set) Has(topic string) bool {
	return s.names[topic] || slices.ContainsFunc(s.patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, topic)
		return matches
	})
}

// perFlag keeps a value below the 128 KiB that Linux allows for one argument.
const perFlag = 500

// Flags returns the flags that select some names or patterns, quoted for a shell.
func Flags(flag string, items []string) (flags []string) {
	for some := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(items))), perFlag) {
		flags = append(flags, flag+" "+phrase.Quote(strings.Join(some, ",")))
	}
	return flags
}
