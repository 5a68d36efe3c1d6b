package coresim

import (
	"maps"
	"math"
	"slices"

	"baton/controller/api"
	"baton/internal/ordered"
	"baton/partition"
)

// Some runs end with ZooKeeper being restored from a backup while the brokers go on running. They know newer leader epochs than the states
// then, and ignore them. No record may be lost that was acknowledged since the backup, and the cluster has to become healthy again.

// restore is what happens between the backup and the end of the run.
type restore struct {
	backup   map[partition.ID]*stateNode
	restored bool
	writing  bool // clients write
	// behind has the replicas that do not fetch around the restore, although the backup has them in sync.
	behind map[bounce]bool

	quick      bool // logs are measured before all brokers have been sent their first metadata
	anyVersion bool // the brokers are older than 3.3, and accept a new leader epoch with a lower version
}

// growthWait is how long a measurement after the restore takes.
const growthWait api.Millis = 1_000

// withRestore also has the Batons report the leaders that reject their epoch, during the whole run.
func (s *sim) withRestore() { s.restore = &restore{quick: s.seed%4 == 0} }

// runRestore begins with a healthy cluster, and ends with one.
func (s *sim) runRestore() {
	r, z := s.restore, s.zk
	r.backup, r.behind, r.writing = map[partition.ID]*stateNode{}, map[bounce]bool{}, true
	for id, n := range z.states {
		saved := *n
		saved.history, saved.zxids = maps.Clone(n.history), maps.Clone(n.zxids)
		r.backup[id] = &saved
	}
	history, historyAt, drained := z.history, z.historyAt, z.drained
	s.keepWriting()
	if s.r.chance(50) {
		s.restartSome()
	} else {
		s.moveLeadersAround()
	}
	s.crashBatons()
	s.trace("zk: restored from a backup")
	s.mark("zookeeper-restored")
	z.states, z.history, z.historyAt, z.drained, z.isrs = r.backup, history, historyAt, drained, nil
	r.restored, r.writing, s.logsDiffer = true, s.r.chance(50), true
	if s.seed%3 == 0 { // then all brokers may have restarted, as far as the next Baton knows
		s.mark("sessions-ended-by-restore")
		for _, b := range s.brokers {
			b.sessionEnds()
		}
	}
	if s.seed%5 == 1 {
		s.stopLateLeader()
	}
	s.runUntil(s.now + s.p.session + 10_000)
	r.writing, r.behind = false, nil
	s.after(15_000, s.freeStuck)
	s.runUntil(s.now + healTime/2)
}

// stopLateLeader stops a broker for less than the wait. Where it has become the leader since, it was not in sync at the time of the backup.
func (s *sim) stopLateLeader() {
	b := pick(&s.r, s.brokers)
	if b.proc == nil {
		return
	}
	for id, n := range s.zk.states {
		if h := b.proc.parts[id]; h != nil && h.leading && n.state.Leader != b.id {
			s.mark("late-leader-stopped")
			n.state.ISR = n.state.ISR.Filter(func(member int32) bool { return member != b.id })
			n.history[n.version] = n.state
		}
	}
	b.stop(true)
	s.after(s.p.session+8_000, b.boot)
}

func (s *sim) keepWriting() {
	s.after(s.r.between(100, 300), func() {
		if s.restore.writing {
			pick(&s.r, s.brokers).acceptRecords()
			s.keepWriting()
		}
	})
}

// restartSome raises leader epochs by controlled shutdowns. All replicas are in sync afterwards.
func (s *sim) restartSome() {
	s.restore.anyVersion = s.r.chance(50)
	for range 1 + s.r.n(3) {
		pick(&s.r, s.brokers).shutdown(3)
		s.runUntil(s.now + 8_000)
	}
}

// moveLeadersAround raises leader epochs by drains. Then the leaders of the backup fall behind, and leave the ISRs.
func (s *sim) moveLeadersAround() {
	var drained []int32
	for range 1 + s.r.n(4) {
		leader := s.restore.backup[pick(&s.r, ordered.KeysFunc(s.restore.backup, partition.Compare))].state.Leader
		s.sendDrain(api.ChangeDrained{Undrain: drained})
		s.runUntil(s.now + 500)
		s.sendDrain(s.drainOf(leader))
		s.runUntil(s.now + 2_000)
		drained = []int32{leader}
	}
	for id, old := range s.restore.backup {
		if now := s.was(id); now.LeaderEpoch > old.state.LeaderEpoch && now.Leader != old.state.Leader {
			s.mark("backup-leader-behind")
			s.restore.behind[bounce{id, old.state.Leader}] = true
		}
	}
	s.runUntil(s.now + 5_000)
}

func (r *restore) holdsBack(broker int32, id partition.ID) bool {
	return r != nil && r.behind[bounce{id, broker}]
}

func (r *restore) acceptsLowerVersion() bool { return r != nil && r.anyVersion }

func (r *restore) measuresFor() api.Millis {
	if r == nil || !r.restored || r.quick {
		return 0
	}
	return growthWait
}

// reportFenced asks each leader for the ends of its logs, and reports the partitions for which it rejects the leader epoch.
func (b *baton) reportFenced() {
	s := b.s
	if s.restore == nil && !s.jobs.hasReusedOrphan() {
		return
	}
	im, ids := b.mach.View().Image, ordered.KeysFunc(s.zk.states, partition.Compare)
	for _, br := range s.brokers {
		ev := api.LeadersFenced{Broker: br.id}
		for _, id := range ids {
			p := im.Partition(id)
			if p == nil || !p.Known || p.State.Leader != br.id || br.proc == nil || br.proc.parts[id] == nil {
				continue
			}
			if h, e := br.proc.parts[id], p.State.LeaderEpoch; !h.offline && (h.epoch != e || !h.leading) {
				ev.Partitions = append(ev.Partitions, api.FencedLeader{ID: id, Epoch: e, Unknown: h.epoch < e, Follows: h.epoch == e})
			}
		}
		if len(ev.Partitions) > 0 {
			b.later(func() { b.step(ev) })
		}
	}
}

// measuredAfterRestore completes a measurement. A log has no result if its records are newer than the question, or if it grows.
func (b *broker) measuredAfterRestore(out api.MeasuredLog, l api.AskedLog) api.MeasuredLog {
	r, h, recs := b.s.restore, b.proc.parts[l.ID], b.logs[l.ID].recs
	if r == nil || !r.restored || len(recs) == 0 {
		return out
	}
	if h.leading {
		out.Leads = h.epoch >= l.Epoch || l.Epoch == math.MaxInt32
	}
	switch last := recs[len(recs)-1].epoch; {
	case last > l.Epoch:
		out.Log, out.Newer, out.Silent = nil, last, "it has records of a newer epoch"
	case r.writing && (h.leading || h.following && !r.holdsBack(b.id, l.ID) && b.s.isLed(l.ID)):
		out.Log, out.GrownTo, out.Leads, out.Silent = nil, int64(len(recs)), h.leading, "it grows"
	}
	return out
}

// isLed reports whether a running broker takes itself for the leader of a partition.
func (s *sim) isLed(id partition.ID) bool {
	return slices.ContainsFunc(s.brokers, func(b *broker) bool { return b.proc != nil && b.proc.parts[id] != nil && b.proc.parts[id].leading })
}
