package packaging

// This file runs other programs for the tests.

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"baton/testbed/kit/tier"
)

// program returns the path of a program, and fetches it if it is missing.
func program(t *testing.T, name string) string {
	t.Helper()
	var why strings.Builder
	c := exec.CommandContext(t.Context(), "./program.sh", name)
	c.Stderr = &why
	path, err := c.Output()
	if err != nil {
		tier.Unable(t, "%v: %s", err, why.String())
	}
	return strings.TrimSpace(string(path))
}

// output runs a program that has to succeed.
func output(t *testing.T, name string, args ...string) string {
	t.Helper()
	var errs strings.Builder
	c := exec.CommandContext(t.Context(), name, args...)
	c.Stderr = &errs
	out, err := c.Output()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s%s", name, args, err, out, errs.String())
	}
	return strings.TrimSpace(string(out))
}

// background starts a program, which runs until stop is called or the test ends. A failed test shows the end of its output.
func background(t *testing.T, c *exec.Cmd) (stop func() error) {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	defer log.Close()
	c.Stdout, c.Stderr = log, log
	must(t, c.Start())
	stop = sync.OnceValue(func() error {
		_ = c.Process.Signal(syscall.SIGTERM)
		defer time.AfterFunc(time.Minute, func() { _ = c.Process.Kill() }).Stop()
		return c.Wait()
	})
	t.Cleanup(func() {
		text := read(t, log.Name())
		if _ = stop(); t.Failed() {
			t.Logf("%s:\n%s", c.Path, text[max(0, len(text)-3000):])
		}
	})
	return stop
}

// await repeats an attempt until it succeeds.
func await(t *testing.T, attempt func() error) {
	t.Helper()
	end := time.Now().Add(3 * time.Minute)
	for err := attempt(); err != nil; err = attempt() {
		if time.Sleep(500 * time.Millisecond); time.Now().After(end) {
			t.Fatal(err)
		}
	}
}
