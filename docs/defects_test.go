// Package docs_test holds the documents to what they name.
package docs_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"baton/docs"
)

var (
	quoted   = regexp.MustCompile("`([^`]+)`")
	goTest   = regexp.MustCompile(`^([a-z][a-z0-9/]*)\.(Test\w+)$`)
	scenario = regexp.MustCompile(`^[a-z/]+/testdata/\w+$`)
	// source ends a bug: a Kafka issue, a KIP, or a method of Kafka.
	source = regexp.MustCompile(` \([^()]*(KAFKA-\d+|KIP-\d+|\w\.\w+\x60)[^()]*\)\.$`)
)

// TestDefectsHaveTheirTests: every bug in defects.md has a source, and tests that exist.
func TestDefectsHaveTheirTests(t *testing.T) {
	packages, listed := map[string]map[string]bool{}, map[string]bool{}
	for line := range strings.Lines(strings.ReplaceAll(docs.Text("development/defects.md"), "\n  ", " ")) {
		item, ok := strings.CutPrefix(strings.TrimSpace(line), "- ")
		if !ok {
			continue
		}
		bug := source.ReplaceAllString(item, "")
		if bug == item {
			t.Errorf("%q has no source", bug)
		}
		listed[bug] = true
		if defectTests[bug] == "" {
			t.Errorf("no test is named for %q", bug)
		}
		for name := range strings.FieldsSeq(defectTests[bug]) {
			if why := missing(t, packages, name); why != "" {
				t.Errorf("%s: %s", why, bug)
			}
		}
	}
	for bug := range defectTests {
		if !listed[bug] {
			t.Errorf("defects.md has no bug %q", bug)
		}
	}
}

// missing says why a test that was named is none, "" if it is one.
func missing(t *testing.T, packages map[string]map[string]bool, name string) string {
	if scenario.MatchString(name) {
		if _, err := os.Stat(filepath.Join("..", name)); err != nil {
			return err.Error()
		}
		return ""
	}
	m := goTest.FindStringSubmatch(name)
	if packages[m[1]] == nil {
		packages[m[1]] = tests(t, filepath.Join("..", m[1]))
	}
	if !packages[m[1]][m[2]] {
		return name + " does not exist"
	}
	return ""
}

// tests returns the top-level functions of a package's test files.
func tests(t *testing.T, dir string) map[string]bool {
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]bool{}
	for _, f := range files {
		file, err := parser.ParseFile(token.NewFileSet(), f, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv == nil {
				out[f.Name.Name] = true
			}
		}
	}
	return out
}
