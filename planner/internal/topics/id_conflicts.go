package topics

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/base/ordered"
	"baton/isr"
	"baton/partition"
	"baton/planner/internal/api"
	"baton/planner/internal/deletion"
	"baton/planner/internal/kernel"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Brokers store a topic's id next to each log, and reject a partition with another id (INCONSISTENT_TOPIC_ID). That happens if a topic was
// removed from ZooKeeper, or lost its id there, while no Baton was active. The old log may contain records that are still needed:
//
//   - If CreateTopics has created the topic, the old log's deletion is stored, or the broker had it when it was forgotten, it is deleted.
//     Then the broker is sent the partition again.
//   - If the topic appeared only a short time ago, it gets no leader. Otherwise a second log would collect records next to the old one. An
//     operator decides which log to keep; see explainRejection.
//   - In an older topic, a follower that rejects the topic counts as offline. A leader is sent the partition again and again, and
//     meanwhile serves the log that it has.

// TopicIDConflicts is the topics that brokers reject, because they have logs of another topic of the same name.
type TopicIDConflicts struct {
	base
	requested  map[string]cluster.TopicID // topics that CreateTopics has created: brokers may delete logs with other ids
	rejections map[string]map[deletion.Replica]epoch.Broker
	appeared   map[string]api.Millis // topics of unknown origin, and when they appeared
}

func (ti *TopicIDConflicts) Reset(env *Env) {
	*ti = TopicIDConflicts{base: base{env: env}, requested: map[string]cluster.TopicID{},
		rejections: map[string]map[deletion.Replica]epoch.Broker{}, appeared: map[string]api.Millis{}}
}

func (ti *TopicIDConflicts) ForgetTopic(name string) {
	if t := ti.env.Image.Topic(name); t != nil {
		if t.Deleting { // otherwise the event may be about its predecessor, and it is read again
			delete(ti.requested, name)
		}
		delete(ti.rejections, name)
		delete(ti.appeared, name)
	}
}

// request notes that CreateTopics has created a topic.
func (ti *TopicIDConflicts) request(name string, id cluster.TopicID) { ti.requested[name] = id }

func (ti *TopicIDConflicts) wasRequested(name string) bool {
	id, ok := ti.requested[name]
	return ok && id == ti.env.Image.Topic(name).ID
}

// noteNew notes that a topic of unknown origin has appeared, which has no state yet.
func (ti *TopicIDConflicts) noteNew(name string) { ti.appeared[name] = ti.env.Now }

// rejected reports whether a broker rejects the topic.
func (ti *TopicIDConflicts) rejected(name string) bool { return len(ti.rejections[name]) > 0 }

// newTopicFor is how long, in milliseconds, a topic counts as new.
const newTopicFor api.Millis = 60_000

