package dev

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/testbed/kit/tier"
)

// TestMakeRunWithoutJava runs `make run` without Java on the PATH, and compares its output with the recorded session.
func TestMakeRunWithoutJava(t *testing.T) {
	tier.Need(t, tier.CI)                                           // it takes a minute
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute) // it may have to compile everything
	defer cancel()
	cmd := exec.CommandContext(ctx, "make", "-s", "-C", "../..", "run")
	cmd.Env = slices.DeleteFunc(os.Environ(), func(kv string) bool {
		// The flags of a make that runs this test must not reach the inner make.
		return slices.ContainsFunc([]string{"PATH=", "JAVA_HOME=", "MAKEFLAGS=", "MFLAGS=", "MAKELEVEL="}, func(key string) bool { return strings.HasPrefix(kv, key) })
	})
	path := pathWithoutJava(t)
	cmd.Env = append(cmd.Env, "PATH="+path, "JAVA_HOME="+t.TempDir(), "NO_COLOR=1")
	if out, err := exec.CommandContext(ctx, "env", "-i", "PATH="+path, "sh", "-c", "command -v java").CombinedOutput(); err == nil {
		t.Fatalf("Java is still on the PATH: %s", out)
	}
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"claims /controller", "new partition", "the next in-sync replica becomes leader", "OFFLINE", "an in-sync replica is online again",
		"every acknowledged message is there exactly once", "0 offline", "The proposal has",
		"steps done", "the job has ended: broker 4 has", "Broker 4 has been offline for", "broker 4 has 0 replicas",
		"Kafka's controller would elect broker 3", "13 of 13 partitions have no leader", "the logs were compared",
		"have survived a power failure", "Done: restarted 2 brokers", "ZooKeeper is restored"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("expected %q", want)
		}
	}
	if strings.Contains(string(out), "keeps crashing") {
		t.Error("the rolling restart has met a broker that keeps crashing, which makes the demo a minute longer")
	}
	if strings.Contains(string(out), "\x1b") {
		t.Error("the output has colours although NO_COLOR is set")
	}
	if more := regexp.MustCompile(`and \d+ more\n`).FindString(string(out)); more != "" {
		t.Errorf("elections that were not printed: %s", more)
	}
	checkSession(t, out)
}

// checkSession checks that testdata/session.sh replaces only the recorded session in its page, and that the committed session has the
// same kinds of lines as the new one.
func checkSession(t *testing.T, recording []byte) {
	t.Helper()
	committed, err := os.ReadFile(filepath.Join("testdata", "session.md"))
	must(t, err)
	page := filepath.Join(t.TempDir(), "demo.md")
	must(t, os.WriteFile(page, committed, 0o600))
	cmd := exec.CommandContext(t.Context(), filepath.Join("testdata", "session.sh"), page)
	cmd.Stdin = bytes.NewReader(recording)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("testdata/session.sh: %v\n%s", err, out)
	}
	renewed, err := os.ReadFile(page)
	must(t, err)
	was, now := strings.Split(string(committed), sessionMark), strings.Split(string(renewed), sessionMark)
	if len(was) != 3 || len(now) != 3 || was[0] != now[0] || was[2] != now[2] {
		t.Fatalf("testdata/session.sh changed more than the session:\n%s", renewed)
	}
	if a, b := kinds(was[1]), kinds(now[1]); !slices.Equal(a, b) {
		t.Errorf("the recorded session is old: make docs\n%s\nnow:\n%s", strings.Join(a, "\n"), strings.Join(b, "\n"))
	}
}

// sessionMark ends both markers around the session.
const sessionMark = "session -->"

var changing = regexp.MustCompile(`[\d.:]*\d[\d.:]*(ms|µs|s)?|\[[\d ]*\]|orders|payments|ledger`)

// kinds returns the distinct lines, sorted, without the parts that differ between runs.
func kinds(text string) []string {
	var out []string
	for line := range strings.Lines(text) {
		out = append(out, changing.ReplaceAllString(strings.TrimSpace(line), "_"))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// docs/demo.md contains the help text of the prompt.
func TestHelpInTheDocs(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "demo.md"))
	must(t, err)
	if !strings.Contains(string(page), "<!-- help -->\n```\n"+helpText+"\n```\n") {
		t.Errorf("docs/demo.md does not contain the current help text of the prompt:\n%s", helpText)
	}
}

// pathWithoutJava returns a directory with links to all programs on the PATH except Java.
func pathWithoutJava(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, from := range filepath.SplitList(os.Getenv("PATH")) {
		entries, _ := os.ReadDir(from)
		for _, e := range entries {
			if !strings.HasPrefix(e.Name(), "java") && !strings.HasPrefix(e.Name(), "jdk") {
				_ = os.Symlink(filepath.Join(from, e.Name()), filepath.Join(dir, e.Name())) // the first directory on the PATH takes precedence
			}
		}
	}
	return dir
}
