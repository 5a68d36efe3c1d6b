package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"baton/admin"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/cluster/news"
	"baton/internal/phrase"
	"baton/internal/sleep"
	"baton/internal/units"
	"baton/node/internal/repair"
	"baton/node/internal/term"
	"baton/zkstore"
	"baton/zkstore/znode"
)

const (
	// storeJobWait is how long ZooKeeper may take to store the steps of a job, and changeJobWait to change it.
	storeJobWait  = time.Minute
	changeJobWait = 30 * time.Second
	// showJobWait is how long a command waits after that until the planner has read the job.
	showJobWait = 5 * time.Second
	// jobPoll is how often a command that waits for the job looks at it.
	jobPoll = 100 * time.Millisecond
	// maxJobText limits the command and the reason of a job, in characters, because each report repeats them.
	maxJobText = 1000
)

// StartJob checks a plan against the cluster as it is now, and stores it as a job. The planner learns of it from ZooKeeper.
func (c *Commands) StartJob(ctx context.Context, plan balance.Plan, req admin.Request) (_ job.Head, err error) {
	begun := time.Now()
	plan.Command, plan.Replaces = shortened(cmp.Or(plan.Command, "reassign")), shortened(plan.Replaces)
	what := fmt.Sprintf("%s, a job of %s", plan.Command, phrase.Many(len(plan.Steps), "step"))
	about := news.About{What: news.Started, Cause: "job " + plan.Command}
	defer recordResult(&err, func() { c.Journal.CommandAbout(what, about, req, begun, err) })
	store, v, err := c.ready(ctx)
	if err != nil {
		return job.Head{}, err
	}
	t, err := c.active(ctx)
	if err != nil {
		if brokerIsActive(v) && !admin.IsNotBegun(err) {
			err = admin.Refused("nothing was changed: %s", job.OnlyWatches)
		}
		return job.Head{}, err
	}
	d, err := c.View.Snapshot(ctx, nil)
	if err != nil {
		return job.Head{}, err
	}
	check := func(d *snapshot.Document) (job.Job, error) { return approvedJob(&plan, d, req, begun) }
	j, err := check(d)
	if err != nil {
		return job.Head{}, err
	}
	if d.OpenJob() != nil { // the plan may replace it, so it is worth holding that job
		h, err := repair.Replace(ctx, t, store, c.View, check)
		return h, c.awaitShown(ctx, h, err)
	}
	ctx, cancel := context.WithTimeout(ctx, storeJobWait)
	defer cancel()
	return j.Head, c.awaitShown(ctx, j.Head, store.StartJob(ctx, j))
}

// awaitShown returns the result of a write of the job. The planner reads that write back from ZooKeeper, and shows the previous job until
// then, whose end a script would take for that of its own. So the active Baton waits for it. The job is stored however the wait ends.
func (c *Commands) awaitShown(ctx context.Context, h job.Head, written error) error {
	if t := c.Role.State().Current(); written == nil && t != nil && t.Loaded() {
		ctx, cancel := context.WithTimeout(ctx, showJobWait)
		defer cancel()
		awaitJob(ctx, t, h.ID, func(p *job.Progress) bool {
			return (h.Changed == nil || p.Changed != nil && *p.Changed == *h.Changed) && len(p.Leaving) <= len(h.Leaving)
		})
	}
	return jobError(written)
}

// awaitJob waits until the progress of a job is as wanted, or until ctx or the term ends. It returns the last progress of that job, or nil.
func awaitJob(ctx context.Context, t *term.Term, id string, isWanted func(*job.Progress) bool) (last *job.Progress) {
	for {
		p, err := t.Job(ctx)
		if err != nil {
			return last
		}
		if p != nil && p.ID == id {
			last = p
		}
		if last != nil && isWanted(last) || !sleep.For(ctx, jobPoll) {
			return last
		}
	}
}

// approvedJob makes a job of an operator's plan, if the cluster still allows it.
func approvedJob(plan *balance.Plan, d *snapshot.Document, req admin.Request, at time.Time) (job.Job, error) {
	j, err := plan.Check(d)
	if e, ok := errors.AsType[*balance.Error](err); ok && e.Usage {
		return j, admin.Usage("%w", err)
	} else if err != nil {
		return j, admin.Refused("nothing was changed: %w", err)
	}
	j.ID = zkstore.NewJobID(at)
	j.Who, j.Why, j.Since = shortened(req.Who), shortened(req.Why), at.UnixMilli()
	j.OwnRates = job.Rates{} // without it, the job would count as that of an older release
	return j, checkIdentities(j.Steps)
}

