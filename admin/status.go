package admin

import (
	"time"

	"baton/analysis/verdict"
	"baton/cluster/job"
)

// AnyMember as the target of a handover means any other Baton.
const AnyMember int32 = -1

// Request has the operator who sent a command, and the reason. Baton writes both to its log and to ZooKeeper.
type Request struct {
	Who string `json:"who"`
	Why string `json:"why,omitempty"`
}

// Handback is the result of a handback.
type Handback struct {
	Broker int32         // the broker that claimed the role
	Epoch  int32         // its controller epoch
	Took   time.Duration // from creating /baton/hold to the broker's first UpdateMetadata request
}

// Roles of an instance.
const (
	RoleActive  = "active"
	RoleStandby = "standby"
	RoleHeld    = "held"
)

// Kinds of active controllers, according to /controller.
const (
	HolderBroker = "broker"
	HolderBaton  = "baton"
	HolderKRaft  = "kraft"
	// HolderUnknown: the content of /controller is invalid, or no controller has answered.
	HolderUnknown = "unknown"
)

// Sources of what a Status says about the cluster.
const (
	SourceActive = "active" // the active Baton
	// SourceZooKeeper shows neither failed log directories, nor the connections to brokers, nor what the controller waits for.
	SourceZooKeeper = "zookeeper"
	SourceBrokers   = "brokers" // they show no epochs and no znodes
	SourceUnknown   = "unknown" // the status has only the role, and perhaps the registered brokers
)

// Status is the output of `baton status`. A standby has what it says about the cluster from the active Baton, or else from ZooKeeper.
type Status struct {
	// Source is where the facts about the cluster are from: active, zookeeper, brokers or unknown.
	// ZooKeeper does not show failed log directories,
	// the connections to brokers, or what the controller waits for. With unknown, an empty list does not mean that there is nothing.
	Source string `json:"source,omitempty"`
	// SourceWhy says why the source is not the active Baton.
	SourceWhy string `json:"sourceBecause,omitempty"`
	// LogDirsWork: a command without a Baton has asked all brokers, and none has a failed log directory.
	LogDirsWork bool `json:"logDirsWork,omitempty"`
	// Verdict is what /api/v1/problems returns. Only `baton status` adds it.
	Verdict *verdict.Report `json:"verdict,omitempty"`
	// Secured: clients of the brokers may need TLS, a login or permissions.
	Secured  bool     `json:"secured,omitempty"`
	Instance Instance `json:"instance"`
	Holder   *Holder  `json:"holder"` // null: /controller does not exist
	Epoch    int32    `json:"controllerEpoch"`
	Hold     *Hold    `json:"hold,omitempty"`
	// ReplacedByBroker: a broker is the active controller, although an operator has run `baton takeover` and has not handed back since.
	ReplacedByBroker bool      `json:"replacedByBroker,omitempty"`
	Migration        string    `json:"migration,omitempty"` // an active migration to KRaft
	ZooKeeper        ZooKeeper `json:"zookeeper"`
	Image            *Image    `json:"image,omitempty"` // only on a standby
	Members          []Member  `json:"members"`
	Brokers          []Broker  `json:"brokers"`
	// Counts is null if the source is unknown.
	Counts     *Counts    `json:"counts"`
	BadZnodes  []BadZnode `json:"badZnodes"`
	InProgress []string   `json:"workInProgress"` // topic deletions and reassignments
	Alarms     []Alarm    `json:"alarms"`
	// Job is the last job, also if it has ended.
	Job *job.Progress `json:"job,omitempty"`
	// Operations are the topic deletions in progress, and the reassignments that are no steps of the job, at most 100 (MaxNamed).
	Operations []Operation `json:"operations,omitempty"`
	// OfflineBrokers are the brokers that have replicas, but are not registered.
	OfflineBrokers []OfflineBroker `json:"offlineBrokers,omitempty"`
	// OfflinePartitions names offline partitions, at most 100 (MaxNamed). Counts has their number.
	OfflinePartitions []string `json:"offlinePartitions,omitempty"`
	// LostRecords names offline partitions whose in-sync replicas have lost records, at most 100. Awaiting is the number of offline partitions
	// whose offline replicas may have more records than the online ones.
	LostRecords []string `json:"lostRecords,omitempty"`
	Awaiting    int      `json:"awaitingReplicas,omitempty"`
	// WithGaps names partitions in which a replica lacks its oldest records, at most 100.
	WithGaps []string `json:"partitionsWithGaps,omitempty"`
	// UncleanByKafka is the number of offline partitions in which Kafka's controller may elect a replica outside the ISR at once.
	UncleanByKafka int `json:"uncleanByKafka,omitempty"`
	// Interrupted are the brokers that a Baton has fenced while their controllers may have worked, and that have not registered again.
	Interrupted []int32 `json:"interruptedControllers,omitempty"`
	// RestoreOpen: ZooKeeper was restored, and brokers have not listed their logs yet, or have logs that it does not know.
	RestoreOpen bool `json:"restoreOpen,omitempty"`
	// Compared sums up `baton compare`, while a broker is the controller.
	Compared string `json:"compared,omitempty"`
	// Drained are the drained brokers.
	Drained []DrainedBroker `json:"drainedBrokers,omitempty"`
	// Forgotten are the brokers of which an operator has said that they will not return.
	Forgotten []ForgottenBroker `json:"forgottenBrokers,omitempty"`
	// LimitedListeners are the brokers' listeners with clients that cannot reach the controller while this Baton is active.
	LimitedListeners []verdict.LimitedListener `json:"limitedListeners,omitempty"`
	// ListenerAccess says what the other clients may do through this Baton. It is empty without logins and without an authorizer.
	ListenerAccess []ListenerAccess `json:"listenerAccess,omitempty"`
}

