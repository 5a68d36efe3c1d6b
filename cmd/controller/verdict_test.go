package main

import (
	"testing"

	"baton/snapshot"
)

func TestExitCodeOfTheVerdict(t *testing.T) {
	t.Parallel()
	for code, inSync := range map[int][]int32{0: {3, 1, 4}, 6: {3, 4}, 7: {3}} {
		socket := serve(t, &fakeNode{st: sample(), snapshot: func([]string) *snapshot.Document { return rackedCluster(inSync...) }})
		command(t, nil, "status", "--socket", socket).want(t, 0)
		command(t, nil, "status", "--socket", socket, "--exit-code").want(t, code, "Active controller:")
		command(t, nil, "status", "--socket", socket, "--exit-code", "-o", "json").want(t, code, `"severity"`)
	}
	command(t, nil, "status", "--socket", serve(t, &fakeNode{st: sample()}), "--exit-code").want(t, 1, "there is no verdict")
	command(t, nil, "status", "--socket", "/none", "--exit-code").want(t, 5)
	command(t, nil, "status", "--socket", "/none", "--exit-code", "--watch").want(t, 2, "--exit-code cannot be used with --watch")
}
