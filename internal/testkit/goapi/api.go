package main

// This file has the list of an API, and its form as text.

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// api has the members of each package that other modules can import, and of each type that these lead to. The key of a package is its
// path. The key of a type is <path.Name>, and descriptions refer to it that way.
type api map[string]members

// members has a description for each exported name. A name in parentheses is a property of the type itself.
type members map[string]string

var typeKey = regexp.MustCompile(`<[\w/.-]+\.\w+>`)

// indirect begins the description of a method that needs a pointer, and of a promoted field, which a literal cannot set. A member may
// lose this mark, but not gain it.
const indirect = "indirect "

func (a api) String() string {
	var b strings.Builder
	for _, owner := range slices.Sorted(maps.Keys(a)) {
		b.WriteString(owner + "\n")
		for _, name := range slices.Sorted(maps.Keys(a[owner])) {
			b.WriteString("\t" + name + " " + a[owner][name] + "\n")
		}
	}
	return b.String()
}

// parse is the reverse of String.
func parse(text string) api {
	a, last := api{}, members{}
	for line := range strings.Lines(text) {
		name, description, isMember := strings.Cut(strings.TrimSpace(line), " ")
		if isMember {
			last[name] = description
		} else {
			last = members{}
			a[name] = last
		}
	}
	return a
}
