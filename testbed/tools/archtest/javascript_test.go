package archtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"baton/testbed/kit/tier"
)

func TestNewJavaScriptIsLintedAndTyped(t *testing.T) {
	tier.Need(t, tier.Release) // it needs Node.js, and fetches the tools
	if _, err := exec.LookPath("npx"); err != nil {
		tier.Missing(t, "the linter of JavaScript needs Node.js")
	}
	const typed = "/** @param {number} n */\nfunction twice(n) { return older(2 * n); }\n"
	for name, c := range map[string]struct{ file, text, want string }{
		"clean":               {"admin/page/new.js", typed, ""},
		"a wrong type":        {"admin/page/new.js", typed + "twice('1');\n", "TS2345"},
		"no types":            {"admin/page/new.js", "function twice(n) { return 2 * n; }\n", "TS7006"},
		"a lint finding":      {"admin/page/new.js", typed + "debugger;\n", "no-debugger"},
		"a broken older file": {"admin/page/topic.js", "function (\n", "TS1003"},
		"no types in a test":  {"testbed/new.js", "function twice(n) { return 2 * n; }\n", ""},
		"a finding in a test": {"testbed/new.js", "debugger;\n", "no-debugger"},
	} {
		dir := t.TempDir()
		files := map[string]string{"admin/page/page.js": "function older(n) { debugger; return n; }\n", "admin/page/clean.js": "older(1);\n"}
		files[c.file] = c.text
		for file, text := range files {
			os.MkdirAll(filepath.Join(dir, filepath.Dir(file)), 0o755)
			os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644)
		}
		out, err := exec.Command(filepath.Join(repository, ".ci/lint-javascript"), dir).CombinedOutput()
		if (err == nil) != (c.want == "") || !strings.Contains(string(out), c.want) {
			t.Errorf("%s: want %q, got %v\n%s", name, c.want, err, out)
		}
	}
}
