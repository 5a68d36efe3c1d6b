package zkstore

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"baton/controller/api"
	"baton/zkstore/internal/client"
	"baton/zkstore/znode"
)

// saveDemoted writes the demoted brokers, or deletes the znode if there are none.
func (c *commit) saveDemoted(ctx context.Context, w api.SaveDemoted) (api.Result, error) {
	if len(w.Brokers) == 0 {
		return c.saveOwn(ctx, znode.PathDemoted, nil)
	}
	return c.saveOwn(ctx, znode.PathDemoted, znode.EncodeDemoted(w.Brokers))
}

// saveDrained writes the drained brokers, or deletes the znode if there are none.
func (c *commit) saveDrained(ctx context.Context, w api.SaveDrained) (api.Result, error) {
	if len(w.Brokers) == 0 {
		return c.saveOwn(ctx, znode.PathDrained, nil)
	}
	return c.saveOwn(ctx, znode.PathDrained, znode.EncodeDrained(w.Brokers))
}

func (c *commit) saveForgotten(ctx context.Context, w api.SaveForgotten) (api.Result, error) {
	path := znode.ChildPath(znode.PathForgotten, strconv.Itoa(int(w.ID)))
	if w.Done() {
		return c.saveOwn(ctx, path, nil)
	}
	data, leftOut := znode.EncodeForgotten(w.ForgottenBroker)
	r, err := c.saveOwn(ctx, path, data)
	if r.Outcome == api.Applied && leftOut > 0 {
		r.Reason = fmt.Sprintf("%s has no room for %d of its topics", path, leftOut)
	}
	return r, err
}

// saveOwn writes a znode under the claim, and creates its directory if that is missing. Without data, it deletes the znode.
func (c *commit) saveOwn(ctx context.Context, path string, data []byte) (api.Result, error) {
	if len(data) > znode.MaxSize {
		return tooLarge(path, len(data)), nil
	}
	return repeat(path, func() (api.Result, error) {
		n, err := client.OrRefused(c.s.conn.Read(ctx, path))
		if err != nil {
			return api.Result{}, err
		}
		switch err := znode.CheckOwn(path, n); {
		case err != nil:
			return api.Result{Outcome: api.Failed, Reason: err.Error()}, nil
		case data == nil && !n.Exists:
			return applied(0), nil
		case data == nil:
			return c.send(ctx, path, applied(0), c.s.tree.OpDelete(path, n.Stat.Version))
		case !n.Exists && znode.OwnRow(path).Directory:
			switch exists, err := c.s.conn.Has(ctx, znode.ParentOf(path)); {
			case client.Unless(client.Refused, err) != nil:
				return api.Result{}, err
			case err == nil && !exists:
				return c.send(ctx, path, applied(0), c.s.tree.OpCreate(znode.ParentOf(path), nil, 0), c.s.tree.OpCreate(path, data, 0))
			}
		}
		return c.send(ctx, path, applied(0), c.s.tree.OpPut(path, n, data))
	})
}

// saveRemoved saves what the next controller needs of a removed topic, or deletes it.
func (c *commit) saveRemoved(ctx context.Context, w api.SaveRemovedTopic) (api.Result, error) {
	path := znode.ChildPath(znode.PathRemoved, w.Name)
	if len(w.Partitions) == 0 && w.SupersededBy.IsZero() {
		return c.saveOwn(ctx, path, nil)
	}
	return c.saveOwn(ctx, path, znode.EncodeRemoved(w.RemovedTopic))
}

// saveRestore cannot overwrite the marker of another restore, because that one raises the controller epoch.
func (c *commit) saveRestore(ctx context.Context, w api.SaveRestore) (api.Result, error) {
	r, err := c.s.Restores.ReadRestored(ctx)
	switch {
	case err != nil && !errors.Is(err, znode.ErrInvalid):
		return api.Result{}, err
	case r == nil && err == nil && w.Creates && !w.Ended:
		if _, err := c.s.Jobs.pauseOldJob(ctx, c.st.fence, true); err != nil {
			return api.Result{}, err
		}
		r = &znode.Restored{When: time.Now().UTC()}
	case r == nil || w.Ended: // saveOwn refuses an unreadable znode
		return c.saveOwn(ctx, znode.PathRestored, nil)
	}
	r.Brokers, r.Progress = w.Brokers, &znode.RestoreProgress{Proved: w.Proved, Cleared: w.Cleared, Late: w.Late, Orders: w.Orders}
	return c.saveOwn(ctx, znode.PathRestored, znode.EncodeRecord(*r))
}
