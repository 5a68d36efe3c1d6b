package api

import (
	"baton/cluster/news"
	"baton/partition"
	"baton/partition/loss"
	"baton/partition/unclean"
)

// Decision describes why a partition state is written: the trigger, the states before and after, and the replicas that were considered. It
// is for the journal only.
type Decision struct {
	Seq      uint64 // the number of the decision's Write, and of the DecisionResult that follows
	ID       partition.ID
	Trigger  *Trigger // the event that caused the decision; all decisions after one event share it
	Asked    *Asked   // the request that caused the decision, nil if the controller decided by itself
	Strategy partition.Strategy
	// From is the last acknowledged state, which has no leader and no ISR if the partition is new. To is the state to write. To.PartitionEpoch
	// is the version that the znode must have.
	From, To partition.State
	New      bool // the partition has no state yet
	Replicas []partition.Considered
	Unclean  string // whether a replica outside the ISR may lead, and by which setting or request; empty if the question did not arise
	// Measured are the live replicas whose logs were compared to choose the leader, in preference order. It is nil if none were compared.
	Measured []unclean.Candidate
	Loss     *ElectionLoss // what the election has lost or risks, nil if it is neither
	Outage   *loss.Outage  // the outage that the election ends, if no in-sync replica has kept running
}

// ISRChange is the strategy of a Decision that a leader asked for by AlterPartition.
const ISRChange partition.Strategy = "isr-change"

// Trigger is the event that led to a decision.
type Trigger struct {
	Event  string      // the type of the event: BrokersChanged, ElectLeaders, …
	Detail string      // more about the event, such as the brokers that registered or went offline; may be empty
	About  *news.About // what Detail means
}

// Asked describes a request: what it was, who sent it, and why. Who and Why are empty if unknown.
type Asked struct {
	Cause, Who, Why string
	ByJob           bool
}

// DecisionResult is the result of the Decision with the same Seq. Version is the znode's new version if What is Applied. Took is the time
// from the decision to its result.
type DecisionResult struct {
	Seq     uint64
	ID      partition.ID
	What    Outcome
	Version int32
	Took    Millis
	Reason  string
}
