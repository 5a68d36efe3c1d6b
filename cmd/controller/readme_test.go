package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"baton/internal/testkit/tier"
)

// TestReadme runs the README's command against the reader's own cluster.
func TestReadme(t *testing.T) {
	tier.Need(t, tier.CI) // it needs a shell
	t.Parallel()
	s := newAddressSite(t, false)
	s.must(os.Chmod(s.file("baton", fmt.Sprintf("#!/bin/sh\n%s=1 exec %q \"$@\"\n", asController, self(t))), 0o700))
	s.file("env-1", "export TMPDIR="+s.dir)
	s.replace = []string{"bin/baton", "baton", "kafka1:9092", s.seed()}
	text, err := os.ReadFile("../../README.md")
	s.must(err)
	if out := s.run("README.md", string(text)); !strings.Contains(out, "All is well") {
		t.Errorf("the command prints no verdict:\n%s", out)
	}
}
