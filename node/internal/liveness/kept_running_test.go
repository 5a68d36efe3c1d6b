package liveness

import (
	"testing"
	"time"
)

func TestWhatShowsThatABrokerHasRestarted(t *testing.T) {
	ago := func(d time.Duration) time.Time { return now0.Add(-d) }
	for name, c := range map[string]struct {
		witness
		ended bool
	}{
		"nothing has happened":             {witness{seenAt: now0}, false},
		"it has only lost its session":     {witness{seenAt: now0, changedAt: now0}, false},
		"a proxy has closed a connection":  {witness{seenAt: now0, closedAt: now0}, false},
		"these two happen an hour apart":   {witness{seenAt: now0, closedAt: ago(time.Hour), changedAt: now0}, false},
		"it crashes, and its session ends": {witness{seenAt: now0, closedAt: ago(18 * time.Second), changedAt: now0}, true},
		"it closes its session first":      {witness{seenAt: now0, closedAt: now0, changedAt: ago(time.Second)}, true},
		"its port is closed":               {witness{seenAt: now0, refused: true}, true},
		"it runs at another address":       {witness{seenAt: now0, moved: true}, true},
		"it is cut off for a minute":       {witness{seenAt: ago(time.Minute), changedAt: ago(time.Minute)}, false},
		"it never returns":                 {witness{seenAt: ago(time.Hour)}, true},
	} {
		if why := c.whyEnded(now0); why != "" != c.ended {
			t.Errorf("%s: the evidence is %q", name, why)
		}
	}
}
