package insync

import (
	"cmp"
	"fmt"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/restore"
	"baton/epoch"
	"baton/internal/backoff"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"
)

// A leader asks for a replica's return to the ISR as soon as the replica has caught up. Some leaders stop asking, for example because they
// know another version of the state than ZooKeeper has. Under Kafka's controller, such a partition stays under-replicated until its leader
// changes. So Baton measures the replicas that are online and out of sync. If one reaches the end of the leader's log twice in a row, the
// partition gets a new leader epoch, with which its leader starts again from the state in ZooKeeper. The high watermark is not enough: from
// Kafka 3.7 on it stands still below min.insync.replicas, while writes with acks=1 continue.
//
// If that does not help, Stats names the replica and its leader. Either the replica cannot connect to the leader, which does not show in
// its log while no client writes, or the leader cannot connect to this Baton. Only a log that grows rules out the first.
//
// A slow broker looks the same for a while. So a finding does not count while the replica's broker is joining other ISRs, or while it or
// the leader is slow to answer Baton.
//
// A replica does not catch up at all if it has ignored its state, because it knows this leader epoch with another leader, as after
// ZooKeeper was restored from an older copy. That needs a new leader epoch, too. A broker from 3.3 on that has kept running also ignores a
// state with a lower version than it knows, but reports no error. Only its old leader epoch shows that, and the version is raised as well.

const (
	// joinLimit is how long a replica may take to join the ISR after its broker has registered or the ISR has changed.
	joinLimit api.Millis = 5_000
	// joinLimitWritten replaces joinLimit for leaders that write the ISR themselves: they may report it a minute later.
	joinLimitWritten api.Millis = 90_000
	// stuckAgain is the pause between the two measurements that find a replica caught up.
	stuckAgain api.Millis = 2_000
	// stalledAfter is how long the log of a replica that is behind may stand still before the replica counts as not fetching.
	stalledAfter api.Millis = 30_000
	// stuckScan is the number of partitions that are looked at in one tick, and maxStuckAsked how many of them are measured at a time.
	stuckScan     = 50_000
	maxStuckAsked = 500
	stuckWait     = 5_000 // how long a measurement waits for the brokers' responses, in milliseconds
)

var (
	// laggingPauses are the pauses between the measurements of a partition.
	laggingPauses = backoff.Doubling[api.Millis]{First: joinLimit, Max: 60_000}
	// raisePauses are the pauses between the new leader epochs that a partition gets to let a replica join.
	raisePauses = backoff.Doubling[api.Millis]{First: joinLimit, Max: 600_000}
)

// laggingPartition is a partition with a replica that is online and out of sync.
type laggingPartition struct {
	since  api.Millis // when the partition was first found lagging under its current leader
	leader int32
	next   api.Millis // when the replicas are measured next
	pause  api.Millis
	found  lateLog         // the log that the last measurement found
	state  partition.State // the partition's state at the last measurement
	still  api.Millis      // since when all measurements have found the same log

	raised    api.Millis // when the leader epoch was last raised to let a replica join, 0: never
	raisedFor lateLog    // the log for which the leader epoch was last raised
	wait      api.Millis // how long after raised the leader epoch may be raised again

	stuck  *api.StuckReplica // the replica that Stats reports, nil as long as it may still join
	inVain api.Millis        // when the partition got the leader epoch that has not helped
}

// lateLog is the log of a replica that is out of sync. The zero value: none was measured.
type lateLog struct {
	progress progress
	broker   int32
	end      int64
	sent     epoch.Leader // the last leader epoch that the replica has accepted
}

func (l lateLog) ignoresState() bool {
	return l.progress == logIgnoring || l.progress == logAheadInVersion
}

// progress is how a replica's log compares with that of its leader. Of several replicas, the one with the highest value counts.
type progress int

const (
	logBehind   progress = iota + 1
	logIgnoring          // the log is behind, and the replica has ignored its state
	logCaughtUp
	logAheadInVersion // the replica still has a leader epoch from before those that a restore has skipped
)

