package coresim

import (
	"slices"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
)

// evidence is what a Baton has measured of a replica's log. It counts for as long as the partition has no leader.
type evidence struct {
	version epoch.Partition
	epoch   epoch.Broker
	recs    []rec
	high    int64
	sample  *election.HighWatermark // the one that came with the answer
	hasRun  bool                    // the answer has a leader epoch
}

// chooseRecovery gives some worlds strategies for lost ISRs, of all topics or of one. In some of these followers fall behind for a
// while, so that the logs of those that are left differ. Its chance is its own.
func (s *sim) chooseRecovery() {
	r := rng{s.seed * 0x9e3779b97f4a7c15}
	some := []unclean.Strategy{unclean.TakeLongest, unclean.TakeLongest, unclean.TakeLongest, unclean.WaitThenTakeLongest, unclean.TakeFirst, unclean.None}
	p := unclean.Policy{WaitMS: int64(r.between(200, 4000))}
	if r.chance(30) {
		p.Default = pick(&r, some)
	}
	if r.chance(30) {
		p.Topics = []unclean.Rule{{Topic: pick(&r, []string{"t0", "t1", "t*", "auto-*"}), Strategy: pick(&r, some)}}
	}
	s.p.settings.Recovery = p
	if s.p.lags = len(p.Topics) > 0 && r.chance(70); s.p.lags {
		s.loseISRs(&r)
	}
}

// loseISRs kills brokers that are alone in an ISR, in worlds whose followers fall behind.
func (s *sim) loseISRs(r *rng) {
	s.after(r.between(500, 3000), func() {
		if s.healed || !s.p.lags {
			return
		}
		for _, id := range ordered.KeysFunc(s.zk.states, partition.Compare) {
			if st := s.zk.states[id].state; len(st.ISR) == 1 && r.chance(50) {
				s.broker(st.ISR[0]).die(r.between(2000, 9000))
				break
			}
		}
		if b := pick(r, s.batons); b.leading {
			s.nameLeader(b, r)
		}
		s.loseISRs(r)
	})
}

// lags reports whether a follower does not fetch for the moment.
func (s *sim) lags(broker int32, id partition.ID) bool {
	if !s.p.lags || s.healed {
		return false
	}
	at := rng{s.seed ^ uint64(s.now/4000)<<20 ^ uint64(broker)<<10 ^ uint64(id.Topic[len(id.Topic)-1])<<5 ^ uint64(id.Number)}
	return at.chance(50)
}

// recovers is the strategy of a topic, if it is for Baton's configuration to say.
func (s *sim) recovers(topic string) unclean.Strategy {
	strategy, rule := s.p.settings.Recovery.StrategyFor(topic)
	if _, says := s.zk.unclean[topic]; rule == "" && says {
		return unclean.None
	}
	return strategy
}

// measure asks brokers for their logs as a Baton does: a process answers for a replica that it was told of since its start.
// Now and then no answer comes at all.
func (b *baton) measure(q api.Measure) {
	s := b.s
	if !s.healed && s.r.n(1000) < s.p.replyLost {
		s.mark("measurement-lost")
		for _, a := range q.Asks {
			s.noteMeasurement(a, true)
			s.conditions.Drop(a.Broker.ID)
			gen := b.gen
			for left := q.Within; left > 0; left -= 1_000 { // Baton asks that registration for no other log until the time is over
				s.after(left, func() {
					if now := s.zk.brokers[a.Broker.ID]; left == q.Within || b.gen == gen && now != nil && now.czxid == int64(a.Broker.Epoch) {
						s.conditions.Drop(a.Broker.ID)
					}
				})
			}
		}
		return
	}
	found := map[bounce]evidence{}
	gen := b.gen
	s.after(s.p.net(s)+s.restore.measuresFor(), func() {
		ev := api.Measured{Token: q.Token}
		for _, a := range q.Asks {
			for _, l := range a.Logs {
				got := s.broker(a.Broker.ID).measured(l)
				if c, ok := b.committed[l.ID]; ok && b.sampledIn[l.ID] == s.zk.topics[l.ID.Topic] {
					got.Committed, got.CommittedAge = &c, s.now-b.sampledAt[l.ID]
				}
				ev.Logs = append(ev.Logs, s.compared(got, l))
				switch p := b.mach.View().Image.Partition(l.ID); {
				case got.Log == nil:
					s.mark("measured-silent")
				case l.Leader == nil && p != nil: // else it chooses nobody
					found[bounce{l.ID, a.Broker.ID}] = evidence{version: p.State.PartitionEpoch, epoch: a.Broker.Epoch, high: got.High,
						recs: slices.Clone(s.broker(a.Broker.ID).logs[l.ID].recs), sample: got.Committed, hasRun: got.WasSent}
				}
			}
		}
		s.after(s.p.net(s), func() {
			if b.gen != gen {
				return
			}
			for of, e := range found {
				if b.evidence[of].epoch <= e.epoch { // an answer under an earlier registration may come late
					b.evidence[of] = e
				}
			}
			for _, a := range q.Asks {
				s.noteMeasurement(a, false)
			}
			b.step(ev)
			b.noteShortLogs(found)
		})
	})
}

// noteMeasurement records whether the last measurement of some logs was lost.
func (s *sim) noteMeasurement(a api.Ask, lost bool) {
	for _, l := range a.Logs {
		s.excuses.unmeasured[bounce{l.ID, a.Broker.ID}] = lost
	}
}

