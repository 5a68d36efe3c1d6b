package zkstore

import (
	"context"
	"errors"
	"slices"

	"baton/controller/api"
	"baton/internal/parallel"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// This file finds the unreadable ones among Baton's own znodes (znode/own.go). Those about the role are in RoleView.Bad instead.

// ReadBadOwnZnodes returns the unreadable znodes below /baton that are not about the role, each with its effect. It needs no claim and
// sets no watches.
func (rs *Records) ReadBadOwnZnodes(ctx context.Context) ([]api.Bad, error) {
	found, err := parallel.Collect(ctx, len(znode.OwnZnodes), znode.OwnZnodes, func(ctx context.Context, z znode.OwnZnode) ([]api.Bad, error) {
		return rs.findUnreadable(ctx, z, rs.tree.Conn.Read)
	})
	return slices.Concat(found...), err
}

// findUnreadable returns the unreadable znodes of one row. get reads a znode that is not in a directory.
func (rs *Records) findUnreadable(ctx context.Context, z znode.OwnZnode, get access.Getter) ([]api.Bad, error) {
	switch {
	case z.Role:
		return nil, nil
	case !z.Directory:
		n, err := client.OrRefused(get(ctx, z.Path))
		return badZnodes(znode.CheckOwn(z.Path, n)), err
	}
	names, err := rs.tree.ListOwn(ctx, z.Path)
	if errors.Is(err, znode.ErrInvalid) {
		return badZnodes(err), nil
	}
	if err != nil || !z.HasContent() {
		return nil, err
	}
	paths, errs := znode.ChildPaths(z.Path, names), make([]error, len(names))
	err = rs.tree.Conn.ReadMany(ctx, paths, access.TopicsOfBatch, func(i int, n jute.Znode) { errs[i] = znode.CheckOwn(paths[i], n) })
	return badZnodes(errs...), err
}

// badZnodes converts the errors about unreadable znodes. It skips nil.
func badZnodes(errs ...error) (bad []api.Bad) {
	for _, err := range errs {
		if b, ok := znode.BadZnode(err); ok {
			bad = append(bad, b)
		}
	}
	return bad
}

// ownLists has Run check each row of the table. A single znode is watched. A directory is checked by each reconciliation, because it may
// have many children.
func ownLists() (lists []watchedList) {
	for _, z := range znode.OwnZnodes {
		if z.Role {
			continue
		}
		l := watchedList{read: func(r *runner, ctx context.Context) (bool, error) { return r.checkOwnZnodes(ctx, z) }}
		if !z.Directory {
			l.paths = []string{z.Path}
		}
		lists = append(lists, l)
	}
	return lists
}

// checkOwnZnodes delivers all unreadable znodes below /baton if those of one row have changed.
func (r *runner) checkOwnZnodes(ctx context.Context, z znode.OwnZnode) (changed bool, err error) {
	bad, err := r.st.s.Records.findUnreadable(ctx, z, r.st.s.conn.Watch)
	if err != nil || slices.Equal(bad, r.st.delivered.badOwn[z.Path]) {
		return false, err
	}
	r.st.delivered.badOwn[z.Path] = bad
	r.deliverBatons()
	return true, nil
}

// deliverBatons delivers the ids of Batons, together with all unreadable znodes below /baton.
func (r *runner) deliverBatons() {
	ev := r.st.delivered.batons
	for _, z := range znode.OwnZnodes {
		ev.Bad = slices.Concat(ev.Bad, r.st.delivered.badOwn[z.Path])
	}
	r.sink(ev)
}
