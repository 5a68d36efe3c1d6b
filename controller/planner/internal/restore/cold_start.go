package restore

import (
	"cmp"
	"maps"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/logs"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/internal/waits"
	"baton/partition"
	"baton/partition/election"
)

// ZooKeeper can return older although no Baton remembers the cluster, as after the restore of whole machines. Then only the brokers' disks
// know. So if no Baton has seen a partition's outage begin, and its next leader's log ends at offset 0, the brokers list their logs first.
// So they do if two in-sync replicas have no log, because the next leader's may be an old one. Records of that partition on a broker that
// is no replica prove the restore, and restore.go takes over.
//
// A LeaderAndIsr creates the logs that a broker lacks. So after a start from nothing, each broker is asked before its first one. Its answer
// tells a partition that has moved away from one that never had a record, and only the first kind waits for brokers that are still offline.

// ColdStart looks for the proof of a restore that no Baton has noticed.
type ColdStart struct {
	base
	// until is when the start from nothing is over: never before the first connection, and 0 if a broker has kept running.
	until api.Millis
	// inherited: a partition has waited for all lists under the last Baton. Its replicas have logs by now, so any empty one may be it.
	inherited bool
	running   []epoch.Broker // the registrations at the claim that have kept running, unless they are from the backup
	lists     map[int32]*diskList
	// lacked has the partitions of which a broker had no log at a start. It has created that log since, so no later list shows this.
	lacked map[int32]*cluster.Slots
	// asking has the partitions that wait for lists, and begunEmpty those that have stopped waiting. A late broker may have their records.
	asking, begunEmpty cluster.Slots
	awaitingAll        cluster.Slots // the partitions that wait for offline brokers, too
	proof              *proof
}

// diskList is the logs of one registration of a broker.
type diskList struct {
	registration     epoch.Broker
	seq              uint64 // of the request in flight; 0: none
	askedAt, expires api.Millis
	isFirst, listed  bool          // it was asked before the first LeaderAndIsr; it has been answered
	others           cluster.Slots // the partitions of which the broker has records, and is no replica
}

// proof is a broker with records of a partition whose replicas lack them.
type proof struct {
	id     partition.ID
	broker int32
}

func (cs *ColdStart) Reset(env *Env) {
	*cs = ColdStart{base: base{env: env}, lists: map[int32]*diskList{}, lacked: map[int32]*cluster.Slots{}}
}

// Load is called at a claim, when the image is complete. Registrations may be from the backup, so only a connection shows that a broker
// runs. Brokers before 3.0 take producer ids from ZooKeeper while they start, so the counter jumps at once if none has kept running.
func (cs *ColdStart) Load() {
	if cs.env.Image.PartitionCount() == 0 || cs.env.Findings.restored || cs.env.Settings.NoSamples {
		return
	}
	if until := cs.env.BrokerHistory.ListsAwaitedUntil(); cs.env.Now < until {
		cs.until, cs.inherited = until, true
		return
	}
	for _, b := range cs.env.Image.Brokers() {
		if cs.hasBeenInSync(b.ID) {
			cs.running = append(cs.running, b.Epoch)
		}
	}
	if cs.until = kernel.Never; len(cs.running) == 0 {
		cs.env.Write(api.NextProducerIDs{Broker: -1, AboveClock: true}, func(r api.Result) {
			if r.Outcome != api.Applied {
				cs.env.WriteFailed("", "cannot advance the producer ids", r)
			}
		})
	}
}

// hasBeenInSync reports whether a state has a broker in its ISR, and is newer than its registration. No state is so for a broker that has
// only been faster than the first controller.
func (cs *ColdStart) hasBeenInSync(broker int32) bool {
	for slot := range cs.env.Image.HostedBy(broker).All() {
		if _, p := cs.env.Image.At(slot); p.State.ISR.Has(broker) && !cs.env.Image.Restarted(p, broker) {
			return true
		}
	}
	return false
}

// IsStarting reports whether the cluster may be starting from nothing, so that ZooKeeper may be older than the brokers' disks.
func (cs *ColdStart) IsStarting() bool { return cs.env.Now < cs.until }

// ChannelUp is called when the present registration of a broker has accepted a connection.
func (cs *ColdStart) ChannelUp(b *cluster.Broker) {
	if slices.Contains(cs.running, b.Epoch) {
		cs.until = 0
	} else if cs.until == kernel.Never {
		cs.until = cs.env.Now + cs.env.Settings.LogComparisonWait
	}
	if l := cs.listOf(b); cs.IsStarting() && !cs.env.Findings.restored && (l == nil || !l.listed && !l.isFirst) {
		l = cs.ask(b)
		l.isFirst, l.expires = true, cs.until
		cs.env.Outbox.AwaitList(b.ID, cs.env.Now+waits.FirstListMS)
	}
}

