package coresim

import (
	"baton/controller/api"
	"baton/epoch"
	"baton/partition"
	"baton/testbed/judge"
)

// A follower for which writes wait leaves its ISRs. That has to be safe whatever the broker does, so some of the proofs here are wrong.

func (s *sim) withDoubts() { s.doubts = true }

// reportDoubts reports the stalled brokers and those that have ended, and now and then a healthy one.
func (b *baton) reportDoubts() {
	s := b.s
	if !s.doubts {
		return
	}
	ev := api.FollowersAwaited{Waits: map[int32][]partition.ID{}, Doubtful: map[int32]epoch.Broker{}}
	for _, known := range b.mach.View().Image.Brokers() {
		p := s.broker(known.ID).proc
		if p == nil || p.isStalled() || !s.healed && s.r.chance(3) {
			if ev.Doubtful[known.ID] = known.Epoch; s.r.chance(70) {
				ev.Waits[known.ID] = b.mach.View().Image.PartitionsOn(known.ID)
			}
		}
	}
	if len(ev.Waits) > 0 {
		b.step(ev)
	}
}

// checkDoubtedLeft judges the removal of a doubtful follower: the leader stays, with another replica and with min.insync.replicas.
func (b *baton) checkDoubtedLeft(decisions []*api.Decision) {
	s := b.s
	for _, d := range decisions {
		if d.Strategy != partition.Doubted {
			continue
		}
		s.mark("doubtful-removed")
		if d.To.Leader != d.From.Leader || !d.To.ISR.Has(d.To.Leader) || len(d.To.ISR) < max(2, int(s.p.settings.MinISR)) {
			s.failf(judge.A, "%v: baton %d removes a doubtful broker with %v over %v", d.ID, b.id, d.To, d.From)
		}
	}
}
