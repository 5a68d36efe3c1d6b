package admin

import (
	"context"

	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
)

func (f *fakeNode) Job(context.Context) (*job.Progress, error) {
	return &job.Progress{Head: job.Head{ID: "20261123-020517-k3f7", Command: "balance", Steps: 1, Rate: 30e6, State: job.Running}}, nil
}

func (f *fakeNode) JobSteps(context.Context) ([]job.StepStatus, error) {
	return []job.StepStatus{{Step: job.Step{Topic: "orders", Before: []int32{1}, After: []int32{3}}, State: job.StepWaiting}}, nil
}

func (f *fakeNode) Reassignments(context.Context) ([]snapshot.Reassignment, error) { return nil, nil }

func (f *fakeNode) StartJob(_ context.Context, plan balance.Plan, req Request) (job.Head, error) {
	return job.Head{ID: "new", Command: plan.Command, Who: req.Who, Steps: len(plan.Steps)}, nil
}

func (f *fakeNode) ChangeJob(ctx context.Context, action JobAction, c JobChange, req Request) (JobChanged, error) {
	p, _ := f.Job(ctx)
	err := action.Apply(&p.Head, c, job.Change{Who: req.Who})
	return JobChanged{Job: p.Head}, err
}
