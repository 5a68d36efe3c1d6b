package planner

import (
	"baton/partition"
	"baton/planner/internal/api"
	"baton/planner/internal/logs"
)

// The messages are declared in internal/api, so that all layers can use them. This file gives them their names in this package.

// Event is an input of Machine.Step. These events come from ZooKeeper, from the clock, and from callers.
type (
	Millis        = api.Millis
	Event         = api.Event
	Bad           = api.Bad
	TopicRead     = api.TopicRead
	PartitionRead = api.PartitionRead
	StateRead     = api.StateRead
	RoleLost      = api.RoleLost
	TopicsChanged = api.TopicsChanged
	WorkChanged   = api.WorkChanged
	Committed     = api.Committed
	Refreshed     = api.Refreshed
	Continue      = api.Continue
	Tick          = api.Tick
	Call          = api.Call
	CallBody      = api.CallBody
	Claimed       = api.Claimed
	BatonsChanged = api.BatonsChanged
)

// Plan is what the executor does after a step: writes with their results, reads and replies.
type (
	Plan           = api.Plan
	Write          = api.Write
	Class          = api.Class
	WriteBody      = api.WriteBody
	SetState       = api.SetState
	CreateState    = api.CreateState
	Outcome        = api.Outcome
	Result         = api.Result
	Read           = api.Read
	Reply          = api.Reply
	ReplyBody      = api.ReplyBody
	EnableFeatures = api.EnableFeatures
)

// The classes of writes, and their outcomes.
const (
	Bulk     = api.Bulk
	Topics   = api.Topics
	Offline  = api.Offline
	ISR      = api.ISR
	Classes  = api.Classes
	Applied  = api.Applied
	Conflict = api.Conflict
	Failed   = api.Failed
)

// Request is a request to one broker, and BrokerReplied its response.
type (
	Request        = api.Request
	RequestKind    = api.RequestKind
	TopicStates    = api.TopicStates
	PartitionState = api.PartitionState
	PartitionCode  = api.PartitionCode
	Rejected       = api.Rejected
	ChannelUp      = api.ChannelUp
	ChannelDown    = api.ChannelDown
	BrokerReplied  = api.BrokerReplied
)

// The kinds of requests to brokers.
const (
	LeaderAndISR   = api.LeaderAndISR
	UpdateMetadata = api.UpdateMetadata
	StopReplica    = api.StopReplica
)

// Settings are the settings that decisions depend on.
type (
	Settings        = api.Settings
	SettingsChanged = api.SettingsChanged
	Answers         = api.Answers
)

// Note is something that operators should know, for the log and the journal.
type (
	NoteKind = api.NoteKind
	GaveUp   = api.GaveUp
	Note     = api.Note
)

// The kinds of notes, and the reasons why an election stops waiting.
const (
	NoteElection    = api.NoteElection
	NoteISRChange   = api.NoteISRChange
	NoteRefused     = api.NoteRefused
	NoteBroker      = api.NoteBroker
	NoteTopic       = api.NoteTopic
	NoteBad         = api.NoteBad
	NoteTold        = api.NoteTold
	NoteAlarm       = api.NoteAlarm
	NoteDirectory   = api.NoteDirectory
	NoteWriteFailed = api.NoteWriteFailed
	NoteConflict    = api.NoteConflict
	NoteNoElection  = api.NoteNoElection
	NoteElections   = api.NoteElections
	NoteRescue      = api.NoteRescue
	NoteReturned    = api.NoteReturned
	NoteUnmade      = api.NoteUnmade
	NoteAllCompared = api.NoteAllCompared
	NoteShortLog    = api.NoteShortLog
	NoteGap         = api.NoteGap
	NoteGapLost     = api.NoteGapLost
	NoteJob         = api.NoteJob
	GaveUpMeasuring = api.GaveUpMeasuring
	GaveUpWaiting   = api.GaveUpWaiting
)

// Decision explains a state write: its trigger, and the replicas that were considered.
type (
	Decision       = api.Decision
	Trigger        = api.Trigger
	Asked          = api.Asked
	DecisionResult = api.DecisionResult
)

// ISRChange is the strategy of a change that a leader has requested.
const (
	ISRChange = api.ISRChange
)

// These messages concern the ISR changes of leaders, and leader epochs that are newer than ZooKeeper's.
type (
	AlterPartition      = api.AlterPartition
	AlterItem           = api.AlterItem
	AlterPartitionReply = api.AlterPartitionReply
	AlterItemReply      = api.AlterItemReply
	ISRChanged          = api.ISRChanged
	DeleteNotifications = api.DeleteNotifications
	LeadersFenced       = api.LeadersFenced
	FencedLeader        = api.FencedLeader
)

