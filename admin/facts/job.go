package facts

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/controller/planner"
	"baton/zkstore/znode"
)

// JobSteps returns the steps of the job with their states.
func (s *Source) JobSteps(ctx context.Context) ([]job.StepStatus, error) {
	if t := s.Term; t != nil && t.Loaded() {
		return t.JobSteps(ctx)
	}
	j, err := s.readJob(ctx)
	if j == nil {
		return nil, err
	}
	d, err := s.readTopicsOf(ctx, j)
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

// Job returns how far the job is, or nil if there is none. The active controller knows most. Others read ZooKeeper.
func (s *Source) Job(ctx context.Context) (p *job.Progress, err error) {
	if s.Term != nil && s.Term.Loaded() {
		var isRead bool
		if err = s.Term.ViewMachine(ctx, func(m *planner.Machine) { p, isRead = m.Job(), m.HasReadJob() }); err != nil {
			return nil, s.termError(err)
		}
		if isRead {
			return p, nil
		}
	}
	_, p, err = s.storedJob(ctx)
	return p, err
}

func (s *Source) addStoredJob(ctx context.Context, c *Cluster) (err error) {
	c.stored, c.progress, err = s.storedJob(ctx)
	if bad, ok := znode.BadZnode(err); ok { // the cluster can be shown without the job
		if !slices.Contains(c.Bad, bad) {
			c.Bad = append(c.Bad, bad)
		}
		return nil
	}
	return err
}

func (s *Source) storedJob(ctx context.Context) (j *job.Job, p *job.Progress, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.ReadWait)
	defer cancel()
	if j, err = s.readJob(ctx); j == nil {
		return nil, nil, err
	}
	if j.State == job.Ended { // its result has the counts, so the verdict need not read its topics for months
		p = &job.Progress{Head: j.Head}
		p.UseResult()
		return j, p, nil
	}
	d, err := s.readTopicsOf(ctx, j)
	if err != nil {
		return nil, nil, err
	}
	p = d.ProgressOf(j, s.batonIsActive())
	found, err := s.ZooKeeper.ReadThrottled(ctx, false)
	if err != nil {
		return nil, nil, admin.Unreachable("cannot read the job's throttles: %w", err)
	}
	p.Throttles = found.CountOf(j)
	return j, p, nil
}

// readJob reads the job from ZooKeeper. Its steps never change and can have megabytes, so they are read once.
func (s *Source) readJob(ctx context.Context) (*job.Job, error) {
	if s.ZooKeeper == nil {
		return nil, admin.Unreachable("%w", ErrNoSession)
	}
	head, err := s.ZooKeeper.ReadJobHead(ctx)
	if head == nil {
		return nil, cannotReadJob(err)
	}
	last := cmp.Or(s.LastJob, new(atomic.Pointer[job.Job]))
	if known := last.Load(); known != nil && known.ID == head.ID {
		return &job.Job{Head: *head, Steps: known.Steps}, nil
	}
	j, err := s.ZooKeeper.ReadJob(ctx)
	last.Store(j)
	return j, cannotReadJob(err)
}

func cannotReadJob(err error) error {
	if err == nil || errors.Is(err, znode.ErrInvalid) {
		return err
	}
	return admin.Unreachable("cannot read the job from ZooKeeper: %w", err)
}

// readTopicsOf reads the topics of a job from ZooKeeper, with the sizes of their replicas.
func (s *Source) readTopicsOf(ctx context.Context, j *job.Job) (*snapshot.Document, error) {
	topics := map[string]bool{}
	var only []string // the standby cache serves only a read of all topics
	if !s.Cached {
		for i := range j.Steps {
			topics[j.Steps[i].Topic] = true
		}
		only = slices.Sorted(maps.Keys(topics))
	}
	mem, _, err := s.Read(ctx, only)
	if err != nil {
		return nil, err
	}
	d := snapshot.Make(mem, snapshot.Facts{Only: only})
	s.addLoad(d, false)
	return d, nil
}
