package backup

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// readACLs returns the ACLs of znodes that were just read. ZooKeeper needs a request for each ACL, which would be most of the time of a
// backup. But only controllers create the znodes of partitions. So among those of a topic whose ACL was never changed, the oldest and the
// newest stand for all, if they agree. The ACL of a missing or refused znode is nil.
func readACLs(ctx context.Context, r *client.BulkReader, paths []string, read []jute.Znode) ([][]jute.ACL, error) {
	acls := make([][]jute.ACL, len(paths))
	ask := func(indexes []int) error {
		slices.Sort(indexes)
		found, err := r.ACLs(ctx, convert.All(indexes, func(i int) string { return paths[i] }))
		for k, i := range indexes {
			acls[i] = found[k]
		}
		return err
	}
	var first, second []int
	unchanged := map[string][]int{} // by topic
	for i, n := range read {
		topic, _, ofPartition := strings.Cut(paths[i], "/partitions/")
		switch {
		case !n.Exists || n.Refused != nil:
		case ofPartition && znode.IsBelow(topic, znode.PathTopics) && n.Stat.Aversion == 0:
			unchanged[topic] = append(unchanged[topic], i)
		default:
			first = append(first, i)
		}
	}
	for _, all := range unchanged {
		slices.SortStableFunc(all, func(a, b int) int { return cmp.Compare(read[a].Stat.Czxid, read[b].Stat.Czxid) })
		first = append(first, slices.Compact([]int{all[0], all[len(all)-1]})...)
	}
	if err := ask(first); err != nil {
		return nil, err
	}
	for _, all := range unchanged {
		oldest := acls[all[0]]
		if oldest == nil || !slices.Equal(oldest, acls[all[len(all)-1]]) {
			second = append(second, all...)
			continue
		}
		for _, i := range all {
			acls[i] = oldest
		}
	}
	return acls, ask(second)
}

// readRoots reads the ACLs of the tree's root and of the znodes above a chroot. ZooKeeper checks each creation and deletion against the ACL
// of the parent, so these protect the tree, too. Above a chroot, an ACL that is hidden from this login is normal, and no gap.
func (sv *Saver) readRoots(ctx context.Context, h *BackupHead) error {
	root, err := sv.tree.FindACL(ctx, "/")
	if err != nil {
		return err
	}
	if h.RootACL = root.ACL; root.Refused != nil {
		h.Gaps.Unreadable.add("/")
	}
	for _, path := range sv.tree.AboveChroot() {
		acl, err := sv.tree.Conn.ReadACLAbs(ctx, path)
		if client.Unless(client.Refused, err) != nil {
			return err
		}
		if err == nil && !isMasked(acl) && !access.SameACL(acl, access.OpenACL) {
			h.AboveChroot = append(h.AboveChroot, ZnodeACL{path, acl})
		}
	}
	return nil
}

// lacksHash reports whether an entry is as ZooKeeper shows a digest to a client without the permission ADMIN. No password matches it.
func lacksHash(a jute.ACL) bool { return a.Scheme == "digest" && strings.HasSuffix(a.ID, ":x") }

func isMasked(acl []jute.ACL) bool { return slices.ContainsFunc(acl, lacksHash) }

// listMasked lists the znodes whose ACL is masked.
func (b *Backup) listMasked() (l ZnodeList) {
	if isMasked(b.RootACL) {
		l.add("/")
	}
	masked := convert.All(b.ACLs, isMasked)
	for _, z := range b.znodes {
		if masked[z.ACL] {
			l.add(z.Path)
		}
	}
	return l
}
