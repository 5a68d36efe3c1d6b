package main

import (
	"hash/crc32"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Compaction may remove old values and tombstones. A key counts as lost if its last value is missing, or if a deleted one has returned.
func TestLostKeys(t *testing.T) {
	k := keyedWriter{last: map[string]keyedValue{"kept": {checksum: crc32.ChecksumIEEE([]byte("new"))}, "deleted": {}}}
	record := func(key, value string) *kgo.Record { return &kgo.Record{Key: []byte(key), Value: []byte(value)} }
	for _, c := range []struct {
		name  string
		topic []*kgo.Record
		lost  int
	}{
		{"complete", []*kgo.Record{record("kept", "old"), record("deleted", "old"), record("kept", "new"), record("deleted", "")}, 0},
		{"compacted", []*kgo.Record{record("kept", "new")}, 0},
		{"truncated", []*kgo.Record{record("kept", "old"), record("deleted", "old")}, 2},
		{"empty", nil, 1},
	} {
		if lost := len(k.lost(c.topic)); lost != c.lost {
			t.Errorf("%s: %d keys are lost, want %d", c.name, lost, c.lost)
		}
	}
}
