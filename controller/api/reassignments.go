package api

import (
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// AlterReassignments is an AlterPartitionReassignments request (API key 45). It names each partition once.
type AlterReassignments struct {
	Items    []Reassignment
	Timeout  Millis
	ClientID string // the id of the client that sent the request, for the journal
}

func (AlterReassignments) call() {}

// Reassignment is one partition and its target replicas. nil cancels the reassignment in progress.
type Reassignment struct {
	ID       partition.ID
	Replicas []int32
}

// AlterReassignmentsReply has one entry for each entry of the request, in the same order. Err is the top-level error, nil if none.
type AlterReassignmentsReply struct {
	Err   *kerr.Error
	Items []AlterReassignmentsItem
}

func (AlterReassignmentsReply) reply() {}

// AlterReassignmentsItem is the result for one partition. Without Err the reassignment is accepted: it is in ZooKeeper, and in progress.
type AlterReassignmentsItem struct {
	ID      partition.ID
	Err     *kerr.Error
	Message string
}

// SetLegacyReassignments writes /admin/reassign_partitions on condition of Version, or deletes it if nothing is left. If the znode has
// another version or does not exist, the result is a Conflict.
type SetLegacyReassignments struct {
	Version int32
	Left    []Reassignment
}

func (SetLegacyReassignments) write() {}

// LegacyReassignments is the content of /admin/reassign_partitions.
type LegacyReassignments struct {
	Exists  bool
	Version int32
	Zxid    int64 // mzxid, 0 if it does not exist
	Items   []Reassignment
	// Invalid says what is wrong with the other entries, which are dropped.
	Invalid []string
}
