package planner

import (
	"baton/cluster/job"
	"baton/controller/api"
)

// Drained returns the drained brokers, sorted by id.
func (m *Machine) Drained() []api.DrainStatus { return m.drains.Status() }

// StoredJob returns the job as it is in ZooKeeper, or nil. It never changes, so other goroutines may read it. It has no steps while they
// are being read.
func (m *Machine) StoredJob() *job.Job { return m.jobs.Stored() }

// Job returns the progress of the job, also of one that has ended, or nil. Its cost does not grow with the number of steps.
func (m *Machine) Job() *job.Progress { return m.jobs.Progress() }

// HasReadJob is false for a moment after the claim. Then a nil from Job does not mean that there is no job.
func (m *Machine) HasReadJob() bool { return m.jobs.IsRead() }

// JobSteps returns the steps of the job with their states, and nil while they are being read.
func (m *Machine) JobSteps() []job.StepStatus { return m.jobs.Steps() }

// SkippedSteps returns the indexes of the steps that the job will not start. Their assignments may not show that.
func (m *Machine) SkippedSteps() []int { return m.jobs.SkippedSteps() }

// HeldUpSteps returns the steps that do not advance, by their indexes.
func (m *Machine) HeldUpSteps() map[int]job.HeldUp { return m.jobs.HeldUpSteps() }

// PlanToForget returns what ForgetBroker would do now, or why it would be refused.
func (m *Machine) PlanToForget(broker int32) (plan api.ForgetPlan, refused string) {
	return m.forgetCommands.Plan(broker)
}
