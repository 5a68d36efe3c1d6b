package facts

import (
	"strings"
	"testing"

	"baton/controller/api"
)

func TestFewRejectedPartitionsAreNamed(t *testing.T) {
	if got := rejectedTexts(make([]api.Rejected, maxRejectedShown)); len(got) != maxRejectedShown {
		t.Errorf("%d texts", len(got))
	}
	if got := rejectedTexts(make([]api.Rejected, maxRejectedShown+3)); !strings.Contains(got[maxRejectedShown], " 3 more") {
		t.Errorf("%q", got[maxRejectedShown:])
	}
}
