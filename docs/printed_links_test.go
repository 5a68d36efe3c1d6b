package docs_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// releasedLinks are those that a released command, alert or packaged file has. Operators may still look them up, so none may be removed.
const releasedLinks = `
docs/address.md
docs/backup.md
docs/backup.md#save-backups
docs/balance.md
docs/brokers-alone.md
docs/brokers-alone.md#what-has-to-be-known
docs/compatibility.md#idle-connections
docs/connect.md
docs/connect.md#which-cluster-a-command-takes
docs/how/jobs.md#what-never-happens
docs/how/log-comparison.md
docs/how/log-comparison.md#how-a-loss-is-reported
docs/how/logins.md#relayed-logins
docs/how/stalls.md
docs/how/stalls.md#automatic-replacement
docs/migration.md#after-a-migration-was-rolled-back
docs/monitoring.md
docs/monitoring.md#web-page
docs/oauth.md
docs/operations.md#restart-all-brokers
docs/reference/causes.md
docs/reference/snapshot.md
docs/security.md
docs/security.md#a-password-for-readers
docs/security.md#who-may-do-what
docs/snapshot.md
docs/troubleshooting.md#unknown-logs
docs/troubleshooting.md#zookeeper-was-restored
docs/upgrade.md
`

var printedLink = regexp.MustCompile(`\b(docs/[\w/-]+\.md)(?:#([\w-]+))?`)

func TestReleasedLinks(t *testing.T) {
	checkPrintedLinks(t, pages(t), "a release", releasedLinks)
}

// TestLinksInTheCode covers advice, help, alerts, the web page, packaged files and comments.
func TestLinksInTheCode(t *testing.T) {
	all := pages(t)
	kinds := []string{".go", ".html", ".js", ".json", ".properties", ".service", ".sh", ".yaml", ".yml"}
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != ".." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata"),
			path == filepath.Join("..", "e2e", "logs"), path == filepath.Join("..", "dist"), path == filepath.Join("..", "bin"):
			return filepath.SkipDir
		case d.IsDir() || !slices.Contains(kinds, filepath.Ext(path)):
			return nil
		}
		text, err := os.ReadFile(path)
		checkPrintedLinks(t, all, path, string(text))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// checkPrintedLinks checks that each page which a text names exists, with its heading.
func checkPrintedLinks(t *testing.T, all map[string]string, source, text string) {
	t.Helper()
	for line := range strings.Lines(text) {
		if !strings.Contains(line, "docs/") {
			continue // much faster than the pattern
		}
		for _, m := range printedLink.FindAllStringSubmatch(line, -1) {
			if all[m[1]] == "" || m[2] != "" && !anchors(all[m[1]])[m[2]] {
				t.Errorf("%s: %s leads nowhere", source, m[0])
			}
		}
	}
}