// ProcessIDError processes a broker's error code for one partition, and reports whether it concerns topic ids.
func (ti *TopicIDConflicts) ProcessIDError(broker int32, id partition.ID, code int16) bool {
	p := ti.env.Image.Partition(id)
	_, appeared := ti.appeared[id.Topic]
	switch {
	case code == 0: // the broker accepts the topic, but another one may not
		return appeared && len(ti.rejections[id.Topic]) > 0
	case code != kerr.InconsistentTopicID.Code:
		return false
	case ti.env.TopicWrites.IsCreating(id.Topic): // the watch has delivered the topic before the result that says who has created it
		return false
	}
	isOrphan := ti.env.Outbox.MayHaveOrphan(broker, id)
	if requested := ti.wasRequested(id.Topic); requested || isOrphan || ti.env.ForgottenBrokers.HasOlderLog(broker, id) {
		why := "CreateTopics has created this one"
		if isOrphan {
			why = "that one was deleted"
		} else if !requested {
			why = "that one was deleted while the broker was forgotten"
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
	if _, known := ti.rejections[id.Topic][deletion.Replica{ID: id, Broker: broker}]; !known {
		ti.env.Note(api.Note{Kind: api.NoteAlarm, Broker: broker, Partition: id,
			Text: fmt.Sprintf("broker %d rejects %v, because it has a log of it with another topic id", broker, id)})
	}
	ti.rejections[id.Topic][deletion.Replica{ID: id, Broker: broker}] = ti.env.Image.Broker(broker).Epoch
	if appeared {
		t := ti.env.Image.Topic(id.Topic)
		for i := range t.Partitions {
			q := &t.Partitions[i]
			for _, b := range q.Assignment.Replicas {
				ti.replicaOffline(partition.ID{Topic: t.Name, Number: q.Number}, q, b)
			}
		}
		return true
	}
	_, refuses := ti.rejections[id.Topic][deletion.Replica{ID: id, Broker: p.State.Leader}]
	if refuses || !ti.env.Outbox.UpToDate(p.State.Leader, p.Slot()) {
		return false // the partition is sent again later
	}
	ti.replicaOffline(id, p, broker)
	return true
}

func (ti *TopicIDConflicts) replicaOffline(id partition.ID, p *cluster.Partition, broker int32) {
	if !slices.Contains(p.FailedDirBrokers(), broker) {
		ti.env.Image.SetFailedDir(p, broker, true)
		ti.env.Outbox.QueueMetadata(p)
		ti.env.Scheduler.Recheck(id)
	}
}

// preventsLeaders reports whether a topic gets no leader because brokers reject it. Rejections from before a broker's last restart do not
// count.
func (ti *TopicIDConflicts) preventsLeaders(t *cluster.Topic) bool {
	found := false
	for r, e := range ti.rejections[t.Name] {
		if b := ti.env.Image.Broker(r.Broker); b != nil && b.Epoch != e {
			continue
		}
		if p := t.Partition(r.ID.Number); p == nil || p.Known && p.State.Leader != isr.NoLeader {
			return false
		}
		found = true
	}
	return found
}

// updateRejected drops rejections that have ended. It returns the topics that had some, because they may have to be stopped or resumed.
func (ti *TopicIDConflicts) updateRejected() []string {
	for name, at := range ti.appeared {
		if ti.env.Now-at >= newTopicFor && len(ti.rejections[name]) == 0 {
			delete(ti.appeared, name)
		}
	}
	names := ordered.Keys(ti.rejections)
	for _, name := range names {
		for r, e := range ti.rejections[name] {
			b, p := ti.env.Image.Broker(r.Broker), ti.env.Image.Partition(r.ID)
			if b != nil && (b.Epoch != e || p != nil && ti.env.Outbox.UpToDate(b.ID, p.Slot()) && !slices.Contains(p.FailedDirBrokers(), r.Broker)) {
				delete(ti.rejections[name], r) // the broker has restarted, or accepted the partition since
			}
		}
		if len(ti.rejections[name]) == 0 {
			delete(ti.rejections, name)
		}
	}
	return names
}

// explainRejection explains that brokers reject a topic, and what an operator can do.
func (ti *TopicIDConflicts) explainRejection(topic string) string {
	brokers := map[int32]bool{}
	for r := range ti.rejections[topic] {
		brokers[r.Broker] = true
	}
	giveUp := "remove these logs from the brokers' disks and restart the brokers"
	if t := ti.env.Image.Topic(topic); t != nil && ti.preventsLeaders(t) {
		giveUp = "delete the topic and create it again"
	}
	return fmt.Sprintf("brokers %v reject it, because they have logs of it with another topic id. To continue with the records in these "+
		"logs, write their id, "+
		"which is in partition.metadata next to them, as topic_id into /brokers/topics/%s. To discard these records, %s", ordered.Keys(brokers),
		topic, giveUp)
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
		last.State.LeaderEpoch += unknownEpochs
		last.State.PartitionEpoch = max(last.State.PartitionEpoch, unknownVersions)
		ti.env.StateRestores.KeepLastState(id, &last)
	}
	ti.env.Note(kernel.TopicNote(t.Name, "topic %s continues with the id in its znode", t.Name))
}

const (
	unknownEpochs   epoch.Leader    = 10_000
	unknownVersions epoch.Partition = 1_000
)

// AddToStats adds rejected topics, and topics that were removed from ZooKeeper, to the status.
func (ti *TopicIDConflicts) AddToStats(st *api.Stats) {
	for _, name := range ordered.Keys(ti.rejections) {
		st.Bad = append(st.Bad, api.Bad{Path: "/brokers/topics/" + name, Reason: ti.explainRejection(name)})
	}
	names := ti.env.RemovedTopics.names()
	for _, name := range names[:min(len(names), maxRemovedShown)] {
		st.Deleting = append(st.Deleting,
			name+": removed from ZooKeeper without a deletion; brokers keep its logs. It continues with them when a client requests its metadata, "+
				"if topics are created automatically, or when its znode is restored; CreateTopics deletes them")
	}
	if more := len(names) - maxRemovedShown; more > 0 {
		st.Deleting = append(st.Deleting, fmt.Sprintf("%d more topics were removed from ZooKeeper without a deletion", more))
	}
}

// maxRemovedShown limits the removed topics that the status names.
const maxRemovedShown = 20
