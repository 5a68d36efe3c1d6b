package job

import (
	"strings"
	"testing"
)

func TestSummary(t *testing.T) {
	running := Head{State: Running, Steps: 2000}
	for _, c := range []struct {
		p       Progress
		percent int
		want    string
	}{
		{Progress{Head: running, Done: 1200, Bytes: 4e12, CopiedBytes: 1e12, SecondsLeft: new(int64(30_000))}, 25,
			"1,200 of 2,000 steps done, 1 TB of 4 TB copied, about 8 hours left"},
		{Progress{Head: running, Done: 1999, Bytes: 10, CopiedBytes: 12, SecondsLeft: new(int64(1))}, 99,
			"1,999 of 2,000 steps done, 12 B of 10 B copied, about 1 second left"},
		{Progress{Head: Head{State: Paused, Steps: 4}, Done: 1, Skipped: 1, SecondsLeft: new(int64(9))}, 50, "1 of 4 steps done, 1 skipped"},
		{Progress{Head: Head{State: Ended, Steps: 1, Result: &Result{Cancelled: true, Remaining: 2}}}, 0,
			"cancelled with 0 of 1 step done; 2 replicas could not be moved"},
		{Progress{Head: running, Done: 2000}, 100, "2,000 of 2,000 steps done"},
	} {
		if got := c.p.Summary(); got != c.want || c.p.Percent() != c.percent {
			t.Errorf("got %d %%, %q; want %d %%, %q", c.p.Percent(), got, c.percent, c.want)
		}
	}
}

func TestNameIsShortText(t *testing.T) {
	h := Head{Command: "reassign \x1b[2J\n" + strings.Repeat("ä", 500)}
	if got := h.Name(); strings.ContainsAny(got, "\x1b\n") || len([]rune(got)) > 80 || !strings.HasPrefix(got, `the job "reassign `) {
		t.Errorf("got %q", got)
	}
}
