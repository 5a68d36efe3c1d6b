package main

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra/doc"
)

var share = flag.String("share", "", "directory for the man pages and completion scripts that packages install below /usr/share")

// TestShare writes the man pages and the completion scripts, for `make install` and `make dist`.
func TestShare(t *testing.T) {
	dir := *share
	if dir == "" {
		dir = t.TempDir()
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	create := func(path ...string) string {
		t.Helper()
		file := filepath.Join(append([]string{dir}, path...)...)
		must(os.MkdirAll(filepath.Dir(file), 0o755))
		return file
	}
	root := (&app{}).root()
	root.DisableAutoGenTag = true // it has the date
	must(root.GenBashCompletionFileV2(create("bash-completion", "completions", "baton"), true))
	must(root.GenZshCompletionFile(create("zsh", "site-functions", "_baton")))
	must(root.GenFishCompletionFile(create("fish", "vendor_completions.d", "baton.fish"), true))
	man := filepath.Dir(create("man", "man1", "baton.1"))
	must(doc.GenManTree(root, &doc.GenManHeader{Section: "1", Source: "Baton", Manual: "Baton"}, man)) // the date is $SOURCE_DATE_EPOCH
	for path, want := range map[string]string{"man/man1/baton.1": "baton-takeover", "man/man1/baton-takeover.1": "baton check",
		"man/man1/baton-restart-order.1":    "--at-once",
		"bash-completion/completions/baton": "baton", "zsh/site-functions/_baton": "#compdef baton",
		"fish/vendor_completions.d/baton.fish": "complete -c baton"} {
		text, err := os.ReadFile(filepath.Join(dir, path))
		if err != nil || !strings.Contains(strings.ReplaceAll(string(text), `\`, ""), want) {
			t.Errorf("%s has no %q: %v", path, want, err)
		}
	}
}
