package version

import (
	"os"
	"strings"
	"testing"
)

func TestChangelogHasThisRelease(t *testing.T) {
	text, err := os.ReadFile("../../../CHANGELOG.md")
	if heading := "\n## " + Get().Version + "\n"; err != nil || !strings.Contains(string(text), heading) {
		t.Errorf("CHANGELOG.md has no heading %q: %v", heading, err)
	}
}
