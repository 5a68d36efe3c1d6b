package operate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/admin"
	"baton/admin/facts"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/internal/sleep"
	"baton/node/internal/session"
	"baton/zkstore"
)

// This file has what becomes of the job when the role moves between Baton and the brokers.

// takeBackWait is how long a hand-back waits for the job. It is the emergency exit, so it never waits for a copy.
const takeBackWait = 10 * time.Second

// handBackJob pauses the job, and waits until its running steps have ended and its throttles are removed. It returns what remains of
// the job. No failure prevents the hand-back.
func (c *Commands) handBackJob(ctx context.Context, s session.Session, req admin.Request, progress func(string)) string {
	ctx, cancel := context.WithTimeout(ctx, takeBackWait)
	defer cancel()
	by := changeBy(req, time.Now())
	h, err := s.ChangeJob(ctx, func(h *job.Head) error {
		h.HandBack(by)
		return nil
	})
	switch {
	case errors.Is(err, zkstore.ErrNoJob) || err == nil && !h.NeedsController():
		return ""
	case err != nil:
		return fmt.Sprintf("if there is a job, it could not be paused: %v; `baton load` shows whether throttles remain", err)
	}
	t := c.Role.State().Current()
	if t == nil {
		p, _ := c.View.Job(ctx) // without it, the text says that the rest is unknown
		return describeRest(p)
	}
	progress(h.Name() + " starts no more steps; its running steps end with what they have, and its throttles are removed")
	return describeRest(awaitJob(ctx, t, h.ID, func(p *job.Progress) bool {
		hasSeenChange := p.TakeBack || !p.NeedsController()
		return hasSeenChange && p.Idle()
	}))
}

// describeRest says what remains of a job after a hand-back. p is nil if that is unknown.
func describeRest(p *job.Progress) string {
	switch {
	case p == nil || !p.Idle() && p.Running+p.Throttles == 0:
		return "it is unknown whether steps of the job still run: see `baton job`; `baton job cancel` removes its throttles"
	case p.StoresCancellations():
		return fmt.Sprintf("Kafka's controller finishes %s when a leader returns, unless `baton takeover` comes first; "+
			"throttles remain in %s", phrase.Many(len(p.Inherited.Changes), "cancelled step"), phrase.Many(p.Throttles, "configuration"))
	case p.Idle() && p.LeftRunning > 0:
		return fmt.Sprintf("Kafka's controller finishes %s of the job when the replicas that stay are in sync, and keeps the old ones "+
			"until then; no throttle remains", phrase.Many(p.LeftRunning, "running step"))
	case p.State == job.Ended:
		return "the job has ended: " + p.Summary()
	case p.Idle() && p.State == job.Paused:
		return fmt.Sprintf("the job is paused (%s); no step runs, and no throttle remains; it continues after `baton takeover` and "+
			"`baton job resume`", p.Summary())
	}
	return fmt.Sprintf("Kafka's controller finishes %s of the job, and its throttles remain in %s; the next active Baton removes them, "+
		"and so does `baton job cancel`", phrase.Many(p.Running, "running step"), phrase.Many(p.Throttles, "configuration"))
}

// reportJob tells the operator of a takeover what becomes of a job that has not ended.
func (c *Commands) reportJob(ctx context.Context, s session.Session, progress func(string)) {
	ctx, cancel := context.WithTimeout(ctx, facts.Patience)
	defer cancel()
	switch h, _ := s.ReadJobHead(ctx); { // the verdict reports an unreadable job
	case h == nil || h.State == job.Ended:
	case h.State == job.Paused:
		progress(h.Name() + c.fateOfPaused(ctx, h))
	default:
		progress(h.Name() + " is continued: see `baton job`")
	}
}

// fateOfPaused continues a sentence about a paused job. Kafka's controller may have finished its last steps.
func (c *Commands) fateOfPaused(ctx context.Context, h *job.Head) string {
	for {
		p, err := c.View.Job(ctx)
		if err == nil && p != nil && (len(p.Waits) == 0 || p.Waits[0].Kind != job.WaitLoading) {
			return describePaused(p, h, c.Env.Config().AutoRepair)
		}
		if !sleep.For(ctx, jobPoll) {
			return " was paused: see `baton job`"
		}
	}
}

func describePaused(p *job.Progress, h *job.Head, repairsAutomatically bool) string {
	switch {
	case p.ID != h.ID:
		return " was paused, and " + p.Name() + " has replaced it"
	case p.State == job.Ended || p.Waiting+p.Running == 0:
		return " was paused, and ends now, because it has no steps left: see `baton job`"
	case p.State != job.Paused:
		return " is continued: see `baton job`"
	case p.Waiting == 0:
		return " is paused, and ends when its running steps are done: see `baton job`"
	case repairsAutomatically:
		return " stays paused until `baton job resume`, or until an automatic repair replaces it"
	}
	return " stays paused until `baton job resume`"
}
