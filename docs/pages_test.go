package docs_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"baton/docs"
)

func pages(t *testing.T) map[string]string {
	t.Helper()
	all, err := docs.Pages("..")
	if err != nil {
		t.Fatal(err)
	}
	return all
}

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ +(.*)$`)
)

// TestLinks: each link between files of the repository leads to a file, and to a heading in it.
func TestLinks(t *testing.T) {
	all := pages(t)
	for page, text := range all {
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(m[1], "#")
			target := page
			if file != "" {
				target = filepath.ToSlash(filepath.Join(filepath.Dir(page), file))
			}
			if _, err := os.Stat(filepath.Join("..", target)); err != nil {
				t.Errorf("%s: %s leads nowhere", page, m[1])
				continue
			}
			if anchor != "" && !anchors(all[target])[anchor] {
				t.Errorf("%s: %s has no heading #%s", page, target, anchor)
			}
		}
	}
}

// runners are the tests that run the commands of pages.
var runners = map[string]string{
	"docs/install.md": "testbed/e2e/stories.TestTakeoverPages", "docs/takeover.md": "testbed/e2e/stories.TestTakeoverPages", "docs/migration.md": "testbed/e2e/stories.TestTakeoverPages",
	"docs/first-hour.md":    "testbed/e2e/stories.TestTakeoverPages",
	"docs/restart.md":       "testbed/e2e/stories.TestMaintenancePage",
	"docs/security.md":      "testbed/e2e/stories.TestSecurityPage",
	"docs/compatibility.md": "testbed/e2e/stories.TestBesideOtherSoftware",
	"docs/operations.md":    "cmd/controller.TestPages", "docs/monitoring.md": "cmd/controller.TestPages", "docs/troubleshooting.md": "cmd/controller.TestPages",
	"docs/recovery.md": "cmd/controller.TestPages", "docs/upgrade.md": "cmd/controller.TestPages",
	"docs/demo.md": "cmd/controller.TestDemoPage", "docs/balance.md": "cmd/controller.TestBalancePage",
	"docs/connect.md": "cmd/controller.TestConnectPage", "docs/backup.md": "cmd/controller.TestBackupPage",
	"README.md": "cmd/controller.TestReadme",
}

// reasons are why no test runs a block of commands: it needs systemd, or a package manager or root to install something, or it starts this
// repository's tools, which CI does.
var reasons = []string{"systemd", "packages", "make"}

// command is a line that an operator would type.
var command = regexp.MustCompile(`(?m)^\s*(sudo|systemctl|baton|make|go|curl|kcat|kafka-[a-z-]+|zookeeper-[a-z-]+)(\.sh)? `)

// TestEveryCommandIsRun: commands are in blocks of the language sh, and a test runs each of them.
func TestEveryCommandIsRun(t *testing.T) {
	for page, text := range pages(t) {
		if strings.HasPrefix(page, "docs/reference/") {
			continue // the help's examples: cmd/controller has a test of them
		}
		for _, b := range docs.Blocks(text) {
			switch {
			case b.Language != "sh":
				if command.MatchString(b.Text) && b.Language != "go" {
					t.Errorf("%s: commands outside of a block of the language sh:\n%s", page, b.Text)
				}
			case b.Reason == "make":
				for line := range strings.Lines(b.Text) {
					if !strings.HasPrefix(line, "#") {
						startsSomething(t, page, line)
					}
				}
			case b.Reason != "":
				if !slices.Contains(reasons, b.Reason) {
					t.Errorf("%s: %q is no reason not to run\n%s", page, b.Reason, b.Text)
				}
			case runners[page] == "":
				t.Errorf("%s: no test runs\n%s", page, b.Text)
			}
		}
	}
	packages := map[string]map[string]bool{}
	for page, test := range runners {
		if why := missing(t, packages, test); why != "" {
			t.Errorf("%s: %s", page, why)
		}
		dir, _, _ := strings.Cut(test, ".")
		if !contains(t, filepath.Join("..", dir, "*_test.go"), `"`+filepath.Base(page)+`"`) {
			t.Errorf("no test in %s reads %s", dir, page)
		}
	}
}

var (
	target = regexp.MustCompile(`^make (?:-\w )*([a-z-]+)`)
	goTool = regexp.MustCompile(`^go (?:run|test) ((?:\./\S+ ?)+)`)
)

// startsSomething checks that the target of make exists, or the packages of a go command.
func startsSomething(t *testing.T, page, line string) {
	t.Helper()
	if m := target.FindStringSubmatch(line); m != nil {
		if !contains(t, filepath.Join("..", "Makefile"), "\n"+m[1]+":") {
			t.Errorf("%s: the Makefile has no target %s", page, m[1])
		}
		return
	}
	m := goTool.FindStringSubmatch(line)
	if m == nil {
		t.Errorf("%s: neither a target of make nor a package: %s", page, line)
		return
	}
	for _, dir := range strings.Fields(m[1]) {
		if _, err := os.Stat(filepath.Join("..", dir)); err != nil {
			t.Errorf("%s: %v", page, err)
		}
	}
}

// contains reports whether one of the files has the text.
func contains(t *testing.T, pattern, text string) bool {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(files, func(f string) bool {
		have, err := os.ReadFile(f)
		return err == nil && strings.Contains(string(have), text)
	})
}

// anchors returns the names that GitHub gives to a page's headings.
func anchors(text string) map[string]bool {
	out := map[string]bool{}
	for _, m := range heading.FindAllStringSubmatch(text, -1) {
		out[strings.Map(func(r rune) rune {
			switch {
			case r == ' ':
				return '-'
			case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
				return unicode.ToLower(r)
			}
			return -1
		}, m[1])] = true
	}
	return out
}
