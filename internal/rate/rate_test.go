package rate

import "testing"

func TestLimiter(t *testing.T) {
	l := New(int64(5000), 1)
	for _, step := range []struct {
		what            string
		now             int64
		perSecond, want int
	}{
		{"the initial action", 5000, 4, 1},
		{"too early", 5249, 4, 0},
		{"fractions add up", 5250, 4, 1},
		{"half a second", 5750, 4, 2},
		{"only one second is saved up", 60_000, 4, 4},
		{"a new rate", 60_100, 100, 10},
		{"no rate", 90_000, 0, 0},
	} {
		got := 0
		for ; l.Allows(step.now, step.perSecond); got++ {
			l.Take()
		}
		if got != step.want {
			t.Errorf("%s: %d actions, want %d", step.what, got, step.want)
		}
	}
	if l.Take(); l.Allows(91_999, 1) || !l.Allows(92_000, 1) {
		t.Error("an action that was not allowed must delay the next one by its own time")
	}
}
