package coresim

import (
	"baton/internal/ordered"
	"baton/partition"
	"baton/partition/unclean"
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
	s.p.batons, s.p.lags, s.p.settings.Recovery = 2, true, unclean.Policy{Default: unclean.TakeLongest}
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

// withLostSessions cuts the brokers off from ZooKeeper for seconds, and has Batons fail. No process of a broker ends, so no log loses a
// record. All elections are clean, and only Batons write states, so nothing else could explain a report of a loss.
func (s *sim) withLostSessions() {
	s.p.dirtyLogs, s.p.lags, s.p.onlyClean, s.p.old = false, false, true, 0
	s.p.settings.UncleanElection, s.p.settings.Recovery, s.p.settings.LeadersWriteISR = false, unclean.Policy{}, false
	s.p.pace, s.p.chaos = s.r.between(2000, 6000), 20_000
	s.p.kinds = []func(*sim){(*sim).cutOffZooKeeper, (*sim).expireBaton, (*sim).crashBaton}
}

// withLostSessionsAndRestarts adds restarts that lose records, so each election depends on whether a process has kept running.
func (s *sim) withLostSessionsAndRestarts() {
	s.withLostSessions()
	s.p.dirtyLogs, s.p.pace = true, s.r.between(500, 2500)
	s.p.lostAcks, s.p.slowZK, s.p.slowNet = s.r.n(40), s.r.n(50), s.r.n(30)
	oneSession := func(s *sim) { pick(&s.r, s.brokers).sessionEnds() }
	s.p.kinds = append(s.p.kinds, (*sim).cutOffZooKeeper, oneSession, oneSession,
		func(s *sim) { pick(&s.r, s.brokers).die(s.r.between(50, 1500)) },
		func(s *sim) { pick(&s.r, s.brokers).die(s.r.between(50, 300)) },
		func(s *sim) {
			for _, b := range s.brokers {
				b.sessionEnds()
			}
		})
}

// cutOffZooKeeper ends the sessions of all registered brokers. They go on replicating, and register again one after the other.
func (s *sim) cutOffZooKeeper() {
	s.mark("cut-off")
	for _, b := range s.brokers {
		p, n := b.proc, s.zk.brokers[b.id]
		if p == nil || n == nil || n.owner != b.session {
			continue
		}
		s.trace("broker %d is cut off from ZooKeeper", b.id)
		s.zk.expire(b.session)
		p.cutOff = true
		s.after(s.r.between(500, 4000), func() {
			if p.cutOff = false; p.alive {
				b.session = s.zk.open()
				p.register()
			}
		})
	}
}
