package docs_test

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestEachScreenshotIsShown: `make screenshots` renews only the pictures that a page shows, so any other one would become outdated.
func TestEachScreenshotIsShown(t *testing.T) {
	files, err := filepath.Glob("page/*")
	if err != nil || len(files) == 0 {
		t.Fatal("no screenshots:", err)
	}
	all := strings.Join(slices.Collect(maps.Values(pages(t))), "\n")
	for _, file := range files {
		if !strings.Contains(all, filepath.ToSlash(file)+")") {
			t.Errorf("no page shows docs/%s", file)
		}
	}
}
