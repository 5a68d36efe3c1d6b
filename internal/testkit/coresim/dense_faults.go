package coresim

import (
	"baton/internal/base/ordered"
	"baton/partition"
	"baton/recovery"
)

// Some faults do harm only if several of them meet in one partition, which takes tens of thousands of ordinary seeds. These situations
// have no other faults.

// withUnreadableStates has brokers restart before Baton reads a corrected partition state.
func (s *sim) withUnreadableStates() {
	spoilStates := func() {
		for range 4 {
			s.badState()
		}
	}
	if s.r.chance(50) { // they restart before the correction, which hides that
		s.p.kinds, s.p.pace, s.p.chaos = []func(*sim){(*sim).bounceBroker}, 500, 6000
		s.p.lostAcks, s.p.slowZK = 50, 20 // so that Baton may not learn what has become of its last write
		s.after(s.r.between(3000, 5000), func() {
			s.bounceBroker()
			s.after(s.r.between(10, 100), spoilStates)
		})
		return
	}
	// They restart afterwards, under a Baton that has never known these states. A new session hides that.
	s.p.dirtyLogs, s.p.kinds = true, []func(*sim){
		func(s *sim) { pick(&s.r, s.brokers).die(s.r.between(200, 2000)) },
		func(s *sim) { pick(&s.r, s.brokers).sessionEnds() },
	}
	s.after(s.r.between(2000, 5000), func() {
		spoilStates()
		s.crashBatons()
	})
}

// withUncleanRecoveries has two Batons take turns in electing replicas that have fallen behind, so that their samples are outdated.
func (s *sim) withUncleanRecoveries() {
	s.p.kinds, s.p.pace, s.p.chaos = []func(*sim){(*sim).loseLeaderAndBaton}, 4000, 40_000
	s.p.batons, s.p.lags, s.p.settings.Recovery = 2, true, recovery.Policy{Default: recovery.TakeLongest}
}

// loseLeaderAndBaton kills a leader that is alone in its ISR, and mostly ends the session of the active Baton, too.
func (s *sim) loseLeaderAndBaton() {
	for _, id := range ordered.KeysFunc(s.zk.states, partition.Compare) {
		if st := s.zk.states[id].state; len(st.ISR) == 1 && st.Leader == st.ISR[0] && len(s.zk.replicas(id)) > 2 {
			s.broker(st.Leader).die(s.r.between(1000, 6000))
			for _, b := range s.batons {
				if b.leading && s.r.chance(80) {
					b.sessionEnds(s.r.between(500, 1000))
				}
			}
			return
		}
	}
}
