package planner

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// A leader asks for a replica's return to the ISR as soon as the replica has caught up. Some leaders stop asking, for example because they know another
// version of the state than ZooKeeper has. Under Kafka's controller, such a partition stays under-replicated until its leader changes. So Baton measures
// the replicas that are online and out of sync. If one has all committed records twice in a row, the partition gets a new leader epoch, with which its
// leader starts again from the state in ZooKeeper.
//
// If that does not help, and the leader has not reported anything since, then it probably cannot connect to this Baton. An open connection of that broker
// rules this out (see the node's leadersUnheard): a replica that is cut off from its leader also has all records while nobody writes.
//
// A replica does not catch up at all if it has ignored its state, because it knows this leader epoch with another leader, as after ZooKeeper was
// restored from an older copy. That needs a new leader epoch, too.

const (
	// joinLimit is how long a replica may take to join the ISR after its broker has registered or the ISR has changed.
	joinLimit Millis = 5_000
	// joinLimitWritten is the same for leaders that write the ISR themselves: they may report it a minute later.
	joinLimitWritten Millis = 90_000
	// stuckAgain is the pause between the two measurements that find a replica caught up.
	stuckAgain Millis = 2_000
	// maxLaggingPause is the longest pause between the measurements of a partition. The first one is joinLimit, and each is twice as long as the one before.
	maxLaggingPause Millis = 60_000
	// maxRaisePause is the longest time between two new leader epochs for this reason. It grows in the same way.
	maxRaisePause Millis = 600_000
	// stuckScan is the number of partitions that are looked at in one tick, and maxStuckAsked how many of them are measured at a time.
	stuckScan     = 50_000
	maxStuckAsked = 500
	stuckWait     = 5_000 // Millis for the answers
)

// laggingPartition is a partition with a replica that is online and out of sync.
type laggingPartition struct {
	next   Millis // the next measurement
	pause  Millis
	found  stuckReplica    // by the last measurement
	state  partition.State // at that time
	raised Millis          // when the leader epoch was raised for this reason, 0: never
	wait   Millis          // from then on
}

// stuckReplica is a replica that will not join the ISR if a second measurement finds the same. The zero value is none.
type stuckReplica struct {
	broker   int32
	caughtUp bool
	ignores  bool  // it is behind, and has ignored its state
	end      int64 // of its log, if it ignores
}

// unconnectedLeader is a partition whose leader reports nothing, not even with a new leader epoch.
type unconnectedLeader struct {
	id  partition.ID
	why string
}

// stuckISRs is the partitions with replicas that are online, but do not join the ISR.
type stuckISRs struct {
	base
	from        int32 // the first slot of the next scan
	lagging     map[partition.ID]*laggingPartition
	asking      bool
	reportedAt  map[int32]Millis // when each leader has reported an ISR change last
	unconnected map[int32]unconnectedLeader
}

func (si *stuckISRs) reset(m *Machine) {
	*si = stuckISRs{base: base{m}, lagging: map[partition.ID]*laggingPartition{}, reportedAt: map[int32]Millis{}, unconnected: map[int32]unconnectedLeader{}}
}

func (si *stuckISRs) forgetPartition(id partition.ID, _ *cluster.Partition) { delete(si.lagging, id) }

// reported notes that a leader has connected and reported ISR changes.
func (si *stuckISRs) reported(leader int32) {
	si.reportedAt[leader] = si.m.now
	delete(si.unconnected, leader)
}

// addToStats adds the leaders that probably cannot connect to this Baton, as long as their partitions are stuck.
func (si *stuckISRs) addToStats(st *Stats) {
	for _, leader := range sortedKeys(si.unconnected) {
		u := si.unconnected[leader]
		if p := si.m.image.Partition(u.id); si.lagging[u.id] == nil || p == nil || p.State.Leader != leader {
			continue
		}
		if st.Unreached == "" {
			st.Unreached, st.Unheard = u.why, map[int32]string{}
		}
		st.Unheard[leader] = u.why
	}
}

func (si *stuckISRs) tick() {
	if si.asking || si.m.scheduler.isSliced() { // a large change goes first
		return
	}
	end := int32(si.m.image.SlotsEnd()) //nolint:gosec // far fewer
	if si.from >= end {
		si.from = 0
	}
	leaders, followers, asked := map[int32][]AskedLog{}, map[int32][]AskedLog{}, 0
	for to := min(si.from+stuckScan, end); si.from < to && asked < maxStuckAsked; si.from++ {
		t, p := si.m.image.At(si.from)
		if t == nil {
			continue
		}
		id, complete := partition.ID{Topic: t.Name, Number: p.Number}, len(p.State.ISR) >= len(p.Assignment.Replicas)
		if complete && len(si.lagging) == 0 { // nearly always
			continue
		}
		var late []int32
		if !complete {
			late = si.late(t, p)
		}
		if complete {
			delete(si.lagging, id)
		}
		if len(late) == 0 { // possibly for a moment, after a new leader epoch: the pauses go on growing
			continue
		}
		l := si.lagging[id]
		if l == nil {
			l = &laggingPartition{pause: joinLimit}
			si.lagging[id] = l
		}
		if si.m.now < l.next {
			continue
		}
		asked++
		log := AskedLog{ID: id, Epoch: p.State.LeaderEpoch}
		leaders[p.State.Leader] = append(leaders[p.State.Leader], log)
		for _, b := range late {
			followers[b] = append(followers[b], log)
		}
	}
	if asked == 0 {
		return
	}
	// Leaders come first. If a busy one answered after its follower, its high watermark would be above the end of a log that has caught up.
	si.asking = true
	si.m.measurements.measure(si.m.measurements.asksOf(leaders), stuckWait, func(led []MeasuredLog) {
		si.m.measurements.measure(si.m.measurements.asksOf(followers), stuckWait, func(followed []MeasuredLog) { si.measured(slices.Concat(led, followed)) })
	})
}

