// Package job describes a job: the reassignments that an operator has approved, and how far they are. Only the decision is stored in
// ZooKeeper. The progress follows from the topics' znodes, so any Baton continues a job.
//
// The package belongs to the core: it does no I/O and reads no clock.
package job

// Job is what an operator has approved.
type Job struct {
	Head
	Steps []Step // in the order in which they start; they never change
}

// State says what the operator wants of a job, or that it has ended.
type State string

// The states of a job.
const (
	Running    State = "running"
	Paused     State = "paused"     // no step starts, and running copies get the lowest rate, unless FinishCopies is set
	Cancelling State = "cancelling" // no step starts, and running steps end with what they have
	Ended      State = "ended"      // no step runs, and the job's throttles are removed, apart from stored cancellations
)

// Head is the part of a job that changes, in /baton/job.
type Head struct {
	ID      string `json:"id"`
	Command string `json:"command"` // such as "empty-broker 3 --to 7"
	Who     string `json:"who,omitempty"`
	Why     string `json:"why,omitempty"`
	Since   int64  `json:"sinceMs"` // Unix time of the start
	Steps   int    `json:"steps"`
	Rate    int64  `json:"rate"` // the most bytes a second at which each broker receives its copies

	// Replaces is the command of the job that this repair has replaced.
	Replaces string `json:"replaces,omitempty"`
	// Inherited is what that job had begun, and the cancellations that wait for a leader. These outlast the end of a job.
	Inherited *Inherited `json:"inherited,omitempty"`
	// Failures are those for which automatic repair has started the job; absent: an operator has started it.
	Failures []Failure `json:"automaticFor,omitempty"`
	// Repairs are the failures whose lost replicas the job replaces, or whose disks it relieves.
	Repairs []Failure `json:"repairs,omitempty"`
	// Declined are the failures whose repair an operator has cancelled. Each job inherits them, until they have ended.
	Declined []Failure `json:"declinedRepairs,omitempty"`

	// Dropped is set if partitions have changed between the proposal and the start.
	Dropped *Dropped `json:"dropped,omitempty"`

	// Leaving are the brokers that the job empties. They get no new partitions, until they are stopped or the job is cancelled.
	Leaving []int32 `json:"leaving,omitempty"`
	// Offline are the brokers that were offline when the operator approved the job. It does not wait for them.
	Offline []int32 `json:"offline,omitempty"`
	// AcceptRacks: the operator has accepted that partitions get less even over their racks.
	AcceptRacks bool `json:"acceptRacks,omitempty"`
	// Racks has the racks of the brokers in steps with several copies. An offline broker keeps its rack.
	Racks map[int32]string `json:"racks,omitempty"`
	// KeepThrottles: Baton sets no throttles, and those of the operator apply.
	KeepThrottles bool `json:"keepThrottles,omitempty"`
	// OwnRates has the brokers for which the job may have throttles now, with the rates that it may have set. It is written before these.
	// It is absent if an older release has written the head.
	OwnRates Rates `json:"ownRates,omitzero"`
	// DiskMoves is how many of the steps move a replica between the disks of its broker.
	DiskMoves int `json:"diskMoves,omitempty"`
	// KeptMoves is how many of the last steps are moves that a replaced job had begun.
	KeptMoves int `json:"keptMoves,omitempty"`
	// OwnMoveRates is OwnRates for the throttles of these moves.
	OwnMoveRates Rates `json:"ownMoveRates,omitempty"`

	State State `json:"state"`
	// TakeBack: running steps are taken back, and no throttle stays, because the role returns to Kafka's controller.
	TakeBack bool `json:"takeBack,omitempty"`
	// FinishCopies: the job is paused, and its running copies keep their rate.
	FinishCopies bool `json:"finishCopies,omitempty"`
	// Changed is the last pause, resume or cancel.
	Changed *Change `json:"changed,omitempty"`
	// Result is set when the job has ended.
	Result *Result `json:"result,omitempty"`
}

// Change says who has changed the state of a job.
type Change struct {
	Who   string `json:"who,omitempty"`
	Why   string `json:"why,omitempty"`
	Since int64  `json:"sinceMs"`
}

// Result is how a job has ended.
type Result struct {
	Ended     int64 `json:"endedMs"` // Unix time
	Cancelled bool  `json:"cancelled,omitempty"`
	Done      int   `json:"done"`    // steps
	Skipped   int   `json:"skipped"` // steps
	// Remaining is the number of replicas that the leaving brokers still had.
	Remaining int `json:"remaining,omitempty"`
	// OtherFactor is set if partitions were added or left out while the job has changed the replication factor of their topics.
	OtherFactor *OtherFactor `json:"otherFactor,omitempty"`
	// HalfDone is set if steps with several changes have ended between two of them.
	HalfDone *HalfDone `json:"halfDone,omitempty"`
}

// Step is the reassignment of one partition, or the move of one replica between disks.
type Step struct {
	Topic     string  `json:"topic"`
	Created   int64   `json:"created"` // the czxid of the topic's znode; another topic of this name has a higher one
	Partition int32   `json:"partition"`
	Before    []int32 `json:"before"`
	After     []int32 `json:"after"`
	Size      int64   `json:"size"` // of the leader's log when the job began; each new replica copies it
	// LogDirs has a directory or "any" for each replica in After. It is absent if Baton chooses all directories.
	LogDirs []string `json:"logDirs,omitempty"`
	// Move is set for a move between disks. Before and After are equal then, and the partition may have other steps.
	Move *DiskMove `json:"move,omitempty"`
	// AcceptWriteStop: the operator has accepted that the partition rejects writes with acks=all while it is copied.
	AcceptWriteStop bool `json:"acceptWriteStop,omitempty"`
	// Cancelled is set for an inherited change that is taken back even if its copy catches up first.
	Cancelled bool `json:"cancelled,omitempty"`
}

// MaxSteps limits the steps of a job.
const MaxSteps = 100_000

// OnlyWatches says why no job starts while a broker is the controller, and what to do.
const OnlyWatches = "a Baton that only watches runs no jobs. Run `baton takeover` first, or print the file for " +
	"kafka-reassign-partitions with -o kafka"
