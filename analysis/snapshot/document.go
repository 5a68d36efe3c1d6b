// Package snapshot has the cluster state that the active Baton uses, as a JSON document. `baton snapshot` prints it; `whatif`,
// `can-stop` and `explain` work from it. The keys are those of Document; their comments are the reference, docs/reference/snapshot.md.
// Version increases when older readers would misunderstand a document, but not for new keys.
//
// The package opens no files or connections and reads no clock.
package snapshot

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/partition"
	"baton/partition/election"
)

// Format and Version of the documents that this package writes and reads.
const (
	Format  = "baton-snapshot"
	Version = 1
)

// Document is the state of a cluster at one time.
type Document struct {
	Format  string    `json:"format"`  // baton-snapshot
	Version int       `json:"version"` // 1
	Taken   time.Time `json:"taken"`   // when it was copied
	TookMS  int64     `json:"tookMs"`  // duration of the copy; topics are copied at different times within it
	// Brokers registered, went offline or began to shut down during the copy, in three attempts: topics may be older or newer than the list of brokers.
	Torn bool `json:"torn,omitempty"`
	// Why another controller may be active by now.
	Doubt     string `json:"doubt,omitempty"`
	ClusterID string `json:"clusterId,omitempty"` // as in /cluster/id
	// The requested topics, if not all were requested.
	Only []string `json:"only,omitempty"`
	// The partitions that were left out, if the snapshot was requested for `can-stop` or `whatif`.
	Omitted    *Omitted   `json:"omitted,omitempty"`
	Controller Controller `json:"controller"`      // the active controller
	Static     Static     `json:"static"`          // settings from Baton's configuration file that affect elections
	Defaults   Defaults   `json:"dynamicDefaults"` // the same settings from /config/brokers/<default>
	// Error if the topics' configurations could not be read from ZooKeeper within 20 s. Unclean elections count as not allowed then.
	Unread  string   `json:"configurationsUnread,omitempty"`
	Batons  []int32  `json:"batons"`  // all ids that a Baton has or had
	Brokers []Broker `json:"brokers"` // registered brokers
	// Registered brokers whose registration has never been valid.
	Unreadable []int32 `json:"unreadableBrokers,omitempty"`
	// Brokers that are not registered and have replicas of these topics, or went offline since this Baton started.
	Away []Away `json:"awayBrokers"`
	// Drained brokers, registered or not.
	Drained []int32 `json:"drainedBrokers,omitempty"`
	// Offline brokers of which an operator has said that they will not return.
	Forgotten []int32 `json:"forgottenBrokers,omitempty"`
	// Topics whose znodes were removed without a topic deletion, and whose logs brokers still have, sorted by name.
	RemovedTopics []string `json:"removedTopics,omitempty"`
	// Why a broker that stops now may not be able to start again or to get in sync, for example because the KDC does not answer.
	Obstacles []string `json:"obstacles,omitempty"`
	// What makes a restart of brokers more risky than usual, for example a ZooKeeper server that is offline.
	Cautions []string `json:"cautions,omitempty"`
	// The state of a migration to KRaft that has begun.
	Migration string `json:"migration,omitempty"`
	// ZooKeeper was restored, or the open job may be from a backup, so no step continues a leftover. Only the active Baton knows that.
	MayBeRestored bool `json:"mayBeRestored,omitempty"`
	// Why the brokers are the source, and not ZooKeeper. Then broker, controller and partition epochs are unknown, and 0.
	BrokersOnly string `json:"brokersOnly,omitempty"`
	// The KRaft controllers, if a broker runs in KRaft mode.
	Quorum *Quorum `json:"quorum,omitempty"`
	// What the source has not shown. `can-stop` and proposals refuse then.
	Missing []Missing `json:"missing,omitempty"`
	// Why leaders were not asked whether they lead, as a clause for the headline of the verdict.
	LeadersUnasked string `json:"leadersUnasked,omitempty"`
	// When sizes and traffic were measured; absent if they were not.
	Load *Load `json:"load,omitempty"`
	// The last job, also if it has ended; absent if there is none, or if it cannot be read.
	Job *job.Progress `json:"job,omitempty"`
	// The throttled rates in /config/brokers/<default>, by the name of the setting.
	Throttles map[string]string `json:"defaultThrottles,omitempty"`
	// The brokers use `defaultThrottles`, because their inter-broker protocol is 3.9. Older releases ignore them.
	ThrottlesApply bool    `json:"defaultThrottlesApply,omitempty"`
	Topics         []Topic `json:"topics"` // sorted by name
}