// checkIdentities refuses steps whose topic this Baton has created and not read back yet. Without its czxid, the job would also move a
// later topic of that name.
func checkIdentities(steps []job.Step) error {
	for i := range steps {
		if steps[i].Created == 0 {
			return admin.Refused("nothing was changed: topic %s has just been created: run the command again", steps[i].Topic)
		}
	}
	return nil
}

func brokerIsActive(v znode.RoleView) bool { return v.Controller != nil && v.Controller.Baton == nil }

func shortened(text string) string { return phrase.Shorten(text, maxJobText) }

// jobError gives the error of a write of the job its kind.
func jobError(err error) error {
	running, isRunning := errors.AsType[*zkstore.JobRunningError](err)
	switch {
	case err == nil || admin.KindOf(err) == admin.KindRefused || admin.KindOf(err) == admin.KindUsage:
		return err
	case isRunning:
		return admin.Refused("nothing was changed: %w", balance.AnotherJob(running.Other))
	case errors.Is(err, zkstore.ErrJobChanged), errors.Is(err, repair.ErrNotHeld):
		return admin.Refused("nothing was changed: %w: run the command again", err)
	case errors.Is(err, zkstore.ErrNoJob), errors.Is(err, znode.ErrInvalid):
		return admin.Refused("nothing was changed: %w", err)
	}
	return admin.Unreachable("the outcome is unknown, see `baton job`: %w", err)
}

func changeBy(req admin.Request, at time.Time) job.Change {
	return job.Change{Who: shortened(req.Who), Why: shortened(req.Why), Since: at.UnixMilli()}
}

// ChangeJob pauses, resumes or cancels the job. It only writes to ZooKeeper, so it works in every role.
func (c *Commands) ChangeJob(ctx context.Context, action admin.JobAction, change admin.JobChange,
	req admin.Request) (_ admin.JobChanged, err error) {
	begun, what := time.Now(), "job "+string(action)
	if change.FinishCopies {
		what += " --finish-copies"
	}
	if change.Rate > 0 {
		what += " at " + units.Rate(change.Rate)
	}
	var about news.About
	if action == admin.CancelJob {
		about.What = news.Started
	}
	defer recordResult(&err, func() { c.Journal.CommandAbout(what, about, req, begun, err) })
	store, v, err := c.ready(ctx)
	if err != nil {
		return admin.JobChanged{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, changeJobWait)
	defer cancel()
	h, err := store.ChangeJob(ctx, func(h *job.Head) error { return action.Apply(h, change, changeBy(req, begun)) })
	if err := c.awaitShown(ctx, h, err); err != nil {
		return admin.JobChanged{}, err
	}
	// Without any controller, a Baton is about to claim the role, and ends the running steps.
	if action == admin.CancelJob && h.NeedsController() && brokerIsActive(v) {
		switch ended, err := store.EndCancelledJob(ctx, h.ID); {
		case err == nil:
			return admin.CancelledWithoutBaton(ended.Head, ended.Throttles, ended.Running), nil
		case !errors.Is(err, zkstore.ErrBatonActive):
			return admin.JobChanged{}, admin.JobNotEnded(err)
		}
	}
	return admin.JobChanged{Job: h, Done: describeChange(h, brokerIsActive(v))}, nil
}

// describeChange says what follows from the new state of a job.
func describeChange(h job.Head, brokerLeads bool) string {
	switch {
	case h.State == job.Ended:
		return admin.JobHasEnded
	case h.State == job.Cancelling:
		return "The job is being cancelled: Baton ends the running steps, and removes the throttles. " +
			"`baton job --watch` waits for that."
	case h.State == job.Paused && brokerLeads:
		return "The job is paused, and stays so after `baton takeover`."
	case h.State == job.Paused:
		return "The job is paused: no step starts, and " + h.PausedCopies() + ". `baton job resume` continues it."
	case brokerLeads:
		return "The job continues after `baton takeover`, because a broker is the controller now."
	case h.KeepThrottles:
		return "The job continues, under the throttles that it has not set itself."
	}
	return fmt.Sprintf("The job continues at up to %s.", units.Rate(h.Rate))
}
