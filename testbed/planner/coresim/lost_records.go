package coresim

import (
	"maps"
	"slices"

	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
)

// This file tells package judge about each record that a leader lacks.

// excuses says which acknowledged records a leader may lack.
type excuses struct {
	unclean  map[partition.ID]epoch.Leader // the epoch of the last election that was allowed to be unclean
	replaced map[partition.ID]epoch.Leader // the same, or of the last one after forget-broker that was unclean
	records  map[int]*exemption.Row
	used     map[partition.ID]bool   // a leader has lacked such a record
	revived  map[bounce]epoch.Leader // the epoch in which a held request has created a deleted replica again

	unmeasured map[bounce]bool // the last measurement of this log was lost, and no leader has begun since
}

func newExcuses() excuses {
	return excuses{unclean: map[partition.ID]epoch.Leader{}, replaced: map[partition.ID]epoch.Leader{},
		records: map[int]*exemption.Row{}, used: map[partition.ID]bool{}, revived: map[bounce]epoch.Leader{},
		unmeasured: map[bounce]bool{}}
}

func (l *plog) has(record int) bool {
	return l != nil && slices.ContainsFunc(l.recs, func(r rec) bool { return r.id == record })
}

// lacks returns the acknowledged records that a replica does not have.
func (s *sim) lacks(broker int32, id partition.ID) (records []int) {
	for _, record := range s.acked[id] {
		if broker >= firstBaton || !s.broker(broker).logs[id].has(record) {
			records = append(records, record)
		}
	}
	return records
}

// hidesRestart allows the loss of the records that some replicas lack, because no Baton can see that they have restarted.
func (s *sim) hidesRestart(id partition.ID, replicas ...int32) {
	for _, b := range replicas {
		for _, record := range s.lacks(b, id) {
			s.excuses.records[record] = exemption.ForeignWrite
		}
		for _, r := range s.lost[bounce{id, b}] { // the leader may yet acknowledge these, because the previous process has fetched them
			if !s.broker(b).logs[id].has(r.id) {
				s.excuses.records[r.id] = exemption.ForeignWrite
			}
		}
	}
}

// confirmCopies ends that for a record which is about to be acknowledged, if the in-sync replicas have fetched it again.
func (s *sim) confirmCopies(id partition.ID, record int, inSync isr.Set) {
	lacksIt := func(b int32) bool { return b >= firstBaton || !s.broker(b).logs[id].has(record) }
	if s.excuses.records[record] == exemption.ForeignWrite && !slices.Contains(s.acked[id], record) && !inSync.Any(lacksIt) {
		delete(s.excuses.records, record)
	}
}

// giveUpRecordsWithoutCopy is called by a fault that may have destroyed the last copy of a record.
func (s *sim) giveUpRecordsWithoutCopy(id partition.ID) {
	for _, record := range s.acked[id] {
		if len(s.copiesOf(id, record)) == 0 {
			s.excuses.records[record] = exemption.AllCopiesLost
		}
	}
}

