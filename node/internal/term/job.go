package term

import (
	"context"

	"baton/internal/job"
	"baton/planner"
)

// Job returns the progress of the job, or nil if there is none.
func (t *Term) Job(ctx context.Context) (p *job.Progress, err error) {
	err = t.ViewMachine(ctx, func(m *planner.Machine) { p = m.Job() })
	return p, err
}

// JobSteps returns the steps of the job with their states.
func (t *Term) JobSteps(ctx context.Context) (steps []job.StepStatus, err error) {
	err = t.ViewMachine(ctx, func(m *planner.Machine) { steps = m.JobSteps() })
	return steps, err
}
