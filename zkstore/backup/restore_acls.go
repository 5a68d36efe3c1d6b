package backup

import (
	"context"
	"fmt"
	"slices"

	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// What was protected stays protected after a restore. Where a backup lacks an ACL or a part of it, the restoring login takes its place.

// restoredACL is what becomes of an ACL of a backup.
type restoredACL struct {
	final []jute.ACL
	// foreign: final keeps this session from writing the znode and its children.
	foreign bool
	working []jute.ACL // for a znode that this session has to write again, or that has children; writeForeignACLs replaces it
}

func (rs *Restores) restoredACL(saved []jute.ACL) restoredACL {
	own := rs.tree.OwnIdentities()
	switch {
	case len(own) > 0 && isMasked(saved):
		acl := slices.DeleteFunc(slices.Clone(saved), lacksHash)
		if !access.GrantsAll(acl, own) {
			acl = append(acl, access.SecretACL...)
		}
		return restoredACL{final: acl, working: acl}
	case access.SameACL(saved, access.SecretACL) || !rs.tree.IsExcludedBy(saved):
		return restoredACL{final: saved, working: saved}
	case len(own) > 0:
		return restoredACL{final: saved, foreign: true, working: slices.Concat(saved, access.SecretACL)}
	}
	return restoredACL{final: saved, foreign: true, working: slices.Concat(saved, access.OpenACL)}
}

// planACLs fills in the restorer's fields for ACLs.
func (r *restorer) planACLs() {
	r.usual, r.own = r.b.find(znode.PathTopics).ACL, len(r.b.ACLs)
	r.acls = convert.All(append(slices.Clone(r.b.ACLs), access.SecretACL), r.rs.restoredACL)
	r.foreignLeaves = map[string]bool{}
	for _, z := range r.b.znodes {
		delete(r.foreignLeaves, znode.ParentOf(z.Path))
		if r.acls[z.ACL].foreign && !slices.Contains(savedAlone, z.Path) && !slices.Contains(savedTrees, z.Path) {
			r.foreignLeaves[z.Path] = true
		}
	}
}

// firstACL returns the ACL with which a znode is created.
func (r *restorer) firstACL(z savedZnode) []jute.ACL {
	if r.foreignLeaves[z.Path] {
		return r.acls[z.ACL].final
	}
	return r.acls[z.ACL].working
}

// closes reports whether a znode is only for the restoring login, because the backup could not read it.
func (rs *Restores) closes(b *Backup, path string) bool {
	return slices.Contains(b.Gaps.Unreadable.Paths, path) && len(rs.tree.OwnIdentities()) > 0
}

// rootACL returns the ACL that the root should get, nil if it stays as it is. guessed: the backup lacks it.
func (rs *Restores) rootACL(b *Backup) (acl []jute.ACL, guessed bool) {
	switch usual := b.usualACL(); {
	case access.SameACL(b.RootACL, access.OpenACL):
		return nil, false
	case len(b.RootACL) > 0:
		return b.RootACL, false
	case rs.closes(b, "/"):
		return access.SecretACL, true
	case access.FoundACL{ACL: usual, Exists: true}.Protected(): // Kafka gives the root and the topics the same ACL
		return usual, true
	}
	return nil, false
}

// protectRoot gives the root its working ACL. A guess replaces no protection that the root has.
func (r *restorer) protectRoot(ctx context.Context) error {
	acl, guessed := r.rs.rootACL(r.b)
	if acl == nil {
		return nil
	}
	if found, err := r.rs.tree.FindACL(ctx, "/"); err != nil || guessed && found.Protected() {
		return err
	}
	return unlessForbidden(r.rs.tree.Conn.WriteACL(ctx, "/", r.rs.restoredACL(acl).working))
}

// unlessForbidden is for the protection of a znode. One whose ACL this session may not change is protected already.
func unlessForbidden(err error) error {
	if client.NeedsLogin(err) {
		return nil
	}
	return err
}

// closeUnreadable creates the znodes that the backup could not read, empty and only for the restoring login. Otherwise any client could
// create them. It does nothing without a login.
func (r *restorer) closeUnreadable(ctx context.Context) error {
	for _, path := range r.b.Gaps.Unreadable.Paths {
		if !r.rs.closes(r.b, path) || !isRestorable(path) || !mayBeEmpty(path) || len(path) > maxListedPath {
			continue
		}
		err := r.rs.tree.Conn.CreateAbs(ctx, r.rs.tree.Abs(path), nil, 0, access.SecretACL)
		if client.Classify(err) == client.NodeExists {
			err = unlessForbidden(r.rs.tree.Conn.WriteACL(ctx, path, access.SecretACL))
		}
		if err := client.Unless(client.NoNode, err); err != nil {
			return err
		}
	}
	return nil
}

// writeForeignACLs is the last step of a restore, because it can lock this session out. It can be repeated.
func (r *restorer) writeForeignACLs(ctx context.Context) error {
	if r.acls[r.usual].foreign { // another login has finished the restore
		return nil
	}
	for _, z := range r.b.znodes {
		if acl := r.acls[z.ACL]; acl.foreign {
			if err := unlessForbidden(r.rs.tree.Conn.WriteACL(ctx, z.Path, acl.final)); client.Unless(client.NoNode, err) != nil {
				return err
			}
		}
	}
	if acl, guessed := r.rs.rootACL(r.b); acl != nil && !guessed && r.rs.restoredACL(acl).foreign {
		if err := unlessForbidden(r.rs.tree.Conn.WriteACL(ctx, "/", acl)); err != nil {
			return err
		}
	}
	for _, z := range r.rs.aboveBothChroots(r.b) {
		if err := unlessForbidden(r.protectAncestor(ctx, z)); err != nil {
			return err
		}
	}
	return nil
}

// aboveBothChroots returns the protected ancestors of the backup's chroot that are also above this session's.
func (rs *Restores) aboveBothChroots(b *Backup) []ZnodeACL {
	return slices.DeleteFunc(slices.Clone(b.AboveChroot), func(z ZnodeACL) bool { return !slices.Contains(rs.tree.AboveChroot(), z.Path) })
}

// protectAncestor changes a znode outside of Kafka's tree only if it is open, and no other application has a znode below it.
func (r *restorer) protectAncestor(ctx context.Context, z ZnodeACL) error {
	n, err := r.rs.tree.Conn.ReadAbs(ctx, z.Path)
	if err != nil {
		return err
	}
	others := n.Stat.NumChildren - 1
	if z.Path == "/" {
		others-- // ZooKeeper's own znode
	}
	if acl, err := r.rs.tree.Conn.ReadACLAbs(ctx, z.Path); err != nil || others > 0 || !access.SameACL(acl, access.OpenACL) {
		return err
	}
	return r.rs.tree.Conn.WriteACLAbs(ctx, z.Path, z.ACL)
}

// ACLNotes returns a sentence for each way in which this session would restore ACLs other than by copying them.
func (rs *Restores) ACLNotes(b *Backup) (notes []string) {
	add := func(format string, a ...any) { notes = append(notes, fmt.Sprintf(format, a...)) }
	own, masked, unreadable := rs.tree.OwnIdentities(), b.Gaps.Masked, b.Gaps.Unreadable
	switch {
	case masked.Count > 0 && len(own) > 0:
		add("In the ACL of %s, the restoring login (%s) replaces the masked digests. Set them again with zookeeper-shell.", masked,
			access.DescribeIdentities(own))
	case masked.Count > 0:
		add("This command has no login, so the ACL of %s keeps the masked digests, which no password matches. "+
			"With a login, that would replace them.", masked)
	}
	switch {
	case unreadable.Count > 0 && len(own) > 0:
		add("The unreadable znodes return empty, and only for the restoring login (%s). Those of topics and tokens stay missing.",
			access.DescribeIdentities(own))
	case unreadable.Count > 0:
		add("This command has no login, so the unreadable znodes stay missing.")
	}
	if acl, guessed := rs.rootACL(b); guessed && !access.SameACL(acl, access.SecretACL) {
		add("The backup lacks the ACL of the tree's root. An open root gets that of %s, %s.", znode.PathTopics, access.FormatACL(acl))
	}
	for _, z := range rs.aboveBothChroots(b) {
		add("Above the chroot, %s gets the ACL %s again, unless it is protected or has other children.", z.Path, access.FormatACL(z.ACL))
	}
	return notes
}