// These messages concern brokers that register, shut down, crash, stall or are drained.
type (
	BrokersChanged          = api.BrokersChanged
	LogDirFailed            = api.LogDirFailed
	ChannelChange           = api.ChannelChange
	DrainedBroker           = api.DrainedBroker
	ChangeDrained           = api.ChangeDrained
	ChangeDrainedReply      = api.ChangeDrainedReply
	SaveDrained             = api.SaveDrained
	DrainStatus             = api.DrainStatus
	ControlledShutdown      = api.ControlledShutdown
	ControlledShutdownReply = api.ControlledShutdownReply
	FollowersAwaited        = api.FollowersAwaited
	BrokersStalled          = api.BrokersStalled
	DemotedBroker           = api.DemotedBroker
	Registrations           = api.Registrations
	SaveRegistrations       = api.SaveRegistrations
	SaveDemoted             = api.SaveDemoted
	BrokerRefused           = api.BrokerRefused
	Guard                   = api.Guard
	Suspicion               = api.Suspicion
	Refusal                 = api.Refusal
)

// The guards and reasons of suspicions.
const (
	GuardDisconnected      = api.GuardDisconnected
	GuardReachable         = api.GuardReachable
	GuardUnconfirmed       = api.GuardUnconfirmed
	GuardSingleBaton       = api.GuardSingleBaton
	GuardFalseAlarm        = api.GuardFalseAlarm
	GuardTooMany           = api.GuardTooMany
	GuardOff               = api.GuardOff
	NoteSuspected          = api.NoteSuspected
	NoteSuspicionWithdrawn = api.NoteSuspicionWithdrawn
	NoteSuspicionPrevented = api.NoteSuspicionPrevented
	NoteSuspectReplaced    = api.NoteSuspectReplaced
	ReasonSilence          = api.ReasonSilence
)

// BrokerHistory is what the next active Baton has to know of brokers and their replicas.
type (
	BrokerHistory      = api.BrokerHistory
	BrokerSince        = api.BrokerSince
	SaveBrokerHistory  = api.SaveBrokerHistory
	ComparedBroker     = api.ComparedBroker
	InterruptedWait    = api.InterruptedWait
	PendingDeletion    = api.PendingDeletion
	RemovedReplica     = api.RemovedReplica
	IncompleteReplicas = api.IncompleteReplicas
)

// These messages concern brokers of which an operator has said that they will not return.
type (
	Risk              = api.Risk
	PartitionAtRisk   = api.PartitionAtRisk
	ForgetPlan        = api.ForgetPlan
	ForgetBroker      = api.ForgetBroker
	ForgetBrokerReply = api.ForgetBrokerReply
	ForgottenBroker   = api.ForgottenBroker
	HostedLog         = api.HostedLog
	TopicIdentity     = api.TopicIdentity
	SaveForgotten     = api.SaveForgotten
	ForgottenStatus   = api.ForgottenStatus
)

// The risks of forgetting a broker.
const (
	LastRecords    = api.LastRecords
	MissingRecords = api.MissingRecords
	OnlyInSync     = api.OnlyInSync
	OnlyReplica    = api.OnlyReplica
)

// These messages concern requested elections.
type (
	ElectLeaders       = api.ElectLeaders
	ElectLeadersReply  = api.ElectLeadersReply
	ElectionResult     = api.ElectionResult
	ElectionType       = api.ElectionType
	Candidate          = api.Candidate
	PreferredRequested = api.PreferredRequested
)

// The types of elections.
const (
	Preferred = api.Preferred
	Unclean   = api.Unclean
)

// These messages concern the ends and starts of replicas' logs.
type (
	GapsRead          = api.GapsRead
	GapRead           = api.GapRead
	AwaitedStart      = api.AwaitedStart
	Measured          = api.Measured
	MeasuredLog       = api.MeasuredLog
	Measure           = api.Measure
	Ask               = api.Ask
	AskedLog          = api.AskedLog
	Returned          = api.Returned
	ElectionLoss      = api.ElectionLoss
	PassedOverReplica = api.PassedOverReplica
)

