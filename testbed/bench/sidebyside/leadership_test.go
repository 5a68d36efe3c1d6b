package main

import (
	"testing"
	"time"

	"baton/kafka/wire"
)

func TestLeadership(t *testing.T) {
	a := &receivers{layout: newLayout(perTopic, 3), stubs: []*stub{{id: 101}, {id: 102}, {id: 103}}}
	begun := time.Now()
	at := func(ms int) time.Time { return begun.Add(time.Duration(ms) * time.Millisecond) }
	check := func(l *leadership, offline, ever int, longest time.Duration) {
		t.Helper()
		if l.offline != offline || l.ever != ever || l.longest != longest {
			t.Errorf("%d are without a leader, %d were, the longest for %s; expected %d, %d, %s", l.offline, l.ever, l.longest, offline, ever, longest)
		}
	}

	l := newLeadership(a, true, time.Time{})
	l.told(0, wire.LeaderAndIsr, 0, 101, at(0)) // as before
	l.told(1, wire.LeaderAndIsr, 0, 102, at(1)) // the next leader knows before the last one
	l.told(0, wire.LeaderAndIsr, 0, 102, at(2))
	check(l, 0, 0, 0)
	l.told(1, wire.LeaderAndIsr, 0, 101, at(10))
	check(l, 1, 1, 0)
	l.told(0, wire.LeaderAndIsr, 0, 101, at(13))
	check(l, 0, 1, 3*time.Millisecond)
	l.told(2, wire.UpdateMetadata, 0, -1, at(20)) // clients of one broker find no leader
	l.told(2, wire.UpdateMetadata, 1, -1, at(20))
	check(l, 2, 2, 3*time.Millisecond)
	l.told(2, wire.UpdateMetadata, 0, 101, at(25))
	l.told(2, wire.UpdateMetadata, 1, 102, at(26))
	check(l, 0, 2, 6*time.Millisecond)

	l = newLeadership(a, false, begun)
	for i := range perTopic {
		l.told(0, wire.UpdateMetadata, i, -1, at(i))
		l.told(0, wire.LeaderAndIsr, i, 101, at(i))
	}
	check(l, 0, perTopic, (perTopic-1)*time.Millisecond)
	if !l.complete.Equal(at(perTopic - 1)) {
		t.Error(l.complete.Sub(begun))
	}
}
