package crashloop

import (
	"testing"
	"time"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func TestLoops(t *testing.T) {
	at := func(minute int, e End) End {
		e.Broker, e.Epoch, e.At = 2, int64(minute), start.Add(time.Duration(minute)*time.Minute)
		return e
	}
	crash, lateCrash := End{Abrupt: true}, End{Abrupt: true, Lasted: true}
	for name, c := range map[string]struct {
		ends []End
		want int
	}{
		"one crash":                    {[]End{at(0, crash)}, 0},
		"one crash, seen twice":        {[]End{at(0, crash), at(0, crash)}, 0},
		"ten minutes apart":            {[]End{at(0, lateCrash), at(10, lateCrash)}, 2},
		"eleven minutes apart":         {[]End{at(0, crash), at(11, crash)}, 0},
		"unknown ends":                 {[]End{at(0, End{}), at(1, End{})}, 0},
		"another Baton knows better":   {[]End{at(0, crash), at(1, crash), at(1, End{Controlled: true})}, 0},
		"a shutdown in between":        {[]End{at(0, crash), at(3, End{Controlled: true, Lasted: true}), at(5, crash)}, 2},
		"a shutdown after a minute":    {[]End{at(0, crash), at(1, crash), at(3, End{Controlled: true, Lasted: true})}, 0},
		"a shutdown before a minute":   {[]End{at(0, crash), at(1, crash), at(2, End{Controlled: true})}, 2},
		"offline for long, no success": {[]End{at(0, crash), at(1, crash), at(30, crash)}, 3},
		"too old":                      {[]End{at(-40, crash), at(-39, crash)}, 0},
	} {
		if got := (Log{}).With(start.Add(30*time.Minute), c.ends...).Loops()[2]; got.Crashes != c.want {
			t.Errorf("%s: %+v, want %d crashes", name, got, c.want)
		}
	}
}

func TestLogKeepsTheNewestEnds(t *testing.T) {
	var ends []End
	for i := range maxEnds + 5 {
		ends = append(ends, End{Epoch: int64(i), At: start.Add(time.Duration(i) * time.Second)})
	}
	if l := (Log{}).With(start, ends...); len(l) != maxEnds || l[0].Epoch != 5 {
		t.Errorf("%d ends, the first is %+v", len(l), l[0])
	}
}
