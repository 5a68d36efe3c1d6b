package main

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"baton/testbed/kit/plaintexttest"
)

// The files that commands read give the same result however an editor or a shell has saved them.
func TestFilesSavedInOtherWays(t *testing.T) {
	const elections = "{\"partitions\":\n[{\"topic\":\"orders\",\"partition\":3}]}"
	want, err := parseElections("a.json", []byte(elections), nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, saved := range plaintexttest.Variants(elections) {
		if got, err := parseElections("a.json", saved, nil); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("elections with %s: %v, %v", name, got, err)
		}
	}
}

func TestMistakesInSnapshots(t *testing.T) {
	const head = "{\n\"format\": \"baton-snapshot\",\n\"version\": 1"
	for text, want := range map[string]string{
		head + ",\n}":                            "line 3, column 13: expected no comma before }",
		head + ",\n\"taken\": \"today\"}":        "line 4, column 10: expected a time",
		head + ",\n\"topics\": [{\"name\": 1}]}": `line 4, column 21: expected text in double quotes for "name"`,
		head + "}\n" + head + "}":                "line 4, column 1: expected the end of the text, found more than one JSON document",
		"Topics: 3\n":                            "line 1, column 1: expected a value",
	} {
		if _, err := decode("s.json", strings.NewReader(text)); !strings.Contains(fmt.Sprint(err), "s.json: snapshot: "+want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}
