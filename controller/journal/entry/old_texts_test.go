package entry

import (
	"bytes"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
)

// Release 0d940217 wrote these entries for simulated clusters. They have no About, so their meaning has to come from their texts.
func TestOldJournalsKeepTheirEvents(t *testing.T) {
	read := func(name string) []byte {
		data, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	for _, name := range []string{"old-1", "old-2"} {
		var entries []Entry
		for line := range bytes.Lines(read(name + ".jsonl")) {
			var e Entry
			if err := json.Unmarshal(line, &e); err != nil {
				t.Fatal(err)
			}
			entries = append(entries, e)
		}
		got := Events(entries)
		for line := range bytes.Lines(read(name + ".events")) {
			var want Event
			if err := json.Unmarshal(line, &want); err != nil {
				t.Fatal(err)
			}
			isSame := func(e Event) bool { // later releases add how it has ended
				return e.Key() == want.Key() && e.Last == want.Last && e.Entries == want.Entries && strings.HasPrefix(e.Text, want.Text)
			}
			if !slices.ContainsFunc(got, isSame) && !strings.HasPrefix(want.Text, "elections wait for") { // an outage tells of its waits
				t.Errorf("%s lacks %s", name, line)
			}
		}
	}
}
