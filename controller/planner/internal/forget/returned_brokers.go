package forget

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/brokers"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/logs"
	"baton/internal/phrase"
	"baton/partition"
	"baton/partition/loss"
)

// A forgotten broker that registers again is an ordinary broker. Its record (brokers/forgotten.go) stays until two things are
// done:
//
//   - Where an election has passed it over, its log is compared with the leader's before it truncates anything
//     (logs/passed_over.go).
//   - It deletes the logs of topics that were deleted, and of replicas that were moved to other brokers. This compares the logs that it had
//     with the image, so it does not matter which controller has made these changes. But logs stay that were obsolete already when a claim
//     could not rule out a restored backup (kernel/history_backups.go).
//
// If a topic was created again under the same name and has a replica on the broker, the old log is deleted before the broker is sent the
// new partition. But a broker that may have been online in between may have the new log already, even if it was forgotten again. Then its
// log is deleted only if a leader has all records, or if the broker rejects the topic's id (topics/id_conflicts.go).

// ReturnedBrokers is the deletions of obsolete logs that returned brokers were asked for.
type ReturnedBrokers struct {
	base
	asked map[deletion.Replica]struct{}
}

func (rb *ReturnedBrokers) Reset(env *Env) {
	*rb = ReturnedBrokers{base: base{env: env}, asked: map[deletion.Replica]struct{}{}}
}

// BrokerRegistered is called for each registration, before the broker is sent anything. For a forgotten broker, it starts the comparison of
// its logs and the deletion of obsolete ones. A log with the name of a newer topic is deleted only if the broker is not in sync, and the
// log is certainly the old one or a leader has all records.
func (rb *ReturnedBrokers) BrokerRegistered(broker int32) {
	if !rb.env.ForgottenBrokers.Has(broker) {
		return
	}
	_, atClaim := rb.env.Event.(api.Claimed)
	wasForgotten, stayedOffline := rb.env.ForgottenBrokers.MarkReturned(broker)
	record := rb.env.ForgottenBrokers.RecordOf(broker)
	if wasForgotten {
		rb.env.NoteBroker(broker, "was forgotten, and is an ordinary broker again")
	}
	rb.compareLogs(record, atClaim)
	obsolete := rb.cleanUp(record, func(l api.HostedLog, p *cluster.Partition) bool {
		isOld := stayedOffline && !l.MayBeReplaced
		switch {
		case p.State.ISR.Has(broker):
			return false
		case p.StateError() != "": // it has joined no ISR while it was offline
			return isOld && !atClaim
		case atClaim: // the previous Baton may have had time to send it the new partition, but not to write that it has returned
			return isOld && rb.env.Image.HasLeader(p)
		}
		return isOld || rb.env.Image.HasLeader(p) && !rb.env.Outbox.LacksLeaderAndISR(p.State.Leader, p.Slot())
	})
	if obsolete > 0 {
		rb.env.NoteBroker(broker, "deletes "+phrase.Many(obsolete, "log")+" of deleted topics and of replicas that have moved to other brokers")
	}
}

// compareLogs has the logs compared that may have records which their leaders lack. At a claim it is too late for that: the broker may have
// truncated them already, and would seem to have lost nothing.
func (rb *ReturnedBrokers) compareLogs(record api.ForgottenBroker, atClaim bool) {
	var unknown logs.Count
	for _, s := range record.Stakes {
		p := rb.env.Image.Partition(s.Partition)
		if p.State.LeaderEpoch == s.LeaderEpoch {
			continue // no election has passed it over
		}
		if atClaim {
			unknown.Add(s.Partition)
		} else if !p.State.ISR.Has(record.ID) {
			rb.env.PassedOver.Add(record.ID, s.Partition, loss.Election{LeaderEpoch: int32(s.LeaderEpoch)})
		}
	}
	if unknown.N > 0 {
		rb.env.Note(api.Note{Kind: api.NoteAlarm, Broker: record.ID,
			Text: fmt.Sprintf("broker %d was forgotten, and has returned before this Baton "+
				"became active. It may have truncated records of %v. Its own log has the offsets, in lines with \"Truncating\"",
				record.ID, unknown)})
	}
}

// cleanUp has the obsolete logs of a broker deleted, and drops those from its record that need nothing more. It returns how many deletions
// it has started. unused reports whether the broker has no records of a partition that could be needed.
func (rb *ReturnedBrokers) cleanUp(record api.ForgottenBroker, unused func(api.HostedLog, *cluster.Partition) bool) int {
	started := 0
	for _, l := range record.Logs {
		r := deletion.Replica{ID: l.Partition, Broker: record.ID}
		if _, asked := rb.asked[r]; asked {
			rb.dropIfDeleted(r)
		} else if rb.review(r, l, unused) {
			rb.asked[r] = struct{}{}
			started++
		}
	}
	return started
}

