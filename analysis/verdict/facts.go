package verdict

import (
	"cmp"
	"slices"
	"time"

	"baton/analysis/autorepair"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/cluster/restart"
	"baton/cluster/slow"
	"baton/cluster/stall"
	"baton/cluster/unknownlogs"
	"baton/partition"
	"baton/partition/loss"
)

// Facts is what a Baton knows about the cluster and about itself.
type Facts struct {
	Now                    time.Time
	Started                time.Time // when this Baton has started
	ClusterName, ClusterID string
	// Cluster is nil if its state is unknown. NoCluster says why.
	Cluster   *snapshot.Document
	NoCluster string
	// NoBrokerAnswers is why a command without a Baton could ask none of the registered brokers.
	NoBrokerAnswers string
	// PersistentRole is set if /controller belongs to no session.
	PersistentRole bool
	// PersistentBrokers are the sorted brokers whose registrations belong to no session.
	PersistentBrokers []int32
	// InvalidTopics has the details of the first topics in BadZnodes, and TopicsBackup is this Baton's last backup from before all of them.
	InvalidTopics map[string]InvalidTopic
	TopicsBackup  string
	// Healthy counts the partitions that Cluster leaves out, because nothing is wrong with them.
	Healthy Healthy
	Brokers map[int32]BrokerFacts
	// Past has what earlier registrations of the brokers had; see Remember.
	Past map[int32]PastRegistration
	// Emptied says when brokers have returned with an empty disk, unless they have registered again since.
	Emptied map[int32]time.Time
	// IgnoredListeners is verdict.ignored.listeners.
	IgnoredListeners []string
	// Unknown has the logs that ZooKeeper does not account for. Only the active Baton knows them.
	Unknown unknownlogs.Status
	// Removal has the details of Cluster.RemovedTopics.
	Removal Removal
	// KeptRunning has the brokers that have to restart after a restore of ZooKeeper.
	KeptRunning KeptRunning
	// Restart is the last rolling restart.
	Restart restart.Record
	// Relieved has the disks that `balance` would make emptier. It is needed only if Cluster leaves out partitions, and a disk lacks room.
	Relieved []balance.DiskID
	// Remedy is what `repair` could do now; nil: unknown.
	Remedy *balance.Remedy
	// Searching is set if Remedy is nil because a running Baton has not found it yet.
	Searching bool
	// Objections is the result of that function for all topics; nil: unknown. It is needed only if Report.AdvisesStop.
	Objections map[int32]string
	// ActiveHeard is when the active Baton has last answered the heartbeat of this standby; zero: unknown.
	ActiveHeard time.Time
	// SessionTimeout is that of the Batons; 0: unknown.
	SessionTimeout time.Duration
	// Control is nil if only the cluster is known, as from a saved snapshot.
	Control *Control
	Losses  []Loss // that no operator has confirmed
	// MoreLosses: only the journal has the others.
	MoreLosses bool
	Invalid    []string   // as BadZnodes, in the form "path: reason", for older callers
	BadZnodes  []BadZnode // the invalid znodes
	Alarms     []Alarm    // oldest first, without those that the other facts show
	Work       []string   // deletions, reassignments and waits
	Throttles  Throttles  // they are read only while nothing Moves
	// Listeners are those of the active Baton.
	Listeners []LimitedListener
	// UnreachedBaton is nil unless a command with --bootstrap-server has failed to connect to the active Baton.
	UnreachedBaton *UnreachedBaton
	// AccessRisks are those of this Baton in any role, because standbys forward the requests of clients.
	AccessRisks []AccessRisk
	// HiddenSettings is nil unless the brokers deny this Baton their settings.
	HiddenSettings *HiddenSettings
	// Barred is why the active Baton has to give up the role, "" if it need not.
	Barred string
	// Stuck has the partitions with a replica that is online and does not return to the ISR. Only the active Baton knows them.
	Stuck map[partition.ID]StuckReplica
	// CrashLoops has them by broker. Only a running Baton knows them.
	CrashLoops map[int32]CrashLoop
	// Stalls says whether writes go on. Only a running Baton knows that.
	Stalls stall.Findings
	// Answers says how the brokers answer heartbeats, and Slow has the slow ones. Only a running Baton knows that.
	Answers map[int32]slow.Answers
	Slow    []slow.Broker
	// ConnectionDoubts are the failed tests of the active Baton's connections that do not prove that it cannot work with the brokers.
	ConnectionDoubts []string
	// Tickets is nil unless this Baton gets no Kerberos tickets.
	Tickets *Tickets
	// Tokens is nil unless this Baton gets no OAuth tokens, and RejectedToken unless a broker has just rejected one.
	Tokens        *Tokens
	RejectedToken *RejectedToken
	// Risky has the recent elections in which Kafka's controller may have lost records that Baton would have kept, oldest first.
	Risky []RiskyElection
	// AutoRepair is empty unless this Baton is active, and has repair.auto.enable.
	AutoRepair []autorepair.Outlook
	// ActiveVerdict is that of the active Baton, if a command with only an address could ask it.
	ActiveVerdict *Report
	// Before is the last verdict for which this Baton could see the cluster. It may be nil.
	Before *Report
}

