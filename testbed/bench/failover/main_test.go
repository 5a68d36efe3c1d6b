package main

import (
	"strings"
	"testing"
	"time"
)

func TestRow(t *testing.T) {
	const s = time.Second
	r := row{what: "a broker", controller: "KRaft", writes: []time.Duration{9 * s, s, 2 * s, 3 * s}, leaders: []time.Duration{s},
		acknowledged: 7}
	if want := "| a broker | KRaft | 4 | 2.50 | 1.00 | 9.00 | 7 | 0 | 1.00 | 1.00 | 1.00 |"; r.String() != want {
		t.Errorf("got %s, want %s", r, want)
	}
	names, _, _ := strings.Cut(header, "\n")
	for _, r := range []row{r, {}} {
		if strings.Count(r.String(), "|") != strings.Count(names, "|") {
			t.Errorf("%s does not fit the header", r)
		}
	}
}

func TestChosenSettings(t *testing.T) {
	got := chosen("1,6", "kafka,baton", 4)
	if len(got) != 2 || got[0].kills != (kills{kafka: 4, baton: 4}) || got[1].kills != (kills{baton: 4}) {
		t.Errorf("without KRaft: %+v", got)
	}
	if got := chosen("10", "baton", 4); len(got) != 1 || got[0].partitions != 4000 {
		t.Errorf("only the tenth: %+v", got)
	}
	if got := chosen("2", "kraft", 10); len(got) != 1 || got[0].kills != (kills{kraft: 3}) {
		t.Errorf("only KRaft: %+v", got)
	}
}
