package entry

import (
	"bytes"
	"encoding/json"
	"os"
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
		var got []byte
		for _, e := range Events(entries) {
			e.Importance, e.OfflineTopics = routine, "" // that release did not have them
			got = append(appendJSON(got, e), '\n')
		}
		if want := read(name + ".events"); !bytes.Equal(got, want) {
			t.Errorf("%s:\n%s\nwant:\n%s", name, got, want)
		}
	}
}
