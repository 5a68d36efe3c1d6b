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

var printedLink = regexp.MustCompile(`\b(docs/[\w/-]+\.md)(?:#([\w-]+))?`)

// TestLinksInTheCode covers advice, help, alerts, the web page, packaged files and comments.
func TestLinksInTheCode(t *testing.T) {
	all := pages(t)
	kinds := []string{".go", ".html", ".js", ".json", ".properties", ".service", ".sh", ".yaml", ".yml"}
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != ".." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata"),
			path == filepath.Join("..", "testbed", "e2e", "logs"), path == filepath.Join("..", "dist"), path == filepath.Join("..", "bin"):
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
