package coresim

import (
	"slices"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/loss"
	"baton/testbed/judge"
)

// This file tells package judge what has become of each partition's records, what Baton could know of that, and what it has reported.

// fate is the truth about the records of a partition.
type fate struct {
	committed []int
	gone      map[int]bool // committed records that an elected leader has lacked
	lost      map[int]bool // acknowledged records without which a leader has begun to lead
	// evidence says why the election that has given up a record had to report that.
	evidence map[int]lossEvidence
}

// lossEvidence is what an election knew of a lost record.
type lossEvidence struct {
	isProven   bool    // the leader's log ended before a high watermark that covers it
	outage     period  // the time without a leader, if no in-sync replica had kept running
	passedOver isr.Set // the in-sync replicas that had it and were not compared, except in failed directories, for which nothing waits
}

// period is the time from the loss of a leader until an election or a measurement.
type period struct{ from, until api.Millis }

func (p period) overlaps(other period) bool { return p.from < other.until && other.from < p.until }

// evidenceNow returns why a lost record needs a report. A short log counts even if it was measured after the election. The replicas that
// were passed over do not count once they have lost the record themselves, because no comparison can show it then.
func (s *sim) evidenceNow(id partition.ID, record int) judge.Evidence {
	e := s.fateOf(id).evidence[record]
	keeps := func(b int32) bool {
		return !slices.ContainsFunc(s.lost[bounce{id, b}], func(r rec) bool { return r.id == record })
	}
	switch {
	case e.isProven:
		return judge.BelowHighWatermark
	case slices.ContainsFunc(s.shortLogs, e.outage.overlaps):
		return judge.ShortLogSeen
	case e.passedOver.Any(keeps):
		return judge.PassedOver
	}
	return judge.NoEvidence
}

// fateOf returns an empty fate if the topic does not exist.
func (s *sim) fateOf(id partition.ID) *fate {
	t := s.zk.topics[id.Topic]
	if t == nil {
		t = &topicNode{}
	}
	if t.fates == nil {
		t.fates = map[int32]*fate{}
	}
	if t.fates[id.Number] == nil {
		t.fates[id.Number] = &fate{gone: map[int]bool{}, lost: map[int]bool{}, evidence: map[int]lossEvidence{}}
	}
	return t.fates[id.Number]
}

// noteCommitted is called when a high watermark passes a record. If a leader continues the leftover log of a deleted topic, its records
// are committed a second time, in the new topic.
func (s *sim) noteCommitted(id partition.ID, record, copies int) {
	if w := s.written[record]; w.copies == 0 {
		w.copies = copies
	}
	if f := s.fateOf(id); !slices.Contains(f.committed, record) {
		f.committed = append(f.committed, record)
	}
}

// noteGone notes the committed records that a leader lacks.
func (s *sim) noteGone(id partition.ID, leader int32) {
	f, log := s.fateOf(id), s.recordsOf(leader, id)
	for _, record := range f.committed {
		if !s.isIn(log, record) {
			f.gone[record], s.logsDiffer = true, true
		}
	}
}

func (s *sim) isIn(log []rec, record int) bool {
	at := s.written[record].offset
	return at < int64(len(log)) && log[at].id == record
}

// covers reports whether a high watermark proves that a record was committed.
func (s *sim) covers(mark *election.HighWatermark, record int) bool {
	w := s.written[record]
	return mark != nil && w.offset < mark.End && int32(w.epoch) <= mark.Epoch
}

// currentEvidence returns what a Baton has measured of a log since the partition's last leader, under the registration that it knows.
func (b *baton) currentEvidence(id partition.ID, broker int32) (_ evidence, ok bool) {
	e, measured := b.evidence[bounce{id, broker}]
	registered := b.mach.View().Image.Broker(broker)
	return e, measured && registered != nil && e.epoch == registered.Epoch && !b.s.ledSince(id, e.version)
}

// provesLoss reports whether a measured log ends before a record that the sample or the state shows to be committed: by its offset, or by
// its leader epoch.
func (s *sim) provesLoss(e evidence, st partition.State, record int) bool {
	w := s.written[record]
	endsBefore := int64(len(e.recs)) <= w.offset || e.recs[len(e.recs)-1].epoch < w.epoch
	return endsBefore && (s.covers(e.sample, record) || s.covers(st.Committed, record))
}

// ofThisEra returns a high watermark, or nil if an election has given up records since. A log may then lack what it has never had.
func ofThisEra(mark *election.HighWatermark, st partition.State) *election.HighWatermark {
	if mark == nil || election.Era(mark.Epoch) < election.Era(int32(st.LeaderEpoch)) {
		return nil
	}
	return mark
}

