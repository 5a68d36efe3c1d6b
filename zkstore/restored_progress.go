package zkstore

import (
	"context"
	"errors"

	"baton/internal/model/job"
	"baton/planner"
)

// RestoreProgress is how far active Batons have come since a restore; see planner.Restore.
type RestoreProgress struct {
	Cleared []int32  `json:"cleared,omitempty"`
	Late    []int32  `json:"late,omitempty"`
	Orders  []string `json:"orders,omitempty"`
}

// loadRestore adds /baton/restored to a claim. An unreadable one counts as a new restore.
func (st *Store) loadRestore(ctx context.Context, c *planner.Claimed) error {
	r, err := st.s.ReadRestored(ctx)
	if errors.Is(err, ErrInvalid) {
		r, c.Alarms = &Restored{}, append(c.Alarms, err.Error())
	} else if r == nil {
		return err
	}
	if p := r.Progress; p != nil {
		c.Restore = &planner.Restore{Begun: true, Brokers: r.Brokers, Cleared: p.Cleared, Late: p.Late, Orders: p.Orders}
	} else {
		c.Restore = &planner.Restore{Brokers: r.Brokers}
	}
	h, err := st.s.ReadJobHead(ctx)
	if errors.Is(err, ErrInvalid) {
		return nil
	}
	if c.JobOpen = h != nil && h.NeedsController(); !c.JobOpen || c.Restore.Begun {
		return err
	}
	// Each step of the job would delete a log.
	return st.s.ChangeJobFenced(ctx, st.fence, h.ID, func(h *job.Head) {
		if h.State == job.Running {
			h.State = job.Paused
			h.Changed = &job.Change{Who: "Baton", Why: "the job is from a backup of ZooKeeper", Since: st.s.conn.Now().UnixMilli()}
		}
	})
}

// saveRestore cannot overwrite the marker of another restore, because that one raises the controller epoch.
func (c *commit) saveRestore(ctx context.Context, w planner.SaveRestore) (planner.Result, error) {
	r, err := c.s.ReadRestored(ctx)
	switch {
	case err != nil && !errors.Is(err, ErrInvalid):
		return planner.Result{}, err
	case r == nil || w.Ended: // saveOwn refuses an unreadable znode
		return c.saveOwn(ctx, pathRestored, nil)
	}
	r.Brokers, r.Progress = w.Brokers, &RestoreProgress{Cleared: w.Cleared, Late: w.Late, Orders: w.Orders}
	return c.saveOwn(ctx, pathRestored, mustJSON(record[Restored]{1, *r}))
}
