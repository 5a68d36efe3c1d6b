package coresim

import (
	"time"

	"baton/cluster/stall"
	"baton/controller/api"
	"baton/partition"
	"baton/testbed/judge"
)

// A stalled broker keeps its session and answers the controller, but it neither fetches nor serves a fetch. So as a leader it asks to
// remove its healthy followers from the ISR. Baton replaces it by itself in some runs, and an operator drains it in others.

// stalled is when a process replicates nothing.
type stalled struct {
	since, until api.Millis
	accepts      bool // it still appends records
}

// stallProof is how long the proof of a stall takes. That is less than a leader waits for a follower.
const stallProof api.Millis = 1_000

func (s *sim) withStalls() {
	s.stalls = true
	s.p.settings.ReplaceStalled, s.p.settings.MaxSuspectsPercent = s.r.chance(60), pick(&s.r, []int{34, 50, 100})
	s.addFaults((*sim).stallBroker, (*sim).stallBroker, (*sim).changeDrained)
}

func (s *sim) stallBroker() {
	p := pick(&s.r, s.brokers).proc
	if p == nil || p.isStalled() || s.r.chance(50) {
		return
	}
	p.stall = stalled{since: s.now, until: s.now + s.r.between(1_000, 9_000), accepts: s.r.chance(20)}
	s.trace("broker %d stalls: %+v", p.b.id, p.stall)
	if s.r.chance(40) {
		s.after(s.r.between(500, 4_000), func() { s.sendDrain(s.drainOf(p.b.id)) })
	}
}

func (p *process) isStalled() bool { return p.b.s.now < p.stall.until }

// reportStalls repeats the proofs while there are any. Now and then the report that they have ended is missing.
func (b *baton) reportStalls() {
	s := b.s
	if !s.stalls {
		return
	}
	var ev api.BrokersStalled
	for _, br := range s.brokers {
		if p := br.proc; p != nil && p.isStalled() && s.now-p.stall.since >= stallProof {
			ev.Brokers = append(ev.Brokers,
				stall.Broker{ID: br.id, Epoch: p.epoch, Since: time.UnixMilli(int64(p.stall.since)), MayAccept: p.stall.accepts})
		}
	}
	if len(ev.Brokers) > 0 || b.sawStalls && s.r.chance(70) {
		b.step(ev)
	}
	b.sawStalls = len(ev.Brokers) > 0
}

func (z *zookeeper) saveDemoted(r api.Result, w api.SaveDemoted) api.Result {
	if len(w.Brokers) > len(z.demoted) {
		z.s.mark("demoted")
	} else {
		z.s.mark("demotion-ended")
	}
	z.demoted = w.Brokers
	z.tick()
	return r
}

// checkStalledLeft judges the removal of a stalled broker: it leaves a leader, and no ISR below min.insync.replicas.
func (b *baton) checkStalledLeft(decisions []*api.Decision) {
	s := b.s
	for _, d := range decisions {
		if d.Strategy != partition.Stalled {
			continue
		}
		if s.mark("stalled-removed"); d.To.Leader != d.From.Leader {
			s.mark("stalled-leader-replaced")
		}
		if !d.To.ISR.Has(d.To.Leader) || len(d.To.ISR) < min(len(d.From.ISR), int(s.p.settings.MinISR)) {
			s.failf(judge.A, "%v: baton %d removes a stalled broker with %v over %v", d.ID, b.id, d.To, d.From)
		}
	}
}

// endStalls repairs the brokers. The operator then lets those lead again that Baton has replaced.
func (s *sim) endStalls() {
	if !s.stalls {
		return
	}
	for _, b := range s.brokers {
		if b.proc != nil {
			b.proc.stall = stalled{}
		}
	}
	s.after(20_000, func() {
		var body api.ChangeDrained
		for _, d := range s.zk.demoted {
			body.Undrain = append(body.Undrain, d.ID)
		}
		s.sendDrain(body)
	})
}