// Missing is something that could not be found out.
type Missing struct {
	What  string `json:"what"`  // the question, such as "whether a controller works"
	Why   string `json:"why"`   // why it is open
	First string `json:"first"` // what helps
}

// Omitted counts the healthy partitions that cannot change when some brokers stop.
type Omitted struct {
	Stopping   []int32       `json:"stopping"`   // these brokers
	Partitions int           `json:"partitions"` // how many were left out
	Leaders    map[int32]int `json:"leaders"`    // how many of them each broker leads, by its id
}

// Controller is the active Baton.
type Controller struct {
	ID    int32     `json:"id"`    // the active Baton's node.id
	Name  string    `json:"name"`  // its instance.name
	Epoch int32     `json:"epoch"` // controller epoch
	Since time.Time `json:"since"` // when it became active; it has no information about earlier events
	// This Baton only watches, and `since` is its start. It does not know which brokers are shutting down, and infers failed log directories.
	Watching bool `json:"watching,omitempty"`
	// A command has read the cluster without a Baton. Then `watching` is set, `id` is -1, and `since` is the time of the read.
	FromAddress bool `json:"fromAddress,omitempty"`
	// With `watching`, what has the role: baton, broker, kraft or none; absent: unknown.
	Kind ControllerKind `json:"kind,omitempty"`
	// The id of that controller; absent: unknown.
	Holder *int32 `json:"holder,omitempty"`
	// How many partitions have a higher controller epoch than the broker that is the controller. It elects no leaders for them.
	HigherEpochs int `json:"higherEpochs,omitempty"`
}

// Static has the settings from the Baton's configuration file that affect elections.
type Static struct {
	Unclean bool  `json:"unclean.leader.election.enable"` // applies where neither the topic nor the dynamic default has a value
	MinISR  int32 `json:"min.insync.replicas"`            // applies where neither the topic nor the dynamic default has a value
	// The dynamic default of unclean.leader.election.enable changes nothing, because the value above includes it or overrides it.
	UncleanFixed bool `json:"uncleanFixed,omitempty"`
	// The same for min.insync.replicas.
	MinISRFixed bool `json:"minIsrFixed,omitempty"`
	// The highest min.insync.replicas that a single broker has as a dynamic value. A lower dynamic default does not count.
	OwnMinISR int32 `json:"ownMinIsr,omitempty"`
	// The cluster-wide settings in which Baton does not behave like each broker.
	Differences []SettingDifference `json:"differences,omitempty"`
	// The replication factors with which brokers create __consumer_offsets and __transaction_state, by topic, if fewer are online.
	InternalFactors map[string]int `json:"internalTopicFactors,omitempty"`
	// A broker older than 3.7 is online, which rejects acks=all for a partition with fewer replicas than min.insync.replicas.
	// Later releases then need all replicas.
	StrictMinISR bool `json:"strictMinIsr,omitempty"`
	// Why min.insync.replicas is only Kafka's default: the brokers' settings could not be read.
	Assumed string `json:"assumed,omitempty"`
	// From the brokers, unless Baton's file switches it off.
	DeleteTopics bool `json:"delete.topic.enable"`
	// The inter-broker protocol marks unclean leaders as recovering (3.2-IV0).
	LeaderRecovery bool `json:"leaderRecovery"`
	// The inter-broker protocol is 3.0 or later, so brokers reject a partition whose log has another topic id.
	ChecksTopicIDs bool `json:"checksTopicIds,omitempty"`
	// Absent if it is not set.
	Recovery       string          `json:"unclean.recovery.strategy,omitempty"`
	RecoveryTopics []TopicStrategy `json:"unclean.recovery.strategy.topics,omitempty"` // in the order in which they apply
	RecoveryWaitMS int64           `json:"uncleanRecoveryWaitMs,omitempty"`            // unclean.recovery.wait.minutes, in ms
}

// Defaults is the cluster's dynamic broker configuration, /config/brokers/<default>. null: not set.
type Defaults struct {
	Unclean    *bool  `json:"unclean.leader.election.enable"` // applies where the topic has no value
	MinISR     *int32 `json:"min.insync.replicas"`            // applies where the topic has no value; values of single brokers are ignored
	Unreadable string `json:"unreadable,omitempty"`           // why it is invalid
}

