package main

import (
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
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

// The terminal warns of the same steps as the web page.
func TestStepsThatLoseRecordsAreMarked(t *testing.T) {
	t.Parallel()
	loses := explain.Action{Do: "Add an empty disk", Command: "baton can-stop 2", Loses: true}
	var out strings.Builder
	causes(&out, &verdict.Report{Causes: []verdict.Cause{
		{Steps: []explain.Action{{Do: "Repair the disk"}, {Do: "Start broker 3"}, loses}},
		{Title: "A disk has failed", Steps: []explain.Action{loses}}}})
	const marked = "Add an empty disk (can lose records) -> baton can-stop 2\n"
	if want := "  Start broker 3\n  " + marked + "Also: A disk has failed. " + marked; out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

// The verdict before the answer must not outlast --timeout if Baton hangs.
func TestNoteOfTheVerdictObeysTheTimeout(t *testing.T) {
	inFakeTime(t, func(t *testing.T, _ loopback) {
		hangs := &fakeNode{snapshot: func([]string) *snapshot.Document { time.Sleep(time.Minute); return rackedCluster(3) }}
		a := &app{errs: t.Output(), simulated: admin.NewServer(hangs, admin.Options{}).Client()}
		a.makeParts()
		a.term.format, a.src.timeout = "table", time.Second
		g := &inspectCommands{term: a.term, src: a.src, watcher: a.watcher}
		begun := time.Now()
		if g.noteVerdict(t.Context(), ""); time.Since(begun) != a.src.timeout {
			t.Errorf("it has waited for %v of fake time", time.Since(begun))
		}
	})
}
