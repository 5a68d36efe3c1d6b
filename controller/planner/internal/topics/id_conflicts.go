package topics

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/unknownlogs"
	"baton/controller/api"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Brokers store a topic's id next to each log, and reject a partition with another id (INCONSISTENT_TOPIC_ID). That happens if a topic was
// removed from ZooKeeper or has lost its id there, or if ZooKeeper was restored from a backup. The old log may be the only copy:
//
//   - It is deleted only if its deletion is stored, or the broker had it when it was forgotten. The partition is then sent again.
//     With Kafka 2.8, a leader also has to have all records without it.
//   - Otherwise it stays until an operator adopts or discards it (restore/log_commands.go), and its replica counts as offline.
//   - But if no replica of an older topic accepts the id, the leader is sent the partition again and again. Meanwhile it serves its log.

// TopicIDConflicts is the topics that brokers reject, because they have logs of another topic of the same name.
type TopicIDConflicts struct {
	base
	rejections map[string]map[deletion.Replica]epoch.Broker
	appeared   map[string]api.Millis // new topics, and when they appeared
	alarmed    bool
}

func (ti *TopicIDConflicts) Reset(env *Env) {
	*ti = TopicIDConflicts{base: base{env: env}, rejections: map[string]map[deletion.Replica]epoch.Broker{}, appeared: map[string]api.Millis{}}
}

func (ti *TopicIDConflicts) ForgetTopic(name string) {
	if ti.env.Image.Topic(name) != nil {
		delete(ti.rejections, name)
		delete(ti.appeared, name)
	}
}

// Rejects reports whether a broker has a log of a partition with another topic id.
func (ti *TopicIDConflicts) Rejects(broker int32, id partition.ID) bool {
	_, rejects := ti.rejections[id.Topic][deletion.Replica{ID: id, Broker: broker}]
	return rejects
}

// RejectingBrokers returns the sorted brokers that reject each partition of a topic, by its number.
func (ti *TopicIDConflicts) RejectingBrokers(topic string) map[int32][]int32 {
	if !ti.rejected(topic) {
		return nil
	}
	brokers := map[int32][]int32{}
	for r := range ti.rejections[topic] {
		brokers[r.ID.Number] = append(brokers[r.ID.Number], r.Broker)
		slices.Sort(brokers[r.ID.Number])
	}
	return brokers
}

// DropRejection forgets a rejection, because an operator has discarded the log.
func (ti *TopicIDConflicts) DropRejection(broker int32, id partition.ID) {
	delete(ti.rejections[id.Topic], deletion.Replica{ID: id, Broker: broker})
}

// Logs returns the logs with another id, in any order.
func (ti *TopicIDConflicts) Logs() (logs []unknownlogs.Log) {
	for name, all := range ti.rejections {
		for r := range all {
			logs = append(logs, unknownlogs.Log{Topic: name, Partition: r.ID.Number, Broker: r.Broker, Reason: unknownlogs.OtherID})
		}
	}
	return logs
}

// NoteNew notes that a topic has appeared, which has no state yet.
func (ti *TopicIDConflicts) NoteNew(name string) { ti.appeared[name] = ti.env.Now }

// rejected reports whether a broker rejects the topic.
func (ti *TopicIDConflicts) rejected(name string) bool { return len(ti.rejections[name]) > 0 }

// newTopicFor is how long, in milliseconds, a topic counts as new.
const newTopicFor api.Millis = 60_000