// Broker is a registered broker.
type Broker struct {
	ID        int32     `json:"id"`                        // broker.id
	Epoch     int64     `json:"epoch"`                     // broker epoch: the czxid of its registration
	Since     time.Time `json:"registered,omitzero"`       // when it registered
	Changed   time.Time `json:"listenersChanged,omitzero"` // when it has last changed its listeners without a restart
	Rack      *string   `json:"rack,omitempty"`            // broker.rack
	Endpoints []string  `json:"endpoints"`                 // NAME://host:port; host:port if only a bootstrap server has shown it
	Leaving   bool      `json:"leaving,omitempty"`         // in a controlled shutdown
	Suspected bool      `json:"suspected,omitempty"`       // accepts no connections: its process has probably ended
	Stalled   bool      `json:"stalled,omitempty"`         // replication with it makes no progress
	Demoted   bool      `json:"demoted,omitempty"`         // gets no leaders, because Baton has replaced it when it was stalled
	// It keeps crashing or stopping, and has not run for a minute since the last time.
	Crashing bool `json:"crashing,omitempty"`
	// Why it does not count as working although it is registered, for example "does not answer Baton".
	Unresponsive string `json:"unresponsive,omitempty"`
	// Why Baton cannot open a new connection to it, although the open one works.
	NoNewConnection string `json:"noNewConnection,omitempty"`
	// Why it has not said whether it leads its partitions, although it was asked.
	SilentLeader string `json:"silentLeader,omitempty"`
	// It has release 3.7 or later, so `strictMinIsr` does not apply to the partitions that it leads.
	LenientMinISR bool `json:"lenientMinIsr,omitempty"`
	// Its log directories; absent if it has not reported them.
	LogDirs []LogDir `json:"logDirs,omitempty"`
	// It has several log directories and Kafka 3.9, so a job may move replicas between them.
	MovesLogs bool `json:"movesLogs,omitempty"`
	// The replicas that it is moving between its log directories, by topic and partition.
	FutureLogs []FutureLog `json:"futureLogs,omitempty"`
	// Why it has not reported its sizes in the last round, and what to do about it.
	LoadError string `json:"loadError,omitempty"`
	// The size of all its disks by Baton's configuration. If `logDirs` have `totalBytes`, it only says how many equal ones are disks.
	CapacityBytes int64 `json:"capacityBytes,omitempty"`
	// Its throttled rates for leaders, followers and moves between disks, by the name of the setting.
	Throttles map[string]string `json:"throttles,omitempty"`
}

// Away is a broker that is not registered.
type Away struct {
	ID    int32     `json:"id"`              // broker.id
	Epoch int64     `json:"epoch,omitempty"` // broker epoch of its last registration
	Since time.Time `json:"since,omitzero"`  // when it went offline; absent: before this Baton started
	// It went offline after a controlled shutdown.
	InOrder bool `json:"inOrder,omitempty"`
	// Another controller was active then, so it is unknown whether it was a controlled shutdown.
	Watched bool `json:"watched,omitempty"`
	// Its last broker.rack, if a Baton has seen it; only if all topics were requested.
	Rack string `json:"rack,omitempty"`
}

// Origin is the source of a setting's value.
type Origin string

// The origins, highest precedence first.
const (
	FromTopic   Origin = "topic"
	FromBrokers Origin = "brokers"
	FromDefault Origin = "dynamic default"
	FromStatic  Origin = "static"
	// Unknown: the setting cannot be read, so the safe value applies.
	Unknown Origin = "unknown"
)

// Setting is a value with its origin.
type Setting[T any] struct {
	Value      T      `json:"value"`                // the value that applies
	From       Origin `json:"from"`                 // topic, brokers (their answer), dynamic default, static (Baton's file), or unknown
	Unreadable string `json:"unreadable,omitempty"` // why the setting cannot be read
}

// Topic is a topic with its effective settings.
type Topic struct {
	Name         string         `json:"name"`                           // the topic's name
	ID           string         `json:"id,omitempty"`                   // topic id
	Created      int64          `json:"created,omitempty"`              // the czxid of its znode; absent for a moment after its creation
	ZnodeVersion int32          `json:"znodeVersion"`                   // the version of /brokers/topics/NAME
	Unclean      Setting[bool]  `json:"unclean.leader.election.enable"` // the value that applies, and its origin
	MinISR       Setting[int32] `json:"min.insync.replicas"`            // the value that applies, and its origin
	// What happens when no in-sync replica is online; absent: unclean.leader.election.enable applies.
	Recovery *Setting[string] `json:"unclean.recovery.strategy,omitempty"`
	// Its leader.replication.throttled.replicas and follower.replication.throttled.replicas, by the name of the setting.
	Throttles map[string]string `json:"throttles,omitempty"`
	// All its own settings, with long values shortened; only if topics were requested by name, and the settings are readable.
	Settings map[string]string `json:"settings,omitzero"`
	// It has remote.storage.enable, so a part of its records is not on the brokers' disks.
	RemoteStorage bool   `json:"remoteStorage,omitempty"`
	Held          string `json:"held,omitempty"`     // why no leaders are elected any more
	Marked        bool   `json:"marked,omitempty"`   // marked for deletion
	Deleting      bool   `json:"deleting,omitempty"` // its deletion has started
	// Brokers that have deleted their replicas, while the topic is being deleted.
	DeletedBy []int32 `json:"deletedBy,omitempty"`
	// When its assignment was last written; only while Baton watches, for the first 1,000 topics with a partition that has no state.
	Assigned time.Time `json:"assignmentWritten,omitzero"`
	// What delays the deletion, such as an offline broker; absent: nothing.
	DeletionWaitsFor string      `json:"deletionWaitsFor,omitempty"`
	Unreadable       string      `json:"unreadable,omitempty"` // why its znode is invalid; its last valid content applies
	Partitions       []Partition `json:"partitions"`           // sorted by number
}

