package znode

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

func TestEveryOwnZnodeIsInTheTable(t *testing.T) {
	var files []string
	for _, dirs := range []string{"..", "../*", "../internal/*"} {
		found, err := filepath.Glob(dirs + "/*.go")
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, found...)
	}
	literal := regexp.MustCompile(`"(/baton/[a-z_-]+)"`)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range literal.FindAllSubmatch(text, -1) {
			if OwnRow(string(m[1])) == nil {
				t.Errorf("%s uses %s, which has no row in ownZnodes", file, m[1])
			}
		}
	}
}
