package coresim

import (
	"slices"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/partition"
	"baton/testbed/judge"
)

// In a run with gaps, brokers return without their oldest segments, and stay in sync. The Batons read where the logs begin, unless a
// broker forbids that. The producers' records lie behind those segments, so this loss is judged apart from theirs.

func (s *sim) withGaps() {
	s.p.settings.ReadLogStarts = true
	s.p.chaos += 10_000 // a wait for a start has to be able to run out
	elect := func(s *sim) {
		if b := s.leadingBaton(); b != nil {
			s.electLeaders(b)
		}
	}
	s.addFaults((*sim).loseOldest, elect, elect)
	s.after(0, func() { pick(&s.r, s.brokers).hidesStarts = s.r.chance(40) })
}

// loseOldest restarts a broker without the first segments of some logs.
func (s *sim) loseOldest() {
	b := pick(&s.r, s.brokers)
	if b.proc == nil || s.r.chance(50) {
		return
	}
	b.stop(true)
	for _, id := range ordered.KeysFunc(b.logs, partition.Compare) {
		if s.r.chance(50) {
			b.logs[id].start += 1 + int64(s.r.n(100))
			s.trace("broker %d: %v begins at %d", b.id, id, b.logs[id].start)
		}
	}
	s.after(s.r.between(50, 1_000), b.boot)
}

// refillLogs is an operator who has a backup of the old segments.
func (s *sim) refillLogs() {
	for _, b := range s.brokers {
		b.hidesStarts = false
		for _, l := range b.logs {
			l.start = 0
		}
	}
}

// watchStarts repeats the comparisons that elections wait for, and now and then makes a round over all replicas.
func (b *baton) watchStarts() {
	s := b.s
	if !s.p.settings.ReadLogStarts {
		return
	}
	if b.readAwaitedStarts(); s.r.chance(85) {
		return
	}
	var all []api.AwaitedStart
	for _, id := range ordered.KeysFunc(s.zk.states, partition.Compare) {
		for _, br := range s.brokers {
			all = append(all, api.AwaitedStart{ID: id, Broker: br.id})
		}
	}
	b.readStarts(all)
}

func (b *baton) readAwaitedStarts() {
	awaited := b.mach.View().AwaitedStarts()
	if len(awaited) > 0 {
		b.s.mark("start-awaited")
	}
	b.readStarts(awaited)
}

// readStarts compares replicas with their leaders, and reports the news a little later.
func (b *baton) readStarts(replicas []api.AwaitedStart) {
	var ev api.GapsRead
	view := b.mach.View()
	for _, r := range replicas {
		p := view.Image.Partition(r.ID)
		if p == nil || !p.Known {
			continue
		}
		read := api.GapRead{ID: r.ID, Created: view.Image.Topic(r.ID.Topic).Created, Broker: r.Broker, Was: p.Gaps().Of(r.Broker)}
		if slices.Contains(p.Assignment.Replicas, r.Broker) && !b.compareStart(&read, p.State.Leader) {
			continue
		}
		if read.Is != read.Was || read.BrokerEpoch != 0 && view.IsStartUnread(p, r.Broker) {
			ev.Replicas = append(ev.Replicas, read)
		}
	}
	if len(ev.Replicas) > 0 {
		b.later(func() { b.step(ev) })
	}
}

// compareStart completes a read, and reports whether both brokers have answered. A leader has only its known gap to be compared with.
func (b *baton) compareStart(read *api.GapRead, leader int32) bool {
	mine, registration := b.startOf(read.Broker, read.ID)
	theirs, leaderAnswers := b.startOf(leader, read.ID)
	if registration == 0 || leaderAnswers == 0 {
		return false
	}
	if read.Broker == leader && read.Was.To > 0 {
		theirs = read.Was.From
	}
	if read.BrokerEpoch = registration; mine > theirs {
		read.Is = partition.Gap{Broker: read.Broker, Epoch: registration, From: theirs, To: mine}
	}
	return true
}

// startOf returns where a log begins, and the registration that has answered, 0 if none has.
func (b *baton) startOf(broker int32, id partition.ID) (int64, epoch.Broker) {
	registered := b.mach.View().Image.Broker(broker)
	if registered == nil {
		return 0, 0
	}
	br := b.s.broker(broker)
	if br.proc == nil || br.hidesStarts || br.proc.parts[id] == nil || br.proc.parts[id].offline || br.logs[id] == nil {
		return 0, 0
	}
	return br.logs[id].start, registered.Epoch
}

// checkGapsAvoided: no leader moves by Baton's choice to a replica that is known to lack records, or whose start has not been read.
func (b *baton) checkGapsAvoided(decisions []*api.Decision) {
	view := b.mach.View()
	for _, d := range decisions {
		byChoice := d.Strategy == partition.PreferredElection || d.Strategy == partition.Drained || d.Strategy == partition.Stalled
		if !byChoice || !b.s.p.settings.ReadLogStarts || d.To.Leader == d.From.Leader || !d.From.ISR.Has(d.From.Leader) {
			continue
		}
		b.s.mark("moved-to-read-replica")
		if p := view.Image.Partition(d.ID); p.Gaps().Has(d.To.Leader) || view.IsStartUnread(p, d.To.Leader) {
			b.s.failf(judge.A, "%v: baton %d moves the leader to %d (%s), which may lack its oldest records", d.ID, b.id, d.To.Leader, d.Strategy)
		}
	}
}

func (s *sim) markGaps(notes []api.Note) {
	for _, n := range notes {
		if n.Kind == api.NoteGap || n.Kind == api.NoteGapLost {
			s.mark(string(n.Kind))
		}
	}
}
