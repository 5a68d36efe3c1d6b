package backoff

import (
	"math"
	"testing"
)

func TestSeries(t *testing.T) {
	for d, want := range map[Doubling[int64]][]int64{
		{100, 1001}:              {100, 200, 400, 800, 1001, 1001},
		{100, 400}:               {100, 200, 400, 400},
		{100, 401}:               {100, 200, 400, 401},
		{100, 30}:                {30, 30},
		{0, 30}:                  {0, 0},
		{1 << 61, math.MaxInt64}: {1 << 61, 1 << 62, math.MaxInt64, math.MaxInt64},
	} {
		var last int64
		for earlier, pause := range want {
			if last = d.Next(last); last != pause || d.Pause(earlier) != pause {
				t.Errorf("%v after %d pauses: Next is %d and Pause is %d, want %d", d, earlier, last, d.Pause(earlier), pause)
			}
		}
	}
}

func TestAnyCount(t *testing.T) {
	for earlier, want := range map[int]int64{-1: 3, 62: 50, 64: 50, math.MaxInt: 50} {
		if got := (Doubling[int64]{3, 50}).Pause(earlier); got != want {
			t.Errorf("Pause(%d) = %d, want %d", earlier, got, want)
		}
	}
}
