package balance

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/internal/units"
)

// TestStoredProposals: a stored snapshot gives the same proposals on every machine. A change of the search changes the hashes on purpose.
func TestStoredProposals(t *testing.T) {
	for _, c := range []struct {
		name    string
		copies  int // of each topic; with many, the search takes the shortcuts for large clusters
		options Options
		hash    string
	}{
		{"balance", 1, Options{}, "4bc1b8ca0f394956"},
		{"balance with a limit", 1, Options{MaxBytes: 2 * units.TB}, "a39d28e69589451e"},
		{"balance of a large cluster", 32, Options{}, "1d654c26f8ae5b6b"},
		{"empty-broker", 1, Options{Empty: []int32{1, 2}}, "f2bddccd745b0254"},
		{"replication-factor", 1, Options{Topics: []string{"*"}, Factor: 2}, "343eb849521e8fce"},
	} {
		d := storedSnapshot(t, c.copies)
		p, err := Propose(d, c.options)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if got := hash(t, p.Steps); got != c.hash || len(p.Steps) == 0 {
			t.Errorf("%s: %d steps have the hash %s, want %s", c.name, len(p.Steps), got, c.hash)
		}
		if c.copies == 1 && hash(t, d) != hash(t, storedSnapshot(t, 1)) {
			t.Errorf("%s has changed the snapshot", c.name)
		}
	}
}

func hash(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(text))
}

// storedSnapshot returns the stored snapshot with each topic divided into several.
func storedSnapshot(t *testing.T, copies int) *snapshot.Document {
	t.Helper()
	f, err := os.Open(filepath.Join("testdata", "cluster.json"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	d, err := snapshot.Decode(f)
	if err != nil {
		t.Fatal(err)
	}
	var topics []snapshot.Topic
	for _, topic := range d.Topics {
		for _, p := range topic.Partitions {
			for i := range p.Sizes {
				p.Sizes[i] /= int64(copies)
			}
		}
		for i := range copies {
			topics = append(topics, topic)
			topics[len(topics)-1].Name += fmt.Sprintf(".%02d", i)
		}
	}
	d.Topics = topics
	return d
}

// TestOnlyIntegers: the package has nothing that differs between machines or runs. On arm64, Go may fuse x*y + z for floating-point
// numbers, and the order of a map changes from run to run.
func TestOnlyIntegers(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	files = append(files, "../../internal/units/units.go", "../../cluster/disk/space.go", "../../cluster/disk/group.go")
	files = slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
	if len(files) < 10 {
		t.Fatalf("found only %v", files)
	}
	for _, name := range files {
		for _, what := range notPortable(t, name, nil) {
			t.Errorf("%s has %s", name, what)
		}
	}
	const planted = `package p; import "math"; var a, b, c, d = 0.1, float32(1), wait.Seconds(), map[int]int{}; func f() { go f() }`
	if got := notPortable(t, "planted.go", planted); len(got) != 6 {
		t.Errorf("found only %q", got)
	}
}

var floating = regexp.MustCompile(`(?i)float|complex`)

// notPortable returns what a Go file has of floating-point numbers, maps of its own, goroutines, and randomness.
func notPortable(t *testing.T, name string, source any) (found []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, source, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			if floating.MatchString(n.Name) {
				found = append(found, n.Name)
			}
		case *ast.BasicLit:
			if n.Kind == token.FLOAT || n.Kind == token.IMAG || n.Value == `"math"` || strings.Contains(n.Value, "/rand") {
				found = append(found, n.Value)
			}
		case *ast.CallExpr:
			if s, ok := n.Fun.(*ast.SelectorExpr); ok && slices.Contains([]string{"Seconds", "Minutes", "Hours"}, s.Sel.Name) {
				found = append(found, s.Sel.Name+"(), which returns a floating-point number")
			}
		case *ast.MapType:
			if name != "existing.go" { // it has the snapshot's throttles, whose order it ignores
				found = append(found, "a map")
			}
		case *ast.GoStmt:
			found = append(found, "a goroutine")
		}
		return true
	})
	return found
}
