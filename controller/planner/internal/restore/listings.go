package restore

import (
	"maps"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/cluster/unknownlogs"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/internal/waits"
	"baton/partition"
)

// This file asks brokers for their logs with DescribeLogDirs, and compares these with the image.

const (
	// listWithin is how long a registered broker may take to list its logs.
	listWithin api.Millis = waits.ListLogsMS
	// listEvery is how often a broker is asked while it has something unexpected, and listAgainAfter the pause after an error.
	listEvery, listAgainAfter api.Millis = 10_000, 2_000
)

// listing is what is known of a broker's logs after a restore.
type listing struct {
	cleared, late bool // see api.Restore
	listed        bool // it has listed its logs under this claim
	failed        bool // a request for them has failed
	hasFailedDir  bool // a log directory has failed, so it may have any log
	logs          []unknownlogs.Log
	missing       []partition.ID        // it is in their ISRs, and has no logs of them
	lacks         map[partition.ID]bool // the held partitions with a state of which it is a replica without a log
	withLog       cluster.Slots         // the partitions of which it is a replica with a log
	withRecords   cluster.Slots         // the partitions of withLog whose logs are not empty
	askAgain      bool                  // it is asked even if it is cleared
	registration  epoch.Broker
	listBy        api.Millis // listWithin after it has registered
	seq           uint64     // of the request in flight; 0: none
	askAt         api.Millis
	err           string
}

func (l *listing) hasAnswered() bool { return l.cleared || l.listed }

// askBrokers sends DescribeLogDirs to each registered broker that is not cleared, one request at a time. It drops the unknown logs of
// forgotten brokers, which would hold their partitions for ever.
func (re *Restore) askBrokers() {
	for _, id := range ordered.Keys(re.brokers) {
		switch l, b := re.brokers[id], re.env.Image.Broker(id); {
		case re.env.Image.Forgotten(id) && len(l.logs) > 0:
			l.logs = nil
			re.review()
		case b != nil && (!l.cleared || l.askAgain) && l.seq == 0 && re.env.Now >= l.askAt:
			l.seq = re.env.AskForLogs(b)
		}
	}
}

// LogDirsRead handles an answer to DescribeLogDirs, which may be another area's. It replaces the broker's listing. A missing log counts
// only for a held partition, because the broker may be about to create any other. A cleared broker is not awaited after a failover, so it
// is cleared only if nothing is unknown, missing or unreadable. The review looks at all partitions, and therefore follows only a change.
func (re *Restore) LogDirsRead(e api.LogDirsRead) {
	l := re.brokers[e.Broker]
	if l == nil || l.seq != e.Seq {
		return
	}
	if l.seq, l.err, l.askAt = 0, e.Err, re.env.Now+listAgainAfter; e.Load == nil {
		if !l.failed {
			l.failed = true
			re.review()
		}
		return
	}
	was := *l
	l.listed, l.late, l.askAt, l.logs, l.missing = true, false, re.env.Now+listEvery, re.env.unknownLogsOf(e.Broker, e.Load), nil
	l.lacks, l.withLog, l.withRecords, l.askAgain = map[partition.ID]bool{}, cluster.Slots{}, cluster.Slots{}, false
	for slot := range re.env.Image.HostedBy(e.Broker).All() {
		t, p := re.env.Image.At(slot)
		id := re.env.Image.ID(slot)
		log, has := e.Load.Logs[id]
		if has {
			l.withLog.Add(slot)
		}
		if log.Size > 0 {
			l.withRecords.Add(slot)
		}
		if has || !p.Known || !re.env.Outbox.Holds(slot) || t.Held != "" {
			continue
		}
		l.lacks[id] = true
		if !re.waitOver && !re.waitedBefore && !e.Load.HasFailedDir && p.State.ISR.Has(e.Broker) {
			l.missing = append(l.missing, id)
		}
	}
	l.hasFailedDir = e.Load.HasFailedDir
	l.cleared = len(l.logs)+len(l.lacks) == 0 && !l.hasFailedDir && !re.env.hasLogOfUnreadTopic(e.Load)
	if !was.listed || !slices.Equal(was.logs, l.logs) || !slices.Equal(was.missing, l.missing) || !maps.Equal(was.lacks, l.lacks) ||
		!was.withLog.Equal(&l.withLog) || !was.withRecords.Equal(&l.withRecords) {
		re.review()
	}
}

// hasLogOfUnreadTopic reports whether a broker has a log that cannot be compared with ZooKeeper yet, because its topic's znode is invalid.
func (env *Env) hasLogOfUnreadTopic(load *job.Load) bool {
	for id := range load.Logs {
		if env.BadTopics[id.Topic] != "" {
			return true
		}
	}
	return false
}

// resolved drops logs that an operator has adopted or discarded. logs has to be sorted.
func (re *Restore) resolved(logs []unknownlogs.Log) {
	partitions := map[partition.ID]bool{}
	for _, l := range logs {
		partitions[l.ID()] = true
	}
	for _, l := range re.brokers {
		l.logs = slices.DeleteFunc(l.logs, func(found unknownlogs.Log) bool {
			_, is := slices.BinarySearchFunc(logs, found, unknownlogs.Compare)
			return is
		})
		l.missing = slices.DeleteFunc(l.missing, func(id partition.ID) bool { return partitions[id] })
		l.seq = 0 // the answer may be from before
	}
	re.review()
}

// unknownLogsOf returns the unknown logs of a broker, sorted.
func (env *Env) unknownLogsOf(broker int32, load *job.Load) (logs []unknownlogs.Log) {
	for id, l := range load.Logs {
		if why := env.whyUnknown(broker, id); why != "" {
			logs = append(logs, unknownlogs.Log{Topic: id.Topic, Partition: id.Number, Broker: broker, Dir: l.Dir, Bytes: l.Size, Reason: why})
		}
	}
	slices.SortFunc(logs, unknownlogs.Compare)
	return logs
}

// whyUnknown returns why ZooKeeper does not account for a broker's log. It returns nothing for the log of a replica, for one whose deletion
// was ordered since the restore, and if a znode is unreadable. An operator can discard each log with a reason, so a doubt must give none.
// The first case that applies counts.
func (env *Env) whyUnknown(broker int32, id partition.ID) unknownlogs.Reason {
	t, hasOldOrder := env.Image.Topic(id.Topic), env.Findings.oldOrders[id.Topic]
	switch p := t.Partition(id.Number); {
	case env.BadTopics[id.Topic] != "" || env.Outbox.HasOrphan(broker, id) || id.Topic == "__cluster_metadata":
	case t == nil:
		return unknownlogs.NoTopic
	case t.Deleting || p != nil && p.StateError() != "":
	case env.Findings.Rejects(broker, id):
		return unknownlogs.OtherID
	case (p == nil || !p.Known) && (len(t.Partitions) == 0 || !t.Partitions[0].Known):
		return unknownlogs.OlderTopic
	case p == nil || !p.Known:
		return unknownlogs.NoPartition
	case !hasOldOrder && (slices.Contains(p.Assignment.Replicas, broker) || slices.Contains(env.Reassignments.Removing(id), broker)):
	case !p.IsVisibleOn(broker):
		return unknownlogs.NotAssigned
	case hasOldOrder && env.TopicDeletions.Queued(t):
		return unknownlogs.Deletion
	case hasOldOrder && !slices.Contains(p.Assignment.TargetReplicas(), broker):
		return unknownlogs.Removal
	}
	return ""
}