// Instance is the Baton that returned the status.
type Instance struct {
	ID        int32     `json:"id"`
	Name      string    `json:"name"`
	Version   string    `json:"version"`
	Mode      string    `json:"mode"` // controller.mode
	Role      string    `json:"role"` // active, standby or held; empty if the status was read from ZooKeeper without a running Baton
	Ready     bool      `json:"ready"`
	Why       string    `json:"notReadyBecause,omitempty"`
	StartedAt time.Time `json:"startedAt,omitzero"`
	// OnlyWatches: it claims the role only after an operator has run `baton takeover`.
	OnlyWatches bool `json:"onlyWatches,omitempty"`
	// NoBackups: backup.dir is empty.
	NoBackups bool `json:"noBackups,omitempty"`
}

// Image describes the standby cache: the topics and partition states that a standby keeps for a takeover.
type Image struct {
	Warm       bool   `json:"warm"` // it is complete, so a takeover does not have to read them
	Topics     int    `json:"topics"`
	Partitions int    `json:"partitions"`
	AgeMS      int64  `json:"ageMs"` // time since it was last known to match ZooKeeper
	Why        string `json:"coldBecause,omitempty"`
}

// Holder is the active controller, according to /controller.
type Holder struct {
	ID       int32     `json:"id"`
	Kind     string    `json:"kind"`               // broker, baton, kraft or unknown
	Instance string    `json:"instance,omitempty"` // a Baton's name
	Since    time.Time `json:"since,omitzero"`
}

// Hold is the content of /baton/hold. While this znode exists, no Baton claims the controller role.
type Hold struct {
	Who  string    `json:"who"`
	Why  string    `json:"why"`
	When time.Time `json:"when"`
}

// ZooKeeper is the ZooKeeper session of this Baton.
type ZooKeeper struct {
	Connected bool   `json:"connected"`
	Server    string `json:"server,omitempty"`
	SessionID string `json:"sessionId,omitempty"` // hexadecimal, as in ZooKeeper's own tools
	TimeoutMS int64  `json:"sessionTimeoutMs"`
	// Servers are the members of the ensemble.
	Servers []ZooKeeperServer `json:"servers,omitempty"`
}

// Member is a running Baton.
type Member struct {
	ID      int32  `json:"id"`
	Name    string `json:"name"`
	Mode    string `json:"mode"`
	Version string `json:"version"`
	Host    string `json:"host,omitempty"`
	// OnlyWatches: it claims the role only after an operator has run `baton takeover`.
	OnlyWatches bool `json:"onlyWatches,omitempty"`
	// CannotLead is why it could not be the controller: it reaches too few brokers, or they cannot connect to it.
	CannotLead string `json:"cannotLead,omitempty"`
	// Listeners has the addresses that it gives to clients while it is active, as in advertised.listeners. Older releases do not tell them.
	Listeners string `json:"listeners,omitempty"`
}

