package api

import (
	"baton/cluster"
	"baton/epoch"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// AlterPartition is a leader's request to change ISRs (API key 56, versions 0–3).
type AlterPartition struct {
	Broker      int32
	BrokerEpoch epoch.Broker
	Version     int16
	Items       []AlterItem
}

func (AlterPartition) call() {}

// AlterItem is one partition of an AlterPartition request. Versions 0 and 1 name the topic, later ones have its id.
type AlterItem struct {
	Topic   string
	TopicID cluster.TopicID
	Number  int32
	Request isr.AlterRequest // Sender is filled in by the planner
}

// AlterPartitionReply is the response to AlterPartition. Err is the top-level error, nil if there is none. Items has one entry for each
// partition of the request, in the same order.
type AlterPartitionReply struct {
	Err   *kerr.Error
	Items []AlterItemReply
}

func (AlterPartitionReply) reply() {}

// AlterItemReply is the result for one partition.
type AlterItemReply struct {
	Topic   string
	TopicID cluster.TopicID
	Number  int32
	Err     *kerr.Error
	State   isr.LeaderAndISR // the partition's state; valid only if Err is nil
}

// ISRChanged reports states that leaders have written to ZooKeeper themselves. Brokers below inter-broker protocol 2.7-IV2 do so, and
// announce it in /isr_change_notification.
type ISRChanged struct {
	Partitions []partition.ID // sorted, each once
	Paths      []string       // the znodes of the notifications, deleted once handled
	Bad        []Bad          // all notifications that cannot be parsed at present; their znodes stay
}

func (ISRChanged) event() {}

// DeleteNotifications deletes the znodes of handled notifications. One that does not exist is no error.
type DeleteNotifications struct{ Paths []string }

func (DeleteNotifications) write() {}

// LeadersFenced: a broker has another leader epoch than Epoch for partitions that it should lead.
type LeadersFenced struct {
	Broker     int32
	Partitions []FencedLeader
}

func (LeadersFenced) event() {}

// FencedLeader is a partition, and the leader epoch that the broker was asked with.
type FencedLeader struct {
	ID    partition.ID
	Epoch epoch.Leader
	// Unknown: the broker does not know this leader epoch yet, and has an older one.
	Unknown bool
	// Follows: the broker has this epoch, but does not lead. It belongs to another leader, and the broker ignores the one in ZooKeeper.
	Follows bool
}
