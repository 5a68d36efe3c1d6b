// Package unknownlogs describes the logs that brokers have and that ZooKeeper does not account for. Such a log may be the only copy of its
// records, so it stays until an operator adopts or discards it.
package unknownlogs

import (
	"cmp"
	"slices"

	"baton/partition"
)

// Reason says why a log is unknown. JSON output has these values, so they do not change.
type Reason string

// The reasons.
const (
	NoTopic     Reason = "no-topic"
	OlderTopic  Reason = "older-topic"
	OtherID     Reason = "other-topic-id"
	NoPartition Reason = "no-partition"
	NotAssigned Reason = "not-assigned"
	Deletion    Reason = "restored-deletion"
	Removal     Reason = "restored-reassignment"
)

var texts = map[Reason]string{
	NoTopic:     "ZooKeeper does not have the topic",
	OlderTopic:  "the log is older than the topic of this name",
	OtherID:     "the log has another topic id",
	NoPartition: "ZooKeeper does not have the partition",
	NotAssigned: "the assignment does not name the broker",
	Deletion:    "a topic deletion from the backup would delete the log",
	Removal:     "a reassignment from the backup would delete the log",
}

// Text returns the reason as a clause.
func (r Reason) Text() string { return texts[r] }

// IsOrder reports whether the log belongs to its partition, but an order from a backup would delete it.
func (r Reason) IsOrder() bool { return r == Deletion || r == Removal }

// IsOtherTopic reports whether ZooKeeper has neither the settings nor the id of the log's topic.
func (r Reason) IsOtherTopic() bool { return r == NoTopic || r == OlderTopic || r == OtherID }

// Log is one unknown log.
type Log struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Broker    int32  `json:"broker"`
	Dir       string `json:"dir,omitempty"` // its log directory; absent: the broker has not been asked for that and for the size
	Bytes     int64  `json:"bytes"`
	// Reason is no-topic, older-topic, other-topic-id, no-partition, not-assigned, restored-deletion or restored-reassignment.
	Reason Reason `json:"reason"`
}

// ID returns the log's partition.
func (l Log) ID() partition.ID { return partition.ID{Topic: l.Topic, Number: l.Partition} }

// IDFile returns the file on the log's broker that has its topic id. No request returns that id.
func (l Log) IDFile() string {
	return cmp.Or(l.Dir, "LOG_DIR") + "/" + l.ID().String() + "/partition.metadata"
}

// Compare orders logs by partition and broker.
func Compare(a, b Log) int {
	return cmp.Or(partition.Compare(a.ID(), b.ID()), cmp.Compare(a.Broker, b.Broker))
}

// ByTopic divides sorted logs.
func ByTopic(logs []Log) [][]Log { return divide(logs, func(l Log) string { return l.Topic }) }

// ByPartition divides sorted logs.
func ByPartition(logs []Log) [][]Log { return divide(logs, Log.ID) }

func divide[K comparable](logs []Log, key func(Log) K) (groups [][]Log) {
	for len(logs) > 0 {
		n := 1
		for n < len(logs) && key(logs[n]) == key(logs[0]) {
			n++
		}
		groups, logs = append(groups, logs[:n:n]), logs[n:]
	}
	return groups
}

// OfOtherTopic returns the first log whose reason is IsOtherTopic.
func OfOtherTopic(logs []Log) (Log, bool) {
	if i := slices.IndexFunc(logs, func(l Log) bool { return l.Reason.IsOtherTopic() }); i >= 0 {
		return logs[i], true
	}
	return Log{}, false
}

// Status is what the verdict needs.
type Status struct {
	Logs     []Log                 // sorted
	Held     map[partition.ID]bool // the partitions that get no leader, because of a log or of the wait
	Risks    map[string]Risk       // by topic
	TopicIDs bool                  // logs have topic ids
	Wait     *Wait                 // nil: no election waits for a broker
	// Absent are the sorted partitions of which no online replica has a log. They wait for the brokers MayHaveAbsent, without a limit.
	Absent        []partition.ID
	MayHaveAbsent []int32
	// Orders are the sorted topics whose deletion or reassignment from the backup waits for the logs of the brokers OrdersAwait.
	Orders      []string
	OrdersAwait []int32
}

// Risk is what the adoption of a topic's unknown logs could cost.
type Risk struct {
	// Works: a partition of the topic has a leader whose log is no unknown one.
	Works bool
	// EmptyLeader: a partition has or gets a leader that has not listed any record. The adoption would replace that leader.
	EmptyLeader bool
	// Rivals: several logs of a partition have records, and one without a topic id may be from a deleted topic.
	Rivals bool
	// Unlisted are in-sync replicas whose logs are unknown. They would truncate them when they follow an adopted log.
	Unlisted []int32
}

// Wait is the wait for brokers after a restore of ZooKeeper.
type Wait struct {
	Brokers []int32  // they have not listed their logs
	Errors  []string // why those that are registered have not
	Missing int      // partitions whose logs may have moved to a broker that the backup does not know
	LeftMS  int64    // 0: no broker has started, so the time does not run yet
	// WithoutLogs are the sorted topics of which no broker has a log, although all known brokers have answered.
	WithoutLogs []string
}