// judgeElection gives up the records that a new leader may lack. If it lacks others, checkLog fails when it begins to lead.
func (s *sim) judgeElection(id partition.ID, prev, next partition.State) {
	if next.Leader == isr.NoLeader || next.LeaderEpoch == prev.LeaderEpoch {
		return
	}
	missing := s.lacks(next.Leader, id)
	if s.mayBeUnclean(id) && (len(missing) > 0 || !prev.ISR.Has(next.Leader)) {
		s.excuses.unclean[id], s.excuses.replaced[id] = next.LeaderEpoch, next.LeaderEpoch
	}
	isOrdinary := func(b int32) bool { return s.zk.brokers[b] != nil && !s.isUnfinishedCopy(b, id) }
	if s.isUnfinishedCopy(next.Leader, id) && s.accepted[id] <= s.now && !s.isAnnounced(id) &&
		!slices.ContainsFunc(s.zk.replicas(id), isOrdinary) {
		return // without the job, the partition would have waited
	}
	usable := prev.ISR.Filter(func(b int32) bool { return b < firstBaton && !s.broker(b).hadFailed(id) })
	e := judge.Election{At: timeOf(s.decidedAt[id]), Notice: durationOf(outageSlack), ISR: usable, LikeKafka: s.mayBeUnclean(id),
		AnyMayLead: s.accepted[id] > s.now, PassOver: s.passOver(id)}
	// An in-sync log that is unknown may have more committed records than a log that is outside the ISR, has lost some, or is unknown.
	leadsUnmeasured := prev.ISR.Has(next.Leader) && s.excuses.unmeasured[bounce{id, next.Leader}]
	for _, record := range missing {
		copies := s.copiesOf(id, record)
		for i, c := range copies {
			looksNoBetter := !prev.WasInSync(c.Broker) || len(s.lacks(c.Broker, id)) > 0 || s.excuses.unmeasured[bounce{id, c.Broker}]
			copies[i].Outranked = leadsUnmeasured && looksNoBetter
			copies[i].Unseen = s.written[record].copies == 1 && s.written[record].fetchedUnseen.Has(c.Broker) && !prev.WasInSync(c.Broker)
			copies[i].Diverged = !prev.WasInSync(c.Broker) && endsLater(s.recordsOf(next.Leader, id), s.recordsOf(c.Broker, id)) &&
				s.written[record].offset >= int64(s.broker(c.Broker).logs[id].high)
		}
		if row := s.conditions.AllowsLoss(e, copies); row != nil && !s.staysInSyncWith(id, record, next.Leader) {
			if s.excuses.records[record] = row; row == exemption.OnlyForgotten {
				s.excuses.replaced[id] = next.LeaderEpoch
			}
		}
	}
}

// deleteLog carries out a StopReplica. A client may have assigned the replica again since that was sent, and an unclean election may have
// chosen it. That leader begins with an empty log, as under Kafka's controller.
func (p *process) deleteLog(id partition.ID) {
	s, now, h := p.b.s, p.b.s.was(id), p.parts[id]
	delete(p.parts, id)
	delete(p.b.logs, id)
	s.logsDiffer = s.logsDiffer || now.ISR.Has(p.b.id) && !s.zk.doomed[id.Topic]
	hasBegun := h != nil && h.epoch >= now.LeaderEpoch
	if now.Leader == p.b.id && !hasBegun && now.LeaderEpoch > 0 && now.LeaderEpoch == s.excuses.unclean[id] {
		for _, record := range s.acked[id] {
			s.excuses.records[record] = exemption.UncleanAllowed
		}
	}
}

func (s *sim) recordsOf(broker int32, id partition.ID) []rec {
	if broker >= firstBaton || s.broker(broker).logs[id] == nil {
		return nil
	}
	return s.broker(broker).logs[id].recs
}

// endsLater reports whether the last record of a log has a later leader epoch than that of another one.
func endsLater(log, other []rec) bool {
	return len(log) > 0 && len(other) > 0 && log[len(log)-1].epoch > other[len(other)-1].epoch
}

// isUnfinishedCopy reports whether a job is adding a replica that has never been in sync.
func (s *sim) isUnfinishedCopy(broker int32, id partition.ID) bool {
	return s.jobs != nil && !s.jobs.foreign[id] && s.isJoining(broker, id) && s.wasNeverInSync(broker, id)
}

// isUnfinishedSubstitute is the same for a replica that has taken the place of a Baton in the assignment of an existing partition.
func (s *sim) isUnfinishedSubstitute(broker int32, id partition.ID) bool {
	t := s.zk.topics[id.Topic]
	return t != nil && slices.Contains(t.substitutes, bounce{id, broker}) && s.wasNeverInSync(broker, id)
}

func (s *sim) wasNeverInSync(broker int32, id partition.ID) bool {
	for _, st := range s.zk.states[id].history {
		if st.ISR.Has(broker) {
			return false
		}
	}
	return true
}

func (s *sim) isAnnounced(id partition.ID) bool {
	_, announced := s.forgetting.announced[id]
	return announced
}

// staysInSyncWith reports whether a replica with a record could lead without an unclean election: it is in the ISR, and its
// registration was read before that state was written. A controller that has not read it yet sees the broker go offline.
func (s *sim) staysInSyncWith(id partition.ID, record int, leader int32) bool {
	n := s.zk.states[id]
	return !n.state.ISR.Has(leader) && n.state.ISR.Any(func(member int32) bool {
		b, registered := s.broker(member), s.zk.brokers[member]
		return b.logs[id].has(record) && !b.failed[id] && b.proc != nil && !b.proc.leaving && n.state.Leader != isr.NoLeader &&
			registered != nil && registered.owner == b.session && registered.listedAt > 0 && registered.listedAt < n.mzxid
	})
}