// PastRegistration is the last address of a broker on the inter-broker listener, and the names of the listeners that it has had.
type PastRegistration struct {
	Address   string
	Listeners []string
}

// Remember adds what ZooKeeper or this process knows of a broker's past.
func (f *Facts) Remember(broker int32, address string, listeners []string) {
	if f.Past == nil {
		f.Past = map[int32]PastRegistration{}
	}
	old := f.Past[broker]
	f.Past[broker] = PastRegistration{cmp.Or(address, old.Address), slices.Concat(old.Listeners, listeners)}
}

// Tickets says why a Baton gets no Kerberos tickets.
type Tickets struct {
	Since    time.Time
	Expire   time.Time // when its first ticket expires or has expired; zero: it has never had one
	NoKDC    bool      // no KDC answers; otherwise one refuses the login
	Why, Fix string
	// Failure identifies what has failed, whatever the context in Why is.
	Failure string
}

// Tokens says why a Baton gets no OAuth tokens.
type Tokens struct {
	Since      time.Time
	Expires    time.Time // when its last token expires or has expired; zero: it has never had one, or the token does not say it
	Valid      bool      // that token can still be used
	NoEndpoint bool      // the token endpoint does not answer; otherwise it refuses the login, or the token file cannot be used
	Why, Fix   string
}

// RejectedToken describes the OAuth token that a broker rejects, and what helps.
type RejectedToken struct{ Why, Fix string }

// RiskyElection is an election of Kafka's controller whose leader may have lacked acknowledged records.
type RiskyElection struct {
	At        time.Time
	Partition string
	Leader    int32
}

// Failure is why Baton cannot open a connection to a broker. The zero value means that it can.
type Failure struct {
	Since   time.Time
	Why     string
	Refused bool // the broker runs, and refuses Baton's login or certificate
	NoName  bool // the broker's name cannot be resolved
	NoPort  bool // its host answers that no process has the port
}

// StuckReplica is a replica that is online and does not return to the ISR.
type StuckReplica struct {
	Follower int32
	Behind   bool // it lacks records, and its log does not grow
	Fetches  bool // it has all records, and its log grows
}

// Healthy counts partitions, and their leaders and replicas by broker.
type Healthy struct {
	Partitions        int
	Leaders, Replicas map[int32]int
	Crowded           int // those that could be spread more evenly over the racks
}

// BrokerFacts is what a snapshot does not say about a broker.
type BrokerFacts struct {
	Host, Rack string // of its last registration
	// Refuses is since when it accepts no connections although it is registered. SessionEnds is when it can register again at the latest.
	Refuses, SessionEnds time.Time
	// Silent is since when it has not confirmed requests, or answered tests of the connection. Why is the last error.
	Silent time.Time
	Why    string
	// FailsTests: its silence includes those tests.
	FailsTests bool
	// StartsUntil is until when Baton takes its silence for a slow start, and keeps the role to compare logs; zero: it does not.
	StartsUntil time.Time
	// Pending counts the partitions whose state it has not confirmed. It should lead those in Unconfirmed.
	Pending     int
	Unconfirmed []partition.ID
	// New is why new connections fail. If Silent is zero, the open ones work.
	New Failure
	// FailedDir: it has reported a failed log directory to Kafka's controller. Which replicas that has is not known.
	FailedDir bool
	Drained   time.Time // since when; zero: it is not drained, or that is not known
	// WasFull has the disks that were nearly full when they were last measured. They or their broker may have failed since.
	WasFull []usage.Disk
}

