package phrase

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestAbridge(t *testing.T) {
	if usual := strings.Repeat("a line of a message\n", 400); Abridge(usual) != usual {
		t.Error("a message of the usual length was changed")
	}
	got := Abridge("a topic " + strings.Repeat("€", 1_000_000) + ": expected a name")
	if len(got) > 1100 || !utf8.ValidString(got) || !strings.HasPrefix(got, "a topic €") || !strings.HasSuffix(got, "€: expected a name") ||
		!strings.Contains(got, "€… (2,999,025 more bytes) …€") {
		t.Error(got)
	}
}