// noteShortLogs looks for the proof of a loss in the answers that a Baton has got. Without a session, it cannot report that.
func (b *baton) noteShortLogs(answers map[bounce]evidence) {
	if !b.s.zk.sessions[b.session] {
		return
	}
	for of := range answers {
		e, current := b.currentEvidence(of.id, of.broker)
		st := b.s.was(of.id)
		e.sample, st.Committed = ofThisEra(e.sample, st), ofThisEra(st.Committed, st)
		isProven := func(record int) bool { return b.s.provesLoss(e, st, record) }
		if current && !e.hasRun && st.Leader == isr.NoLeader && st.ISR.Has(of.broker) && slices.ContainsFunc(b.s.acked[of.id], isProven) {
			b.s.shortLogs = append(b.s.shortLogs, period{b.s.zk.states[of.id].ledAt, b.s.now})
		}
	}
}

// noteElection notes what a new leader lacks, and what the electing Baton knows of that.
func (s *sim) noteElection(fence epoch.Fence, id partition.ID, prev, next partition.State) {
	if next.Leader == isr.NoLeader || next.LeaderEpoch == prev.LeaderEpoch {
		return
	}
	f := s.fateOf(id)
	s.noteGone(id, next.Leader)
	i := slices.IndexFunc(s.batons, func(b *baton) bool { return b.leading && b.fence == fence })
	for _, record := range s.lacks(next.Leader, id) {
		if i >= 0 && !f.lost[record] {
			f.evidence[record] = s.batons[i].evidenceOfLoss(id, prev, next.Leader, record)
		}
	}
}

// evidenceOfLoss returns why an election has to report that its leader lacks a record, or may.
func (b *baton) evidenceOfLoss(id partition.ID, prev partition.State, leader int32, record int) (out lossEvidence) {
	s := b.s
	led, measured := b.currentEvidence(id, leader)
	keptRunning := prev.Leader != isr.NoLeader || prev.ISR.Any(func(member int32) bool {
		e, ok := b.currentEvidence(id, member)
		return ok && e.hasRun
	})
	if !measured || keptRunning || s.isIn(led.recs, record) { // the last: it was lost after the measurement
		return out
	}
	out.passedOver = prev.ISR.Filter(func(member int32) bool {
		_, compared := b.currentEvidence(id, member)
		return !compared && s.isIn(s.recordsOf(member, id), record) && !s.broker(member).hadFailed(id)
	})
	out.isProven, out.outage = s.provesLoss(led, prev, record), period{s.zk.states[id].ledAt, s.now}
	return out
}

// checkReport judges what /baton/losses says about a partition that has a leader.
func (s *sim) checkReport(id partition.ID) {
	t, st := s.zk.topics[id.Topic], s.was(id)
	if t == nil || s.zk.states[id] == nil || st.Leader == isr.NoLeader || s.zk.doomed[id.Topic] {
		return
	}
	s.noteGone(id, st.Leader)
	f := s.fateOf(id)
	entries := slices.DeleteFunc(slices.Clone(s.zk.losses.List), func(e loss.Entry) bool {
		return e.ID() != id || e.Election != nil && e.Election.Created != 0 && e.Election.Created != t.czxid
	})
	for _, record := range ordered.Keys(f.lost) {
		if s.isIn(s.recordsOf(st.Leader, id), record) { // a later unclean election has brought it back
			continue
		}
		isLater := func(e loss.Entry) bool { return e.Election.LeaderEpoch >= int32(s.written[record].epoch) }
		truth := judge.Fate{Acknowledged: int64(len(f.lost)), Evidence: s.evidenceNow(id, record)}
		if truth.Evidence != judge.NoEvidence {
			s.mark("evidence: " + string(truth.Evidence))
		}
		s.object(judge.Hidden(id.String(), truth, reportOf(entries, isLater)))
	}
	all := reportOf(entries, func(loss.Entry) bool { return true })
	s.object(judge.Invented(id.String(), judge.Fate{Committed: int64(len(f.gone)), LogsIntact: !s.logsDiffer}, all))
}

// reportOf returns what some of the entries say together.
func reportOf(entries []loss.Entry, counts func(loss.Entry) bool) (r judge.Report) {
	var elections []loss.Entry
	for _, e := range entries {
		if _, isOutage := e.Outage(); isOutage {
			r.Possible = true
		} else if counts(e) {
			elections = append(elections, e)
			r.Possible = r.Possible || e.Election.Doubt && !e.Unclean
			r.Uncompared = r.Uncompared || e.Unclean || len(e.Election.Uncompared)+len(e.Election.Unmeasured) > 0
		}
	}
	r.Certain, _ = loss.Certain(elections)
	return r
}

// checkDamageClaim judges a write, which may say that a log has lost records.
func (s *sim) checkDamageClaim(of string, claims bool) {
	s.object(judge.Invented(of, judge.Fate{LogsIntact: !s.logsDiffer}, judge.Report{Damaged: claims}))
}
