// Package repair starts automatic repairs while this Baton is active. It works on copies of the cluster in a goroutine of its own, so the
// term loop never waits for a proposal. Package autorepair decides. replace.go also serves the operator's `repair`.
package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"baton/admin/facts"
	"baton/analysis/autorepair"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/sleep"
	"baton/node/internal/load"
	"baton/node/internal/process"
	"baton/node/internal/record"
	"baton/node/internal/role"
	"baton/node/internal/session"
	"baton/node/internal/term"
	"baton/node/internal/view"
	"baton/zkstore"
)

const (
	// The cluster is looked at ten times during the delay, within these limits.
	shortestInterval, longestInterval = time.Second, 5 * time.Second
	// lookTimeout limits the reads, the measurement and the writes of one look.
	lookTimeout = 3 * time.Minute
)

// Options are what a Repairer needs.
type Options struct {
	Env     process.Env
	Role    *role.Published
	Journal record.Journal
	Load    *load.Monitor
	View    *view.View
}

// Repairer is safe for concurrent use.
type Repairer struct {
	Options
	outlooks atomic.Pointer[[]autorepair.Outlook]
}

// New returns a repairer that does nothing before Run.
func New(o Options) *Repairer { return &Repairer{Options: o} }

// Outlooks returns what the last look has found, if this Baton is active and automatic repair is on.
func (r *Repairer) Outlooks() []autorepair.Outlook {
	if last := r.outlooks.Load(); last != nil && r.Role.State().Active && r.Env.Config().AutoRepair {
		return slices.Clone(*last)
	}
	return nil
}

// Run looks at the cluster regularly until the session ends.
func (r *Repairer) Run(ctx context.Context, s session.Session) {
	defer r.outlooks.Store(nil)
	connected := time.Now()
	var c *claim
	for sleep.For(ctx, min(max(r.Env.Config().AutoRepairDelay/10, shortestInterval), longestInterval)) {
		t := r.Role.State().Current()
		if t == nil || !r.Env.Config().AutoRepair {
			r.outlooks.Store(nil)
			c = nil
			continue
		}
		if c == nil || c.term != t {
			c = &claim{Repairer: r, term: t, store: s, watch: autorepair.Watch{Connected: connected}}
		}
		if err := c.look(ctx); err != nil && ctx.Err() == nil {
			r.Env.Log.Info("automatic repair was interrupted, retrying", zap.Error(err))
		}
	}
}

// claim is what Run knows during one term.
type claim struct {
	*Repairer
	term  *term.Term
	store session.Jobs
	watch autorepair.Watch

	// The last proposal: when and for which situation it was made, and the failures that got no step.
	proposedAt  time.Time
	proposedFor string
	whyNot      map[job.Failure]string
}

func (c *claim) decide(ctx context.Context, complete bool) (*autorepair.Decision, *snapshot.Document, error) {
	copied, err := c.View.Copy(ctx, facts.Selection{Unhealthy: !complete, Wait: facts.Wait})
	if err != nil {
		return nil, nil, err
	}
	return c.decideOn(copied.Document), copied.Document, nil
}

func (c *claim) decideOn(d *snapshot.Document) *autorepair.Decision {
	cfg := c.Env.Config()
	return c.watch.Decide(d, autorepair.Settings{Delay: cfg.AutoRepairDelay, FullDisks: cfg.AutoRepairFullDisks,
		LoadInterval: cfg.LoadInterval, MaxRate: int64(cfg.AutoRepairMaxRate)})
}

func (c *claim) look(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	found, d, err := c.decide(ctx, false)
	if err != nil {
		return err
	}
	situation := fmt.Sprint(found.Due, found.Pending(), len(d.Brokers))
	if j := d.Job; j != nil {
		situation += fmt.Sprint(j.ID, j.State)
	}
	switch {
	case len(found.Over) > 0:
		err = c.store.ChangeJobFenced(ctx, c.term.Fence(), d.Job.ID, func(h *job.Head) {
			h.Declined = slices.DeleteFunc(h.Declined, func(f job.Failure) bool { return f.In(found.Over) })
		})
	case len(found.Pending()) == 0:
		c.proposedFor, c.whyNot = "", nil
	case c.Role.State().Busy(): // elections get the processor first
	case situation != c.proposedFor || time.Since(c.proposedAt) >= autorepair.Pause(c.Env.Config().AutoRepairDelay):
		if err = c.propose(ctx); err == nil {
			c.proposedFor, c.proposedAt = situation, time.Now()
		}
	}
	c.publish(found.Outlooks)
	return err
}

// propose makes a proposal on new sizes, and starts it if it is due.
func (c *claim) propose(ctx context.Context) error {
	c.Load.Measure(ctx)
	found, _, err := c.decide(ctx, true)
	var steps []job.StepStatus
	if err == nil && found.NeedsSteps() {
		steps, err = c.term.JobSteps(ctx)
	}
	if err != nil {
		return err
	}
	var plan *balance.Plan
	if plan, c.whyNot = found.Propose(steps); plan == nil {
		return nil
	}
	err = c.start(ctx, plan)
	if err == nil || errors.Is(err, autorepair.ErrOutdated) || errors.Is(err, zkstore.ErrJobChanged) {
		return err
	}
	for _, f := range found.Due {
		c.whyNot[f] = "its job could not be started: " + balance.Brief(err)
	}
	return nil
}

// start stores the job of a plan.
func (c *claim) start(ctx context.Context, plan *balance.Plan) error {
	check := func(d *snapshot.Document) (job.Job, error) { return c.jobOf(plan, d) }
	if plan.ReplacesJobID != "" {
		h, err := Replace(ctx, c.term, c.store, c.View, check)
		if err == nil && h.Replaces != "" {
			c.note(fmt.Sprintf("Automatic repair has replaced job %s. `baton job` says how to do the rest.", plan.ReplacesJobID))
		}
		return err
	}
	d, err := c.View.Snapshot(ctx, nil)
	if err != nil {
		return err
	}
	j, err := check(d)
	if err != nil {
		return err
	}
	last := ""
	if d.Job != nil {
		last = d.Job.ID
	}
	return c.store.StartJobAfter(ctx, c.term.Fence(), last, j)
}

// jobOf decides again on a newer snapshot, because a search may take seconds.
func (c *claim) jobOf(plan *balance.Plan, d *snapshot.Document) (job.Job, error) {
	if !c.Env.Config().AutoRepair || c.Role.State().View.Hold != nil {
		return job.Job{}, autorepair.ErrOutdated
	}
	j, err := c.decideOn(d).Job(plan)
	now := time.Now()
	j.ID, j.Since, j.OwnRates = zkstore.NewJobID(now), now.UnixMilli(), job.Rates{}
	return j, err
}

// publish passes the outlooks to the verdict, and notes those that are new. The planner notes the start of a job with its reason.
func (c *claim) publish(outlooks []autorepair.Outlook) {
	last := c.Outlooks()
	for i := range outlooks {
		o := &outlooks[i]
		if o.WhyNot == "" && !o.Running {
			o.WhyNot = c.whyNot[o.Failure]
		}
		if !o.Running && !slices.ContainsFunc(last, func(old autorepair.Outlook) bool { return old.String() == o.String() }) {
			c.note(o.String())
		}
	}
	c.outlooks.Store(&outlooks)
}

func (c *claim) note(text string) {
	c.Env.Log.Info("automatic repair", zap.String("outlook", text))
	c.Journal.Remark(string(api.NoteJob), text)
}