// StuckISRs is the partitions with replicas that are online, but do not join the ISR.
type StuckISRs struct {
	base
	from int32 // the first slot of the next scan
	// allInSync: the scans since slot 0 have found no replica that is out of sync. None can then be late before nextPass.
	allInSync bool
	nextPass  api.Millis
	lagging   map[partition.ID]*laggingPartition
	asking    bool
	brokers   map[int32]isrActivity
	// configs has the settings of the topics that got a new leader epoch, nil until they are read. It is emptied with lagging.
	configs map[string]*api.TopicConfigRead
}

// isrActivity is when a broker has last taken part in an ISR change.
type isrActivity struct {
	reportedAt api.Millis // as the leader
	joinedAt   api.Millis // as the follower that joins, if hasJoined
	hasJoined  bool
}

func (si *StuckISRs) Reset(env *Env) {
	*si = StuckISRs{base: base{env: env}, lagging: map[partition.ID]*laggingPartition{}, brokers: map[int32]isrActivity{},
		configs: map[string]*api.TopicConfigRead{}}
}

func (si *StuckISRs) ForgetPartition(id partition.ID, _ *cluster.Partition) { delete(si.lagging, id) }

// reported notes that a leader has connected and reported ISR changes.
func (si *StuckISRs) reported(leader int32) {
	a := si.brokers[leader]
	a.reportedAt = si.env.Now
	si.brokers[leader] = a
}

// ISRChanged notes the brokers that have joined an ISR.
func (si *StuckISRs) ISRChanged(from, to isr.Set) {
	for _, b := range to {
		if len(from) > 0 && !from.Has(b) {
			si.brokers[b] = isrActivity{reportedAt: si.brokers[b].reportedAt, joinedAt: si.env.Now, hasJoined: true}
		}
	}
}

// mayBeSlow reports whether slow brokers can explain why a replica has not joined the ISR yet. They cannot if it has ignored its state.
func (si *StuckISRs) mayBeSlow(l *laggingPartition, found lateLog) bool {
	if found.progress == 0 || found.ignoresState() || si.env.Now >= l.since+waits.SlowJoinMS {
		return false
	}
	a := si.brokers[found.broker]
	return a.hasJoined && si.env.Now < a.joinedAt+joinLimit || si.env.Outbox.IsSlow(found.broker) || si.env.Outbox.IsSlow(l.leader)
}

// needConfig makes sure that configs gets the settings of a topic.
func (si *StuckISRs) needConfig(topic string) {
	if c, ok := si.env.TopicConfigs.Of(topic); ok {
		si.configs[topic] = &c
	} else if si.configs[topic] == nil {
		si.configs[topic] = nil
		si.env.TopicConfigs.ReadConfig(topic)
	}
}

// ConfigRead keeps the settings of a topic that needConfig has asked for.
func (si *StuckISRs) ConfigRead(c api.TopicConfigRead) {
	if _, needed := si.configs[c.Topic]; needed {
		si.configs[c.Topic] = &c
	}
}

// rejectsWrites reports whether a partition is known to have fewer in-sync replicas than min.insync.replicas.
func (si *StuckISRs) rejectsWrites(topic string, p *cluster.Partition) bool {
	c := si.configs[topic]
	return c != nil && si.env.TopicConfigs.KnowsMinISR(*c) && len(p.State.ISR) < si.env.TopicConfigs.MinISR(*c, p)
}

