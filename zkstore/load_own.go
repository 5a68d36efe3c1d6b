package zkstore

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"baton/controller/api"
	"baton/controller/planner"
	"baton/zkstore/internal/access"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// readBrokerHistory returns nil if there is no history, or if it is unreadable.
func (st *Store) readBrokerHistory(ctx context.Context) (*api.BrokerHistory, error) {
	h, n, err := access.ReadOwn(ctx, st.s.tree, znode.PathBrokers, znode.DecodeBrokerHistory)
	if h != nil {
		h.Age = st.s.tree.Age(n.Stat.Mtime)
	}
	return h, st.alarmIfUnreadable(err)
}

func (st *Store) readDemoted(ctx context.Context) ([]api.DemotedBroker, error) {
	brokers, _, err := access.ReadOwn(ctx, st.s.tree, znode.PathDemoted, znode.DecodeDemoted)
	return brokers, st.alarmIfUnreadable(err)
}

func (st *Store) readDrained(ctx context.Context) ([]api.DrainedBroker, error) {
	brokers, err := st.s.Records.ReadDrained(ctx)
	return brokers, st.alarmIfUnreadable(err)
}

// readForgotten reads the records of forgotten brokers, sorted by id. A broker whose record is unreadable is an ordinary one.
func (st *Store) readForgotten(ctx context.Context) (out []api.ForgottenBroker, _ error) {
	names, err := st.s.tree.ListOwn(ctx, znode.PathForgotten)
	if err != nil {
		return nil, st.alarmIfUnreadable(err)
	}
	for _, name := range names {
		id, ok := znode.ParseID(name)
		if !ok {
			st.alarms = append(st.alarms, znode.ChildPath(znode.PathForgotten, name)+" is ignored: expected the id of a broker as its name")
			continue
		}
		b, _, err := access.ReadOwn(ctx, st.s.tree, znode.ChildPath(znode.PathForgotten, name), znode.DecodeForgotten)
		if err := st.alarmIfUnreadable(err); err != nil {
			return nil, err
		}
		if b != nil {
			b.ID = id
			out = append(out, *b)
		}
	}
	slices.SortFunc(out, func(a, b api.ForgottenBroker) int { return cmp.Compare(a.ID, b.ID) })
	return out, nil
}

// alarmIfUnreadable lets Load continue without an unreadable znode. It returns other errors.
func (st *Store) alarmIfUnreadable(err error) error {
	if !errors.Is(err, znode.ErrInvalid) {
		return err
	}
	st.alarms = append(st.alarms, err.Error())
	return nil
}

// renewRegistrations returns what the previous Baton has recorded, nil if that is unreadable. It writes the record of this claim, which has
// to precede the first state that is written under it.
func (st *Store) renewRegistrations(ctx context.Context, c *api.Claimed) (*api.Registrations, error) {
	found, _, err := access.ReadOwn(ctx, st.s.tree, znode.PathRegistrations, znode.DecodeRegistrations)
	if err != nil {
		return nil, st.alarmIfUnreadable(err)
	}
	next := found.AfterClaim(c)
	next.ControllerEpoch = max(next.ControllerEpoch, planner.HighestEpoch(c.States)+1) // the term raises its epoch to that; see Raise
	r, err := (&commit{st: st, s: st.s}).saveOwn(ctx, znode.PathRegistrations, znode.EncodeRegistrations(next))
	if err == nil && r.Outcome != api.Applied {
		st.alarms = append(st.alarms, "cannot write "+r.Reason+"; "+znode.OwnRow(znode.PathRegistrations).Effect)
	}
	return &found, err
}

// readRemoved reads what earlier controllers have saved of removed topics, without the unreadable znodes.
func (st *Store) readRemoved(ctx context.Context) ([]api.RemovedTopic, error) {
	names, err := st.s.tree.ListOwn(ctx, znode.PathRemoved)
	if err != nil {
		return nil, st.alarmIfUnreadable(err)
	}
	paths := znode.ChildPaths(znode.PathRemoved, names)
	topics, errs := make([]api.RemovedTopic, len(names)), make([]error, len(names))
	err = st.s.conn.ReadMany(ctx, paths, access.TopicsOfBatch, func(i int, n jute.Znode) {
		topics[i], errs[i] = znode.DecodeOwnZnode(paths[i], n, znode.DecodeRemoved)
		topics[i].Name, topics[i].Zxid = names[i], n.Stat.Mzxid
	})
	if err != nil {
		return nil, err
	}
	var out []api.RemovedTopic
	for i, t := range topics {
		if errs[i] != nil {
			st.alarms = append(st.alarms, errs[i].Error())
		} else if t.Zxid != 0 { // it still exists
			out = append(out, t)
		}
	}
	return out, nil
}

// loadRestore adds /baton/restored to a claim. An unreadable one counts as a new restore.
func (st *Store) loadRestore(ctx context.Context, c *api.Claimed) error {
	r, err := st.s.Restores.ReadRestored(ctx)
	if errors.Is(err, znode.ErrInvalid) {
		r, c.Alarms = &znode.Restored{}, append(c.Alarms, err.Error())
	} else if r == nil {
		return err
	}
	if p := r.Progress; p != nil {
		c.Restore = &api.Restore{Begun: true, Proved: p.Proved, Brokers: r.Brokers, Cleared: p.Cleared, Late: p.Late, Orders: p.Orders}
	} else {
		c.Restore = &api.Restore{Brokers: r.Brokers}
	}
	c.JobOpen, err = st.s.Jobs.pauseOldJob(ctx, st.fence, !c.Restore.Begun)
	return err
}