// late returns the replicas that should have joined the ISR by now if they have caught up.
func (si *stuckISRs) late(t *cluster.Topic, p *cluster.Partition) (out []int32) {
	limit := joinLimit
	if si.m.settings.LeadersWriteISR {
		limit = joinLimitWritten
	}
	if !p.Known || p.StateError() != "" || t.Deleting || t.Held != "" || p.State.Leader == isr.NoLeader || Millis(p.ISRSince+1)*1000+limit > si.m.now ||
		si.m.now < si.m.claimedAt+limit || si.m.scheduler.changeOf(p) != nil {
		return nil
	}
	ready := func(b int32) bool {
		return si.m.outbox.Connected(b) && si.m.outbox.UpToDate(b, p.Slot()) && !si.m.image.Suspected(b) && si.m.now >= si.m.registeredAt[b]+limit && si.m.image.EligibleForISR(p, b)
	}
	for _, b := range p.Assignment.Replicas {
		if !p.State.ISR.Has(b) && !slices.Contains(p.Assignment.Removing, b) && ready(b) {
			out = append(out, b)
		}
	}
	if len(out) > 0 && !ready(p.State.Leader) {
		return nil
	}
	return out
}

// measured handles the ends of the logs.
func (si *stuckISRs) measured(got []MeasuredLog) {
	si.asking = false
	byPartition := logsByPartition(got)
	raised, example := 0, ""
	for _, id := range sorted(byPartition) {
		l, p := si.lagging[id], si.m.image.Partition(id)
		if l == nil || p == nil {
			continue
		}
		found := si.stuck(p, byPartition[id])
		stuck := found != stuckReplica{}
		again := stuck && l.found == found && l.state.LeaderEpoch == p.State.LeaderEpoch && l.state.PartitionEpoch == p.State.PartitionEpoch
		first := stuck && !again && (found.caughtUp || !l.found.ignores) // a replica whose log grows is not measured more often
		l.found, l.state = found, p.State
		if first {
			l.next = si.m.now + stuckAgain
			continue
		}
		if !again {
			l.next, l.pause = si.m.now+l.pause, min(2*l.pause, maxLaggingPause)
			continue
		}
		l.found = stuckReplica{}
		what := fmt.Sprintf("replica %d of %v has all records, but leader %d does not report that", found.broker, id, p.State.Leader)
		switch {
		case found.ignores:
			what = fmt.Sprintf("replica %d of %v has ignored leader epoch %d, and does not fetch", found.broker, id, p.State.LeaderEpoch)
		case l.raised > 0 && si.reportedAt[p.State.Leader] <= l.raised && !si.m.settings.LeadersWriteISR:
			si.unconnected[p.State.Leader] = unconnectedLeader{id, "brokers do not connect to it: " + what + ", not even with a new leader epoch"}
		}
		l.raised, l.wait = max(si.m.now, 1), min(max(2*l.wait, joinLimit), maxRaisePause)
		l.next = si.m.now + l.wait
		si.m.scheduler.needEpoch(id, partition.Refence)
		si.m.scheduler.recheckFirst(id)
		if raised++; example == "" {
			example = what
		}
	}
	if raised > 0 {
		si.m.note(Note{Kind: NoteAlarm, Broker: -1, Text: fmt.Sprintf("new leader epoch for %s, because a replica does not return to the ISR: %s", phrase.Count(raised, "partition"), example)})
	}
}

// stuck returns a replica outside of the ISR that has all committed records, or else one that has ignored its state.
func (si *stuckISRs) stuck(p *cluster.Partition, logs []MeasuredLog) (out stuckReplica) {
	leader := slices.IndexFunc(logs, func(l MeasuredLog) bool { return l.Broker == p.State.Leader })
	if leader < 0 || logs[leader].Log == nil && logs[leader].GrownTo == 0 {
		return out
	}
	t, _ := si.m.image.At(p.Slot())
	late := si.late(t, p) // the state may have changed during the measurement
	for _, l := range logs {
		switch {
		case !slices.Contains(late, l.Broker):
		case l.Log != nil && l.Log.End >= logs[leader].High, l.GrownTo > 0 && l.GrownTo >= logs[leader].High:
			return stuckReplica{broker: l.Broker, caughtUp: true}
		case l.Log != nil && si.m.outbox.Ignores(l.Broker, p.Slot()):
			out = stuckReplica{broker: l.Broker, ignores: true, end: l.Log.End}
		}
	}
	return out
}
