package archtest

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The tree in ARCHITECTURE.md has a line for each folder at the top, in the order of the layers, and for each part of the largest ones.
func TestTreeHasEachFolder(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(repository, "ARCHITECTURE.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, tree, _ := strings.Cut(string(page), "```text\n")
	tree, _, _ = strings.Cut(tree, "```")
	listed, parents := map[string]bool{}, []string{}
	var top []string
	for line := range strings.Lines(tree) {
		if name, _, _ := strings.Cut(strings.TrimSpace(line), " "); strings.HasSuffix(name, "/") {
			parents = append(parents[:strings.Index(line, name)/2], name)
			listed[path.Join(parents...)] = true
			if len(parents) == 1 {
				top = append(top, path.Clean(name))
			}
		}
	}
	if want := slices.Concat(layers...); !slices.Equal(top, want) {
		t.Errorf("the tree has the layers %v, expected %v", top, want)
	}
	for dir := range listed {
		if len(packagesIn(t, dir)) == 0 {
			t.Errorf("the tree has %s, which has no package", dir)
		}
	}
	for _, dir := range packagesIn(t, ".") {
		for !listed[dir] && path.Dir(dir) != "." && !isSplit(path.Dir(dir)) {
			dir = path.Dir(dir)
		}
		if !listed[dir] {
			t.Errorf("the tree lacks %s", dir)
		}
	}
}

func isSplit(dir string) bool { return dir == "testbed" || dir == "kafka" || dir == "controller" }
