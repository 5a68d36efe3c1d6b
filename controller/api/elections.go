package api

import (
	"baton/epoch"
	"baton/partition"
	"baton/partition/unclean"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ElectLeaders is a request for preferred or unclean elections (API key 43).
type ElectLeaders struct {
	Type       ElectionType
	Partitions []partition.ID
	All        bool // elect in all partitions; the reply omits those that need no election
	Timeout    Millis
	Who, Why   string // the client or operator and the reason, empty if unknown; for the journal
	// Candidate is the requested leader, for a request with one partition. If it is nil, the type determines the leader.
	Candidate *Candidate
}

func (ElectLeaders) call() {}

// ElectLeadersReply has one entry for each requested partition, sorted. Err is set if the request is invalid, or if this Baton is not the
// active controller.
type ElectLeadersReply struct {
	Err     *kerr.Error
	Results []ElectionResult
}

func (ElectLeadersReply) reply() {}

// ElectionResult is the result for one partition. Err is nil if it has a new leader.
type ElectionResult struct {
	ID      partition.ID
	Err     *kerr.Error
	Message string // explains Err, may be empty
}

// ElectionType is the type of a requested election, with the numbers of Kafka's ElectLeaders request.
type ElectionType int8

// The two types.
const (
	Preferred ElectionType = 0
	Unclean   ElectionType = 1
)

// Candidate is the replica that a request names as the new leader. In a Preferred election it must be in the ISR, in an Unclean one it must
// be live. If the facts by which the operator chose it have changed, the election fails.
type Candidate struct {
	ID             int32
	PartitionEpoch epoch.Partition
	// Live are the broker epochs of the replicas that were live at the time of the choice. Only an Unclean election has them.
	Live map[int32]epoch.Broker
	// Measured and Loss are what the operator was shown for the choice. They are for the journal only.
	Measured []unclean.Candidate
	Loss     unclean.Loss
}

// PreferredRequested has the content of /admin/preferred_replica_election, in which old tools request preferred-leader elections.
type PreferredRequested struct {
	Exists     bool
	Partitions []partition.ID
	Bad        string // why the znode is unreadable; it is not deleted
}

func (PreferredRequested) event() {}
