package api

import (
	"fmt"
	"strings"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/clock"
	"baton/partition"
)

// Millis is a point in time or a duration in milliseconds. Points in time come from the monotonic clock of the caller.
type Millis = clock.Millis

// Event is an input of Machine.Step. It has the present state and not the change, and the planner compares it with the image.
type Event interface{ event() }

// Bad is an unreadable znode, and the reason.
type Bad struct {
	Path   string
	Reason string
}

// TopicRead is the content of a topic znode.
type TopicRead struct {
	Name    string
	Version int32 // dataVersion of the topic znode
	Created int64 // czxid of the topic znode
	Zxid    int64 // mzxid of the topic znode
	ID      cluster.TopicID
	// FreshID is a new random id. The topic gets it if it has none and the inter-broker protocol has topic ids.
	FreshID    cluster.TopicID
	Partitions []PartitionRead // sorted by number
	// WithoutReassignments: the znode has neither adding_replicas nor removing_replicas, as tools older than Kafka 2.4 write it.
	WithoutReassignments bool
	Wanted               int // the intended replication factor if the topic was created with fewer replicas, else 0
	// Bad is why the znode is unreadable, empty if it is readable. The image keeps the last readable content.
	Bad string
}

// PartitionRead is one partition of a topic znode.
type PartitionRead struct {
	Number     int32
	Assignment partition.Assignment
}

// StateRead is the content of a partition's state znode.
type StateRead struct {
	ID     partition.ID
	Exists bool
	State  partition.State // PartitionEpoch is the znode's dataVersion
	Zxid   int64           // mzxid of the znode
	Age    Millis          // the time since it was written, by the clocks of ZooKeeper and of this process; never negative
	Bad    string          // why the znode is unreadable, empty if it is readable; State is valid only then
}

// RoleLost says that this Baton is no longer the active controller: it has lost its session or /controller, or there is a higher controller
// epoch. All open calls are answered, and the machine forgets its state.
type RoleLost struct {
	Reason string
	// Unwritten: ZooKeeper has certainly applied none of the writes that have no result. Otherwise their outcome is unknown.
	Unwritten bool
}

func (RoleLost) event() {}

// TopicsChanged has the topics that are new or whose znode has changed, and the names of the topics that were deleted. States has the
// states of partitions that are not in the image yet. A partition without an entry has no state znode.
type TopicsChanged struct {
	Topics []TopicRead
	States []StateRead
	Gone   []string
}

func (TopicsChanged) event() {}

// WorkChanged has the complete content of /admin/delete_topics and /admin/reassign_partitions.
type WorkChanged struct {
	Deleting    []string
	Reassigning LegacyReassignments
	Bad         []Bad // the unreadable znodes; Reassigning then has the last readable content
}

func (WorkChanged) event() {}

// Committed has the results of writes of earlier plans, in any order.
type Committed struct{ Results []Result }

func (Committed) event() {}

// Refreshed has the states that an earlier plan requested in Reads.
type Refreshed struct{ States []StateRead }

func (Refreshed) event() {}

// Continue starts the next part of work that the machine divides into several steps. A Plan requests it with Again.
type Continue struct{}

func (Continue) event() {}

// Tick says that time has passed. It must follow at least every 500 ms.
type Tick struct{}

func (Tick) event() {}

// Call is a request of a broker, a client or an operator. It gets exactly one Reply, with its Token.
type Call struct {
	Token uint64
	Body  CallBody
}

func (Call) event() {}

// CallBody is one of AlterPartition, ControlledShutdown, AllocateProducerIDs,
// CreateTopics, DeleteTopics, CreatePartitions, ElectLeaders, AlterReassignments, AlterScram, ChangeDrained, ForgetBroker, HoldJob,
// ResolveLogs.
type CallBody interface {
	call()
	notController() ReplyBody // the reply of a Baton that is not the active controller
}

// Claimed says that this Baton has claimed /controller, and has read the whole cluster state since.
type Claimed struct {
	ID          int32 // Baton's own id
	Fence       epoch.Fence
	Settings    Settings
	Self        cluster.Broker // Baton's entry in the lists of live brokers
	Brokers     []cluster.Broker
	BadBrokers  []Bad
	BadIDs      []int32 // the broker ids among BadBrokers
	Topics      []TopicRead
	States      []StateRead
	Batons      []int32  // every id under /baton/ids
	Deleting    []string // children of /admin/delete_topics
	Reassigning LegacyReassignments
	Defaults    DefaultsChanged

	Removed []RemovedTopic  // children of /baton/removed
	Drained []DrainedBroker // the content of /baton/drained
	Demoted []DemotedBroker // the content of /baton/demoted
	History *BrokerHistory  // the content of /baton/brokers, nil if there is none
	Alarms  []string        // which of Baton's own znodes are unreadable, and what to do
	// BadOwn are the unreadable znodes below /baton, for Watched. An active Baton gets them with BatonsChanged.
	BadOwn []Bad
	// Forgotten are the children of /baton/forgotten.
	Forgotten []ForgottenBroker
	// JobOpen: a job has not ended. It is only read if a partition is being reassigned. JobChanged has the job.
	JobOpen bool
	// JobThrottles means the same as JobOpen, which has replaced it.
	JobThrottles bool
	// PassedOver are the replicas in /baton/losses whose logs have yet to be compared with their leaders'.
	PassedOver []PassedOverReplica
	// Registrations is what /baton/registrations had before the claim replaced it by AfterClaim. With nil, no record is kept.
	Registrations *Registrations
	// Restore is the content of /baton/restored, nil if there is none.
	Restore *Restore
}

func (Claimed) event() {}

// EventName returns the name of an event's type, or of its body's type if it is a Call. The journal and metrics use it.
func EventName(ev Event) string {
	if c, ok := ev.(Call); ok {
		return strings.TrimPrefix(fmt.Sprintf("%T", c.Body), "api.")
	}
	return strings.TrimPrefix(fmt.Sprintf("%T", ev), "api.")
}

// BatonsChanged has the complete content of /baton/ids.
type BatonsChanged struct {
	IDs []int32
	Bad []Bad // children whose name is not an id, and the other unreadable znodes below /baton that are not about the role
}

func (BatonsChanged) event() {}
