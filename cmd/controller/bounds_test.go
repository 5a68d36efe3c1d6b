package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"baton/admin"
	"baton/analysis/explain"
	"baton/controller/journal/entry"
)

// Whatever grows with the cluster is cut, and the output says so.
func TestListsAreBounded(t *testing.T) {
	const many = 5000
	texts := slices.Repeat([]string{"old-clicks: being deleted"}, many)
	st := sample()
	st.InProgress, st.BadZnodes = texts, slices.Repeat(st.BadZnodes, many)
	partitions := slices.Repeat([]*explain.Explanation{{Topic: "t", Served: true}}, many)
	elected := electOutput{Elected: texts, NotNeeded: texts, Failed: make([]failedElection, many)}
	why := admin.Why{Explanation: entry.Explanation{Logs: make([]entry.Remark, many)}}
	for want, write := range map[string]func(io.Writer){
		"and 4990 more":     func(w io.Writer) { statusTable(w, st) },
		"offline-0":         func(w io.Writer) { explainTopic(w, append(partitions, &explain.Explanation{Topic: "offline"})) },
		"and 4,980 more":    func(w io.Writer) { elected.table(w, true) },
		"4980 older notes":  func(w io.Writer) { whyTable(w, why, entry.Answer{Missing: texts, Gone: texts, Unreached: texts}, nil) },
		"and 4950 more":     func(w io.Writer) { remainsTable(w, make([]remains, many)) },
		"Missing: and 4990": func(w io.Writer) { printIncomplete(w, entry.Answer{Missing: texts}) },
	} {
		var out strings.Builder
		if write(&out); out.Len() > 5000 || !strings.Contains(out.String(), want) {
			t.Errorf("want %q in at most 5,000 bytes, got %d: %.1000s", want, out.Len(), &out)
		}
	}
	if err := incompleteError(entry.Answer{Missing: texts}); len(fmt.Sprint(err)) > 500 {
		t.Errorf("%.1000v", err)
	}
}
