package election

import "testing"

func TestSameRecords(t *testing.T) {
	deleted := func(end int64) Log { return Log{Start: end, End: end, Last: Epochs{Min: 1, Max: 4}} }
	for _, c := range []struct {
		a, b Log
		same bool
	}{
		{*logTo(90, 3), Log{Start: 10, End: 90, Last: KnownEpoch(3)}, true},
		{*logTo(90, 3), *logTo(89, 3), false},
		{*logTo(90, 3), *logTo(90, 2), false},
		{*logTo(0, NoEpoch), *logTo(0, NoEpoch), true},
		{deleted(50), deleted(50), true},
		{deleted(50), deleted(40), false},
		{deleted(50), *logTo(50, 2), false},
	} {
		if SameRecords(c.a, c.b) != c.same || SameRecords(c.b, c.a) != c.same {
			t.Errorf("%+v and %+v: expected %v", c.a, c.b, c.same)
		}
	}
}
