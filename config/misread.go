package config

// This file finds values that a properties file gives another meaning than their author has.

import (
	"cmp"
	"fmt"
	"strings"
)

// warnMisread warns about comments after a value, and about values in UTF-8, among the settings that Baton uses.
func (l *loader) warnMisread() {
	for _, key := range l.order {
		g, s := l.raw[key], specOf(key)
		if used := s != nil || strings.HasPrefix(key, "config.providers."); !used || g.origin != OriginFile || IsSecret(key) {
			continue
		}
		if s != nil && s.label {
			continue
		}
		if hint := cmp.Or(l.commentHint(key, g.value), l.encodingHint(key, g.value)); hint != "" {
			l.warn(SeverityWarn, []string{key}, "%s: %s is read as %s, %s", g.where, key, quote(s.masked(g.value)), hint)
		}
	}
}

// commentHint is empty unless a value seems to end in a comment. A # within a word can be meant, if the value is valid with it.
func (l *loader) commentHint(key, value string) string {
	before, _, found := strings.Cut(value, "#")
	if !found || trim(before) == before && before != "" && l.accepts(key, value) {
		return ""
	}
	const hint = "because # begins a comment only at the start of a line"
	meant := asUTF8(trim(before))
	if !l.accepts(key, meant) || specOf(key).masked(meant) != meant {
		return hint
	}
	return fmt.Sprintf("%s; write %s=%s", hint, key, escape(meant))
}

// encodingHint is misreadHint, unless the line that it advises would be refused, too.
func (l *loader) encodingHint(key, value string) string {
	if meant := misread(value); invisibleHint(meant) == "" && !l.accepts(key, meant) {
		return ""
	}
	return misreadHint(key, value)
}

// accepts reports whether a value is valid for a key, as far as that shows without other keys and files.
func (l *loader) accepts(key, value string) bool {
	s := specOf(key)
	return s == nil || l.refers(value) || s.parse(&Config{scoped: map[string]Secret{}}, value) == nil
}
