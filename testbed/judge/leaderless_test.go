package judge

import (
	"slices"
	"testing"
	"time"
)

func TestLeaderless(t *testing.T) {
	for name, c := range map[string]struct {
		look func(second int64) Look
		want []int64 // the seconds of the messages
	}{
		"always online":   {func(int64) Look { return Look{InSyncOnline: true} }, []int64{721}},
		"a crash loop":    {func(s int64) Look { return Look{InSyncOnline: s%80 < 40} }, []int64{1441}},
		"all are offline": {func(int64) Look { return Look{} }, nil},
		"an operator":     {func(s int64) Look { return Look{InSyncOnline: true, OperatorDecides: s < 1000} }, []int64{1721}},
		"two outages":     {func(s int64) Look { return Look{InSyncOnline: true, HasLeader: s == 999} }, []int64{721, 1721}},
		"short outages":   {func(s int64) Look { return Look{InSyncOnline: true, HasLeader: s%700 == 0} }, nil},
	} {
		var l Leaderless
		var got []int64
		for second := range int64(2000) {
			if message := l.Observe("t-0", at(second), 10*time.Minute, c.look(second)); ClassOf(message) == B {
				got = append(got, second)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: messages in the seconds %v, want %v", name, got, c.want)
		}
	}
}
