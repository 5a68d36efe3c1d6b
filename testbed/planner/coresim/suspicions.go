package coresim

import (
	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/partition"
	"baton/testbed/judge"
)

// In a run with suspicions, a Baton's channel reports a broker that refuses connections. Mostly its process has ended, and its session
// has not. But a firewall may also reject the Batons alone, and then the suspect goes on leading and acknowledging records.

// withSuspicions gives the brokers longer sessions, so that there is time to suspect them.
func (s *sim) withSuspicions() {
	s.suspects = true
	s.p.session *= 2
	s.p.settings.MaxSuspectsPercent, s.p.settings.DistrustFor = pick(&s.r, []int{34, 50, 100}), s.r.between(500, 5_000)
	kill := func(s *sim) { pick(&s.r, s.brokers).die(s.r.between(200, 8_000)) }
	s.addFaults(kill, (*sim).rejectBatons, (*sim).rejectBatons, (*sim).toggleSuspicions)
}

// rejectBatons closes the connections of the Batons to a broker that works, and refuses new ones for a while.
func (s *sim) rejectBatons() {
	b := pick(&s.r, s.brokers)
	b.refusesUntil = s.now + s.r.between(100, 4_000)
	s.trace("broker %d refuses the Batons until %d ms", b.id, b.refusesUntil)
	for _, t := range s.batons {
		if ch := t.chans[b.id]; ch != nil {
			ch.cut("firewall")
		}
	}
}

func (b *broker) refusesBatons() bool { return b.s.now < b.refusesUntil }

// toggleSuspicions reloads broker.loss.witnesses, which is mostly not 0.
func (s *sim) toggleSuspicions() {
	s.p.settings.SuspectNone = s.r.chance(25)
	s.watchers(func(b *baton) { b.step(api.SettingsChanged{Settings: s.p.settings}) })
}

// refused reports an attempt to connect that has failed. Now and then no other Baton confirms it.
func (ch *channel) refused() {
	s := ch.b.s
	if !s.suspects {
		return
	}
	ev := api.BrokerRefused{Broker: ch.broker, Epoch: ch.epoch, Served: ch.conn != 0, Silent: s.r.chance(20), Evidence: "refuses us"}
	if s.r.chance(30) {
		ev.GuardName, ev.Guard = api.GuardUnconfirmed, "no other Baton has confirmed it"
	}
	ch.b.step(ev)
}

func (s *sim) markSuspicions(notes []api.Note) {
	for _, n := range notes {
		switch n.Kind {
		case api.NoteSuspected, api.NoteSuspicionWithdrawn, api.NoteSuspectReplaced:
			s.mark(string(n.Kind))
		case api.NoteSuspicionPrevented:
			s.mark("guard-" + n.Reason)
		default:
		}
	}
}

// checkTrusted: at the end, the active Baton holds nothing against a broker or a replica.
func (s *sim) checkTrusted() {
	b := s.leadingBaton()
	if b == nil {
		return
	}
	im := b.mach.View().Image
	for _, br := range s.brokers {
		if state := im.BrokerState(br.id); im.Suspected(br.id) || state.Is(brokerstate.Stalled) || state.Is(brokerstate.Demoted) {
			s.failf(judge.C, "broker %d works, and baton %d has it as %v", br.id, b.id, state)
		}
	}
	for _, id := range ordered.KeysFunc(s.zk.states, partition.Compare) {
		if p := im.Partition(id); p != nil && len(p.Gaps()) > 0 && im.HasLeader(p) {
			s.failf(judge.C, "%v: all logs are complete, and baton %d has the gaps %+v", id, b.id, p.Gaps())
		}
	}
}
