package restore

import (
	"slices"
	"strings"

	"baton/cluster"
	"baton/controller/planner/internal/kernel"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/partition"
)

// If no online replica has a log of a partition that had a state, these replicas have lost its records, as with replaced disks. An empty
// leader would make the broker with the only copy truncate it. So the partition stays held after the wait, until each broker that may have
// the log has listed its logs or is forgotten. A broker that lacks a log is not cleared, so the next Baton finds the same proof.

// hasNoOnlineLog reports whether a replica of a held partition has listed no log of it, and no online replica has listed one. A replica
// that has not answered proves nothing, so at least one has to lack the log.
func (re *Restore) hasNoOnlineLog(id partition.ID, p *cluster.Partition) (proved bool) {
	if !re.env.Outbox.Holds(p.Slot()) {
		return false
	}
	for _, b := range p.Assignment.Replicas {
		switch l := re.brokers[b]; {
		case l == nil:
		case l.lacks[id]:
			proved = true
		case l.hasAnswered() && re.env.Image.Broker(b) != nil:
			return false
		}
	}
	return proved
}

// MayHaveOnlyLog returns the brokers that a partition without an online log waits for: those that have not listed their logs, and its
// offline replicas that have one. It is empty for all other partitions.
func (re *Restore) MayHaveOnlyLog(id partition.ID, p *cluster.Partition) []int32 {
	if !re.hasNoOnlineLog(id, p) {
		return nil
	}
	return slices.DeleteFunc(ordered.Keys(re.brokers), func(b int32) bool {
		l := re.brokers[b]
		return re.env.Image.Forgotten(b) || l.hasAnswered() && (l.lacks[id] || !slices.Contains(p.Assignment.Replicas, b))
	})
}

// awaitsFirstList reports whether no replica of a partition has listed its logs, and one still may. LeaderAndIsr would create an empty log
// on the first one that starts, which destroys the proof.
func (re *Restore) awaitsFirstList(p *cluster.Partition) (awaits bool) {
	for _, b := range p.Assignment.Replicas {
		if l := re.brokers[b]; l != nil && !re.env.Image.Forgotten(b) {
			if l.hasAnswered() || re.isOverdue(b) {
				return false
			}
			awaits = true
		}
	}
	return awaits
}

// isOverdue reports whether a registered broker has had its time to list its logs.
func (re *Restore) isOverdue(broker int32) bool {
	b, l := re.env.Image.Broker(broker), re.brokers[broker]
	return b != nil && b.Epoch == l.registration && re.env.Now >= l.listBy
}

// expectedLists returns the brokers whose logs are unknown, and whether each is overdue.
func (re *Restore) expectedLists() map[int32]bool {
	all := map[int32]bool{}
	for id := range re.brokers {
		if !re.isAccountedFor(id) {
			all[id] = re.isOverdue(id)
		}
	}
	return all
}

// AwaitsLogs reports whether a partition is held for another reason than that all its replicas are offline.
func (re *Restore) AwaitsLogs(id partition.ID, p *cluster.Partition) bool {
	return re.env.Outbox.Holds(p.Slot()) &&
		(re.env.Findings.awaitsLists || !p.Known || re.unknownMayBeNewer(id, p) || !re.awaitsFirstList(p))
}

// Knows reports whether the backup names a broker, or it has registered since.
func (re *Restore) Knows(broker int32) bool { return re.brokers[broker] != nil }

// WithoutLog returns the sorted partitions of which no online replica has a log.
func (re *Restore) WithoutLog() (ids []partition.ID) {
	for _, slot := range re.env.Outbox.Held() {
		if _, p := re.env.Image.At(slot); re.hasNoOnlineLog(re.env.Image.ID(slot), p) {
			ids = append(ids, re.env.Image.ID(slot))
		}
	}
	slices.SortFunc(ids, partition.Compare)
	return ids
}

// absentLogs divides the partitions of which no online broker has a log: some wait for brokers, and the others would start empty.
func (re *Restore) absentLogs() (waiting []partition.ID, brokers []int32, empty []partition.ID) {
	for _, id := range slices.DeleteFunc(re.WithoutLog(), re.hasUnknownLog) {
		if ids := re.MayHaveOnlyLog(id, re.env.Image.Partition(id)); len(ids) > 0 {
			waiting, brokers = append(waiting, id), kernel.Union(brokers, ids)
		} else {
			empty = append(empty, id)
		}
	}
	slices.Sort(brokers)
	return waiting, brokers, empty
}

// topicsWithoutLogs returns the sorted topics of which no broker has a log, although all have answered. Usually they were deleted after the
// backup.
func (re *Restore) topicsWithoutLogs() (names []string) {
	_, _, empty := re.absentLogs()
	count := map[string]int{}
	for _, id := range empty {
		if count[id.Topic]++; count[id.Topic] == len(re.env.Image.Topic(id.Topic).Partitions) && len(re.env.Findings.logs[id.Topic]) == 0 {
			names = append(names, id.Topic)
		}
	}
	return names
}

// maxNamed limits the partitions in a note.
const maxNamed = 20

func namesOf(ids []partition.ID) string {
	return strings.Join(phrase.Few(phrase.Each(ids, partition.ID.String), maxNamed), ", ")
}

// noteAbsentLogs tells the operator who ends the wait which partitions stay offline, and which start empty.
func (re *Restore) noteAbsentLogs(c *logCall) {
	waiting, brokers, empty := re.absentLogs()
	if len(waiting) > 0 {
		c.note("No online replica has a log of %s. Such a partition stays offline until you start or forget %s.",
			namesOf(waiting), phrase.Brokers(brokers))
	}
	if len(empty) > 0 {
		c.note("No known broker has a log of %s. Such a partition starts empty.", namesOf(empty))
	}
}
