package coresim

// Brokers report their cluster-wide settings some time after they have registered, and these can be others than before.

import (
	"reflect"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
)

// withSettings lets the brokers' settings change, and the Batons wait for the answer of each registration.
func (s *sim) withSettings() {
	s.p.settings.Answers = &api.Answers{LowestMinISR: s.p.settings.MinISR}
	inFiles := s.p.settings.UncleanElection
	s.addFaults(func(s *sim) { s.changeSettings(inFiles) }, (*sim).bounceBroker)
	s.reportSettings(map[*baton]toldSettings{})
}

// toldSettings is what a Baton has been told last, and in which of its terms.
type toldSettings struct {
	fence    epoch.Fence
	settings api.Settings
}

// changeSettings changes the brokers' settings. inFiles is the unclean.leader.election.enable of their files. Without a restart, they can
// only get another value as a dynamic one of their own.
func (s *sim) changeSettings(inFiles bool) {
	was, set := s.zk.allows(), &s.p.settings
	set.UncleanElection = !s.p.onlyClean && s.r.chance(40)
	set.UncleanFixed, s.zk.uncleanOf = set.UncleanElection != inFiles, nil
	answers := api.Answers{Epochs: set.Answers.Epochs, LowestMinISR: set.Answers.LowestMinISR, OwnUnclean: map[int32]bool{}}
	if set.Answers = &answers; set.UncleanFixed {
		s.zk.uncleanOf = map[int32]bool{}
		for _, b := range s.brokers {
			if s.zk.uncleanOf[b.id] = set.UncleanElection; set.UncleanElection {
				answers.OwnUnclean[b.id] = inFiles
			}
		}
	}
	s.watchers(func(b *baton) { b.notifyConfig(b.reportDefaults) })
	set.AutoRebalance, set.RebalanceEvery, set.RebalancePercent = s.r.chance(50), s.r.between(1000, 8000), 10*s.r.n(4)
	set.Partitions = 1 + int32(s.r.n(3))
	s.trace("the brokers' settings change; unclean elections: %t", set.UncleanElection)
	s.mark("settings-changed")
	s.zk.noteChange(was)
}

// reportSettings passes the answers on, again and again. Some brokers need several rounds.
func (s *sim) reportSettings(told map[*baton]toldSettings) {
	s.after(s.r.between(20, 600), func() {
		before := s.p.settings.Answers
		next := &api.Answers{Epochs: map[int32]epoch.Broker{}, LowestMinISR: before.LowestMinISR, OwnUnclean: before.OwnUnclean}
		for _, id := range ordered.Keys(s.zk.brokers) {
			if e := epoch.Broker(s.zk.brokers[id].czxid); before.Epochs[id] == e || s.healed || s.r.chance(70) {
				next.Epochs[id] = e
			} else {
				s.mark("settings-awaited")
			}
		}
		s.p.settings.Answers = next
		s.watchers(func(b *baton) {
			if now := (toldSettings{b.fence, s.p.settings}); b.leading && !reflect.DeepEqual(told[b], now) {
				told[b] = now
				b.step(api.SettingsChanged{Settings: now.settings})
			}
		})
		s.reportSettings(told)
	})
}