// AddToStats adds the replicas that are still stuck. A leader that has reported nothing since the new leader epoch is unheard if its
// replica fetches, which is proof, or if clients fail, which is worth a guess.
func (si *StuckISRs) AddToStats(st *api.Stats) {
	for id, l := range si.lagging {
		s, p := l.stuck, si.env.Image.Partition(id)
		if s != nil && p != nil && !si.outdated(l, p) && !p.State.ISR.Has(s.Follower) &&
			slices.Contains(p.Assignment.Replicas, s.Follower) && si.env.Image.EligibleForISR(p, s.Follower) {
			st.Stuck = append(st.Stuck, *s)
		}
	}
	slices.SortFunc(st.Stuck, func(a, b api.StuckReplica) int { return partition.Compare(a.Partition, b.Partition) })
	if si.env.Now < si.env.ClaimedAt+waits.LostRequestMS {
		return // a leader may still wait for an answer of the previous controller, and sends no other ISR change until that times out
	}
	for _, s := range st.Stuck {
		silent := !s.Behind && si.brokers[s.Leader].reportedAt <= si.lagging[s.Partition].inVain && !si.env.Settings.LeadersWriteISR
		if !silent || st.Unheard[s.Leader] != "" || !s.Fetches && !si.rejectsWrites(s.Partition.Topic, si.env.Image.Partition(s.Partition)) {
			continue
		}
		why := "brokers do not connect to it: " + unreported(s.Partition, s.Follower, s.Leader) + ", not even with a new leader epoch"
		if st.Unheard == nil {
			st.Unreached, st.Unheard = why, map[int32]string{}
		}
		st.Unheard[s.Leader], st.Unreported = why, append(st.Unreported, s)
	}
}

func unreported(id partition.ID, follower, leader int32) string {
	return fmt.Sprintf("replica %d of %v has all records, but leader %d does not report that", follower, id, leader)
}

// Tick scans the next slots for replicas that are late to join their ISR, and has their logs and those of their leaders measured. Only one
// measurement runs at a time, and both the scan and the measurement are limited, so that a large cluster delays no election.
func (si *StuckISRs) Tick() {
	if si.asking || si.env.Scheduler.IsSliced() { // a large change goes first
		return
	}
	if len(si.lagging) == 0 {
		clear(si.configs)
	}
	end := int32(si.env.Image.SlotsEnd())
	if si.from >= end {
		if si.allInSync && end > stuckScan && si.env.Now < si.nextPass { // in a large cluster, the scans are much of an idle Baton's work
			return
		}
		si.from, si.allInSync, si.nextPass = 0, true, si.env.Now+joinLimit
	}
	leaders, followers, asked := map[int32][]api.AskedLog{}, map[int32][]api.AskedLog{}, 0
	for to := min(si.from+stuckScan, end); si.from < to && asked < maxStuckAsked; si.from++ {
		t, p := si.env.Image.At(si.from)
		if t == nil {
			continue
		}
		id, complete := partition.ID{Topic: t.Name, Number: p.Number}, len(p.State.ISR) >= len(p.Assignment.Replicas)
		if complete && len(si.lagging) == 0 { // nearly always
			continue
		}
		var late []int32
		if !complete {
			late, si.allInSync = si.late(t, p), false
		}
		if complete {
			delete(si.lagging, id)
		}
		if len(late) == 0 { // possibly for a moment, after a new leader epoch: the pauses go on growing
			continue
		}
		l := si.lagging[id]
		if l == nil || si.outdated(l, p) {
			l = &laggingPartition{since: si.env.Now, leader: p.State.Leader, pause: laggingPauses.First}
			si.lagging[id] = l
		}
		if si.env.Now < l.next {
			continue
		}
		asked++
		log := api.AskedLog{ID: id, Epoch: p.State.LeaderEpoch}
		leaders[p.State.Leader] = append(leaders[p.State.Leader], log)
		for _, b := range late {
			followers[b] = append(followers[b], log)
		}
	}
	if asked == 0 {
		return
	}
	// Leaders come first. If a busy one answered after its follower, its log would be longer than one that has caught up.
	si.asking = true
	si.env.Measurements.Measure(si.env.Measurements.AsksOf(leaders), stuckWait, func(led []api.MeasuredLog) {
		si.env.Measurements.Measure(si.env.Measurements.AsksOf(followers), stuckWait,
			func(followed []api.MeasuredLog) { si.measured(slices.Concat(led, followed)) })
	})
}

