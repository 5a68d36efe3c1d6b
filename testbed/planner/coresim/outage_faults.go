package coresim

import (
	"slices"

	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
)

// This file has what happens to brokers and Batons during an outage.

// keepCrashing restarts a broker again and again, with all its records.
func (s *sim) keepCrashing() {
	if o := s.outage; o.crashing != 0 && s.now+o.crashEvery < o.startedAt+o.lateBy {
		s.after(o.crashEvery, func() {
			s.mark("outage-with-crash-loop")
			s.broker(o.crashing).stop(false)
			s.after(1_000, s.broker(o.crashing).boot)
			s.keepCrashing()
		})
	}
}

func (s *sim) crashBatons() {
	for _, b := range s.batons {
		if b.up {
			b.crash()
		}
	}
}

// empty replaces the disks of a broker, and gives up the records of which it had the last copy.
func (s *sim) empty(b *broker) {
	s.mark("outage-with-empty-disks")
	s.outage.cut, s.logsDiffer = true, true
	for _, id := range ordered.KeysFunc(b.logs, partition.Compare) {
		delete(b.logs, id)
		s.giveUpRecordsWithoutCopy(id)
	}
}

// shorten takes the last record from the logs of a broker that the late broker has too.
func (s *sim) shorten(b *broker) {
	o := s.outage
	for _, id := range ordered.KeysFunc(b.logs, partition.Compare) {
		l, n := b.logs[id], s.zk.states[id]
		if !o.shortened || n == nil || len(l.recs) < 2 || !n.state.ISR.Has(o.late) || !n.state.ISR.Has(b.id) ||
			n.state.Recovery != isr.Recovered {
			continue
		}
		if o.olderDisks {
			s.makeOlder(id, l)
		} else {
			l.truncate(len(l.recs) - 1)
		}
		o.cut, s.logsDiffer = true, true
		s.mark("outage-with-loss")
	}
}

// makeOlder turns a log into one from before its last leader epoch, which has more records. These were never committed.
func (s *sim) makeOlder(id partition.ID, l *plog) {
	end, began := len(l.recs), int(newestEpoch(l.recs).Offset)
	if began == 0 {
		l.truncate(end - 1)
		return
	}
	l.truncate(began)
	l.recs = slices.Clip(l.recs)
	for _, other := range s.brokers { // logs with the same leader epoch at an offset have the same record there
		if theirs := other.logs[id]; theirs != nil && len(theirs.recs) > began && theirs.recs[began].epoch == l.recs[began-1].epoch {
			l.recs = slices.Clone(theirs.recs)
		}
	}
	for len(l.recs) <= end {
		s.record++
		s.written[s.record] = &written{epoch: l.recs[began-1].epoch, offset: int64(len(l.recs))}
		l.recs = append(l.recs, rec{l.recs[began-1].epoch, s.record})
	}
	s.mark("outage-with-older-disks")
}

// electAsKafka lets a broker take the role, and give each offline partition the first in-sync replica that is online. A Baton soon takes
// the role back.
func (s *sim) electAsKafka() {
	o := s.outage
	b := s.brokers[slices.IndexFunc(s.brokers, func(b *broker) bool { return b.id != o.late })]
	s.zk.holder = nil
	fence, claimed := s.zk.claim(b.id, b.session, false, s.zk.epochVer, 0)
	if s.watchController(); !claimed {
		return
	}
	for _, id := range ordered.KeysFunc(s.zk.states, partition.Compare) {
		st := s.was(id)
		online := isr.Set(s.zk.replicas(id)).Filter(func(r int32) bool { return st.ISR.Has(r) && s.zk.brokers[r] != nil })
		if o.done[id] = true; st.Leader != isr.NoLeader || len(online) == 0 {
			continue
		}
		next := partition.State{ControllerEpoch: fence.Epoch}
		next.Leader, next.LeaderEpoch, next.ISR = online[0], st.LeaderEpoch+1, online
		s.zk.put(id, next)
		s.trace("zk: %v gets leader %d from Kafka's controller", id, next.Leader)
		s.hidesRestart(id, online...)
		for _, record := range s.lacks(next.Leader, id) {
			if l := s.broker(o.late).logs[id]; l.has(record) && s.written[record].offset < int64(l.checkpoint) {
				o.shown[id] = append(o.shown[id], record)
				s.mark("outage-with-loss-by-a-broker")
			}
		}
	}
}