// Control describes the controllers and ZooKeeper.
type Control struct {
	Self   string `json:"self,omitempty"`   // name of the Baton that has made the report
	SelfID int32  `json:"selfId,omitempty"` // its node.id
	// Starting: this Baton has not read yet who has the role.
	Starting bool `json:"starting,omitempty"`
	// Active is the name of the active Baton, or a text such as "broker 2"; absent: there is no active controller, or it is unknown.
	Active string    `json:"active,omitempty"`
	Since  time.Time `json:"since,omitzero"` // when it became active, or since when there is none
	// ReplacedByBroker: a broker is active, although an operator has given the role to Baton.
	ReplacedByBroker bool    `json:"replacedByBroker,omitempty"`
	Barred           bool    `json:"barred,omitempty"`  // a setting of the brokers keeps this Baton from the role
	Held             bool    `json:"held,omitempty"`    // an operator has handed the role back
	Waits            string  `json:"waits,omitempty"`   // why this Baton does not claim the role
	Unasked          string  `json:"unasked,omitempty"` // why the report is not that of the active Baton
	Batons           []Baton `json:"batons"`
	// NoTakeover: a command without a Baton has found that no operator has given the role to Baton.
	NoTakeover bool `json:"noTakeover,omitempty"`
	// FromAddress: an operator has named the address of the cluster, so no Baton has failed to answer.
	FromAddress bool `json:"fromAddress,omitempty"`
	// NoSession is why this Baton cannot use ZooKeeper.
	NoSession string            `json:"noSession,omitempty"`
	ZooKeeper []ZooKeeperServer `json:"zookeeper"`
	// Lost is why this Baton does not use a ZooKeeper that it reaches.
	Lost *LostCluster `json:"-"`
	// Backups is why this Baton saves no complete ones, although it has a backup.dir.
	Backups *FailingBackups `json:"-"`
	// Restored: ZooKeeper was restored. The active Baton does not set it, because it has Facts.Unknown.
	Restored bool `json:"-"`
}

// Baton is a Baton that runs, or did so until a short time ago.
type Baton struct {
	ID         int32     `json:"id"`
	Name       string    `json:"name"`
	Host       string    `json:"host"`
	Page       string    `json:"page,omitempty"` // address of its web page
	Active     bool      `json:"active,omitempty"`
	Watches    bool      `json:"watches,omitempty"`     // it waits for an operator's takeover
	Offline    time.Time `json:"offlineSince,omitzero"` // absent: it is registered
	Brokers    *int      `json:"brokers,omitempty"`     // how many brokers accept it; absent: unknown
	CannotLead string    `json:"cannotLead,omitempty"`  // why it cannot work with the brokers
	// Unreachable: it is registered, but its address accepts no connections. Its process has probably ended.
	Unreachable bool      `json:"unreachable,omitempty"`
	Silent      bool      `json:"silent,omitempty"`            // and its host does not answer either, so the network may be the cause
	Expires     time.Time `json:"certificateExpires,omitzero"` // the first of its certificates
	BackupsFail bool      `json:"-"`
	// JournalFails is since when it cannot write its journal. Only this Baton has JournalError.
	JournalFails time.Time `json:"-"`
	JournalError string    `json:"-"`
}

// ZooKeeperServer is a member of the ensemble.
type ZooKeeperServer struct {
	Address    string `json:"address"`
	Role       string `json:"role,omitempty"`       // absent: it has no quorum, or does not say
	Offline    bool   `json:"offline,omitempty"`    // it does not respond
	NotServing bool   `json:"notServing,omitempty"` // it runs, but is not part of a quorum
	NoName     bool   `json:"noName,omitempty"`     // its name cannot be resolved
	Silent     bool   `json:"silent,omitempty"`     // it is offline, and its host does not answer either: the network may be the cause
}

// Loss is a loss of a partition's records.
type Loss struct {
	Topic     string     `json:"topic"`
	Partition int32      `json:"partition"`
	When      time.Time  `json:"when"`
	Records   int64      `json:"records"`           // at least so many
	Range     loss.Range `json:"range,omitzero"`    // which records these are; absent if that is unknown
	Exact     bool       `json:"exact,omitempty"`   // and no more
	Unclean   bool       `json:"unclean,omitempty"` // by an unclean election; otherwise the log of the elected replica had lost them
	Who       string     `json:"who,omitempty"`     // the operator or client who requested the election
	Why       string     `json:"why,omitempty"`
	// Flushed: the broker of the short log had shut down in order, so no power failure explains the loss.
	Flushed bool `json:"flushed,omitempty"`
	// Election says which logs could show more about the loss. It is nil if the loss was found after the election.
	Election *loss.Election `json:"election,omitempty"`
}

// Alarm is an event that an operator should look at.
type Alarm struct {
	When  time.Time // when it was last raised; zero: its cause lasts
	Text  string
	Count int // how often it was raised; 0 and 1 mean once
	// Failure equals Tickets.Failure if the alarm reports the same. It can be empty.
	Failure string
}
