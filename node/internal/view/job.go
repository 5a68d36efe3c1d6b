package view

import (
	"context"
	"errors"
	"maps"
	"slices"

	"baton/admin"
	"baton/internal/job"
	"baton/node/internal/session"
	"baton/node/internal/term"
	"baton/planner"
	"baton/snapshot"
	"baton/zkstore"
)

// jobReader is a session that reads the job. Simplified sessions of tests do not.
type jobReader interface {
	throttleReader
	ReadJobHead(ctx context.Context) (*job.Head, error)
	ReadJob(ctx context.Context) (*job.Job, error)
}

var _ jobReader = session.ZooKeeper{}

// Job returns how far the job is, or nil if there is none. The active controller knows most. Other Batons read ZooKeeper.
func (vw *View) Job(ctx context.Context) (*job.Progress, error) {
	_, p, err := vw.job(ctx, vw.Role.State().Term)
	return p, err
}

// JobSteps returns the steps of the job with their states.
func (vw *View) JobSteps(ctx context.Context) ([]job.StepStatus, error) {
	if t := vw.Role.State().Term; t != nil && t.Loaded() {
		return t.JobSteps(ctx)
	}
	j, err := vw.readJob(ctx)
	if j == nil {
		return nil, err
	}
	d, err := vw.readTopicsOf(ctx, j)
	if err != nil {
		return nil, err
	}
	out := make([]job.StepStatus, len(j.Steps))
	for i := range j.Steps {
		out[i].Step = j.Steps[i]
		out[i].State, _ = d.StateOf(&j.Steps[i])
	}
	return out, nil
}

// Reassignments returns the reassignments that other tools have started, by topic.
func (vw *View) Reassignments(ctx context.Context) ([]snapshot.Reassignment, error) {
	c, err := vw.Copy(ctx, Selection{Unhealthy: true, AnyRole: true, Wait: session.Patience})
	if err != nil {
		return nil, err
	}
	return c.Reassignments(), nil
}

// addJob adds the job to a copy of the cluster that was made from t, or from ZooKeeper if t is nil.
func (vw *View) addJob(ctx context.Context, t *term.Term, c *Cluster) error {
	j, p, err := vw.job(ctx, t)
	if bad, ok := zkstore.BadZnode(err); ok { // the cluster can be shown without the job
		if !slices.Contains(c.Bad, bad) {
			c.Bad = append(c.Bad, bad)
		}
		return nil
	}
	c.Job = p
	c.AddSteps(j)
	return err
}

func (vw *View) job(ctx context.Context, t *term.Term) (j *job.Job, p *job.Progress, err error) {
	if t != nil && t.Loaded() {
		if err := t.ViewMachine(ctx, func(m *planner.Machine) { j, p = m.StoredJob(), m.Job() }); err != nil {
			return nil, nil, admin.NotBegun(admin.Unreachable("the controller's event loop does not respond: %w", err))
		}
		return j, p, nil
	}
	ctx, cancel := context.WithTimeout(ctx, FactsWait)
	defer cancel()
	if j, err = vw.readJob(ctx); j == nil {
		return nil, nil, err
	}
	if j.State == job.Ended { // its result has the counts, so the verdict need not read its topics for months
		p = &job.Progress{Head: j.Head}
		p.UseResult()
		return j, p, nil
	}
	d, err := vw.readTopicsOf(ctx, j)
	if err != nil {
		return nil, nil, err
	}
	st := vw.Role.State()
	p = d.ProgressOf(j, session.BatonIsActive(st.View))
	if r, ok := st.Session.(jobReader); ok {
		found, err := r.ReadThrottled(ctx, false)
		if err != nil {
			return nil, nil, admin.Unreachable("cannot read the job's throttles: %w", err)
		}
		p.Throttles = found.CountOf(j)
	}
	return j, p, nil
}

// readJob reads the job from ZooKeeper. Its steps never change and can have megabytes, so they are read once.
func (vw *View) readJob(ctx context.Context) (*job.Job, error) {
	s := vw.Role.State().Session
	if s == nil {
		return nil, admin.Unreachable("%w", session.ErrNone)
	}
	r, ok := s.(jobReader)
	if !ok {
		return nil, nil //nolint:nilnil // there is no job
	}
	head, err := r.ReadJobHead(ctx)
	if head == nil {
		return nil, cannotReadJob(err)
	}
	if known := vw.lastJob.Load(); known != nil && known.ID == head.ID {
		return &job.Job{Head: *head, Steps: known.Steps}, nil
	}
	j, err := r.ReadJob(ctx)
	vw.lastJob.Store(j)
	return j, cannotReadJob(err)
}

func cannotReadJob(err error) error {
	if err == nil || errors.Is(err, zkstore.ErrInvalid) {
		return err
	}
	return admin.Unreachable("cannot read the job from ZooKeeper: %w", err)
}

// readTopicsOf reads the topics of a job from ZooKeeper, with the sizes of their replicas.
func (vw *View) readTopicsOf(ctx context.Context, j *job.Job) (*snapshot.Document, error) {
	st, topics := vw.Role.State(), map[string]bool{}
	if st.Session == nil {
		return nil, admin.Unreachable("%w", session.ErrNone)
	}
	var only []string // the standby cache serves only a read of all topics
	if !st.Session.Image().Warm {
		for i := range j.Steps {
			topics[j.Steps[i].Topic] = true
		}
		only = slices.Sorted(maps.Keys(topics))
	}
	mem, _, err := vw.watched(ctx, st.Session, st.View, only)
	if err != nil {
		return nil, err
	}
	d := snapshot.Make(mem, snapshot.Facts{Only: only})
	vw.Load.Fill(d, false)
	return d, nil
}
