package admin

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"baton/analysis/verdict"
)

// judging is a Baton whose verdict has its name, and why it has not asked the active one.
type judging struct {
	*standby
	name, noSession string
}

func (j judging) Problems(_ context.Context, _ int, unasked string) verdict.Report {
	return verdict.Report{Impact: verdict.Unknown, Summary: j.name + ": " + unasked, Control: &verdict.Control{NoSession: j.noSession}}
}

func TestStandbyWithASessionKnowsBetter(t *testing.T) {
	for _, c := range []struct{ active, standby, want string }{
		{"", "", `"active: "`}, {"lost", "lost", `"active: "`}, {"lost", "", "standby: " + verdict.ActiveNoSession},
	} {
		active := httptest.NewServer(localHandler(judging{&standby{fakeNode: &fakeNode{}}, "active", c.active}, Options{}))
		other := judging{&standby{fakeNode: &fakeNode{}, to: peerOf(active)}, "standby", c.standby}
		if _, body := get(t, localHandler(other, Options{}), PathProblems); !strings.Contains(body, c.want) {
			t.Errorf("%+v: %s", c, body)
		}
		active.Close()
	}
}