// listOf returns nil if the registration was not asked.
func (cs *ColdStart) listOf(b *cluster.Broker) *diskList {
	if l := cs.lists[b.ID]; l != nil && l.registration == b.Epoch {
		return l
	}
	return nil
}

func (cs *ColdStart) ask(b *cluster.Broker) *diskList {
	l := &diskList{registration: b.Epoch, seq: cs.env.AskForLogs(b), askedAt: cs.env.Now, expires: cs.env.Now + listWithin}
	cs.lists[b.ID] = l
	return l
}

// LogDirsRead handles an answer to DescribeLogDirs, which may be another area's.
func (cs *ColdStart) LogDirsRead(e api.LogDirsRead) {
	l := cs.lists[e.Broker]
	if l == nil || l.seq != e.Seq {
		return
	}
	cs.env.Outbox.AwaitList(e.Broker, 0)
	if l.seq, l.listed = 0, e.Load != nil; l.listed {
		cs.compare(e.Broker, l, e.Load)
		if cs.env.Now < cs.env.BrokerHistory.ListsAwaitedUntil() && len(cs.unlisted()) == 0 {
			cs.env.BrokerHistory.EndListWait()
		}
	} else {
		l.expires = cs.env.Now + listAgainAfter
	}
	cs.recheckAsking()
}

// compare fills in a list. A log counts for nothing if ZooKeeper knows of it, as a replica or as one that is to be deleted.
func (cs *ColdStart) compare(broker int32, l *diskList, load *job.Load) {
	for id, log := range load.Logs {
		p := cs.env.Image.Partition(id)
		if p == nil || log.Size == 0 || slices.Contains(p.Assignment.Replicas, broker) {
			continue
		}
		if !cs.env.Outbox.HasOrphan(broker, id) && !cs.env.Reassignments.HasToDelete(id, broker) {
			l.others.Add(p.Slot())
		}
	}
	for slot := range l.others.All() {
		if cs.begunEmpty.Has(slot) && cs.proof == nil && !cs.mayHaveCopied(broker, slot) {
			cs.proof = &proof{cs.env.Image.ID(slot), broker}
		}
	}
	if !l.isFirst || load.HasFailedDir {
		return
	}
	cs.lacked[broker] = cmp.Or(cs.lacked[broker], &cluster.Slots{})
	for slot := range cs.env.Image.HostedBy(broker).All() {
		if _, has := load.Logs[cs.env.Image.ID(slot)]; !has {
			cs.lacked[broker].Add(slot)
		}
	}
}

// mayHaveCopied reports whether a broker may have got its records of a partition since this start. That is so if it was listed before, or
// may be a replica that has returned under a new id, as after the loss of meta.properties.
func (cs *ColdStart) mayHaveCopied(broker, slot int32) bool {
	_, p := cs.env.Image.At(slot)
	hasLeft := func(b int32) bool { return cs.lacked[b] != nil && cs.env.Image.Broker(b) == nil }
	return cs.lacked[broker] != nil || cs.env.Image.HostedBy(broker).Len() == 0 && slices.ContainsFunc(p.Assignment.Replicas, hasLeft)
}

// LogDeleted takes a log off its broker's list, so that only records that still exist prove a restore.
func (cs *ColdStart) LogDeleted(broker int32, id partition.ID) {
	if l, p := cs.lists[broker], cs.env.Image.Partition(id); l != nil && p != nil {
		l.others.Remove(p.Slot())
	}
}

// BeforeUnseenElection returns what an election has to wait for. empty says that the next leader's log ends at offset 0, and longWaitEnd
// is when the partition stops waiting in any case.
func (cs *ColdStart) BeforeUnseenElection(id partition.ID, p *cluster.Partition, empty bool, longWaitEnd api.Millis) (w logs.ListWait) {
	cs.awaitingAll.Remove(p.Slot())
	lacking := 0
	for _, b := range p.State.ISR {
		if cs.lacked[b] != nil && cs.lacked[b].Has(p.Slot()) {
			lacking++
		}
	}
	if !empty && lacking < 2 { // a single one may have a new disk
		return w
	}
	hasMoved := cs.IsStarting() && empty && (cs.inherited || lacking == len(p.State.ISR))
	// Replicas with logs are empty for a known reason if they were when the partition went offline, or if an election has given up records.
	wasEmpty := p.State.Committed != nil && p.State.Committed.End == 0 || election.Era(int32(p.State.LeaderEpoch)) > 0
	wasSeen := p.State.Committed != nil && !cs.IsStarting() // by an earlier Baton, and the cluster has kept running
	if cs.env.Findings.restored || wasSeen || wasEmpty && empty && !hasMoved {
		return w
	}
	for _, b := range ordered.Keys(cs.lists) {
		if cs.lists[b].others.Has(p.Slot()) {
			cs.proof = &proof{id, b}
			return logs.ListWait{Brokers: []int32{b}, Until: cs.env.Now + waits.FirstListMS}
		}
	}
	if hasMoved && len(p.State.ISR) > 1 { // a single one may have a new disk
		if w = cs.awaitAll(min(longWaitEnd, cs.until)); len(w.Brokers) > 0 {
			cs.env.BrokerHistory.AwaitLists(cs.until)
			cs.awaitingAll.Add(p.Slot())
		}
	} else {
		w = cs.awaitRegistered()
	}
	if len(w.Brokers) > 0 {
		cs.asking.Add(p.Slot())
	} else if cs.IsStarting() {
		cs.begunEmpty.Add(p.Slot())
	}
	return w
}

