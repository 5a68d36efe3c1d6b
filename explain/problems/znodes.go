package problems

import (
	"slices"
	"strings"
)

// BadZnode is a znode whose content is invalid.
type BadZnode struct{ Path, Reason string }

func (z BadZnode) isOfJob() bool {
	return z.Path == "/baton/job" || strings.HasPrefix(z.Path, "/baton/jobs/")
}

func (z BadZnode) isRegistration() bool { return strings.HasPrefix(z.Path, "/brokers/ids/") }

// invalid describes some of the invalid znodes, each once. Several reads can find the same one.
func (f *Facts) invalid(selected func(BadZnode) bool) (out []string) {
	for _, z := range f.BadZnodes {
		if selected(z) {
			out = append(out, z.Path+": "+z.Reason)
		}
	}
	for _, text := range f.Invalid {
		if path, reason, _ := strings.Cut(text, ": "); selected(BadZnode{path, reason}) {
			out = append(out, text)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