// copiesOf returns the replicas that have a record.
func (s *sim) copiesOf(id partition.ID, record int) (copies []judge.Copy) {
	for _, b := range s.brokers {
		if b.logs[id].has(record) && (slices.Contains(s.zk.replicas(id), b.id) || s.was(id).ISR.Has(b.id)) {
			hadFailed, unknown := b.hadFailed(id), s.zk.brokers[b.id] != nil && s.zk.brokers[b.id].listedAt == 0
			copies = append(copies, judge.Copy{Broker: b.id, Forgotten: s.isWrittenOff(b.id, id),
				CannotLead: hadFailed || unknown || b.deniesReads(),
				NotAwaited: hadFailed || s.isUnfinishedCopy(b.id, id) || s.isUnfinishedSubstitute(b.id, id)})
		}
	}
	return copies
}

// hadFailed reports whether a replica was in a failed directory when Baton last decided about its partition, or is now.
func (b *broker) hadFailed(id partition.ID) bool {
	return b.failed[id] || b.repairedAt[id] > b.s.decidedAt[id] || b.unseenRepair[id]
}

// noteUnseenRepairs is called for each decision. A Baton cannot know of a repair before it has read that the broker has restarted.
func (b *baton) noteUnseenRepairs(id partition.ID) {
	im := b.mach.View().Image
	p := im.Partition(id)
	for _, broker := range b.s.brokers {
		seen, now := im.Broker(broker.id), b.s.zk.brokers[broker.id]
		isOutdated := seen != nil && (now == nil || int64(seen.Epoch) != now.czxid)
		broker.unseenRepair[id] = isOutdated && broker.repairedAt[id] > 0 && p != nil && slices.Contains(p.FailedDirBrokers(), broker.id)
	}
}

// hasAllNeeded reports whether a replica has each acknowledged record whose loss is not allowed.
func (s *sim) hasAllNeeded(broker int32, id partition.ID) bool {
	isNeeded := func(record int) bool { return s.excuses.records[record] == nil }
	return s.zk.doomed[id.Topic] || !slices.ContainsFunc(s.lacks(broker, id), isNeeded)
}

// checkNewLeader checks the log of a leader of the current epoch.
func (s *sim) checkNewLeader(b *broker, id partition.ID, e epoch.Leader) {
	if n := s.zk.states[id]; n != nil && n.bad == "" && n.state.LeaderEpoch == e && n.state.Leader == b.id {
		s.checkLog(b, id)
		s.checkReport(id)
		maps.DeleteFunc(s.excuses.unmeasured, func(log bounce, _ bool) bool { return log.id == id })
	}
}

// checkLog checks that a leader has each acknowledged record. Those that it may lack are not acknowledged any more.
func (s *sim) checkLog(b *broker, id partition.ID) {
	if s.zk.doomed[id.Topic] {
		return
	}
	for _, record := range s.lacks(b.id, id) {
		row := s.excuses.records[record]
		if row == nil {
			s.failf(judge.A, "%v: acknowledged record %d is not in the log of leader %d; its copies: %+v", id, record, b.id, s.copiesOf(id, record))
			return
		}
		row.Use()
		s.excuses.used[id] = true
		s.fateOf(id).lost[record] = true
		s.acked[id] = slices.DeleteFunc(s.acked[id], func(r int) bool { return r == record })
	}
}

// checkAnswered checks that a replica is deleted under a leader epoch only after the in-sync replicas of that epoch have received it.
func (s *sim) checkAnswered(broker int32, id partition.ID, e epoch.Leader) {
	n := s.zk.states[id]
	if n == nil {
		return
	}
	var silent isr.Set
	for _, version := range ordered.Keys(n.history) {
		if st := n.history[version]; st.LeaderEpoch == e {
			silent = st.ISR.Filter(func(b int32) bool { at, ok := s.received[bounce{id, b}]; return !ok || at < e })
			if len(silent) == 0 {
				return
			}
		}
	}
	if len(silent) > 0 {
		s.failf(judge.A, "broker %d has to delete %v before the replicas %v have answered for leader epoch %d", broker, id, silent, e)
	}
}
