package archtest

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// linearSearch finds a partition by its number in a list, from the beginning.
var linearSearch = regexp.MustCompile(`slices\.(Index|Contains)Func\([^\n]*func\(\w+ (api\.Reassignment\) bool \{ return \w+\.ID|[\w.]+\) bool \{ return \w+\.Number) == `)

// The controller looks up partitions by number with cluster.Topic.Partition, kernel.IndexOf or a map. If an operation on a topic searched
// the list for each of its partitions, its cost would grow with the square of their number.
func TestNoLinearPartitionSearch(t *testing.T) {
	var files []string
	for _, dir := range []string{"controller/api", "controller/planner", "controller/planner/internal/*", "node", "kafka/server"} {
		some, err := filepath.Glob("../../../" + dir + "/*.go")
		if err != nil || len(some) == 0 {
			t.Fatalf("no source files in %s: %v", dir, err)
		}
		files = append(files, some...)
	}
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		if found := linearSearch.Find(text); found != nil {
			t.Errorf("%s: %s", f, found)
		}
	}
	if !linearSearch.MatchString("i := slices.IndexFunc(t.Partitions, func(p cluster.Partition) bool { return p.Number == it.ID.Number })") {
		t.Error("the pattern finds nothing")
	}
}
