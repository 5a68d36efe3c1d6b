// Package news has what the texts of notes and journal entries mean, so that no reader has to parse them.
package news

// Kind is what has happened. The journal has these values, so they do not change.
type Kind string

// The kinds for which `baton history` does more than show the text.
const (
	Offline         Kind = "offline"
	Registered      Kind = "registered"
	RegisteredAgain Kind = "registered-again"
	ShuttingDown    Kind = "shutting-down"
	Claim           Kind = "claim"       // a Baton has claimed the role
	Partitions      Kind = "partitions"  // a topic has another number of partitions
	Loss            Kind = "loss"        // records are lost
	Job             Kind = "job"         // the job has requested the decisions, or continues under another Baton
	JobStarted      Kind = "job-started" // the active Baton has begun a job
	JobEnded        Kind = "job-ended"
	Started         Kind = "started"      // the work of a command goes on after it has returned
	RestartStep     Kind = "restart-step" // a rolling restart has begun or finished some brokers
	RestartStopped  Kind = "restart-stopped"
	Deleted         Kind = "deleted"  // a topic no longer exists
	Lost            Kind = "lost"     // ZooKeeper lacks the cluster
	Returned        Kind = "returned" // it has the cluster again, perhaps with older data
)

// About is the meaning of a text.
type About struct {
	// What is offline, registered, registered-again, shutting-down, claim, partitions, loss, job, job-started, job-ended,
	// started, restart-step, restart-stopped, deleted, lost or returned; absent: something else.
	What    Kind    `json:"what,omitempty"`
	Brokers []int32 `json:"brokers,omitempty"` // that it is about; for a claim, all known ones
	Baton   int32   `json:"baton,omitempty"`   // that has crashed
	// Cause equals the cause or the detail of the decisions that a note belongs to.
	Cause string `json:"cause,omitempty"`
	// Notes equal the texts of the notes that belong to a decision, if there are several.
	Notes    []string `json:"notes,omitempty"`
	Evidence string   `json:"evidence,omitempty"` // why a broker is suspected
	MS       int64    `json:"ms,omitempty"`       // until the partitions of a suspected broker had new leaders, or a Baton ran
	Error    string   `json:"error,omitempty"`    // of the first rejected ISR change
	Count    int      `json:"count,omitempty"`    // of the rejected ISR changes, or of the lost records
	Epoch    int64    `json:"epoch,omitempty"`    // of ZooKeeper's new leader, or of a broker with an empty disk
	ByClient bool     `json:"byClient,omitempty"` // a command is the request of a Kafka client
}

// Restart is the kind of the notes about a rolling restart. Their cause names its process.
const Restart = "restart"

// More kinds of notes that do not come from the planner.
const (
	EmptyDisk     = "empty-disk"     // a broker has returned without its logs
	BatonCrash    = "baton-crash"    // a Baton has ended without a shutdown. The entry has the time of its last sign of life
	ZooKeeperData = "zookeeper-data" // ZooKeeper has lost the cluster, or has it again
)
