package api

import (
	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/cluster/stall"
	"baton/epoch"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// BrokersChanged has the complete content of /brokers/ids.
type BrokersChanged struct {
	Brokers []cluster.Broker
	Bad     []Bad // unreadable registrations; the image keeps the last readable one
	// BadIDs are the broker ids of Bad. A child whose name is not a number has none.
	BadIDs []int32
}

func (BrokersChanged) event() {}

// LogDirFailed has the brokers that reported a failed log directory in /log_dir_event_notification. The notification does not say which
// replicas are affected.
type LogDirFailed struct {
	Brokers []int32
	Paths   []string // the notifications, deleted once handled
	Bad     []Bad    // all unreadable notifications; they are not deleted
}

func (LogDirFailed) event() {}

// ChannelChange opens the channel to a broker, and replaces an older one. Close closes it.
type ChannelChange struct {
	Broker cluster.Broker
	Close  bool
}

// DrainedBroker is a broker that an operator has drained. Its leaderships move to other in-sync replicas and stay away. It leads a
// partition only if no other in-sync replica can.
type DrainedBroker struct {
	ID        int32
	Who, Why  string // the operator and the reason
	Since     int64  // Unix time in ms, by the clock of the Baton that received the command
	PerSecond int    // how many leaderships move in a second
}

// ChangeDrained is an operator's request to drain brokers, or to end their drain.
type ChangeDrained struct {
	Drain   []DrainedBroker
	Undrain []int32
}

func (ChangeDrained) call() {}

// ChangeDrainedReply is the answer when ZooKeeper has the change. Err is nil then, and Message says why it was not made otherwise.
type ChangeDrainedReply struct {
	Err     *kerr.Error
	Message string
}

func (ChangeDrainedReply) reply() {}

// SaveDrained writes /baton/drained, or deletes it if no broker is drained.
type SaveDrained struct{ Brokers []DrainedBroker }

func (SaveDrained) write() {}

// DrainStatus is a drained broker with what it still leads.
type DrainStatus struct {
	DrainedBroker
	Leads   int // partitions that it leads
	Movable int // partitions that it leads, and that another in-sync replica can lead
	// Staying are some of the partitions that it leads, and that no other in-sync replica can lead.
	Staying []partition.ID
}

// ControlledShutdown (API 7, v1–3): a broker asks the controller to move its leaders, before it stops.
type ControlledShutdown struct {
	Broker      int32
	BrokerEpoch epoch.Broker // epoch.UnknownBroker in version 1 of the request, which has no broker epoch
}

func (ControlledShutdown) call() {}

// ControlledShutdownReply lists the partitions that the broker still leads.
type ControlledShutdownReply struct {
	Err       *kerr.Error
	Remaining []partition.ID
}

func (ControlledShutdownReply) reply() {}

// BrokersStalled has all brokers for which the proof of a stall holds. It is repeated while there are any.
type BrokersStalled struct{ Brokers []stall.Broker }

func (BrokersStalled) event() {}

// FollowersAwaited has the doubtful brokers for which writes have just waited. It is repeated while they do.
type FollowersAwaited struct {
	Waits    map[int32][]partition.ID // some partitions in which they have waited, by broker
	Doubtful map[int32]epoch.Broker   // all brokers that owe an answer or are stalled, with their broker epochs
}

func (FollowersAwaited) event() {}

// DemotedBroker is a registration that Baton has replaced because it was stalled. Being in sync does not prove that it can lead again.
type DemotedBroker struct {
	ID    int32
	Epoch epoch.Broker
}

// Mark marks the broker in an image, if it still has this registration.
func (d DemotedBroker) Mark(im *cluster.Image) {
	if IsStillRegistered(d, im) {
		im.Mark(d.ID, brokerstate.Demoted, true)
	}
}

// SaveDemoted writes /baton/demoted, or deletes it if no broker is demoted.
type SaveDemoted struct{ Brokers []DemotedBroker }

func (SaveDemoted) write() {}

// IsStillRegistered reports whether a demoted broker has the registration under which it was demoted.
func IsStillRegistered(d DemotedBroker, im *cluster.Image) bool {
	b := im.Broker(d.ID)
	return b != nil && b.Epoch == d.Epoch
}

// BrokerRefused: a registered broker refuses connections, or is silent after it has closed them. The process may have ended, which
// ZooKeeper reports only when its session expires.
type BrokerRefused struct {
	Broker int32
	Epoch  epoch.Broker // the broker epoch of the registration whose port refuses connections
	// Served: the broker has had a connection since it registered. A broker registers before it opens its port.
	Served bool
	// Silent: the broker does not refuse connections. It has closed one that was in use, and new ones get no answer.
	Silent bool
	// Evidence says what was observed, for example "has refused 2 connections in a row, and refuses those of Baton 2".
	Evidence string
	// Guard is why the broker is not suspected although it refuses connections, for example because it accepts those of another Baton.
	// GuardName is the guard's name.
	Guard     string
	GuardName Guard
}

func (BrokerRefused) event() {}

// Guard is the name of what prevents a suspicion. The history and the metrics have these values.
type Guard string

// The guards.
const (
	GuardDisconnected Guard = "disconnected" // most other brokers refuse this Baton, too
	GuardReachable    Guard = "reachable"    // the broker accepts connections of another Baton, or answers on an open one
	GuardUnconfirmed  Guard = "unconfirmed"  // nothing else has confirmed that the broker has ended
	GuardSingleBaton  Guard = "single-baton" // no other Baton is running
	GuardFalseAlarm   Guard = "false-alarm"  // the broker was suspected by mistake
	GuardTooMany      Guard = "too-many"     // too many brokers are suspected already
	GuardOff          Guard = "off"          // broker.loss.witnesses is 0
)

// Notes about suspicions. Their kinds are also those of the journal.
const (
	NoteSuspected          NoteKind = "broker suspected"    // other in-sync replicas take over the broker's partitions
	NoteSuspicionWithdrawn NoteKind = "suspicion withdrawn" // the broker had not ended
	NoteSuspicionPrevented NoteKind = "suspicion prevented" // a guard has prevented a suspicion
	NoteSuspectReplaced    NoteKind = "suspect replaced"    // all new leaders of its partitions have confirmed their leadership
)

// ReasonSilence is the Reason of a NoteSuspected after a BrokerRefused with Silent.
const ReasonSilence = "silence"

// Suspicion is a broker that is suspected to have ended.
type Suspicion struct {
	Since    Millis
	Evidence string
}

// Refusal is a registered broker that accepts no connections, suspected or not.
type Refusal struct {
	Since Millis // when it closed its connection, or refused the first one
	Guard string // why it is not suspected; empty if it is
	// Silent is copied from the last BrokerRefused, or from the one that has made it a suspect.
	Silent bool
}
