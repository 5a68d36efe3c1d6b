package version

import (
	"os"
	"strings"
	"testing"
)

func TestChangelogHasThisRelease(t *testing.T) {
	text, err := os.ReadFile("../../CHANGELOG.md")
	if heading := "\n## " + Get().Version + "\n"; err != nil || !strings.Contains(string(text), heading) {
		t.Errorf("CHANGELOG.md has no heading %q: %v", heading, err)
	}
}

func TestTooOld(t *testing.T) {
	for want, versions := range map[bool][]string{
		true:  {"0.6.0", "v0.6.0", "0.6.0+1700.gc0ffee00.dirty", "0.10.0-1", "0d940217", "6123294", "a7b32e95-dirty"},
		false: {OldestPeer, OldestPeer + "+1700.gc0ffee00", OldestPeer + "-1", Get().Version, "10.0.0", "", "test", "old-d2f9104923b5"},
	} {
		for _, v := range versions {
			if TooOld(v) != want {
				t.Errorf("%q is too old: %t, want %t", v, !want, want)
			}
		}
	}
}
