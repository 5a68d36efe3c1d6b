package restore

import (
	"slices"

	"baton/cluster"
	"baton/cluster/unknownlogs"
	"baton/controller/planner/internal/kernel"
	"baton/isr"
	"baton/partition"
)

// An unknown log is usually older than those of the replicas: Kafka's controller leaves one behind whenever a replica moves away from a
// broker that is offline. It is the newer copy if its partition has moved since the backup, and then an in-sync replica of the backup has
// deleted its log. This file tells the two apart.

// inSyncLogs is what the in-sync replicas of a partition have listed.
type inSyncLogs struct {
	empty      int     // how many have a log without records
	unlisted   isr.Set // they are not forgotten, and no list under this claim says whether they have a log
	anyLog     bool
	anyRecords bool
	anyLacks   bool // one has no log, or only one with another topic id
}

// inSyncLogsOf sums up what the in-sync replicas of a partition have listed. A replica lacks its log only on proof, and is unlisted
// otherwise.
func (re *Restore) inSyncLogsOf(id partition.ID, p *cluster.Partition) (in inSyncLogs) {
	for _, b := range p.State.ISR {
		switch l := re.brokers[b]; {
		case re.env.Image.Forgotten(b):
		case re.env.Findings.Rejects(b, id):
			in.anyLacks = true
		case l != nil && l.withLog.Has(p.Slot()):
			in.anyLog, in.anyRecords = true, in.anyRecords || l.withRecords.Has(p.Slot())
			if !l.withRecords.Has(p.Slot()) {
				in.empty++
			}
		case l != nil && l.listed && !l.hasFailedDir && (l.lacks[id] || !p.IsVisibleOn(b)):
			in.anyLacks = true
		default: // a list from before the partition was held proves no absence, because the broker may have got a replica since
			in.unlisted = append(in.unlisted, b)
		}
	}
	return in
}

// unknownMayBeNewer reports whether a partition has an unknown log that may have its records, while its in-sync replicas do not.
func (re *Restore) unknownMayBeNewer(id partition.ID, p *cluster.Partition) bool {
	if !re.hasUnknownLog(id) {
		return false
	}
	in := re.inSyncLogsOf(id, p)
	if !re.waitOver { // after a failover the lists arrive one by one, and the first may be that of the old log
		in.empty += len(in.unlisted)
	}
	hadNoLogs := re.proved && in.empty > 1 // the brokers were sent their partitions before their disks proved the restore
	return !in.anyLog || in.anyLacks ||
		(!in.anyRecords || hadNoLogs) && slices.ContainsFunc(re.env.Findings.logs[id.Topic][id.Number], joinsWithRecords)
}

// leadsWithoutUnknown reports whether a partition gets a leader after a restore, although it has an unknown log.
func (re *Restore) leadsWithoutUnknown(id partition.ID, p *cluster.Partition) bool {
	return p != nil && re.hasUnknownLog(id) && !re.unknownMayBeNewer(id, p) && !p.State.LostRecords
}

// joinsWithRecords reports whether a log is not empty, and belongs to no replica yet.
func joinsWithRecords(l unknownlogs.Log) bool { return l.Bytes > 0 && !l.Reason.IsOrder() }

// areRivals reports whether the election after an adoption could prefer the log of a deleted topic to one with current records. logs are
// the unknown logs of one partition, and withRecords counts all its candidates that are not empty. Topic ids do not rule that out, because
// brokers accept a log from before the topics had ids. The verdict and the plan both ask this function.
func areRivals(logs []unknownlogs.Log, withRecords int) bool {
	return withRecords > 1 && slices.ContainsFunc(logs, joinsWithRecords)
}

// askInSyncAgain has the in-sync replicas of a partition list their logs, even those that had nothing unexpected. Their last list may be
// from before the partition's records, or from before this claim.
func (re *Restore) askInSyncAgain(p *cluster.Partition) {
	for _, b := range p.State.ISR {
		if l := re.brokers[b]; l != nil {
			l.askAgain = true
		}
	}
}

// ForgetPartition removes a deleted partition from the listings, because another partition gets its slot.
func (re *Restore) ForgetPartition(_ partition.ID, p *cluster.Partition) {
	for _, l := range re.brokers {
		l.withLog.Remove(p.Slot())
		l.withRecords.Remove(p.Slot())
	}
}

// adoptionRisk returns what the adoption of the sorted logs of one topic would risk. The verdict marks its step by that, so it must not
// show less than the command's plan would.
func (re *Restore) adoptionRisk(logs []unknownlogs.Log) (risk unknownlogs.Risk) {
	t := re.env.Image.Topic(logs[0].Topic)
	risk.Works = t != nil && slices.ContainsFunc(t.Partitions, func(p cluster.Partition) bool {
		return re.env.Image.HasLeader(&p) && !re.env.Findings.Has(p.State.Leader, partition.ID{Topic: t.Name, Number: p.Number})
	})
	risk.Rivals = !re.active // only rejections are known then, and the command also adopts the logs that it finds on other brokers
	_, changesID := unknownlogs.OfOtherTopic(logs)
	for _, of := range unknownlogs.ByPartition(logs) {
		id, withRecords, unmeasured := of[0].ID(), 0, 0
		for _, l := range of {
			if joinsWithRecords(l) {
				withRecords++
			} else if l.Reason == unknownlogs.OtherID && l.Dir == "" { // a rejection does not show the size
				unmeasured++
			}
		}
		// With another id, the adoption elects among the unknown logs even if the partition has a leader.
		risk.Rivals = risk.Rivals || changesID && withRecords+unmeasured > 1
		switch p := t.Partition(id.Number); {
		case withRecords == 0 || p == nil || !p.Known:
		case !re.env.Outbox.Holds(p.Slot()):
			risk.EmptyLeader = risk.EmptyLeader || !re.inSyncLogsOf(id, p).anyRecords
			continue // an adoption leaves out a leader with records
		default:
			risk.Unlisted = kernel.Union(risk.Unlisted, re.inSyncLogsOf(id, p).unlisted)
			listsRecords := func(b int32) bool { return re.brokers[b] != nil && re.brokers[b].withRecords.Has(p.Slot()) }
			if slices.ContainsFunc(p.Assignment.Replicas, listsRecords) {
				withRecords++
			}
		}
		risk.Rivals = risk.Rivals || areRivals(of, withRecords)
	}
	return risk
}