// dropIfDeleted drops a log from its broker's record if the deletion that was asked for is done.
func (rb *ReturnedBrokers) dropIfDeleted(r deletion.Replica) {
	if !rb.env.Outbox.HasOrphan(r.Broker, r.ID) && !slices.Contains(rb.env.Reassignments.Removing(r.ID), r.Broker) {
		delete(rb.asked, r)
		rb.env.ForgottenBrokers.DropLog(r.Broker, r.ID)
	}
}

// dropDeletedLogs is called before a broker is forgotten again. It may have a new log of the same name by now, which needs its own entry.
func (rb *ReturnedBrokers) dropDeletedLogs(broker int32) {
	for r := range rb.asked {
		if r.Broker == broker && rb.env.ForgottenBrokers.Has(broker) {
			rb.dropIfDeleted(r)
		}
	}
}

// review decides about one log, unless it is too early. It reports whether it has asked for its deletion. A log is deleted if its
// partition no longer exists, has moved away, or belongs to a newer topic and unused allows it. The cases in which it may be the only copy
// come first. A case without a return keeps the log, and drops it from the record.
func (rb *ReturnedBrokers) review(r deletion.Replica, l api.HostedLog, unused func(api.HostedLog, *cluster.Partition) bool) (deletes bool) {
	t, p := rb.env.Image.Topic(r.ID.Topic), rb.env.Image.Partition(r.ID)
	switch {
	case rb.env.BadTopics[r.ID.Topic] != "" || t != nil && rb.env.TopicDeletions.Queued(t):
		return false
	case p != nil && p.StateError() != "" && !(brokers.IsReplacedBy(l.Of, t) && unused(l, p)):
		return false // the broker may be in sync, or have the only log
	case t == nil && rb.env.RemovedTopics.Of(r.ID.Topic) != nil: // its znode may be put back
	case p == nil:
		rb.env.Outbox.QueueDeletionOn(r.Broker, r.ID) // its process may only have been cut off, and still have the metadata
		rb.env.Outbox.DeleteOrphan(r.Broker, r.ID)
		return true
	case !brokers.IsReplacedBy(l.Of, t) && !slices.Contains(p.Assignment.Replicas, r.Broker) && !p.IsVisibleOn(r.Broker):
		rb.env.Reassignments.DeleteUnassignedReplica(r.ID, p, r.Broker)
		return true
	case !brokers.IsReplacedBy(l.Of, t) && !l.MayBeOlder:
	case brokers.IsReplacedBy(l.Of, t) && (!p.IsVisibleOn(r.Broker) || !p.Known || unused(l, p)):
		if p.IsVisibleOn(r.Broker) {
			rb.env.Outbox.MarkNew(r.Broker, p.Slot())
		}
		rb.env.Outbox.DeleteOrphan(r.Broker, r.ID)
		return true
	case !rb.env.Outbox.UpToDate(r.Broker, p.Slot()) || !p.State.ISR.Has(r.Broker):
		return false // it may still reject the topic's id: Kafka 2.8 does so only when it has opened the log
	}
	rb.env.ForgottenBrokers.DropLog(r.Broker, r.ID)
	return false
}

// ForgetTopic has returned brokers delete their recorded logs of a deleted topic. It does not wait for the next tick, because a new topic
// of the same name may follow at once. A topic that was only removed by hand keeps its logs.
func (rb *ReturnedBrokers) ForgetTopic(name string) {
	t := rb.env.Image.Topic(name)
	if t == nil || !t.Deleting {
		return
	}
	for _, broker := range rb.env.ForgottenBrokers.Returned() {
		for i := range t.Partitions {
			id := partition.ID{Topic: name, Number: t.Partitions[i].Number}
			if _, has := rb.env.ForgottenBrokers.LogOf(broker, id); has && rb.env.Outbox.Registered(broker) {
				rb.env.Outbox.DeleteOrphan(broker, id)
				rb.asked[deletion.Replica{ID: id, Broker: broker}] = struct{}{}
			}
		}
	}
}

// Tick drops from the records of returned brokers what is done, and reviews the logs that are left. No log counts as unused any more,
// because the broker may have been sent the new partition by now.
func (rb *ReturnedBrokers) Tick() {
	for _, broker := range rb.env.ForgottenBrokers.Returned() {
		if !rb.env.Outbox.Registered(broker) {
			continue
		}
		if len(rb.env.PassedOver.PartitionsOf(broker)) == 0 {
			rb.env.ForgottenBrokers.DropAtRisk(broker)
		}
		rb.cleanUp(rb.env.ForgottenBrokers.RecordOf(broker), func(api.HostedLog, *cluster.Partition) bool { return false })
	}
}
