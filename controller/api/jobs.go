package api

import (
	"baton/cluster"
	"baton/cluster/job"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// DisksMeasured has the brokers with a nearly full disk, by the last round of DescribeLogDirs.
type DisksMeasured struct{ Full []int32 }

func (DisksMeasured) event() {}

// ThrottlesRead has the throttle settings of some topics and brokers, by their paths below /config. They are followed only during a job.
type ThrottlesRead struct {
	Settings map[string]map[string]string
	Reset    bool // a job begins or has ended, and all earlier settings are dropped
	More     bool // not all configurations have been read since the last Reset
}

func (ThrottlesRead) event() {}

// LogDirsRequest is a request to a broker. Without Dir it is DescribeLogDirs, and LogDirsRead follows. With Dir it is
// AlterReplicaLogDirs for a replica that the broker is about to get or has to move, and DirChosen follows.
type LogDirsRequest struct {
	Broker cluster.Broker
	Seq    uint64 // identifies the answer
	ID     partition.ID
	Dir    string
}

// LogDirsRead is a broker's answer to DescribeLogDirs.
type LogDirsRead struct {
	Broker int32
	Seq    uint64
	Load   *job.Load
	Err    string // why there is no Load
}

func (LogDirsRead) event() {}

// DirChosen is a broker's answer to AlterReplicaLogDirs.
type DirChosen struct {
	Broker int32
	ID     partition.ID
	Dir    string
	Err    string // why the broker will not use the directory; empty if it will
}

func (DirChosen) event() {}

// NotificationsCounted has the length of /config/changes. It is followed only during a job.
type NotificationsCounted struct{ Count int }

func (NotificationsCounted) event() {}

// SetThrottle compares the configuration of a topic or broker with a job's throttle. If they differ, it writes the configuration and
// notifies the brokers, and the result has Written.
type SetThrottle struct {
	job.Throttle
	// Notify: the brokers are notified in any case. They keep the list of a deleted topic in memory, and apply it to the next of that name.
	Notify bool
}

func (SetThrottle) write() {}

// ConfigsChanged has the topics and brokers that new notifications in /config/changes name, as paths below /config.
type ConfigsChanged struct{ Entities []string }

func (ConfigsChanged) event() {}

// JobChanged has the job in ZooKeeper. It follows the claim, and each change of /baton/job.
type JobChanged struct {
	// Job is nil if there is none, or if its head is unreadable. Its steps are nil while they are being read; another event follows then.
	Job     *job.Job
	Version int32 // of /baton/job
	Bad     Bad   // the znode that is unreadable, if any
	// BadSteps: Bad is a znode with steps. An unreadable head is reported with Baton's other znodes.
	BadSteps bool
}

func (JobChanged) event() {}

// SaveJob writes /baton/job if it still has this version. Otherwise the result is a Conflict, and the watch delivers the new content. A
// Result without a time gets that of the write.
type SaveJob struct {
	Head    job.Head
	Version int32
}

func (SaveJob) write() {}

// HoldJob prepares the replacement of the open job: it starts nothing for HoldJobFor, or until /baton/job has another job.
type HoldJob struct{}

func (HoldJob) call() {}

// HoldJobFor is how long after the reply to HoldJob the job starts nothing.
const HoldJobFor Millis = 30_000

// HoldJobReply has what the next job has to take over. Inherited is nil after an error, and if no job is open.
type HoldJobReply struct {
	Inherited *job.Inherited
	Err       *kerr.Error
	Message   string
}

func (HoldJobReply) reply() {}
