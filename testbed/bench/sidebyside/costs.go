package main

import (
	"net"
	"time"

	"baton/kafka/wire"
	"baton/testbed/simbroker"
)

// costOf returns how long the stub works on a request. A broker ignores states whose leader epoch it knows.
func (s *stub) costOf(h wire.RequestHeader, body []byte) time.Duration {
	if s.costs == (simbroker.Costs{}) || h.Key != wire.LeaderAndIsr || h.Version != leaderAndISRVersion {
		return 0
	}
	l := &s.logs
	l.mu.Lock()
	defer l.mu.Unlock()
	var from, count, states, newLogs int
	err := walk(h.Key, body, visitor{
		topic: func(name, _ []byte, _ int) { from, count = l.layout.find(name) },
		partition: func(number int32, sent sentState) {
			var have replica
			if i := from + int(number); int(number) < count && i < len(l.replicas) {
				have = l.replicas[i]
			}
			if !have.open || sent.epoch > have.epoch {
				states++
			}
			if !have.open && sent.isNew {
				newLogs++
			}
		},
	})
	if err != nil {
		return 0 // answerTo reports it
	}
	return s.costs.Of(states, newLogs)
}

// work takes some time for a request, and returns false if the stub has crashed meanwhile.
func (s *stub) work(c net.Conn, cost time.Duration) bool {
	s.mu.Lock()
	done := time.Now().Add(cost)
	if s.busyUntil.After(time.Now()) { // with a request from another connection
		done = s.busyUntil.Add(cost)
	}
	// A stub that works is not idle, so the rig must not take the scenario for ended.
	s.busyUntil, s.last = done, done
	s.mu.Unlock()
	time.Sleep(time.Until(done))
	s.mu.Lock()
	defer s.mu.Unlock()
	_, open := s.conns[c]
	return open
}
