package zkstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
)

// ProtectionFix is what an operator can do about RoleView.Protection if Baton has no login for ZooKeeper.
const ProtectionFix = "give Baton the JAAS file of the brokers (java.security.auth.login.config) and their zookeeper.set.acl, or run `zookeeper-security-migration --zookeeper.acl unsecure --enable.path.check`; " +
	"without the last option, the tool creates an empty /migration, which a later migration to KRaft cannot read"

// readProtection returns why ACLs prevent Baton from leading the cluster, and what an operator can do about it.
//
// Without a login, Baton can write all znodes only if their ACLs allow everything to everyone. Otherwise its writes fail, or it creates open
// znodes among protected ones. The ACL of /brokers/topics stands for all.
func (s *Session) readProtection(ctx context.Context) (why, fix string, err error) {
	if s.identifies() {
		return s.compareIdentities(ctx)
	}
	const text = "Baton has no login for ZooKeeper, so it could not write all znodes"
	f, err := s.findACL(ctx, pathTopics)
	switch {
	case f.refused != nil:
		return fmt.Sprintf("the ACL of %s cannot be read (%v); %s", pathTopics, f.refused, text), ProtectionFix, nil
	case !f.protected(): // also if no broker has started yet
		return "", "", err
	}
	return fmt.Sprintf("%s has the ACL %s instead of world:anyone:cdrwa; %s", pathTopics, formatACL(f.acl), text), fixWithoutIdentity(f.acl), nil
}

// formatACL formats an ACL as zookeeper-shell reads it. It omits the hash of a password.
func formatACL(acl []jute.ACL) string {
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
		parts[i] = clientIdentity{a.Scheme, a.ID}.String() + ":" + perms
	}
	return strings.Join(parts, ",")
}

// explainRefusal adds the ACL that is the cause to the error of a write that ZooKeeper refused.
func (s *Session) explainRefusal(ctx context.Context, err error) error {
	if !errors.Is(err, client.ErrNoAuth) {
		return err
	}
	if why, fix, rerr := s.readProtection(ctx); rerr == nil && why != "" {
		return fmt.Errorf("%w: %s; %s", err, why, fix)
	}
	if f, rerr := s.findACL(ctx, pathBaton); rerr == nil && f.excludes(s.ownIdentities()) {
		return fmt.Errorf("%w: only %s can change %s; with that login, run `setAcl -R %s world:anyone:cdrwa` in zookeeper-shell", err, describe(writers(f.acl)), pathBaton, s.abs(pathBaton))
	}
	return err
}

// fixWithoutIdentity is what an operator can do if Baton has no identity, but the brokers do.
func fixWithoutIdentity(acl []jute.ACL) string {
	if slices.ContainsFunc(writers(acl), func(id clientIdentity) bool { return id.scheme == "x509" }) {
		return "give Baton the brokers' zookeeper.ssl settings and their zookeeper.set.acl, " +
			"with a certificate that has the same subject as theirs (zookeeper.ssl.keystore.location)"
	}
	return ProtectionFix
}

// fixIdentity is what an operator can do if Baton and the brokers have different identities.
func (s *Session) fixIdentity() string {
	if s.cfg.Login == nil {
		return "give Baton a certificate for ZooKeeper with the same subject as that of the brokers (zookeeper.ssl.keystore.location)"
	}
	if s.cfg.Login.Kerberos != nil {
		return "give Baton the brokers' principal for ZooKeeper; principals of different hosts are the same identity " +
			"only if the ZooKeeper servers have kerberos.removeHostFromPrincipal=true"
	}
	return fixLogin
}

// identifies reports whether ACLs can distinguish Baton from other clients.
func (s *Session) identifies() bool {
	return s.cfg.Login != nil || s.cfg.ProtectACLs || s.conn.Certificate() != ""
}
