package planner

import (
	"baton/internal/job"
)

// SetThrottle compares the configuration of a topic or broker with a job's throttle. If they differ, it writes the configuration and notifies
// the brokers, and the result has Written.
type SetThrottle struct {
	job.Throttle
	// Notify: the brokers are notified in any case. They keep the list of a deleted topic in memory, and apply it to the next of that name.
	Notify bool
}

func (SetThrottle) write() {}

// jobs carries out the job in ZooKeeper.
type jobs struct {
	base
	job *job.Job
}

func (js *jobs) stored() *job.Job { return js.job }

// StoredJob returns the job as it is in ZooKeeper, or nil. It never changes, so other goroutines may read it. It has no steps while they
// are being read.
func (m *Machine) StoredJob() *job.Job { return m.jobs.stored() }

// Job returns the progress of the job, also of one that has ended, or nil. Its cost does not grow with the number of steps.
func (m *Machine) Job() *job.Progress {
	if j := m.StoredJob(); j != nil {
		return &job.Progress{Head: j.Head}
	}
	return nil
}

// JobSteps returns the steps of the job with their states.
func (m *Machine) JobSteps() []job.StepStatus { return nil }
