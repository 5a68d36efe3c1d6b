package access

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// ReadProtection returns why ACLs prevent Baton from leading the cluster, and what an operator can do about it.
//
// Without a login, Baton can write all znodes only if their ACLs allow everything to everyone. Otherwise its writes fail, or it creates open
// znodes among protected ones. The ACL of /brokers/topics stands for all.
func (tr *Tree) ReadProtection(ctx context.Context) (why, fix string, err error) {
	if tr.Identifies() {
		return tr.compareIdentities(ctx)
	}
	const text = "Baton has no login for ZooKeeper, so it could not write all znodes"
	f, err := tr.FindACL(ctx, znode.PathTopics)
	switch {
	case f.Refused != nil:
		return fmt.Sprintf("the ACL of %s cannot be read (%v); %s", znode.PathTopics, f.Refused, text), znode.ProtectionFix, nil
	case !f.Protected(): // also if no broker has started yet
		return "", "", err
	}
	return fmt.Sprintf("%s has the ACL %s instead of world:anyone:cdrwa; %s", znode.PathTopics, FormatACL(f.ACL), text),
		fixWithoutIdentity(f.ACL), nil
}

// FormatACL formats an ACL as zookeeper-shell reads it. It omits the hash of a password.
func FormatACL(acl []jute.ACL) string {
	parts := make([]string, len(acl))
	for i, a := range acl {
		perms := ""
		for _, p := range []struct {
			bit    int32
			letter string
		}{{jute.PermCreate, "c"}, {jute.PermDelete, "d"}, {jute.PermRead, "r"}, {jute.PermWrite, "w"}, {jute.PermAdmin, "a"}} {
			if a.Perms&p.bit != 0 {
				perms += p.letter
			}
		}
		parts[i] = ClientIdentity{a.Scheme, a.ID}.String() + ":" + perms
	}
	return strings.Join(parts, ",")
}

// ExplainRefusal adds the ACL that is the cause to the error of a write that ZooKeeper refused.
func (tr *Tree) ExplainRefusal(ctx context.Context, err error) error {
	if !errors.Is(err, client.ErrNoAuth) {
		return err
	}
	if why, fix, rerr := tr.ReadProtection(ctx); rerr == nil && why != "" {
		return fmt.Errorf("%w: %s; %s", err, why, fix)
	}
	if f, rerr := tr.FindACL(ctx, znode.PathBaton); rerr == nil && f.excludes(tr.OwnIdentities()) {
		return fmt.Errorf("%w: only %s can change %s; with that login, run `setAcl -R %s world:anyone:cdrwa` in zookeeper-shell", err,
			DescribeIdentities(Writers(f.ACL)), znode.PathBaton, tr.Abs(znode.PathBaton))
	}
	return err
}

// fixWithoutIdentity is what an operator can do if Baton has no identity, but the brokers do.
func fixWithoutIdentity(acl []jute.ACL) string {
	if slices.ContainsFunc(Writers(acl), func(id ClientIdentity) bool { return id.scheme == "x509" }) {
		return "give Baton the brokers' zookeeper.ssl settings and their zookeeper.set.acl, " +
			"with a certificate that has the same subject as theirs (zookeeper.ssl.keystore.location)"
	}
	return znode.ProtectionFix
}

// fixIdentity is what an operator can do if Baton and the brokers have different identities.
func (tr *Tree) fixIdentity() string {
	if tr.Login == nil {
		return "give Baton a certificate for ZooKeeper with the same subject as that of the brokers (zookeeper.ssl.keystore.location)"
	}
	if tr.Login.Kerberos != nil {
		return "give Baton the brokers' principal for ZooKeeper; principals of different hosts are the same identity " +
			"only if the ZooKeeper servers have kerberos.removeHostFromPrincipal=true"
	}
	return FixLogin
}

// Identifies reports whether ACLs can distinguish Baton from other clients.
func (tr *Tree) Identifies() bool {
	return tr.Login != nil || tr.ProtectACLs || tr.Conn.Certificate() != ""
}

// AdoptProtection protects new znodes if the brokers protect theirs, whatever the settings say. It returns an error that names path if
// this session could not write then. No other call may run meanwhile.
func (tr *Tree) AdoptProtection(ctx context.Context, path string) error {
	topics, err := tr.FindACL(ctx, znode.PathTopics)
	if err != nil {
		return err
	}
	tr.ProtectACLs = topics.Protected() && tr.Identifies()
	switch why, fix, err := tr.ReadProtection(ctx); {
	case err != nil:
		return err
	case why != "":
		return fmt.Errorf("cannot write %s: %s; %s", path, why, fix)
	}
	tr.sameLogin.Store(true)
	return nil
}
