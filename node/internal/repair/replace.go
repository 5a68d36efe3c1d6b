package repair

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/node/internal/session"
	"baton/node/internal/term"
	"baton/node/internal/view"
)

// replaceWithin is a third of the planner's hold, so that a write which ZooKeeper gets late still finds the job as it was described.
const replaceWithin = 10 * time.Second

// ErrNotHeld says that a replacement has ended before anything was written.
var ErrNotHeld = errors.New("the job cannot be replaced now")

// Replace writes a repair over the open job, in one transaction. The planner starts nothing meanwhile, so the repair knows all that it
// inherits. check makes the repair of a snapshot from that time, and has to verify that its job is the one to replace.
func Replace(ctx context.Context, t *term.Term, jobs session.Jobs, vw *view.View,
	check func(*snapshot.Document) (job.Job, error)) (job.Head, error) {
	ctx, cancel := context.WithTimeout(ctx, replaceWithin)
	defer cancel()
	inherited, steps, err := hold(ctx, t)
	var d *snapshot.Document
	if err == nil {
		d, err = vw.Snapshot(ctx, nil)
	}
	if err != nil {
		return job.Head{}, fmt.Errorf("%w: %s", ErrNotHeld, err.Error()) // the kind of the cause would hide that nothing was changed
	}
	j, err := check(d)
	if err != nil {
		return job.Head{}, err
	}
	if d.Job == nil {
		return job.Head{}, ErrNotHeld
	}
	j.Inherited = inherited
	j.KeepPause(d.Job.Head)
	j.KeepMoves(steps)
	return j.Head, jobs.ReplaceJob(ctx, t.Fence(), d.Job.Head, j)
}

// hold keeps the open job from starting anything, and returns what it has begun.
func hold(ctx context.Context, t *term.Term) (*job.Inherited, []job.StepStatus, error) {
	answer, err := t.Call(ctx, api.HoldJob{})
	switch r, ok := answer.(api.HoldJobReply); {
	case err != nil:
		return nil, nil, err
	case !ok:
		return nil, nil, fmt.Errorf("unexpected reply type %T", answer)
	case r.Err != nil:
		return nil, nil, errors.New(r.Message)
	case r.Inherited == nil:
		return nil, nil, nil // it has just ended
	default:
		steps, err := t.JobSteps(ctx)
		return r.Inherited, steps, err
	}
}
