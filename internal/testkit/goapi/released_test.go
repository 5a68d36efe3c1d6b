package main

//tier:background The tests only read source files.

import (
	"os"
	"strings"
	"testing"
)

// Programs that were written for the last release still compile. To mend a failure, keep the old name as a deprecated alias or method.
func TestReleasedAPIStays(t *testing.T) {
	commit, err := os.ReadFile("../../base/version/LAST_RELEASE")
	must(t, err)
	stored, err := os.ReadFile("testdata/released.txt")
	must(t, err)
	text, ok := strings.CutPrefix(string(stored), header(strings.TrimSpace(string(commit))))
	if !ok || text == "" {
		t.Fatal("testdata/released.txt is not the API of the commit in LAST_RELEASE: run make released-api")
	}
	packages, err := load("../../..")
	must(t, err)
	released := parse(text)
	// Its released comment says that later releases add methods.
	delete(released["<baton/admin.CompleteNode>"], "(required)")
	for _, loss := range losses(released, describe(packages)) {
		t.Error(loss)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