// Broker is a registered broker.
type Broker struct {
	ID        int32    `json:"id"`
	Epoch     int64    `json:"epoch"` // czxid of its registration
	Rack      string   `json:"rack,omitempty"`
	Endpoints []string `json:"endpoints"` // NAME://host:port
	// AnswerMS is how long it takes to answer a heartbeat of this Baton, on average over 10 s; absent: unknown.
	AnswerMS *float64 `json:"answerMs,omitempty"`
	// OwesAnswer: it has not answered its last heartbeat for a second or more. AnswerMS is at least that time then.
	OwesAnswer bool `json:"owesAnswer,omitempty"`
	// The following fields are known only if the source of the status is the active Baton.
	Connected bool `json:"connected"`
	Leaving   bool `json:"leaving"` // in a controlled shutdown
	Told      int  `json:"told"`    // partitions whose current state the broker has acknowledged
	Untold    int  `json:"untold"`  // partitions whose current state the broker has not acknowledged yet
	// FailedReplicas is the number of replicas on failed log directories.
	FailedReplicas int `json:"failedReplicas,omitempty"`
	// Suspected: its process has probably ended, although its ZooKeeper session is still open. Evidence says why.
	Suspected      bool      `json:"suspected,omitempty"`
	SuspectedSince time.Time `json:"suspectedSince,omitzero"`
	Evidence       string    `json:"evidence,omitempty"`
	// RefusesSince is since when it accepts no connections. NotSuspected is why it keeps its partitions nevertheless.
	RefusesSince time.Time `json:"refusesSince,omitzero"`
	NotSuspected string    `json:"notSuspected,omitempty"`
	// Silent: it does not refuse connections. It has closed one that was in use, and new ones get no answer.
	Silent bool `json:"silent,omitempty"`
	// SessionExpiresBy is when its old ZooKeeper session expires at the latest if its process has ended; absent: unknown. A restarted broker
	// cannot register before.
	SessionExpiresBy time.Time `json:"sessionExpiresBy,omitzero"`
}

// OfflineBroker is a broker that is not registered.
type OfflineBroker struct {
	ID       int32     `json:"id"`
	Since    time.Time `json:"since,omitzero"` // absent: before this Baton became active
	Replicas int       `json:"replicas"`
	// ShutDown: it went offline after a controlled shutdown.
	ShutDown bool `json:"shutDown,omitempty"`
}

// MaxNamed limits the partitions that a status names.
const MaxNamed = 100

// Counts has the numbers of topics and partitions, and of partitions with problems.
type Counts struct {
	Topics          int `json:"topics"`
	Partitions      int `json:"partitions"`
	Offline         int `json:"offline"` // without a leader
	UnderReplicated int `json:"underReplicated"`
	UnderMinISR     int `json:"underMinIsr"`
}

// CountsOf returns the numbers of a report.
func CountsOf(r *verdict.Report) *Counts {
	c := r.Counts
	return &Counts{Topics: c.Topics, Partitions: c.Partitions, Offline: c.Offline, UnderReplicated: c.UnderReplicated, UnderMinISR: c.UnderMinISR}
}

// BadZnode is a znode with invalid content.
type BadZnode struct {
	Path   string `json:"path"`
	Reason string `json:"reason"`
}

// Alarm is an event that an operator should look at.
type Alarm struct {
	When time.Time `json:"when"` // when it was last raised
	Text string    `json:"text"`
	// Count is how often it was raised since First. Both are absent if that was once.
	Count int       `json:"count,omitempty"`
	First time.Time `json:"first,omitzero"`
}

// Operation is a topic deletion, or the reassignment of a topic's partitions.
type Operation struct {
	Kind     string `json:"kind"` // topic-deletion or reassignment
	Topic    string `json:"topic"`
	Done     int    `json:"done"`               // replicas that are deleted, or added and in sync
	Of       int    `json:"of"`                 // replicas to delete or to add
	WaitsFor string `json:"waitsFor,omitempty"` // what delays it
	// Bytes is what a reassignment has to copy, and CopiedBytes what has arrived. Both are absent while a leader's size is unknown.
	Bytes       int64 `json:"bytes,omitempty"`
	CopiedBytes int64 `json:"copiedBytes,omitempty"`
}

// Kinds of operations.
const (
	TopicDeletion = "topic-deletion"
	Reassignment  = "reassignment"
)
