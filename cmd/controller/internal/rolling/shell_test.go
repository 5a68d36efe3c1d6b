package rolling

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"baton/testbed/kit/tier"
)

func TestACommandOutlivesThePipeOfTheRun(t *testing.T) {
	tier.Need(t, tier.CI) // it needs a shell
	for _, dir := range []string{t.TempDir(), ""} {
		read, write, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		closed, ended := filepath.Join(t.TempDir(), "closed"), make(chan error, 1)
		go func() {
			defer write.Close()
			ended <- Shell{Dir: dir, Show: write}.Execute(3, fmt.Sprintf(`set -e; echo stop; until [ -e %q ]; do sleep 0.1; done
echo start > /dev/stderr; head -c 1000000 /dev/zero; exit 7`, closed))
		}()
		if shown, _ := io.ReadAll(io.LimitReader(read, 5)); string(shown) != "stop\n" {
			t.Errorf("the run has shown %q", shown)
		}
		read.Close()
		os.WriteFile(closed, nil, 0o600)
		if err := <-ended; fmt.Sprint(err) != "exit status 7" {
			t.Errorf("the command has not reached its end: %v", err)
		}
		if kept, err := os.ReadFile(filepath.Join(dir, "broker-3.log")); dir != "" && fmt.Sprintf("%.11s", kept) != "stop\nstart\n" {
			t.Errorf("the file has %.20q, %v", kept, err)
		}
	}
}
