package api

import (
	"baton/epoch"
	"baton/partition"
	"baton/partition/loss"
)

// Plan is what the executor does after a Step: it starts Writes and Reads, passes Requests to the channels, asks brokers for Measures and
// delivers Replies. All of this may run at the same time, because nothing in a Plan depends on another part of it. Replies and requests
// only contain what ZooKeeper has acknowledged.
type Plan struct {
	Writes   []Write
	Reads    []Read
	Channels []ChannelChange
	Requests []Request
	Measures []Measure
	LogDirs  []LogDirsRequest
	Replies  []Reply
	Notes    []Note // valid until the next step, which may reuse their memory
	// Decisions explains the state writes in Writes, Learned has the results of earlier ones.
	Decisions []*Decision
	Learned   []DecisionResult
	// Resign is why the machine must not continue: a broken invariant. Empty if it can continue.
	Resign string
	// Reclaim: a broker knows a higher controller epoch than ours. Verify the fence in ZooKeeper. If it still holds, claim again with
	// back-off.
	Reclaim bool
	// Above is the controller epoch that the next claim has to exceed, 0 if it is not known.
	Above epoch.Controller
	// Again: there is more to do than one step should take. A Continue event resumes it.
	Again bool
	// Undecided is the number of partitions that are left to later steps. Not all of them may change.
	Undecided int
	// RereadBrokers: a broker has a newer czxid than the image.
	RereadBrokers bool
	// ReadStarts: View.AwaitedStarts has new replicas.
	ReadStarts bool
}

// Write is one conditional change of ZooKeeper. All of them are made under the Fence. Seq identifies the write in its Result, and is unique
// during the machine's life.
type Write struct {
	Seq   uint64
	Class Class
	Body  WriteBody
	// Loss is what an election has lost or risks, nil for other writes. It is recorded before the state is written.
	Loss *ElectionLoss
	// Outage is Decision.Outage. It is recorded at the same time.
	Outage *loss.Outage
}

// Class is the priority of a write.
type Class uint8

// The classes. Each has its own writers, so that no write waits in line behind those of another class.
const (
	// Bulk: requested elections, reassignments, and Baton's own znodes. There may be very many at once.
	Bulk Class = iota
	// Offline: a partition has lost its leader, or a member of its ISR.
	Offline
	// ISR: a leader waits for an ISR change.
	ISR
	// Topics: the znodes of topics are created or deleted. Many of these pause during an election.
	Topics
)

// Classes is the number of classes.
const Classes = 4

// CreatesOrDeletesTopic reports whether a write is a step of a topic's creation or deletion. These have the class Topics.
func CreatesOrDeletesTopic(body WriteBody) bool {
	switch body.(type) {
	case CreateTopic, MarkTopic, ConfirmMarker, DeleteTopic:
		return true
	}
	return false
}

// WriteBody is one of SetState, CreateState, RestoreState, SaveRemovedTopic, SetTopic, CreateTopic, NextProducerIDs,
// DeleteNotifications, SetLegacyReassignments, ConfirmMarker, MarkTopic, DropMarker,
// DeleteTopic, AlterUser, EnableFeatures, SaveDrained, SaveDemoted, SaveForgotten, SaveBrokerHistory, SaveRegistrations, SetThrottle,
// SaveRestore, SetTopicConfig, SaveJob.
type WriteBody interface{ write() }

// SetState replaces a state znode. State.PartitionEpoch is the version that the znode must have, not the one that it will have.
type SetState struct {
	ID    partition.ID
	State partition.State
}

func (SetState) write() {}

// CreateState creates a state znode, and its parents if they are missing. If the znode exists, the result is a Conflict with its content.
type CreateState struct {
	ID    partition.ID
	State partition.State
}

func (CreateState) write() {}

// Outcome is the outcome of a Write. If the connection was lost after the write was sent, zkstore reads the znode to find out. So unknown
// outcomes never reach the planner.
type Outcome int

const (
	// Applied: ZooKeeper has the change, perhaps from an earlier attempt of the same write.
	Applied Outcome = iota
	// Conflict: another process has changed the znode first. Found has its content.
	Conflict
	// Failed: the write was not applied, Reason says why. It is tried again later.
	Failed
)

// Result is the outcome of one Write. A fenced write has none, because the role is lost.
type Result struct {
	Seq     uint64
	Outcome Outcome
	Version int32      // Applied SetState, CreateState, RestoreState, SetTopic, CreateTopic, SetLegacyReassignments: dataVersion now
	Found   *StateRead // Conflict of SetState, CreateState and RestoreState, else nil
	Start   int64      // Applied NextProducerIDs: first id of the block
	Length  int32      // Applied NextProducerIDs: number of ids
	Reason  string
	More    bool  // Applied DeleteTopic: some znodes are left
	Written bool  // Applied SetThrottle, AlterUser: the configuration had to be changed
	Gone    bool  // Failed CreateState, RestoreState: the topic does not exist
	Bad     []Bad // Failed NextProducerIDs, EnableFeatures: the znode cannot be parsed
}

// Read requests a read. The result is an event.
type Read struct {
	States      []partition.ID // answered by Refreshed
	TopicConfig string         // answered by TopicConfigRead, and again with each change
}

// Reply answers a Call.
type Reply struct {
	Token uint64
	Body  ReplyBody
}

// ReplyBody is the reply type of the call.
type ReplyBody interface{ reply() }

// EnableFeatures makes sure that /feature exists and is enabled, without features and in JSON version Version or higher. If its content
// does not allow that, the result is Failed, with Bad.
type EnableFeatures struct{ Version int32 }

func (EnableFeatures) write() {}