// These messages concern topics: their creation, znodes and settings.
type (
	CreatePartitions            = api.CreatePartitions
	CreatePartitionsTopic       = api.CreatePartitionsTopic
	CreatePartitionsReply       = api.CreatePartitionsReply
	CreatePartitionsTopicResult = api.CreatePartitionsTopicResult
	RemovedTopic                = api.RemovedTopic
	RemovedPartition            = api.RemovedPartition
	SaveRemovedTopic            = api.SaveRemovedTopic
	RestoreState                = api.RestoreState
	TopicConfigRead             = api.TopicConfigRead
	DefaultsChanged             = api.DefaultsChanged
	CreateTopics                = api.CreateTopics
	NewTopic                    = api.NewTopic
	TopicConfig                 = api.TopicConfig
	CreateTopicsReply           = api.CreateTopicsReply
	NewTopicReply               = api.NewTopicReply
	CreateTopic                 = api.CreateTopic
	SetTopic                    = api.SetTopic
)

// These messages concern topic deletion.
type (
	ConfirmMarker     = api.ConfirmMarker
	DropMarker        = api.DropMarker
	DeleteTopic       = api.DeleteTopic
	DeleteTopics      = api.DeleteTopics
	TopicToDelete     = api.TopicToDelete
	DeleteTopicsReply = api.DeleteTopicsReply
	DeletedTopic      = api.DeletedTopic
	MarkTopic         = api.MarkTopic
	DeletionProgress  = api.DeletionProgress
)

// These messages concern reassignments.
type (
	AlterReassignments      = api.AlterReassignments
	Reassignment            = api.Reassignment
	AlterReassignmentsReply = api.AlterReassignmentsReply
	AlterReassignmentsItem  = api.AlterReassignmentsItem
	SetLegacyReassignments  = api.SetLegacyReassignments
	LegacyReassignments     = api.LegacyReassignments
)

// These messages concern a job, its throttles, and the brokers' disks.
type (
	DisksMeasured        = api.DisksMeasured
	ThrottlesRead        = api.ThrottlesRead
	LogDirsRequest       = api.LogDirsRequest
	LogDirsRead          = api.LogDirsRead
	DirChosen            = api.DirChosen
	NotificationsCounted = api.NotificationsCounted
	SetThrottle          = api.SetThrottle
	ConfigsChanged       = api.ConfigsChanged
	JobChanged           = api.JobChanged
	SaveJob              = api.SaveJob
	HoldJob              = api.HoldJob
	HoldJobReply         = api.HoldJobReply
)

// These messages concern SCRAM credentials, producer ids and mutation quotas.
type (
	Caller                   = api.Caller
	QuotasChanged            = api.QuotasChanged
	QuotaRead                = api.QuotaRead
	AllocateProducerIDs      = api.AllocateProducerIDs
	AllocateProducerIDsReply = api.AllocateProducerIDsReply
	NextProducerIDs          = api.NextProducerIDs
	AlterUser                = api.AlterUser
	ScramMechanism           = api.ScramMechanism
	AlterScram               = api.AlterScram
	ScramDeletion            = api.ScramDeletion
	ScramUpsertion           = api.ScramUpsertion
	AlterScramReply          = api.AlterScramReply
	ScramUser                = api.ScramUser
)

// Stats counts the state of the cluster, for metrics and status. The other types are its parts, and those of Memory.
type (
	Away          = api.Away
	RescueMemory  = api.RescueMemory
	LostLeader    = api.LostLeader
	Stats         = api.Stats
	RecoveryStats = api.RecoveryStats
	BrokerStats   = api.BrokerStats
	OfflineStats  = api.OfflineStats
	StuckReplica  = api.StuckReplica
)

// EventName returns the name of an event, such as "BrokersChanged". The name of a call is that of its body.
func EventName(ev Event) string { return api.EventName(ev) }

// ParseRisk returns the risk that Risk.String has named, and whether there is one.
func ParseRisk(name string) (Risk, bool) { return api.ParseRisk(name) }

// ElectsByLogs reports whether the replicas' logs decide an election that would otherwise replace one leader by the next: the partition was
// offline, or the next leader has restarted since the ISR was written.
func ElectsByLogs(leader, next int32, why partition.Strategy, restarted bool) bool {
	return logs.ElectsByLogs(leader, next, why, restarted)
}

// Unknown logs, and a restore of ZooKeeper.
type (
	Restore          = api.Restore
	SaveRestore      = api.SaveRestore
	SetTopicConfig   = api.SetTopicConfig
	ResolveLogs      = api.ResolveLogs
	ResolveLogsReply = api.ResolveLogsReply
)