// compared adds where a log parts from that of its leader, of a process that must not have been told to follow yet.
func (s *sim) compared(got api.MeasuredLog, l api.AskedLog) api.MeasuredLog {
	if l.Leader == nil || got.Log == nil {
		return got
	}
	leader := s.broker(l.Leader.ID)
	if leader.proc == nil || leader.logs[l.ID] == nil {
		got.Log, got.Silent = nil, "its leader does not answer"
		return got
	}
	if h := leader.proc.parts[l.ID]; h == nil || h.epoch != l.Epoch { // the question names the epoch, and a broker compares that first
		got.Log, got.Silent = nil, "its leader is in another leader epoch"
		return got
	}
	mine, theirs := s.broker(got.Broker).logs[l.ID].recs, leader.logs[l.ID].recs
	for int(got.Parted) < min(len(mine), len(theirs)) && mine[got.Parted] == theirs[got.Parted] {
		got.Parted++
	}
	if s.mark("returned-log-compared"); int(got.Parted) < len(mine) {
		s.mark("returned-log-lost-records")
	}
	return got
}

// measured is what one replica has.
func (b *broker) measured(l api.AskedLog) api.MeasuredLog {
	out := api.MeasuredLog{Broker: b.id, ID: l.ID, Silent: "it has not opened the log"}
	if b.proc == nil {
		out.Silent = "nobody is there"
		return out
	}
	if h := b.proc.parts[l.ID]; h == nil || h.offline || b.logs[l.ID] == nil {
		return out
	}
	if b.deniesReads() {
		out.Silent = refusal
		return out
	}
	log := election.Log{End: int64(len(b.logs[l.ID].recs)), Last: election.KnownEpoch(election.NoEpoch)}
	if log.End > 0 {
		log.Last = election.KnownEpoch(int32(b.logs[l.ID].recs[log.End-1].epoch))
	}
	out.Log, out.High, out.Silent = &log, int64(b.logs[l.ID].high), ""
	for offset, r := range b.logs[l.ID].recs {
		if l.Epochs && (offset == 0 || int32(r.epoch) != (*out.History)[len(*out.History)-1].Epoch) {
			out.History = new(append(out.LeaderEpochs(), election.EpochEntry{Epoch: int32(r.epoch), Offset: int64(offset)}))
		}
	}
	if h := b.proc.parts[l.ID]; h.epoch >= 0 {
		out.WasSent, out.Sent = true, h.epoch
	}
	return b.measuredAfterRestore(out, l)
}

// checkRescue judges a leader from outside the ISR that nobody but a strategy has asked for: all that are live were measured, as
// what they are, and none of them has an acknowledged record that the leader lacks. If an in-sync replica is online and no suspect,
// Kafka's controller would have elected at once, so only such replicas have to be measured.
func (s *sim) checkRescue(b *baton, st api.SetState) {
	im := b.mach.View().Image
	id, p := st.ID, im.Partition(st.ID)
	if p == nil || !p.Known || st.State.Leader == isr.NoLeader || p.State.ISR.Has(st.State.Leader) {
		return
	}
	if n := s.zk.states[id]; n == nil || n.version != int32(st.State.PartitionEpoch) {
		return // it will be refused
	}
	if s.accepted[id] > s.now || s.zk.revoked[id.Topic] > s.now || !s.recovers(id.Topic).Measures() {
		return // anyone may lead
	}
	logs := map[int32][]rec{}
	onlineInSync := p.State.ISR.Filter(func(r int32) bool { return im.EligibleForISR(p, r) && !im.Suspected(r) })
	for _, r := range p.VisibleAssignment().Replicas {
		if !im.EligibleForISR(p, r) || im.Suspected(r) && len(onlineInSync) > 0 {
			continue // it counts as offline, and judgeElection decides whether the election had to wait for it
		}
		e, ok := b.evidence[bounce{id, r}]
		known := ok && e.epoch == im.Broker(r).Epoch && !s.ledSince(id, e.version)
		if !known && len(onlineInSync) > 0 && !onlineInSync.Has(r) {
			continue // the new leader has more than an online in-sync replica, and that comparison does not wait for all others
		}
		if exemption.NotAwaited.If(!known && slices.Contains(p.NeverInSync(), r)) {
			continue // a copy that a job has started must not keep the partition offline
		}
		if !known {
			s.failf(judge.A, "baton %d has %d lead %v, and does not know what %d has", b.id, st.State.Leader, id, r)
			return
		}
		logs[r] = e.recs
	}
	s.mark("rescued")
	if i := slices.IndexFunc(p.VisibleAssignment().Replicas, func(r int32) bool { return im.EligibleForISR(p, r) }); p.VisibleAssignment().Replicas[i] != st.State.Leader {
		s.mark("rescued-by-another-than-the-first")
	}
	if s.zk.doomed[id.Topic] {
		return
	}
	have := map[int]bool{}
	for _, r := range logs[st.State.Leader] {
		have[r.id] = true
	}
	for _, other := range ordered.Keys(logs) {
		diverged := !p.State.WasInSync(other) && endsLater(logs[st.State.Leader], logs[other])
		for offset, r := range logs[other] {
			diverged := diverged && int64(offset) >= b.evidence[bounce{id, other}].high
			if slices.Contains(s.acked[id], r.id) && !have[r.id] && s.excuses.records[r.id] == nil && !exemption.Diverged.If(diverged) {
				s.failf(judge.A, "%v: acknowledged record %d is in the log of %d, and not in that of %d, which is to lead",
					id, r.id, other, st.State.Leader)
				return
			}
		}
	}
}

// ledSince reports whether a partition has had a leader in a version or after it. One that was never told so has changed no log.
func (s *sim) ledSince(id partition.ID, version epoch.Partition) bool {
	n := s.zk.states[id]
	if n == nil {
		return true
	}
	for v := int32(version); v <= n.version; v++ {
		if st, ok := n.history[v]; ok && st.Leader != isr.NoLeader && st.LeaderEpoch <= s.led[id] {
			return true
		}
	}
	return false
}
