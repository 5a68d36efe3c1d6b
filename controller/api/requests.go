package api

import (
	"baton/cluster"
	"baton/epoch"
	"baton/partition"
)

// RequestKind is one of the three requests that a controller sends to brokers.
type RequestKind int

// The kinds are declared in the order in which a broker is sent them.
const (
	LeaderAndISR RequestKind = iota
	UpdateMetadata
	StopReplica
)

// String returns Kafka's name of the request.
func (k RequestKind) String() string {
	return [...]string{"LeaderAndIsr", "UpdateMetadata", "StopReplica"}[k]
}

// Request is a request to one broker. It may be sent on connection Conn only, and is answered by a BrokerReplied with the same Seq. Each
// broker has at most one request in flight.
type Request struct {
	Kind            RequestKind
	Broker          int32
	BrokerEpoch     epoch.Broker
	Conn            uint64
	Seq             uint64
	ControllerID    int32
	ControllerEpoch epoch.Controller
	Topics          []TopicStates // one entry for each topic, sorted
	Delete          bool          // StopReplica: the broker deletes the logs of all these partitions
	// Body is used for UpdateMetadata. Requests with the same Body, if it is not 0, have the same Topics and Live. Their bytes differ only in
	// the header, controller and broker epoch.
	Body uint64
	Live []cluster.Broker // UpdateMetadata: all live brokers, including Baton; LeaderAndIsr: the leaders of the partitions
}

// TopicStates groups partitions by topic, as requests do.
type TopicStates struct {
	Name       string
	ID         cluster.TopicID
	Partitions []*PartitionState // shared with other requests, and never changed
}

// PartitionState is one partition in a request.
type PartitionState struct {
	Number     int32
	IsNew      bool // used in LeaderAndIsr only
	State      partition.State
	Assignment *partition.Assignment // never nil; shared, and never changed
	Offline    []int32               // used in UpdateMetadata only; shared, and never changed
}

// PartitionCode is one partition's error code in a response.
type PartitionCode struct {
	ID   partition.ID
	Code int16
}

// Rejected is a partition for which a broker rejects each LeaderAndIsr.
type Rejected struct {
	Broker    int32
	Partition partition.ID
	Error     string
}

// ChannelUp reports that the connection to a broker accepts requests. Conn is unique among the connections of this process.
type ChannelUp struct {
	Broker int32
	Epoch  epoch.Broker // the broker epoch that the connection was opened for
	Conn   uint64
	// StrictMinISR: the broker is older than Kafka 3.7; see partition.NeededISR.
	StrictMinISR bool
}

func (ChannelUp) event() {}

// ChannelDown reports that a connection was closed. A request without a response is sent again on the next one.
type ChannelDown struct {
	Broker int32
	Conn   uint64
	Reason string
}

func (ChannelDown) event() {}

// BrokerReplied is the response to one Request.
type BrokerReplied struct {
	Broker     int32
	Conn       uint64
	Seq        uint64
	Kind       RequestKind
	Code       int16           // top-level Kafka error code
	Partitions []PartitionCode // LeaderAndIsr, StopReplica: the partitions in the response
	// Whole is used for LeaderAndIsr: partitions that the response does not name have no error.
	Whole bool
}

func (BrokerReplied) event() {}
