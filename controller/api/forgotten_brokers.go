package api

import (
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Risk says which acknowledged records of a partition only one broker may have.
type Risk uint8

// String returns the name that JSON has.
func (r Risk) String() string { return riskNames[r] }

// The risks.
const (
	// LastRecords: no log shows a loss. The other in-sync replicas may still have lost their last records together, as in a power failure.
	LastRecords Risk = iota + 1
	// MissingRecords: the logs of the online replicas show that they lack records, they may be on new disks, or the ISR is
	// from a backup.
	MissingRecords
	// OnlyInSync: all other replicas have left the ISR, or are forgotten.
	OnlyInSync
	// OnlyReplica: the partition has no other replica.
	OnlyReplica
)

var riskNames = [...]string{
	LastRecords: "last-records", MissingRecords: "missing-records", OnlyInSync: "only-in-sync", OnlyReplica: "only-replica",
}

// ParseRisk is the inverse of String. ok is false for an unknown name.
func ParseRisk(name string) (r Risk, ok bool) {
	i := slices.Index(riskNames[:], name)
	return Risk(max(i, 0)), i > 0
}

// PartitionAtRisk is a partition of which a broker may have acknowledged records that no other replica has.
type PartitionAtRisk struct {
	Partition   partition.ID
	Of          TopicIdentity
	LeaderEpoch epoch.Leader
	Risk        Risk
	// Online are the replicas of which the best one leads, and NewestBroker is the highest of their broker epochs.
	Online       []int32
	NewestBroker epoch.Broker
	// The other fields are not stored. Lacks is how many committed records the best online log lacks, at least.
	Lacks int64
	// Led: the state still names a leader, which has not answered since the broker went offline.
	Led bool
	// WaitsFor are the other offline brokers for which the election still waits.
	WaitsFor []int32
}

// ForgetBroker is an operator's statement that a broker will not return.
type ForgetBroker struct {
	ID       int32
	Who, Why string
	Since    int64             // Unix time in ms
	Accepted []PartitionAtRisk // of the plan that the operator has seen
}

func (ForgetBroker) call() {}

// ForgetBrokerReply is the answer when ZooKeeper has the record. Err is nil then. It is kerr.InvalidRequest if the broker cannot be
// forgotten, and kerr.InvalidUpdateVersion if more is at stake than was accepted. Message says why.
type ForgetBrokerReply struct {
	Err     *kerr.Error
	Message string
}

func (ForgetBrokerReply) reply() {}

// ForgottenBroker is the content of /baton/forgotten/<id>.
type ForgottenBroker struct {
	ID       int32
	Who, Why string // the operator and the reason
	Since    int64  // Unix time in ms, by the clock of the Baton that received the command
	// ControllerEpoch is that of the last controller which has known that the broker has no records but those of Stakes.
	ControllerEpoch epoch.Controller
	// Returned: the broker has registered again, and is an ordinary broker. Logs and Stakes have what is left to do.
	Returned bool
	Logs     []HostedLog       // sorted by partition
	Stakes   []PartitionAtRisk // the partitions at risk, sorted
}

// HostedLog is a log on the disks of a forgotten broker.
type HostedLog struct {
	Partition partition.ID
	Of        TopicIdentity
	// MayBeReplaced: the broker may have been online since, and may have the log of a later topic of that name instead.
	MayBeReplaced bool
	// MayBeOlder: only an ISR says that the broker has this log. It may still have that of an earlier topic of the name instead.
	MayBeOlder bool
}

// TopicIdentity tells a topic from earlier and later ones of the same name.
type TopicIdentity struct {
	ID      cluster.TopicID // zero below inter-broker protocol 2.8
	Created int64           // the czxid of its znode, 0 if that is unknown
}

// SaveForgotten writes /baton/forgotten/<id>. It deletes the znode if the broker has returned and nothing is left to do. If the znode
// has no room for everything, the write is applied without the rest, and the Reason of its Result says so.
type SaveForgotten struct{ ForgottenBroker }

func (SaveForgotten) write() {}

// Done reports whether the znode is deleted.
func (w SaveForgotten) Done() bool { return w.Returned && len(w.Logs)+len(w.Stakes) == 0 }

// ForgottenStatus is a forgotten broker.
type ForgottenStatus struct {
	ID       int32
	Who, Why string
	Since    int64 // Unix time in ms
	Replicas int   // partitions that are still assigned to it
}

// ForgetPlan is what happens if a broker is forgotten now.
type ForgetPlan struct {
	Broker    int32
	Known     bool              // it has replicas, is forgotten, or was registered under this claim
	Forgotten bool              // already
	Replicas  int               // partitions that stay assigned to it
	Stakes    []PartitionAtRisk // the partitions at risk, sorted
	Deletions []string          // the topics whose deletion does not wait for it any more, sorted
	Targets   []partition.ID    // reassignments that cannot complete, because their target has the broker; sorted
}
