package config

import (
	"slices"
	"strings"
	"testing"
)

// A warning names the real cause, and a line that it advises is accepted without another warning.
func TestAdvisedLinesAreAccepted(t *testing.T) {
	const comment = "# begins a comment only at the start of a line"
	for line, want := range map[string]string{
		"min.insync.replicas=2  # Größe der ISR": comment + "; write min.insync.replicas=2",
		"min.insync.replicas=2#size":             comment + "; write min.insync.replicas=2",
		"min.insync.replicas=zwei # Größe":       comment,
		"min.insync.replicas= # Größe":           comment,
		"broker.rack=Zürich\t# im Süden":         comment + `; write broker.rack=Z\u00fcrich`,
		"journal.dir=/data/#1":                   "",
		"min.insync.replicas=fünf":               "",
		"ssl.key.password=a # b":                 "",
	} {
		_, warnings, _ := Parse(strings.NewReader(minimal+line), "a.properties", nil)
		got := ""
		for _, w := range warnings {
			if _, hint, ok := strings.Cut(w.Text, ", because "); ok && strings.Contains(w.Text, " is read as ") {
				got = hint
			}
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", line, warnings, want)
		}
		if _, advised, ok := strings.Cut(got, "; write "); ok {
			if _, warnings, err := Parse(strings.NewReader(minimal+advised), "a.properties", nil); err != nil ||
				slices.ContainsFunc(warnings, func(w Warning) bool { return w.Severity != SeverityInfo }) {
				t.Errorf("%s: %q, %v", advised, warnings, err)
			}
		}
	}
}
