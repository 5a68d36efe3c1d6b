package archtest

import (
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/mod/module"
)

// TestFileNames: Go clients download a module only if each of its files has a name that every system allows. On Windows, a file cannot be called
// nul, for example, so a single one is enough to keep everybody from `go install` and `go get`.
func TestFileNames(t *testing.T) {
	root := repository
	names := 0
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if path != root && (d.Name() == ".git" || d.Name() == ".cache" || path == filepath.Join(root, "testbed", "e2e", "logs")) {
				return filepath.SkipDir
			}
			return nil
		}
		name, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		names++
		if err := module.CheckFilePath(filepath.ToSlash(name)); err != nil {
			t.Errorf("rename this file: %v", err)
		}
		return nil
	})
	if err != nil || names < 100 {
		t.Errorf("read %d names: %v", names, err)
	}
	if err := module.CheckFilePath("config/testdata/fuzz/FuzzParseProperties/nul"); err == nil || !strings.Contains(err.Error(), "Windows") {
		t.Errorf("a file called nul is accepted: %v", err)
	}
}
