package api

import (
	"baton/cluster"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// CreatePartitions is a request to add partitions to topics (API key 37, v0–3).
type CreatePartitions struct {
	Caller       Caller
	Topics       []CreatePartitionsTopic
	ValidateOnly bool
	Timeout      Millis
}

func (CreatePartitions) call() {}

// CreatePartitionsTopic raises the partitions of one topic to Count. Assignments are those of the new partitions, nil for automatic
// placement.
type CreatePartitionsTopic struct {
	Name        string
	Count       int32
	Assignments [][]int32
}

// CreatePartitionsReply has one entry for each topic of the request, in its order.
type CreatePartitionsReply struct {
	Topics   []CreatePartitionsTopicResult
	Throttle Millis // how long the client has to pause for its mutation quota
}

func (CreatePartitionsReply) reply() {}

// CreatePartitionsTopicResult is the result for one topic. Message explains Err.
type CreatePartitionsTopicResult struct {
	Name    string
	Err     *kerr.Error
	Message string
}

// RemovedTopic describes a topic whose znode was removed without a topic deletion. It is saved under /baton/removed for the next Baton.
type RemovedTopic struct {
	Name string
	ID   cluster.TopicID
	Zxid int64 // when it was saved
	// Partitions have their last known states. There are none if SupersededBy is set: then CreateTopics has created a topic with that id
	// since. Only earlier releases write that, and a claim deletes it.
	Partitions   []RemovedPartition
	SupersededBy cluster.TopicID
}

// RemovedPartition is one partition of a RemovedTopic.
type RemovedPartition struct {
	PartitionRead
	State   *partition.State // nil if the partition had no state
	Lapsed  []int32          // members of the ISR whose brokers had restarted since it was written
	Removed []int32          // brokers that still had to delete their replica after a reassignment
}

// SaveRemovedTopic writes /baton/removed/<name>, or deletes it if there is nothing to save.
type SaveRemovedTopic struct{ RemovedTopic }

func (SaveRemovedTopic) write() {}

// RestoreState rewrites the state of a partition of which brokers know a newer state than ZooKeeper has. Brokers ignore a znode version
// below the one that they know, so the znode is written until its version is at least Least. If New is set, the znode must not exist.
// Otherwise the write replaces the znode of version State.PartitionEpoch. If ZooKeeper has another version, the result is a Conflict with
// the state found.
type RestoreState struct {
	ID    partition.ID
	State partition.State
	New   bool
	Least int32
}

func (RestoreState) write() {}

// TopicConfigRead is the result of a Plan's read of topic settings. After that it also comes whenever these settings change.
type TopicConfigRead struct {
	Topic   string
	Unclean *bool  // the topic's own unclean.leader.election.enable, nil if not set
	MinISR  *int32 // the topic's own min.insync.replicas, nil if not set
	Age     Millis // time since the settings were written
	Bad     string
}

func (TopicConfigRead) event() {}

// DefaultsChanged has the settings below /config/brokers that elections depend on. Most are the cluster's dynamic defaults. When a
// TopicConfigRead was read, ZooKeeper had the values of unclean.leader.election.enable from the last DefaultsChanged before it.
type DefaultsChanged struct {
	Unclean *bool  // unclean.leader.election.enable, nil if not set
	MinISR  *int32 // min.insync.replicas, nil if not set
	Age     Millis // time since the defaults were written
	Bad     string
	// UncleanOf has unclean.leader.election.enable of the brokers that have a dynamic value of their own. Claimed leaves it out.
	UncleanOf map[int32]bool
}

func (DefaultsChanged) event() {}

// CreateTopics (API 19) creates topics, also automatically after a Metadata or FindCoordinator request.
type CreateTopics struct {
	Caller       Caller
	Topics       []NewTopic
	ValidateOnly bool
	// Automatic: a client has only asked for the topics' metadata. A topic that was removed from ZooKeeper by hand then continues with its
	// records.
	Automatic bool
	Timeout   Millis
}

func (CreateTopics) call() {}

// NewTopic is one topic to create. It has either an Assignment or Partitions and Factor, in which -1 stands for the defaults.
type NewTopic struct {
	Name       string
	Partitions int32
	Factor     int16
	Assignment map[int32][]int32
	Configs    []TopicConfig
	// ID and Seed are random values, new for each topic. Seed decides the start and the shift of the automatic assignment.
	ID   cluster.TopicID
	Seed uint64
}

// TopicConfig is one setting of a new topic. As in Kafka, a Value of nil is an error.
type TopicConfig struct {
	Name  string
	Value *string
}

// CreateTopicsReply has one entry for each topic of the request, in the same order. Throttle is how long the client has to wait because of
// its quota.
type CreateTopicsReply struct {
	Topics   []NewTopicReply
	Throttle Millis
}

func (CreateTopicsReply) reply() {}

// NewTopicReply is the result for one topic. Message explains Err.
type NewTopicReply struct {
	Name       string
	ID         cluster.TopicID
	Partitions int32
	Factor     int16
	Err        *kerr.Error
	Message    string
}

// CreateTopic creates /config/topics/<name> and /brokers/topics/<name> together.
type CreateTopic struct {
	Name       string
	ID         cluster.TopicID // zero: the znode gets no id (inter-broker protocol < 2.8-IV0)
	Partitions []PartitionRead
	Configs    []TopicConfig
	// KeepsConfig: the topic continues with the configuration that ZooKeeper still has, and the write fails if there is none.
	KeepsConfig bool
}

func (CreateTopic) write() {}

// SetTopic writes a topic znode (JSON version 3) if it still has this Version. Otherwise the result is a Conflict without the content. The
// watch on the znode then delivers it.
type SetTopic struct {
	Name       string
	Version    int32
	ID         cluster.TopicID
	Partitions []PartitionRead
	Wanted     int // the intended replication factor if the topic was created with fewer replicas, else 0
}

func (SetTopic) write() {}
