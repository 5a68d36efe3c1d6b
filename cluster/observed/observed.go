// Package observed describes what a Baton sees in ZooKeeper while a broker is the controller. zkstore reports these changes, and package compare
// judges the decisions among them. Their JSON form is that of the recordings in compare's tests.
package observed

import (
	"time"

	"baton/isr"
	"baton/partition"
)

// Change is one observation. Exactly one of the fields after At is set.
type Change struct {
	At time.Time `json:"at"` // when this process saw it

	Began      bool          `json:"began,omitempty"` // a watch begins. The registered brokers and the controller follow
	Ended      string        `json:"ended,omitempty"` // why the watch ends
	Registered *Registration `json:"registered,omitempty"`
	// Unregistered has the lowest zxid that the end can have, because ZooKeeper's events have none before 3.9.
	Unregistered *Registration `json:"unregistered,omitempty"`
	// Listed follows an Unregistered. It is the zxid of the last change of /brokers/ids, and so the highest one that the end can have.
	Listed  int64    `json:"listed,omitempty"`
	Refused *Refusal `json:"refused,omitempty"`
	Claimed *Claim   `json:"claimed,omitempty"`
	// FailedDir is the broker that has reported a failed log directory, AnyBroker if the controller has deleted the report first.
	FailedDir *int32    `json:"failedDir,omitempty"`
	Config    *Config   `json:"config,omitempty"`
	Assigned  *Assigned `json:"assigned,omitempty"`
	Written   *Write    `json:"written,omitempty"`
	// Untouched is a state that is older than the beginning or the end of the registration of a member of its ISR,
	// and that the controller has had time to change.
	Untouched *Write `json:"untouched,omitempty"`
}

// Reasons for the end of a watch.
const (
	Takeover     = "a Baton became the controller"
	Disconnected = "no connection to ZooKeeper"
	Stopped      = "Baton was not running"
)

// AnyBroker stands for an unknown broker.
const AnyBroker int32 = -1

// Registration is the beginning or the end of a broker's registration.
type Registration struct {
	Broker int32 `json:"broker"`
	Zxid   int64 `json:"zxid"`
}

// Refusal says since when the host of a registered broker refuses connections. The zero time: it accepts them again.
type Refusal struct {
	Broker int32     `json:"broker"`
	Epoch  int64     `json:"epoch"` // broker epoch
	Since  time.Time `json:"since,omitzero"`
}

// Claim is a broker's claim of the controller role.
type Claim struct {
	Broker int32 `json:"broker"`
	Epoch  int32 `json:"epoch"` // controller epoch
	Zxid   int64 `json:"zxid"`
}

// Config is unclean.leader.election.enable of a topic, or of the cluster's dynamic default if Topic is empty.
type Config struct {
	Topic   string `json:"topic,omitempty"`
	Unclean *bool  `json:"unclean,omitempty"` // nil: not set
	Unknown bool   `json:"unknown,omitempty"` // the znode cannot be read
	Zxid    int64  `json:"zxid,omitempty"`
}

// Assigned is a change of a partition's replicas.
type Assigned struct {
	ID     partition.ID          `json:"id"`
	Zxid   int64                 `json:"zxid"`
	Before *partition.Assignment `json:"before"`
	After  *partition.Assignment `json:"after"`
}

// Write is a change of a partition's state. Several writes that follow each other quickly are seen as one.
type Write struct {
	ID         partition.ID          `json:"id"`
	Assignment *partition.Assignment `json:"assignment"`      // as last read
	Before     State                 `json:"before,omitzero"` // zero: the partition is new
	After      State                 `json:"after"`
}

// IsNew reports whether the partition had no state.
func (w *Write) IsNew() bool { return w.Before.Zxid == 0 }

// State is the content of a state znode.
type State struct {
	Leader          int32   `json:"leader"`
	LeaderEpoch     int32   `json:"leaderEpoch"`
	ISR             isr.Set `json:"isr"`
	Version         int32   `json:"version"`
	ControllerEpoch int32   `json:"controllerEpoch"`
	Zxid            int64   `json:"zxid"`
	Time            int64   `json:"time"` // in ms, by ZooKeeper's clock
}