// Partition is a partition. A New one has no state znode yet, and so no leader and no ISR.
type Partition struct {
	Number          int32   `json:"partition"`            // its number
	Replicas        []int32 `json:"replicas"`             // the preferred leader first
	Adding          []int32 `json:"adding,omitempty"`     // replicas that a reassignment is adding
	Removing        []int32 `json:"removing,omitempty"`   // replicas that a reassignment is removing
	Leader          int32   `json:"leader"`               // the leader's broker id; -1: none
	LeaderEpoch     int32   `json:"leaderEpoch"`          // grows with each leader
	ISR             []int32 `json:"isr"`                  // in-sync replicas
	PartitionEpoch  int32   `json:"partitionEpoch"`       // dataVersion of the state znode
	ControllerEpoch int32   `json:"controllerEpoch"`      // the epoch of the controller that wrote the state
	Recovering      bool    `json:"recovering,omitempty"` // its leader was elected uncleanly and is still recovering (KIP-704)
	// All replicas of the last ISR have lost records, so none of them can be elected.
	LostRecords bool `json:"lostRecords,omitempty"`
	// It has had no working leader for 30 s, and the present one has not confirmed yet that it leads.
	Unconfirmed bool `json:"leaderUnconfirmed,omitempty"`
	// The error with which its leader has twice refused a question that any client needs. The partition then counts as offline.
	Refusal string `json:"leaderRefusal,omitempty"`
	// The error with which its leader has twice refused a consumer that sends the leader epoch and the topic id. Producers work.
	ConsumerRefusal string `json:"consumerRefusal,omitempty"`
	// The first offset of a transaction that will not end by itself. Consumers with read_committed get no records from there on.
	HangingTransaction *int64 `json:"hangingTransaction,omitempty"`
	// It gets no leader, because ZooKeeper was restored and another broker may have its log. Only the active Baton knows that.
	AwaitsLogs bool `json:"awaitsLogs,omitempty"`
	// Committed is the high watermark in the state of an offline partition. A stored snapshot does not have it.
	Committed  *election.HighWatermark `json:"-"`
	New        bool                    `json:"new,omitempty"`        // it has no state yet
	Unreadable string                  `json:"unreadable,omitempty"` // why the state znode is invalid; its last valid content applies
	// Offline replicas: their broker is offline or shutting down, or their log directory has failed.
	Offline []int32 `json:"offline,omitempty"`
	// Replicas with a failed log directory.
	FailedDirs []int32 `json:"failedLogDirs,omitempty"`
	// Brokers that reject it, because their log has another topic id. They may be in `failedLogDirs`, too. Only the active Baton knows them.
	OtherTopicID []int32 `json:"otherTopicId,omitempty"`
	// Replicas that lack their oldest records. Only the active Baton knows them.
	Gaps []partition.Gap `json:"gaps,omitempty"`
	// Replicas that Baton has added and that have not been in sync yet. Only the active Baton knows them.
	UnfinishedCopies []int32 `json:"unfinishedCopies,omitempty"`
	// Those of them that the active Baton has followed from their start. No election waits for them.
	NeverInSync []int32 `json:"neverInSync,omitempty"`
	// Members of the ISR whose brokers have restarted since it was written.
	Lapsed []int32 `json:"restarted,omitempty"`
	// The leader before the partition went offline, if that happened since this Baton became active.
	LastLeader *LastLeader `json:"lastLeader,omitempty"`
	// What unclean.recovery.strategy does about the partition, while it is offline.
	Rescue *Rescue `json:"uncleanRecovery,omitempty"`
	// What the election would decide, while the partition is offline. Only the active Baton knows that.
	Forecast *Forecast `json:"forecast,omitempty"`
	// When the state was last written; only if topics were requested by name, for the first 1,000 partitions.
	Written time.Time `json:"stateWritten,omitzero"`
	// What this Baton has measured of the replicas' logs since the partition lost a leader, and the last leader's log end offset; only if topics
	// were requested by name.
	Logs []string `json:"logs,omitempty"`
	// The bytes of each replica, in the order of `replicas`; -1: unknown.
	Sizes []int64 `json:"sizes,omitempty"`
	// The index of each replica's directory in its broker's `logDirs`; absent if all are 0.
	Dirs []int32 `json:"dirs,omitempty"`
	// Its logs with records on brokers that have no replica of it.
	Leftovers []Leftover `json:"leftovers,omitempty"`
	// The bytes that are written to it in a second, as a moving average with a time constant of a day.
	BytesIn int64 `json:"bytesIn,omitempty"`
	// The same with a time constant of five minutes.
	RecentBytesIn int64 `json:"recentBytesIn,omitempty"`
	// The same between the last two measurements, without an average. Only the Baton that has measured it knows it.
	LastBytesIn int64 `json:"-"`
	// What the job does with it; absent if the job has no step for it, or has ended.
	Step *PartitionStep `json:"step,omitempty"`
	// The replication factor, if an unfinished step of the last job has given it more replicas than that.
	Factor int `json:"factor,omitempty"`
}

