package main

// This file finds what an API has lost.

import (
	"fmt"
	"maps"
	"slices"
)

// losses returns a line for each part of the released API that is missing or different now. Types may have moved, so they are not matched
// by their names: the successor of a type is the one that stands in its place in a declaration.
func losses(released, now api) (found []string) {
	type pair struct{ released, now, route string }
	var queue []pair
	for _, key := range slices.Sorted(maps.Keys(released)) {
		if !typeKey.MatchString(key) {
			queue = append(queue, pair{key, key, key})
		}
	}
	paired := map[string]pair{}
	for ; len(queue) > 0; queue = queue[1:] {
		p := queue[0]
		if first, ok := paired[p.released]; ok {
			if first.now != p.now {
				found = append(found, fmt.Sprintf("%s has %s, but %s has %s; both had %s", p.route, p.now, first.route, first.now, p.released))
			}
			continue
		}
		paired[p.released] = p
		for _, name := range slices.Sorted(maps.Keys(released[p.released])) {
			was, is, route := released[p.released][name], now[p.now][name], p.route+"."+name
			switch {
			case is == "":
				found = append(found, fmt.Sprintf("%s is missing in %s; it was %s", route, p.now, was))
			case shape(is) != shape(was) && indirect+shape(is) != shape(was):
				found = append(found, fmt.Sprintf("%s has changed from %s to %s", route, was, is))
			default:
				successors := typeKey.FindAllString(is, -1)
				for i, key := range typeKey.FindAllString(was, -1) {
					queue = append(queue, pair{key, successors[i], route})
				}
			}
		}
	}
	return found
}

// shape returns a description without the names of the module's types.
func shape(description string) string { return typeKey.ReplaceAllString(description, "<>") }
