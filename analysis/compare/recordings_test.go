package compare

//tier:background The package has no goroutines and no clock.

import (
	"compress/gzip"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"baton/cluster/observed"
)

var rewrite = flag.Bool("rewrite", false, "write the expected results of the recordings")

// TestRecordings checks Baton's election rules against what Kafka's controller has decided on real clusters. `make week WEEK='-watch 10m -record FILE'`
// makes a recording.
func TestRecordings(t *testing.T) {
	files, err := filepath.Glob("testdata/*.jsonl.gz")
	if err != nil || len(files) < 4 {
		t.Fatalf("recordings %v: %v", files, err)
	}
	for _, path := range files {
		name := strings.TrimSuffix(path, ".jsonl.gz")
		t.Run(filepath.Base(name), func(t *testing.T) {
			r := Summarize(play(&Watcher{}, readRecording(t, path), 6*time.Minute), Query{})
			for _, d := range r.Differences {
				if !d.Explained {
					t.Errorf("%+v", d)
				}
			}
			r.Differences = nil
			got := strings.ReplaceAll(brief(r), " | ", "\n") + "\n"
			if *rewrite {
				if err := os.WriteFile(name+".txt", []byte(got), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if want, err := os.ReadFile(name + ".txt"); err != nil || got != string(want) {
				t.Errorf("got\n%swant\n%s%v", got, want, err)
			}
		})
	}
}

func readRecording(t *testing.T, path string) (out []observed.Change) {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	plain, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	for in := json.NewDecoder(plain); in.More(); {
		var c observed.Change
		if err := in.Decode(&c); err != nil {
			t.Fatal(err)
		}
		out = append(out, c)
	}
	return out
}