// outdated reports whether the leader has changed, or a broker has restarted, since a replica was found late. That may have repaired it.
func (si *StuckISRs) outdated(l *laggingPartition, p *cluster.Partition) bool {
	return p.State.Leader != l.leader || slices.ContainsFunc(p.Assignment.Replicas, func(b int32) bool {
		return si.env.RegisteredAt[b] > l.since && (b == l.leader || !p.State.ISR.Has(b))
	})
}

// late returns the replicas that should have joined the ISR by now if they have caught up. A replica counts only if it and its leader are
// connected, know the state, and have had their time since the claim, their registration and the last ISR change. Otherwise ordinary delays
// would cause new leader epochs.
func (si *StuckISRs) late(t *cluster.Topic, p *cluster.Partition) (out []int32) {
	limit := joinLimit
	if si.env.Settings.LeadersWriteISR {
		limit = joinLimitWritten
	}
	if !p.Known || p.StateError() != "" || t.Deleting || t.Held != "" || p.State.Leader == isr.NoLeader ||
		api.Millis(p.ISRSince+1)*1000+limit > si.env.Now ||
		si.env.Now < si.env.ClaimedAt+limit || si.env.Scheduler.ChangeOf(p) != nil {
		return nil
	}
	ready := func(b int32) bool {
		return si.env.Outbox.Connected(b) && si.env.Outbox.UpToDate(b, p.Slot()) && !si.env.Image.Suspected(b) &&
			si.env.Now >= si.env.RegisteredAt[b]+limit && si.env.Image.EligibleForISR(p, b)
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

// measured handles the ends of the logs. A partition gets a new leader epoch only if two measurements in a row ask for it, and slow brokers
// cannot explain them, because each epoch interrupts its clients. All partitions share one alarm.
func (si *StuckISRs) measured(got []api.MeasuredLog) {
	si.asking = false
	byPartition := kernel.LogsByPartition(got)
	raised, example := 0, ""
	for _, id := range ordered.KeysFunc(byPartition, partition.Compare) {
		l, p := si.lagging[id], si.env.Image.Partition(id)
		if l == nil || p == nil {
			continue
		}
		found := si.furthest(p, byPartition[id])
		if si.mayBeSlow(l, found) {
			l.found, l.next = lateLog{}, si.env.Now+joinLimit
			continue
		}
		if !si.confirms(l, id, p, found) {
			continue
		}
		what := unreported(id, l.found.broker, p.State.Leader)
		if l.found.ignoresState() {
			what = fmt.Sprintf("replica %d of %v has ignored leader epoch %d, and does not fetch", l.found.broker, id, p.State.LeaderEpoch)
		}
		if si.raise(l, id) {
			raised, example = raised+1, cmp.Or(example, what)
		}
	}
	if raised > 0 {
		text := fmt.Sprintf("new leader epoch for %s, because a replica does not return to the ISR: %s",
			phrase.Count(raised, "partition"), example)
		si.env.Note(api.Note{Kind: api.NoteAlarm, Broker: -1, Stuck: true, Text: text})
	}
}

// confirms stores a measurement. It reports whether this is the second one in a row that asks for a new leader epoch. Both have to find the
// same replica in the same condition under the same state. It also sets when to measure next, and marks the replica as stuck if an earlier
// epoch has not helped, or if its log has stood still for stalledAfter.
func (si *StuckISRs) confirms(l *laggingPartition, id partition.ID, p *cluster.Partition, found lateLog) bool {
	before, now := l.found, si.env.Now
	sameState := l.state.LeaderEpoch == p.State.LeaderEpoch && l.state.PartitionEpoch == p.State.PartitionEpoch
	same := sameState && found.progress == before.progress && found.broker == before.broker &&
		(found.progress >= logCaughtUp || found.end == before.end)
	l.found, l.state = found, p.State
	if !same {
		l.still = now
	}
	stuck := &api.StuckReplica{Partition: id, Follower: found.broker, Leader: p.State.Leader}
	switch {
	case same && found.progress == logCaughtUp && l.raisedFor.progress == logCaughtUp && l.raisedFor.broker == found.broker:
		stuck.Fetches = found.end > l.raisedFor.end
		l.stuck, l.inVain = stuck, l.raised
		return true
	case same && found.progress >= logIgnoring:
		return true
	case found.progress >= logCaughtUp, found.progress == logIgnoring && before.progress != logIgnoring:
		l.next = now + stuckAgain
		return false
	case found.progress == logBehind && now-l.still >= stalledAfter && !slices.Contains(p.Assignment.Adding, found.broker):
		stuck.Behind = true // a throttle can stop the copy of a reassignment for longer
		l.stuck = stuck
	default:
		l.stuck = nil
	}
	l.next, l.pause = now+l.pause, laggingPauses.Next(l.pause)
	return false
}

// raise requests a new leader epoch, unless the last one is too recent. Measurements go on meanwhile, because clients may begin to write.
func (si *StuckISRs) raise(l *laggingPartition, id partition.ID) (requested bool) {
	requested = si.env.Now >= l.raised+l.wait
	if requested {
		l.raised, l.raisedFor, l.wait = max(si.env.Now, 1), l.found, raisePauses.Next(l.wait)
		si.needConfig(id.Topic)
		si.env.Scheduler.NeedEpoch(id, partition.Refence)
		si.env.Scheduler.RecheckFirst(id)
	}
	l.found, l.next = lateLog{}, si.env.Now+min(l.wait, laggingPauses.Max)
	return requested
}

// RaiseVersion also raises the version, if a change brings the new leader epoch for a replica that knows a higher one than ZooKeeper.
func (si *StuckISRs) RaiseVersion(c *kernel.Change) {
	if c.Strategy != partition.Refence {
		return
	}
	if l := si.lagging[c.ID]; l != nil && l.raisedFor.progress == logAheadInVersion {
		c.MinVersion = c.From.PartitionEpoch + restore.VersionsAhead(l.raisedFor.sent, 0)
	}
}

// furthest returns the log of the replica outside of the ISR that is closest to joining it. The result is zero if the leader's end is
// unknown, because nothing can be compared then.
func (si *StuckISRs) furthest(p *cluster.Partition, logs []api.MeasuredLog) (out lateLog) {
	leader := slices.IndexFunc(logs, func(l api.MeasuredLog) bool { return l.Broker == p.State.Leader })
	if leader < 0 {
		return out
	}
	target, leaderMeasured := lastEnd(logs[leader])
	t, _ := si.env.Image.At(p.Slot())
	late := si.late(t, p) // the state may have changed during the measurement
	for _, l := range logs {
		end, measured := lastEnd(l)
		if !leaderMeasured || !measured || !slices.Contains(late, l.Broker) {
			continue
		}
		found := lateLog{logBehind, l.Broker, end, l.Sent}
		switch {
		case l.WasSent && p.State.LeaderEpoch-l.Sent > restore.UnknownEpochs/2:
			found.progress = logAheadInVersion
		case end >= target:
			found.progress = logCaughtUp
		case si.env.Outbox.Ignores(l.Broker, p.Slot()):
			found.progress = logIgnoring
		}
		if found.progress > out.progress {
			out = found
		}
	}
	return out
}

// lastEnd returns where a log ended when it was last asked, also if it has grown during the measurement.
func lastEnd(l api.MeasuredLog) (end int64, measured bool) {
	if l.Log != nil {
		return l.Log.End, true
	}
	return l.GrownTo, l.GrownTo > 0
}

func (si *StuckISRs) DropBroker(id int32) { delete(si.brokers, id) }

func (si *StuckISRs) Verify(v *kernel.Violations) {
	v.Require(kernel.InImage(si.env.Image, si.lagging), "a partition with a late replica is not in the image")
}