// ProcessIDError handles a broker's INCONSISTENT_TOPIC_ID for one partition, by the three cases at the top of this file. It never deletes a
// log without the record of an order. It reports false for another code, and if the caller has to send the partition again.
func (ti *TopicIDConflicts) ProcessIDError(broker int32, id partition.ID, code int16) bool {
	if code != kerr.InconsistentTopicID.Code {
		return false
	}
	p := ti.env.Image.Partition(id)
	isOrphan := ti.env.Outbox.MayHaveOrphan(broker, id)
	// Under another controller, a broker of Kafka 2.8 may have written this topic's records into the old log.
	mayBeInUse := ti.env.Settings.ReusesOldLogs && !ti.env.Outbox.HasOrphan(broker, id) &&
		(p.State.ISR.Has(broker) || !ti.env.Image.HasLeader(p))
	if !mayBeInUse && (isOrphan || ti.env.ForgottenBrokers.HasOlderLog(broker, id)) {
		why := "that one was deleted"
		if !isOrphan {
			why += " while the broker was forgotten"
		}
		ti.env.Outbox.QueueNewReplica(broker, p.Slot())
		ti.env.Outbox.DeleteOrphan(broker, id)
		ti.env.Note(api.Note{Kind: api.NoteTopic, Broker: broker, Partition: id,
			Text: fmt.Sprintf("broker %d deletes a log of %v from an older topic, because %s", broker, id, why)})
		return true
	}
	if ti.rejections[id.Topic] == nil {
		ti.rejections[id.Topic] = map[deletion.Replica]epoch.Broker{}
	}
	if !ti.Rejects(broker, id) {
		ti.alarmed = true
		ti.env.Note(api.Note{Kind: api.NoteAlarm, Broker: broker, Partition: id, OtherID: true,
			Text: fmt.Sprintf("broker %d rejects %v, because it has a log of it with another topic id", broker, id)})
	}
	ti.rejections[id.Topic][deletion.Replica{ID: id, Broker: broker}] = ti.env.Image.Broker(broker).Epoch
	accepts := func(b int32) bool { return !ti.Rejects(b, id) && ti.env.Outbox.UpToDate(b, p.Slot()) }
	if _, appeared := ti.appeared[id.Topic]; !appeared && p.State.Leader != isr.NoLeader && !p.State.ISR.Any(accepts) {
		return false // the partition is sent again later
	}
	ti.ReplicaOffline(id, p, broker)
	return true
}

// ReplicaOffline makes a replica that rejects its topic's id count as one in a failed directory, so that it neither leads nor stays in
// sync.
func (ti *TopicIDConflicts) ReplicaOffline(id partition.ID, p *cluster.Partition, broker int32) {
	if !slices.Contains(p.FailedDirBrokers(), broker) {
		ti.env.Image.SetFailedDir(p, broker, true)
		ti.env.Outbox.QueueMetadata(p)
		ti.env.Scheduler.Recheck(id)
	}
}

// Tick drops rejections that have ended. That of an offline broker stays, because its log is still there. One note ends all alarms when the
// last rejection has ended.
func (ti *TopicIDConflicts) Tick() {
	for name, at := range ti.appeared {
		if ti.env.Now-at >= newTopicFor && len(ti.rejections[name]) == 0 {
			delete(ti.appeared, name)
		}
	}
	for name := range ti.rejections {
		for r, e := range ti.rejections[name] {
			b, p := ti.env.Image.Broker(r.Broker), ti.env.Image.Partition(r.ID)
			accepted := p != nil && p.IsVisibleOn(r.Broker) && ti.env.Outbox.UpToDate(r.Broker, p.Slot()) &&
				!slices.Contains(p.FailedDirBrokers(), r.Broker)
			if b != nil && (b.Epoch != e || accepted) || ti.env.Image.Forgotten(r.Broker) {
				delete(ti.rejections[name], r) // the broker has restarted, or accepted the partition since
			}
		}
		if len(ti.rejections[name]) == 0 {
			delete(ti.rejections, name)
		}
	}
	if ti.alarmed && len(ti.rejections) == 0 {
		ti.alarmed = false
		ti.env.Note(api.Note{Kind: api.NoteBroker, Broker: -1, OtherID: true, Text: "no broker rejects a topic's id any more"})
	}
}

// acceptID continues a rejected topic with the id that an operator has written into its znode. If the topic is new, the old leader epochs
// and znode versions that brokers know are unknown here. So the partitions continue with numbers that are very likely higher.
func (ti *TopicIDConflicts) acceptID(t *cluster.Topic) {
	_, appeared := ti.appeared[t.Name]
	delete(ti.rejections, t.Name)
	delete(ti.appeared, t.Name)
	for i := range t.Partitions {
		p := &t.Partitions[i]
		for _, b := range slices.Clone(p.FailedDirBrokers()) {
			ti.env.Image.SetFailedDir(p, b, false)
		}
		if !p.Known {
			continue
		}
		id := partition.ID{Topic: t.Name, Number: p.Number}
		if !appeared {
			ti.env.Scheduler.NeedEpoch(id, partition.Refence)
			continue
		}
		last := *p
		last.State.LeaderEpoch = ti.env.SkipEpochs(last.State.LeaderEpoch)
		last.State.PartitionEpoch = max(last.State.PartitionEpoch, UnknownVersions)
		ti.env.StateRewrites.KeepLastState(id, &last)
	}
	ti.env.Note(kernel.TopicNote(t.Name, "topic %s continues with the id in its znode", t.Name))
}

// UnknownVersions is how many versions a state skips if those that brokers have seen are unknown.
const UnknownVersions epoch.Partition = 1_000
