package coresim

import (
	"slices"

	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/testbed/judge/exemption"
)

// Brokers return with less than they had: a power loss takes the ends of their logs, or a disk is replaced. Only the last copy of an
// acknowledged record is spared, whether it is in the ISR or not.

// damageKind is what a broker loses while it does not run.
type damageKind int

const (
	noLoss damageKind = iota
	logEnds
	wholeDisk
)

// chooseLosses gives some worlds brokers that lose records, or are forgotten. Its chance is its own.
func (s *sim) chooseLosses() {
	r := rng{s.seed * 0xd1342543de82ef95}
	s.p.settings.LogComparisonWait, s.p.settings.MinComparisonWait = 600_000, 60_000
	s.p.settings.MinISR = 1 + int32(r.n(2))
	s.p.dirtyLogs = r.chance(40)
	if r.chance(20) {
		s.p.kinds = append(slices.Clone(s.p.kinds), (*sim).burn)
	}
}

// copies is how many replicas have each acknowledged record at least.
func (s *sim) copies(replicas []int32) int {
	return min(int(s.p.settings.MinISR), len(replicas))
}

// damage takes from a broker that registers after a restart what it may lose.
func (b *broker) damage() {
	s, l := b.s, b.loss
	b.loss = noLoss
	if l == noLoss {
		return
	}
	for _, id := range ordered.KeysFunc(b.logs, partition.Compare) {
		log := b.logs[id]
		n := min(s.r.n(4), len(log.recs))
		if l == wholeDisk {
			n = len(log.recs)
		}
		if n == 0 || !s.mayLose(b.id, id) {
			continue
		}
		lost := log.recs[len(log.recs)-n:]
		log.truncate(len(log.recs) - n)
		s.logsDiffer = true
		if l == wholeDisk {
			delete(b.logs, id)
		}
		for _, r := range lost { // mayLose spares no copy on a broker that a client has removed from the assignment
			if !slices.ContainsFunc(s.brokers, func(other *broker) bool { return other.logs[id].has(r.id) }) {
				s.excuses.records[r.id] = exemption.AllCopiesLost
			}
		}
		s.lost[bounce{id, b.id}] = slices.Concat(s.lost[bounce{id, b.id}], lost)
		s.trace("broker %d has lost %d records of %v", b.id, n, id)
		s.mark([]string{logEnds: "lost-log-end", wholeDisk: "lost-disk"}[l])
	}
}

// mayLose reports whether a replica may lose records, because another one has them all. A forgotten broker is no replica any more.
func (s *sim) mayLose(broker int32, id partition.ID) bool {
	n, replicas := s.zk.states[id], s.zk.replicas(id)
	if n == nil || !slices.Contains(replicas, broker) && !n.state.ISR.Has(broker) {
		return true
	}
	if t := s.zk.topics[id.Topic]; t != nil && int(id.Number) < len(t.parts) {
		replicas = t.parts[id.Number].VisibleAssignment(n.state.LeaderAndISR).Replicas // without those that are being deleted
	}
	keeps := func(other int32) bool { return other != broker && s.hasAll(other, id) && !s.isForgotten(other, id) }
	return !exemption.LastCopySpared.If(!slices.ContainsFunc(replicas, keeps) && !n.state.ISR.Any(keeps))
}

// isJoining reports whether a reassignment is adding a replica that is not in sync yet.
func (s *sim) isJoining(broker int32, id partition.ID) bool {
	t := s.zk.topics[id.Topic]
	return t != nil && int(id.Number) < len(t.parts) && slices.Contains(t.parts[id.Number].Adding, broker) && !s.was(id).ISR.Has(broker)
}

// mayRefuse reports whether an operator has to choose a partition's leader: all in-sync replicas lack records, and so many logs are empty
// or damaged that a record may be on none of the others. After an unclean election, a leader also commits records that no producer waits
// for any more.
func (s *sim) mayRefuse(id partition.ID) bool {
	n := s.zk.states[id]
	doubtful := isr.Set(s.zk.replicas(id)).Filter(func(b int32) bool {
		return b < firstBaton && (s.lost[bounce{id, b}] != nil || s.broker(b).logs[id] == nil || len(s.broker(b).logs[id].recs) == 0)
	})
	return max(len(doubtful), 1) >= int(s.p.settings.MinISR) && n != nil && n.state.Leader == isr.NoLeader && n.state.LostRecords &&
		(s.excuses.used[id] || s.excuses.replaced[id] > 0 || !n.state.ISR.Any(func(member int32) bool { return s.hasAll(member, id) }))
}

// hasAll reports whether a replica has every acknowledged record.
func (s *sim) hasAll(broker int32, id partition.ID) bool {
	return broker < firstBaton && len(s.lacks(broker, id)) == 0
}

// sample notes the high watermarks of leaders, as a Baton does that leads.
func (b *baton) sample() {
	im := b.mach.View().Image
	for _, id := range ordered.KeysFunc(b.s.zk.states, partition.Compare) {
		p := im.Partition(id)
		if p == nil || !p.Known || p.State.Leader == isr.NoLeader || p.State.Leader >= firstBaton {
			continue
		}
		proc := b.s.broker(p.State.Leader).proc
		if proc == nil {
			continue
		}
		if h := proc.parts[id]; h != nil && h.leading && h.epoch == p.State.LeaderEpoch && h.high >= h.began {
			b.committed[id], b.sampledAt[id] = election.HighWatermark{End: int64(h.high), Epoch: int32(h.epoch),
				Newest: newestEpoch(proc.b.logs[id].recs[:h.high])}, b.s.now
			b.sampledIn[id] = b.s.zk.topics[id.Topic]
		}
	}
}

// newestEpoch returns the leader epoch of the last record, and where that begins. It is zero without records.
func newestEpoch(recs []rec) election.EpochEntry {
	if len(recs) == 0 {
		return election.EpochEntry{}
	}
	last := recs[len(recs)-1].epoch
	return election.EpochEntry{Epoch: int32(last), Offset: int64(slices.IndexFunc(recs, func(r rec) bool { return r.epoch == last }))}
}
