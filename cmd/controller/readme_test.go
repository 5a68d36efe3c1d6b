package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"baton/docs"
	"baton/testbed/kit/tier"
)

// TestReadme runs the README's command against the reader's own cluster, and compares the output that the README shows.
func TestReadme(t *testing.T) {
	tier.Need(t, tier.CI) // it needs a shell
	t.Parallel()
	s := newAddressSite(t, false, func(s *addressSite) {
		_, err := s.brokers[2].Stop(t.Context())
		s.must(err)
	})
	s.must(os.Chmod(s.file("baton", fmt.Sprintf("#!/bin/sh\n%s=1 exec %q \"$@\"\n", asController, self(t))), 0o700))
	s.file("env-1", "export XDG_STATE_HOME="+s.dir)
	s.replace = []string{"bin/baton", "baton", "kafka1:9092", s.seed()}
	text, err := os.ReadFile("../../README.md")
	s.must(err)
	blocks := docs.Blocks(string(text))
	shown := blocks[slices.IndexFunc(blocks, func(b docs.Block) bool { return b.Language == "text" })].Text
	out := s.run("README.md", string(text))
	for part := range strings.SplitSeq(shown, "…") {
		if !strings.Contains(out, part) {
			t.Errorf("the README shows\n%s\nbut the command prints\n%s", part, out)
		}
	}
}
