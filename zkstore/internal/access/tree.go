// Package access has the reads and writes that all parts of a session share, and gives new znodes the ACLs that Kafka would.
package access

import (
	"cmp"
	"sync/atomic"

	"baton/zkstore/internal/client"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// Tree is the znodes below a chroot, as one session may read and write them. Its exported fields are set before its first use. Its methods
// may be called from any goroutine.
type Tree struct {
	Conn *client.Session
	Log  *zap.Logger

	Chroot      string        // "" or "/…" without a trailing slash
	Login       *client.Login // nil: none
	ProtectACLs bool          // zookeeper.set.acl; only AdoptProtection changes it
	InFlight    int           // how many writes may be in progress at once
	Reads       int           // the same for single reads

	// These fields are used only if Baton has an identity for ACLs (permissions.go).
	identities atomic.Pointer[[]ClientIdentity] // the identities of this connection; nil until they are read
	sameLogin  atomic.Bool                      // the brokers are known to have the same identities
	prepared   atomic.Bool                      // PrepareProtected has succeeded
}

// AboveChroot returns the absolute paths of the chroot's ancestors.
func (tr *Tree) AboveChroot() (paths []string) {
	for path := tr.Chroot; path != ""; {
		path = znode.ParentOf(path)
		paths = append(paths, cmp.Or(path, "/"))
	}
	return paths
}

// Abs adds the chroot to a path.
func (tr *Tree) Abs(path string) string { return client.Chroot(tr.Chroot).Abs(path) }

// Relative removes the chroot from a path.
func (tr *Tree) Relative(path string) string { return client.Chroot(tr.Chroot).Relative(path) }
