package main

import (
	"strings"
	"testing"

	"baton/admin"
)

func TestStatusOfAnOlderObserver(t *testing.T) {
	for why, want := range map[string]bool{
		"controller.mode=observe: this Baton only watches until an operator runs `baton takeover`": true,
		"another Baton is active": false,
	} {
		var st admin.Status
		st.Instance.Ready, st.Instance.Mode, st.Instance.Why = true, "observe", why
		var out strings.Builder
		if statusTable(&out, st); strings.Contains(out.String(), "Observes only:") != want {
			t.Errorf("%s:\n%s", why, &out)
		}
	}
}