// LastLeader is the last leader of a partition.
type LastLeader struct {
	Broker int32     `json:"broker"` // its id
	Lost   time.Time `json:"lost"`   // when it was lost
}

// Topic returns a topic, nil if it does not exist.
func (d *Document) Topic(name string) *Topic {
	i, ok := slices.BinarySearchFunc(d.Topics, name, func(t Topic, name string) int { return cmp.Compare(t.Name, name) })
	if !ok {
		return nil
	}
	return &d.Topics[i]
}

// Partition returns a partition of the topic, nil if it does not exist.
func (t *Topic) Partition(n int32) *Partition {
	if n >= 0 && int(n) < len(t.Partitions) && t.Partitions[n].Number == n { // unless the document leaves out partitions
		return &t.Partitions[n]
	}
	i, ok := slices.BinarySearchFunc(t.Partitions, n, func(p Partition, n int32) int { return cmp.Compare(p.Number, n) })
	if !ok {
		return nil
	}
	return &t.Partitions[i]
}

// AllPartitions yields each partition with its topic: first those of users' topics, then those of internal ones, each in the order of the
// document. So an answer that names only the first few names those that its reader knows.
func (d *Document) AllPartitions() iter.Seq2[*Topic, *Partition] {
	return func(yield func(*Topic, *Partition) bool) {
		for _, internal := range []bool{false, true} {
			for i := range d.Topics {
				t := &d.Topics[i]
				if phrase.Internal(t.Name) != internal {
					continue
				}
				for j := range t.Partitions {
					if !yield(t, &t.Partitions[j]) {
						return
					}
				}
			}
		}
	}
}

// Broker returns a registered broker, nil if it is not registered.
func (d *Document) Broker(id int32) *Broker {
	for i := range d.Brokers {
		if d.Brokers[i].ID == id {
			return &d.Brokers[i]
		}
	}
	return nil
}

// OfflineBroker returns a broker of Away, nil if it is not among them.
func (d *Document) OfflineBroker(id int32) *Away {
	for i := range d.Away {
		if d.Away[i].ID == id {
			return &d.Away[i]
		}
	}
	return nil
}

// OfflineBrokers returns the offline brokers with replicas. Away also has those that were stopped after their replicas had moved to other brokers.
func (d *Document) OfflineBrokers() []Away {
	return slices.DeleteFunc(slices.Clone(d.Away), func(a Away) bool {
		return !slices.ContainsFunc(d.Topics, func(t Topic) bool {
			return slices.ContainsFunc(t.Partitions, func(p Partition) bool { return slices.Contains(p.Replicas, a.ID) })
		})
	})
}

// NeededISR returns how many in-sync replicas writes with acks=all need, whichever replica leads.
func (d *Document) NeededISR(t *Topic, p *Partition) int {
	return partition.NeededISR(int(t.MinISR.Value), len(p.Replicas), d.Static.StrictMinISR)
}

// PartitionCount returns the number of partitions in all topics.
func (d *Document) PartitionCount() int {
	n := 0
	for i := range d.Topics {
		n += len(d.Topics[i].Partitions)
	}
	return n
}

// Listeners returns the names in a broker's endpoints.
func (b *Broker) Listeners() (names []string) {
	for _, e := range b.Endpoints {
		if name, _, ok := strings.Cut(e, "://"); ok {
			names = append(names, name)
		}
	}
	return names
}
