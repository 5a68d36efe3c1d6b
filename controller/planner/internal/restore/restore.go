package restore

import (
	"fmt"
	"maps"
	"slices"

	"baton/cluster"
	"baton/cluster/unknownlogs"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// After ZooKeeper was restored from a backup, replicas may have moved and topics may have been created that it does not know. An election
// by its assignments would start such a partition empty. So while /baton/restored exists, each broker is asked for its logs (listings.go),
// and a partition without a running in-sync replica is held: it gets no leader, and its replicas are sent nothing. That lasts
//
//   - while a broker has not listed its logs, or an in-sync replica has none, which a broker that the backup does not know may have.
//     These waits end Settings.LogComparisonWait after the first broker has accepted a connection;
//   - while no online replica has a log, and a missing broker may have it (absent_logs.go);
//   - while a broker has an unknown log that may be newer than the replicas' (older_logs.go). An operator ends that (log_commands.go).
//
// A leader that has kept its session may have given its replica away since the backup. So its partitions are not sent before it has
// answered once, and it counts as running only if it has the log.
//
// The usual comparison of logs follows. Deletions and reassignments from the backup wait for an operator, too, if they would delete a log.
//
// The znode says which brokers need not be asked again, so the next Baton finds the same logs. It is deleted when no broker is left.

// Restore is the time after a restore of ZooKeeper.
type Restore struct {
	base
	active  bool
	proved  bool // the brokers' disks have shown the restore, so its first Baton has to create the znode
	brokers map[int32]*listing
	// missing has the partitions of which an in-sync replica has no log.
	missing      map[partition.ID]bool
	moved        cluster.Slots // the partitions whose leader has no log
	waitUntil    api.Millis    // never before the first connection
	waitOver     bool
	waitedBefore bool           // the wait has ended under an earlier Baton
	expected     map[int32]bool // expectedLists at the last review

	saved   api.Restore
	saving  bool
	retryAt api.Millis
}

func (re *Restore) Reset(env *Env) {
	*re = Restore{base: base{env: env}, brokers: map[int32]*listing{}, waitUntil: kernel.Never}
}

// DropOrders removes the orders from a claim that are from a backup and have not begun, and what earlier Batons have recorded of brokers.
func DropOrders(c *api.Claimed) {
	if c.Restore == nil || c.Restore.Begun {
		return
	}
	c.History = &api.BrokerHistory{Age: kernel.LongAgo}
	if n := len(c.Reassigning.Items); n > 0 {
		c.Reassigning.Items = nil
		c.Alarms = append(slices.Clip(c.Alarms), "/admin/reassign_partitions is from a backup: dropped "+phrase.Many(n, "request"))
	}
}

// Load is called at a claim, when the image is complete. r is nil unless ZooKeeper was restored. It expects a list of logs from each broker
// that may have some, and marks the states that may be from the backup. The first claim after a restore takes each open deletion and
// reassignment for an old order; later ones read the old orders from the znode.
func (re *Restore) Load(r *api.Restore) {
	if r == nil {
		return
	}
	re.active, re.proved, re.saved, re.waitedBefore = true, r.Proved, *r, len(r.Late) > 0
	for _, id := range slices.Concat(r.Brokers, re.env.Image.OfflineHosts()) {
		if !re.env.Image.IsBaton(id) {
			re.brokers[id] = &listing{cleared: slices.Contains(r.Cleared, id), late: slices.Contains(r.Late, id)}
		}
	}
	re.env.Image.Each(func(_ *cluster.Topic, p *cluster.Partition) {
		offline := p.Known && p.State.Leader == isr.NoLeader
		if offline { // it may have had no leader since the restore
			re.env.Findings.outdated.Add(p.Slot())
		}
		if !r.Begun || offline && !re.env.Findings.hasSkipped(p) {
			re.env.Findings.oldISRs.Add(p.Slot())
		}
	})
	re.env.Findings.oldOrders = map[string]bool{}
	for _, name := range r.Orders {
		re.env.Findings.oldOrders[name] = true
	}
	if !r.Begun {
		re.env.BrokerHistory.KeepFresh() // without the orders from the backup
		for _, t := range re.env.Image.Topics() {
			re.env.Findings.oldOrders[t.Name] = true // review drops those without an order
		}
	}
	re.BrokersChanged()
}

// Proved begins a restore that no Baton had noticed, because a broker that is no replica has records that the replicas lack.
// The channels are up already, so the caller says when the wait for brokers ends.
func (re *Restore) Proved(id partition.ID, broker int32, waitUntil api.Millis) {
	if re.active {
		return
	}
	re.env.Note(api.Note{Kind: api.NoteAlarm, Broker: broker, Text: fmt.Sprintf("ZooKeeper seems to have returned with older data: "+
		"in-sync replicas of %v have no records, and broker %d, which is no replica, has some", id, broker)})
	re.waitUntil = max(waitUntil, re.env.Now+listWithin)
	re.Load(&api.Restore{Proved: true})
}

// BrokersChanged expects a list of logs from each registered broker, and gives each new registration its time for that. A broker that
// appears after the wait has ended does not begin it again.
func (re *Restore) BrokersChanged() {
	if !re.active {
		return
	}
	for _, b := range re.env.Image.Brokers() {
		if re.brokers[b.ID] == nil {
			re.brokers[b.ID] = &listing{late: re.waitOver}
		}
		if l := re.brokers[b.ID]; l.registration != b.Epoch {
			l.registration, l.listBy = b.Epoch, re.env.Now+listWithin
		}
	}
	re.review()
}

// ChannelUp is called when a broker has accepted a connection. A registration does not show that it runs: it may be from the backup.
func (re *Restore) ChannelUp(broker int32) {
	if l := re.brokers[broker]; l != nil {
		re.waitUntil, l.askAt = min(re.waitUntil, re.env.Now+max(re.env.Settings.LogComparisonWait, listWithin)), 0
		re.askBrokers()
	}
}

// Tick ends the wait at its time limit, repeats the requests for logs, and then stores the progress for the next Baton.
func (re *Restore) Tick() {
	if !re.active {
		return
	}
	if !re.waitOver && re.env.Now >= re.waitUntil {
		re.stopWaiting()
	} else if !maps.Equal(re.expected, re.expectedLists()) { // a broker is forgotten or overdue
		re.review()
	}
	re.dropHarmlessOrders()
	re.askBrokers()
	re.save()
}

// awaited returns the brokers that elections wait for.
func (re *Restore) awaited() []int32 {
	return slices.DeleteFunc(ordered.Keys(re.brokers), func(id int32) bool { return re.isAccountedFor(id) || re.brokers[id].late })
}

// isAccountedFor reports whether a broker has listed its logs, or an operator has given them up.
func (re *Restore) isAccountedFor(broker int32) bool {
	l := re.brokers[broker]
	return l == nil || l.hasAnswered() || re.env.Image.Forgotten(broker)
}

// isGivenUp reports whether a broker has missed the wait after a restore, or is forgotten.
func (re *Restore) isGivenUp(broker int32) bool {
	l := re.brokers[broker]
	return l != nil && l.late || re.env.Image.Forgotten(broker)
}

// waits reports whether elections wait for a list of logs, or for a broker that has a missing log.
func (re *Restore) waits() bool { return re.env.Findings.awaitsLists || len(re.missing) > 0 }

// risk says what the end of the wait gives up.
func (re *Restore) risk() string {
	who := "brokers that the backup does not know"
	if ids := re.awaited(); len(ids) > 0 {
		who = phrase.Brokers(ids)
	}
	return "elections stop waiting for " + who + ". Partitions that get a leader continue without the records that are only there"
}

// stopWaiting ends the wait for brokers, at its time limit or on an operator's command, with an alarm if anything was still awaited. The
// held partitions have had their wait, so their comparisons of logs do not wait for the same brokers again.
func (re *Restore) stopWaiting() {
	if re.waits() {
		re.env.Note(api.Note{Kind: api.NoteAlarm, Broker: -1, Text: "after the restore of ZooKeeper, " + re.risk()})
		for _, slot := range re.env.Outbox.Held() {
			if re.env.Findings.outdated.Has(slot) {
				re.env.Findings.waited.Add(slot)
			}
		}
	}
	for _, l := range re.brokers {
		l.late, l.missing = !l.hasAnswered(), nil // also a forgotten broker, which may return
	}
	re.waitOver = true
	re.review()
}

// review derives from the listings what other areas have to respect. It has to follow each change of a listing. It computes the findings
// anew, and only then which orders and partitions are held.
func (re *Restore) review() {
	fi := re.env.Findings
	fi.restored = re.active
	fi.logs, re.missing, fi.awaitsLists = map[string]map[int32][]unknownlogs.Log{}, map[partition.ID]bool{}, len(re.awaited()) > 0
	for _, b := range ordered.Keys(re.brokers) {
		for _, l := range re.brokers[b].logs {
			if fi.logs[l.Topic] == nil {
				fi.logs[l.Topic] = map[int32][]unknownlogs.Log{}
			}
			fi.logs[l.Topic][l.Partition] = append(fi.logs[l.Topic][l.Partition], l)
		}
	}
	re.expected = re.expectedLists()
	re.moved.Clear()
	for b, l := range re.brokers {
		for _, id := range l.missing {
			if p := re.env.Image.Partition(id); p != nil && p.State.Leader == b {
				re.moved.Add(p.Slot())
			}
			if !re.hasUnknownLog(id) {
				re.missing[id] = true
			}
		}
	}
	re.dropHarmlessOrders()
	re.env.Image.Each(func(t *cluster.Topic, p *cluster.Partition) { re.Holds(t, p) })
}

// hasUnknownLog reports whether a broker has a log of a partition of which it is no replica.
func (re *Restore) hasUnknownLog(id partition.ID) bool {
	return slices.ContainsFunc(re.env.Findings.logs[id.Topic][id.Number], func(l unknownlogs.Log) bool { return !l.Reason.IsOrder() })
}

// Holds reports whether a partition must get no leader, because of a restore or an adoption. It is more than a question: it also stops or
// resumes the partition's requests, since LeaderAndIsr would create empty logs, and has it decided when that changes. A held partition is
// marked as outdated, so that its next leader skips the epochs that clients may have seen.
func (re *Restore) Holds(t *cluster.Topic, p *cluster.Partition) bool {
	fi, id := re.env.Findings, partition.ID{Topic: t.Name, Number: p.Number}
	absent := re.active && len(re.MayHaveOnlyLog(id, p)) > 0
	if absent {
		fi.waited.Remove(p.Slot()) // the broker with the log may fail again during the comparison
	}
	why := re.whyHeld(t, p, absent)
	if why == mayHaveMoved {
		re.askInSyncAgain(p)
	}
	held := why != notHeld || re.env.LogCommands.adopts(id)
	unsent := held || re.active && !t.Deleting && p.Known && re.isBeingAsked(p.State.Leader)
	if re.env.Outbox.Hold(p.Slot(), unsent) || held && !fi.outdated.Has(p.Slot()) {
		re.env.Scheduler.Recheck(id)
		if held {
			fi.outdated.Add(p.Slot())
		} else if p.Known && !unsent {
			re.env.Reassignments.QueueLeadership(id, p)
		}
	}
	return held
}

// holdReason is why a partition gets no leader after a restore.
type holdReason uint8

const (
	notHeld         holdReason = iota
	mayHaveMoved               // an unknown log may be newer than those of its in-sync replicas
	logsUnlisted               // a broker has not listed its logs, and may have its records
	logMissing                 // a replica has no log, so another broker may have the only one
	topicHasOldLogs            // it is new, and a first state would make brokers reuse or reject the unknown logs of its topic
)

// whyHeld returns the first reason for which a restore holds a partition, and changes nothing. A partition that runs is never held.
// absent says that no online replica has a log, and that an offline broker may have one.
func (re *Restore) whyHeld(t *cluster.Topic, p *cluster.Partition, absent bool) holdReason {
	switch id := (partition.ID{Topic: t.Name, Number: p.Number}); {
	case !re.active || t.Deleting || re.isRunning(p):
		return notHeld
	case re.unknownMayBeNewer(id, p):
		return mayHaveMoved
	case re.env.Findings.awaitsLists, p.Known && re.awaitsFirstList(p):
		return logsUnlisted
	case re.missing[id], absent:
		return logMissing
	case !p.Known && len(re.env.Findings.logs[t.Name]) > 0:
		return topicHasOldLogs
	}
	return notHeld
}

// isBeingAsked reports whether the first request for the logs of a registered broker has not ended.
func (re *Restore) isBeingAsked(broker int32) bool {
	return !re.isAccountedFor(broker) && !re.brokers[broker].failed && !re.isGivenUp(broker) && re.env.Image.Broker(broker) != nil
}

// isRunning reports whether a partition has a leader, or gets one that has not restarted.
func (re *Restore) isRunning(p *cluster.Partition) bool {
	return p.Known && p.State.Leader != isr.NoLeader && !re.moved.Has(p.Slot()) && p.State.ISR.Any(func(b int32) bool {
		return re.env.Image.Broker(b) != nil && !re.env.Image.Restarted(p, b)
	})
}

// dropHarmlessOrders lets the orders from the backup continue that delete no log.
func (re *Restore) dropHarmlessOrders() {
	for name := range re.env.Findings.oldOrders {
		if t := re.env.Image.Topic(name); t == nil || !re.mayDeleteLog(t) {
			re.allowOrders(name)
		}
	}
}

// mayDeleteLog reports whether a topic's deletion or reassignments would delete a log that a broker has listed, or may have.
func (re *Restore) mayDeleteLog(t *cluster.Topic) bool {
	found := len(re.env.Findings.logs[t.Name]) > 0
	return re.losesLogs(t).Any(func(b int32) bool { return found || re.mayHaveUnlistedLog(b) })
}

// losesLogs returns the brokers on which the deletion or the reassignments of a topic delete logs, sorted.
func (re *Restore) losesLogs(t *cluster.Topic) (brokers isr.Set) {
	deleted := re.env.TopicDeletions.Queued(t)
	for i := range t.Partitions {
		p := &t.Partitions[i]
		leaving := slices.Concat(p.Assignment.Removing, partition.RemovedReplicas(p.VisibleAssignment(), p.Assignment),
			re.env.Reassignments.Removing(partition.ID{Topic: t.Name, Number: p.Number}))
		if deleted {
			leaving = p.Assignment.Replicas
		}
		brokers = append(brokers, leaving...)
	}
	slices.Sort(brokers)
	return slices.Compact(brokers)
}

// orderAwaits returns the brokers with unseen logs that a topic's order from the backup would delete.
func (re *Restore) orderAwaits(topic string, unseen func(broker int32) bool) []int32 {
	if t := re.env.Image.Topic(topic); t != nil && re.env.Findings.oldOrders[topic] {
		return re.losesLogs(t).Filter(unseen)
	}
	return nil
}

// mayHaveUnlistedLog reports whether a broker that is not forgotten has not answered, or has a failed log directory.
func (re *Restore) mayHaveUnlistedLog(broker int32) bool {
	l := re.brokers[broker]
	return !re.isAccountedFor(broker) || l != nil && l.hasFailedDir && !re.env.Image.Forgotten(broker)
}

// allowOrders lets a topic's deletion or reassignments from the backup continue.
func (re *Restore) allowOrders(topic string) {
	delete(re.env.Findings.oldOrders, topic)
	re.env.Scheduler.RecheckTopic(topic)
}

// save brings /baton/restored up to date. It stays for the whole wait, because brokers may yet start that the backup does not know. It is
// deleted only when no order, unknown log or unlisted broker is left, and each partition has had a leader: without it, the next Baton would
// trust the tree. The restore ends in memory only after that deletion.
func (re *Restore) save() {
	// With Begun, the next claim trusts the history.
	if re.saving || re.env.Now < re.retryAt || !re.saved.Begun && !re.env.BrokerHistory.IsRewritten() {
		return
	}
	w := api.SaveRestore{Restore: api.Restore{Begun: true, Brokers: ordered.Keys(re.brokers), Orders: ordered.Keys(re.env.Findings.oldOrders)}}
	w.Proved, w.Creates = re.proved, re.proved && !re.saved.Begun
	w.Ended = re.waitOver && len(w.Orders)+len(re.env.Findings.logs) == 0 && !re.awaitsFirstLeader()
	for _, id := range w.Brokers {
		l := re.brokers[id]
		if l.cleared {
			w.Cleared = append(w.Cleared, id)
		} else if l.late {
			w.Late = append(w.Late, id)
		}
		w.Ended = w.Ended && (l.cleared || re.env.Image.Forgotten(id))
	}
	if s := re.saved; !w.Ended && s.Begun && slices.Equal(s.Brokers, w.Brokers) && slices.Equal(s.Cleared, w.Cleared) &&
		slices.Equal(s.Late, w.Late) && slices.Equal(s.Orders, w.Orders) {
		return
	}
	re.saving = true
	re.env.Write(w, func(r api.Result) {
		switch re.saving = false; {
		case r.Outcome != api.Applied:
			re.retryAt = re.env.Now + kernel.RetrySaveAfter
			re.env.WriteFailed("", "cannot write /baton/restored", r)
		case w.Ended:
			re.Reset(re.env)
			re.review()
			re.env.Note(api.Note{Kind: api.NoteBroker, Broker: -1, Text: "the restore of ZooKeeper is complete: no broker has an unknown log"})
		default:
			re.saved = w.Restore
		}
	})
}

// awaitsFirstLeader reports whether a partition has had no leader since the restore. After a failover, only the znode would say that its
// leader epoch has to jump. Even a forgotten broker may return to lead it.
func (re *Restore) awaitsFirstLeader() bool {
	for slot := range re.env.Findings.outdated.All() {
		if t, p := re.env.Image.At(slot); !t.Deleting && p.Known && p.State.Leader == isr.NoLeader {
			return true
		}
	}
	return false
}

// Status returns the unknown logs, what their adoption would risk, and what elections and old orders wait for. The verdict chooses its
// steps by that. Logs with a rejected topic id are listed without a restore, too. It changes nothing, and sorts what comes from maps.
func (re *Restore) Status() (st unknownlogs.Status) {
	for _, l := range re.brokers {
		st.Logs = append(st.Logs, l.logs...)
	}
	st.Logs = append(st.Logs, re.env.TopicIDConflicts.Logs()...)
	slices.SortStableFunc(st.Logs, unknownlogs.Compare)
	st.Logs = slices.CompactFunc(st.Logs, func(a, b unknownlogs.Log) bool { return unknownlogs.Compare(a, b) == 0 })
	if !re.active && len(st.Logs) == 0 {
		return st
	}
	st.TopicIDs, st.Held = re.env.Settings.TopicIDs, map[partition.ID]bool{}
	for _, slot := range re.env.Outbox.Held() {
		if _, p := re.env.Image.At(slot); re.AwaitsLogs(re.env.Image.ID(slot), p) {
			st.Held[re.env.Image.ID(slot)] = true
		}
	}
	st.Risks = map[string]unknownlogs.Risk{}
	for _, logs := range unknownlogs.ByTopic(st.Logs) {
		st.Risks[logs[0].Topic] = re.adoptionRisk(logs)
	}
	st.Absent, st.MayHaveAbsent, _ = re.absentLogs()
	for _, name := range ordered.Keys(re.env.Findings.oldOrders) {
		if ids := re.orderAwaits(name, re.mayHaveUnlistedLog); len(ids) > 0 {
			st.Orders, st.OrdersAwait = append(st.Orders, name), kernel.Union(st.OrdersAwait, ids)
		}
	}
	slices.Sort(st.OrdersAwait)
	if !re.waits() {
		return st
	}
	st.Wait = &unknownlogs.Wait{Brokers: re.awaited(), Missing: len(re.missing), WithoutLogs: re.topicsWithoutLogs()}
	if re.waitUntil != kernel.Never {
		st.Wait.LeftMS = int64(re.waitUntil - re.env.Now)
	}
	for _, id := range st.Wait.Brokers {
		if err := re.brokers[id].err; err != "" && re.env.Image.Broker(id) != nil {
			st.Wait.Errors = append(st.Wait.Errors, fmt.Sprintf("Broker %d does not list its logs: %s.", id, err))
		}
	}
	return st
}

// Brokers returns the sorted brokers that the backup names, or that have registered since. There are none without a restore.
func (re *Restore) Brokers() []int32 { return ordered.Keys(re.brokers) }
