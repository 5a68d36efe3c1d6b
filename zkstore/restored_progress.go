package zkstore

import (
	"context"
	"errors"
	"time"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/epoch"
)

// RestoreProgress is how far active Batons have come since a restore; see api.Restore.
type RestoreProgress struct {
	Proved  bool     `json:"proved,omitempty"`
	Cleared []int32  `json:"cleared,omitempty"`
	Late    []int32  `json:"late,omitempty"`
	Orders  []string `json:"orders,omitempty"`
}

// loadRestore adds /baton/restored to a claim. An unreadable one counts as a new restore.
func (st *Store) loadRestore(ctx context.Context, c *api.Claimed) error {
	r, err := st.s.ReadRestored(ctx)
	if errors.Is(err, ErrInvalid) {
		r, c.Alarms = &Restored{}, append(c.Alarms, err.Error())
	} else if r == nil {
		return err
	}
	if p := r.Progress; p != nil {
		c.Restore = &api.Restore{Begun: true, Proved: p.Proved, Brokers: r.Brokers, Cleared: p.Cleared, Late: p.Late, Orders: p.Orders}
	} else {
		c.Restore = &api.Restore{Brokers: r.Brokers}
	}
	c.JobOpen, err = st.s.pauseOldJob(ctx, st.fence, !c.Restore.Begun)
	return err
}

// pauseOldJob reports whether a job is open, and pauses it if the restore is new. Each step of a job from a backup would delete a log.
func (s *Session) pauseOldJob(ctx context.Context, fence epoch.Fence, isNew bool) (open bool, _ error) {
	h, err := s.ReadJobHead(ctx)
	if errors.Is(err, ErrInvalid) {
		return false, nil
	}
	if open = h != nil && h.NeedsController(); !open || !isNew {
		return open, err
	}
	return true, s.ChangeJobFenced(ctx, fence, h.ID, func(h *job.Head) {
		if h.State == job.Running {
			h.State = job.Paused
			h.Changed = &job.Change{Who: "Baton", Why: "the job is from a backup of ZooKeeper", Since: s.conn.Now().UnixMilli()}
		}
	})
}

// saveRestore cannot overwrite the marker of another restore, because that one raises the controller epoch.
func (c *commit) saveRestore(ctx context.Context, w api.SaveRestore) (api.Result, error) {
	r, err := c.s.ReadRestored(ctx)
	switch {
	case err != nil && !errors.Is(err, ErrInvalid):
		return api.Result{}, err
	case r == nil && err == nil && w.Creates && !w.Ended:
		if _, err := c.s.pauseOldJob(ctx, c.st.fence, true); err != nil {
			return api.Result{}, err
		}
		r = &Restored{When: time.Now().UTC()}
	case r == nil || w.Ended: // saveOwn refuses an unreadable znode
		return c.saveOwn(ctx, pathRestored, nil)
	}
	r.Brokers, r.Progress = w.Brokers, &RestoreProgress{Proved: w.Proved, Cleared: w.Cleared, Late: w.Late, Orders: w.Orders}
	return c.saveOwn(ctx, pathRestored, mustJSON(record[Restored]{1, *r}))
}
