// Package brokerstate has the states of a broker, and the one table of what each allows. The image and a snapshot both yield a State.
//
// The table says what Baton prefers and reports. What is safe is decided by partition.ReplicaStatus, partition.Elect and the ISR rules.
//
// A new state needs a constant and a row here, a source that calls Image.Mark, and a key in the snapshot, which snapshot.Make writes and
// Document.BrokerState reads. If the row forbids Lead, then elections, whatif and proposals keep leaders away. Add the state to TestAnswers
// and to readsFlag in testbed/tools/archtest, and to balance.RemedyOf if a command ends it.
//
// If ZooKeeper stores it, it also needs a field in api.Claimed, and a znode in zkstore/znode/own.go, which zkstore/load_own.go and
// zkstore/read_cluster.go read. admin/facts/collect.go marks it for standbys and for commands without a Baton.
package brokerstate

import "slices"

// State is a set of the states below. A broker without any is registered and works.
type State uint16

// The states. The first three exclude each other.
const (
	Baton        State = 1 << iota // the id belongs or has belonged to a Baton
	Unreadable                     // registered, but the registration has never been valid
	Offline                        // not registered
	ShuttingDown                   // in a controlled shutdown
	Suspected                      // accepts no connections, so its process has probably ended
	Forgotten                      // offline, and an operator has said that it will not return
	Unresponsive                   // does not answer Baton; the planner does not know that
	Drained                        // by an operator
	BeingEmptied                   // by a job, and until it stops after the job's end
	Stalled                        // registered, but replication with it makes no progress
	Demoted                        // replaced by Baton when it was stalled, until it registers again or an operator ends that
	DiskFull                       // one of its disks is nearly full; only the planner knows that
	Crashing                       // in a crash loop, although it may work at the moment; the planner does not know that
)

// Marks are the states that the image keeps without knowing them. It does not end them with a registration.
const Marks = ^(Baton | Unreadable | Offline | ShuttingDown | Suspected | Forgotten)

// Purpose is something that a broker may be good for, or several such things at once.
type Purpose uint16

// The purposes.
const (
	Serve     Purpose = 1 << iota // the partitions that it leads count as online
	Work                          // it runs and goes on running, so it can copy replicas and stay in sync
	BeTrusted                     // nothing contradicts what ZooKeeper says of it
	Lead                          // it is elected although another replica could be
	Receive                       // it gets the replicas that a client requests, as under Kafka's controller
	Keep                          // its replicas are meant to stay
	Return                        // it is expected back when it is offline
	Grow                          // it gets new partitions although another broker could
	Start                         // it is in the first ISR of a partition although another replica is online
	Fill                          // a job may copy replicas to it, at least if no other broker can take them
	Last                          // its past gives no reason to expect a failure

	BeCountedOn = BeTrusted | Last        // while another broker is stopped
	GetLeaders  = Work | Lead             // leaders are moved to it
	GetRepairs  = Work | Receive          // it gets replicas that Baton adds by itself, and that can wait for a better broker
	GetCopies   = GetRepairs | Fill       // it gets replicas from a proposal or a job
	GetBalanced = GetCopies | Lead | Keep // also for the sake of the load, and although another broker could
)

// table has what each state forbids. The first row that applies gives the reason.
var table = [...]struct {
	state   State
	why     string
	forbids Purpose
}{
	{Baton, "is a Baton", Serve | Work | Receive},
	{Unreadable, "has an invalid registration", Work | Receive},
	{Offline, "is offline", Serve | Work | Receive},
	{ShuttingDown, "is shutting down", Work | Receive},
	{Suspected, "accepts no connections", Serve | Work | BeTrusted | Start},
	{Forgotten, "is forgotten", Return},
	{Stalled, "is stalled", BeTrusted | Lead | Start | Fill},
	{Unresponsive, "does not answer Baton", BeTrusted},
	{Drained, "is drained", Lead | Fill},
	{Demoted, "was stalled", Lead | Grow | Start},
	{BeingEmptied, "is being emptied", Keep},
	{DiskFull, "has a nearly full disk", Grow},
	{Crashing, "keeps crashing or stopping", Last},
}

// May reports whether a broker is good for a purpose.
func (s State) May(p Purpose) bool { return s == 0 || s.WhyNot(p) == "" }

// WhyNot continues a sentence about a broker that is not good for a purpose: "is offline". It is empty if the broker is.
func (s State) WhyNot(p Purpose) string {
	for i := range table {
		if row := &table[i]; s.Is(row.state) && row.forbids&p != 0 {
			return row.why
		}
	}
	return ""
}

// Is reports whether a broker is in a state. It is for describing that state; decisions ask May.
func (s State) Is(one State) bool { return s&one != 0 }

// If returns s if a condition holds, and no state otherwise.
func (s State) If(holds bool) State {
	if holds {
		return s
	}
	return 0
}

// OfID returns the state of an id without a valid registration.
func OfID(isBaton, unreadable, forgotten bool) State {
	switch {
	case isBaton:
		return Baton
	case unreadable:
		return Unreadable
	}
	return Offline | Forgotten.If(forgotten)
}

// LeaderOnline is the one rule for whether a partition with a state is online. leader is negative if there is none, and failedDirs are the
// replicas in failed log directories.
func LeaderOnline(leader int32, failedDirs []int32, stateOf func(int32) State) bool {
	return leader >= 0 && stateOf(leader).May(Serve) && !slices.Contains(failedDirs, leader)
}