// awaitRegistered gives each registered broker a moment to list its logs.
func (cs *ColdStart) awaitRegistered() (w logs.ListWait) {
	for _, b := range cs.env.Image.Brokers() {
		l := cs.listOf(b)
		if l == nil {
			l = cs.ask(b)
		}
		if until := l.askedAt + waits.FirstListMS; l.seq != 0 && cs.env.Now < until {
			w.Brokers, w.Until = append(w.Brokers, b.ID), max(w.Until, until)
		}
	}
	return w
}

// awaitAll waits for the list of each broker that ZooKeeper knows, unless an operator has given it up.
func (cs *ColdStart) awaitAll(until api.Millis) logs.ListWait {
	if cs.env.Now >= until {
		return logs.ListWait{}
	}
	for _, b := range cs.env.Image.Brokers() {
		if cs.listOf(b) == nil {
			cs.ask(b)
		}
	}
	return logs.ListWait{Brokers: cs.unlisted(), Until: until}
}

// unlisted returns the brokers whose lists are missing.
func (cs *ColdStart) unlisted() []int32 {
	missing := slices.DeleteFunc(slices.Clone(cs.env.Image.OfflineHosts()), func(b int32) bool {
		return cs.env.Image.IsBaton(b) || cs.env.Image.Forgotten(b) || cs.lists[b] != nil && cs.lists[b].listed
	})
	for _, b := range cs.env.Image.Brokers() {
		if l := cs.listOf(b); l == nil || !l.listed {
			missing = append(missing, b.ID)
		}
	}
	return missing
}

// MayHaveMoved returns the partitions that may be waiting for the lists of all brokers.
func (cs *ColdStart) MayHaveMoved() (ids []partition.ID) {
	for slot := range cs.awaitingAll.All() {
		ids = append(ids, cs.env.Image.ID(slot))
	}
	return ids
}

// MayHaveOnlyLog returns the brokers that such a partition waits for. It is empty for all other partitions.
func (cs *ColdStart) MayHaveOnlyLog(p *cluster.Partition) []int32 {
	if !cs.awaitingAll.Has(p.Slot()) || cs.env.Image.HasLeader(p) {
		return nil
	}
	return cs.unlisted()
}

// AnswerCalls answers no call. It uses the end of the step to begin the restore, which changes how each partition is decided.
func (cs *ColdStart) AnswerCalls() {
	if found := cs.proof; found != nil {
		cs.proof, cs.begunEmpty, cs.awaitingAll = nil, cluster.Slots{}, cluster.Slots{}
		clear(cs.lists)
		until := cs.env.Now + cs.env.Settings.LogComparisonWait
		if cs.IsStarting() { // the waits of one outage add up
			until = min(until, cs.until)
		}
		cs.env.Restore.Proved(found.id, found.broker, until)
	}
}

// Tick drops the lists that are outdated or have failed. The partitions that still wait have them asked for again.
func (cs *ColdStart) Tick() {
	before := len(cs.lists)
	maps.DeleteFunc(cs.lists, func(_ int32, l *diskList) bool { return l.seq == 0 && cs.env.Now >= l.expires })
	if len(cs.lists) < before {
		cs.recheckAsking()
	}
	if !cs.IsStarting() {
		cs.begunEmpty.Clear()
		cs.awaitingAll.Clear()
		clear(cs.lacked)
	}
}

func (cs *ColdStart) recheckAsking() {
	for slot := range cs.asking.All() {
		cs.env.Scheduler.Recheck(cs.env.Image.ID(slot))
	}
	cs.asking.Clear()
}

// ForgetPartition removes a deleted partition, because another one gets its slot.
func (cs *ColdStart) ForgetPartition(_ partition.ID, p *cluster.Partition) {
	cs.asking.Remove(p.Slot())
	cs.begunEmpty.Remove(p.Slot())
	cs.awaitingAll.Remove(p.Slot())
	for _, l := range cs.lists {
		l.others.Remove(p.Slot())
	}
	for _, slots := range cs.lacked {
		slots.Remove(p.Slot())
	}
}
