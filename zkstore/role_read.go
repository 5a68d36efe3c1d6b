package zkstore

import (
	"cmp"
	"context"
	"slices"

	"baton/internal/parallel"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// Role reads which controller is active, and claims, hands over and releases the controller role.
type Role struct{ tree *access.Tree }

// ReadRole reads everything that decides which controller is active and which may claim.
func (ro *Role) ReadRole(ctx context.Context) (znode.RoleView, error) {
	return ro.readRole(ctx, ro.tree.Conn.Read, ro.tree.Children)
}

// readRole reads with the given functions, which may set watches.
func (ro *Role) readRole(ctx context.Context, get access.Getter,
	list func(context.Context, string) ([]string, error)) (znode.RoleView, error) {
	// The epoch is read first. Every claim changes it. So a claim from this view fails if another one came after this read, even if
	// /controller below belongs to the newer controller and its version equals that of the older one's. For a claim that has not raised
	// the epoch yet, see opsToReplace.
	epochNode, err := get(ctx, znode.PathControllerEpoch)
	if err != nil {
		return znode.RoleView{}, err
	}
	v := znode.RoleView{EpochVersion: -1, Bad: map[string]string{}}
	paths := []string{znode.PathController, znode.PathHold, znode.PathHandover, znode.PathMigration}
	var names []string
	var nodes, members []jute.Znode
	var directory jute.Znode // it exists only if listing the members is forbidden
	getOwn := func(ctx context.Context, path string) (jute.Znode, error) {
		if znode.OwnRow(path) == nil {
			return get(ctx, path)
		}
		return client.OrRefused(get(ctx, path))
	}
	err = parallel.Do(ctx, 3, 3, func(ctx context.Context, i int) (err error) {
		switch i {
		case 0:
			nodes, err = parallel.Collect(ctx, len(paths), paths, getOwn)
		case 1:
			v.Protection, v.Remedy, err = ro.tree.ReadProtection(ctx)
		default:
			names, err = list(ctx, znode.PathBatonMembers)
			if directory, err = client.OrRefused(jute.Znode{}, err); err == nil {
				members, err = ro.tree.GetAll(ctx, znode.ChildPaths(znode.PathBatonMembers, names), get)
			}
		}
		return err
	})
	if err != nil {
		return znode.RoleView{}, err
	}
	v.Add(znode.PathControllerEpoch, epochNode)
	v.Add(znode.PathBatonMembers, directory)
	for i, n := range nodes {
		v.Add(paths[i], n)
	}
	for i, n := range members {
		v.Add(znode.ChildPath(znode.PathBatonMembers, names[i]), n)
	}
	v.Migration = v.ActiveMigration()
	slices.SortFunc(v.Members, func(a, b znode.Member) int { return cmp.Compare(a.ID, b.ID) })
	return v, nil
}
