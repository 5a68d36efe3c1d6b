package znode

import (
	"strings"
	"testing"

	"baton/partition"
)

func TestStatePaths(t *testing.T) {
	ids := []partition.ID{{Topic: "a"}, {Topic: strings.Repeat("x", 249), Number: 1<<31 - 1}, {Topic: "b-1", Number: 10}}
	got := StatePaths(ids)
	for i, want := range []string{"/brokers/topics/a/partitions/0/state", "/brokers/topics/" + ids[1].Topic + "/partitions/2147483647/state",
		"/brokers/topics/b-1/partitions/10/state"} {
		if got[i] != want || StatePath(ids[i]) != want {
			t.Errorf("%s and %s, want %s", got[i], StatePath(ids[i]), want)
		}
	}
	if got := StatePaths(nil); len(got) != 0 {
		t.Error(got)
	}
}

func TestUsersNameIsSanitizedAsKafkaDoes(t *testing.T) {
	for in, want := range map[string]string{"alice": "alice", "a b+c*d~e": "a%20b%2Bc%2Ad%7Ee", "CN=x,O=y": "CN%3Dx%2CO%3Dy", "<default>": "%3Cdefault%3E",
		"a-b_c.d": "a-b_c.d", "ü/": "%C3%BC%2F"} {
		if got := Sanitized(in); got != want {
			t.Errorf("%q: %s, want %s", in, got, want)
		}
	}
}
