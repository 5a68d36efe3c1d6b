package access

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"baton/internal/parallel"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// The ACLs that Kafka gives to new znodes. A server replaces the scheme auth by the identities of the connection.
var (
	OpenACL   = []jute.ACL{{Perms: jute.PermAll, Scheme: "world", ID: "anyone"}}
	OwnersACL = []jute.ACL{{Perms: jute.PermAll, Scheme: "auth"}, {Perms: jute.PermRead, Scheme: "world", ID: "anyone"}}
	SecretACL = []jute.ACL{{Perms: jute.PermAll, Scheme: "auth"}}
)

// aclOf returns the ACL that Kafka would give to a new znode. The result is shared.
func (tr *Tree) aclOf(path string) []jute.ACL {
	switch {
	case !tr.ProtectACLs, path == "/consumers":
		return OpenACL
	case strings.HasPrefix(path, znode.PathUserConfigs), strings.HasPrefix(path, "/config/brokers"), strings.HasPrefix(path, znode.PathTokens):
		return SecretACL
	case strings.HasPrefix(path, znode.PathRequests+"/"): // answers can have what only readers of admin.listener may know
		return SecretACL
	case !tr.sameLogin.Load() && isBatons(path):
		// While it is unknown whether Baton has the brokers' login, its znodes must not belong to that login: a Baton with the right one could not
		// write them.
		return OpenACL
	}
	return OwnersACL
}

// isBatons reports whether Baton has created a path, and Kafka's tools do not know it.
func isBatons(path string) bool {
	return path == znode.PathBaton || strings.HasPrefix(path, znode.PathBaton+"/")
}

// PrepareProtected creates the missing znodes of Kafka, and corrects the ACLs of Baton's. It does so only once it is known that the brokers
// have the same login: they could not write what another login has created.
// Until then it returns an *unpreparedError.
func (tr *Tree) PrepareProtected(ctx context.Context) error {
	if tr.prepared.Load() {
		return nil
	}
	if err := tr.readIdentities(ctx); err != nil {
		return err
	}
	why, fix, err := tr.ReadProtection(ctx)
	if err != nil {
		return err
	}
	tr.sameLogin.Store(why == "")
	if why != "" {
		return &unpreparedError{why + "; " + fix}
	}
	for _, p := range PersistentPaths {
		if err := tr.Ensure(ctx, tr.Abs(p)); err != nil {
			return err
		}
	}
	if err := tr.repairACLs(ctx, znode.PathBaton); err != nil {
		return err
	}
	tr.prepared.Store(true)
	return nil
}

type unpreparedError struct{ why string }

func (e *unpreparedError) Error() string { return e.why }

// readIdentities reads the identities of this connection from the ACL of a temporary znode.
func (tr *Tree) readIdentities(ctx context.Context) error {
	if tr.identities.Load() != nil {
		return nil
	}
	path := fmt.Sprintf("%s/identity-%x", znode.PathBaton, uint64(tr.Conn.ID()))
	err := tr.Conn.CreateAbs(ctx, tr.Abs(path), nil, jute.FlagEphemeral, OwnersACL)
	var found []jute.ACL
	switch {
	case errors.Is(err, client.ErrInvalidACL): // none
	case err != nil && client.Classify(err) != client.NodeExists:
		return err
	default:
		if found, err = tr.Conn.ReadACL(ctx, path); err != nil {
			return err
		}
		if err := tr.Remove(ctx, path); err != nil {
			return err
		}
	}
	ids := Writers(found)
	tr.identities.Store(&ids)
	return nil
}

// FoundACL is the ACL of a znode. It is empty if the znode does not exist, or if the server refuses to return it.
type FoundACL struct {
	ACL     []jute.ACL
	Exists  bool
	Refused error
}

func (tr *Tree) FindACL(ctx context.Context, path string) (FoundACL, error) {
	acl, err := tr.Conn.ReadACL(ctx, path)
	if client.Classify(err) == client.Refused {
		return FoundACL{Refused: err}, nil
	}
	return FoundACL{ACL: acl, Exists: err == nil}, client.Unless(client.NoNode, err)
}

// Protected reports that the znode exists and that not all clients can change it.
func (f FoundACL) Protected() bool { return f.Exists && !slices.Contains(Writers(f.ACL), anyone) }

// excludes reports that the znode exists and that a client with these identities cannot change it.
func (f FoundACL) excludes(own []ClientIdentity) bool {
	return f.Protected() && !slices.ContainsFunc(Writers(f.ACL), func(id ClientIdentity) bool { return slices.Contains(own, id) })
}

// repairACLs gives a znode and those below it the ACLs that they would get now. Kafka's tool for this does not know Baton's znodes.
func (tr *Tree) repairACLs(ctx context.Context, path string) error {
	var want []jute.ACL
	for _, a := range tr.aclOf(path) {
		if a.Scheme != "auth" {
			want = append(want, a)
			continue
		}
		for _, id := range *tr.identities.Load() {
			want = append(want, jute.ACL{Perms: a.Perms, Scheme: id.scheme, ID: id.id})
		}
	}
	acl, err := tr.Conn.ReadACL(ctx, path)
	if client.Classify(err) == client.NoNode {
		return nil
	}
	if err == nil && !SameACL(acl, want) {
		err = tr.Conn.WriteACL(ctx, path, want)
		if err == nil {
			tr.Log.Info("changed the ACL of a znode", zap.String("path", path), zap.String("from", FormatACL(acl)),
				zap.String("to", FormatACL(want)))
		}
	}
	if c := client.Classify(err); c == client.Refused {
		tr.Log.Warn("cannot change the ACL of a znode", zap.String("path", path), zap.Error(err))
	} else if err != nil && c != client.NoNode {
		return err
	}
	names, err := tr.Children(ctx, path)
	if err != nil {
		return client.Unless(client.Refused, err) // that was logged above
	}
	return parallel.Do(ctx, len(names), tr.InFlight, func(ctx context.Context, i int) error {
		return tr.repairACLs(ctx, znode.ChildPath(path, names[i]))
	})
}

func SameACL(a, b []jute.ACL) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(x jute.ACL) bool { return !slices.Contains(b, x) })
}

// ClientIdentity is an authenticated identity of a ZooKeeper client.
type ClientIdentity struct{ scheme, id string }

var anyone = ClientIdentity{"world", "anyone"}

// String omits the hash of a password.
func (c ClientIdentity) String() string {
	if c.scheme == "digest" {
		c.id, _, _ = strings.Cut(c.id, ":")
	}
	return c.scheme + ":" + c.id
}

func DescribeIdentities(ids []ClientIdentity) string {
	if len(ids) == 0 {
		return "no identity"
	}
	texts := convert.All(ids, ClientIdentity.String)
	slices.Sort(texts)
	return strings.Join(texts, ", ")
}

// Writers returns the identities that have all permissions. The permission to change the ACL does not matter.
func Writers(acl []jute.ACL) (ids []ClientIdentity) {
	for _, a := range acl {
		if a.Perms|jute.PermAdmin == jute.PermAll {
			ids = append(ids, ClientIdentity{a.Scheme, a.ID})
		}
	}
	return ids
}

const (
	FixLogin   = "give Baton the JAAS file of the brokers (java.security.auth.login.config), with their login for ZooKeeper"
	fixSetting = "set zookeeper.set.acl to the same value for Baton and for the brokers"
)

// OwnIdentities returns the identities of this connection. Until readIdentities has read them, it returns the usual one: `baton check`
// writes nothing.
func (tr *Tree) OwnIdentities() []ClientIdentity {
	if ids := tr.identities.Load(); ids != nil {
		return *ids
	}
	var usual []ClientIdentity
	if subject := tr.Conn.Certificate(); subject != "" {
		usual = append(usual, ClientIdentity{"x509", subject})
	}
	if tr.Login != nil {
		for _, id := range tr.Login.IDs() {
			usual = append(usual, ClientIdentity{"sasl", id})
		}
	}
	return usual
}

// compareIdentities is ReadProtection for a Baton with a login. Baton must be able to write the brokers' znodes, and the brokers those that
// Baton creates: otherwise no broker could be the controller after Baton.
func (tr *Tree) compareIdentities(ctx context.Context) (why, fix string, err error) {
	own := tr.OwnIdentities()
	if len(own) == 0 && tr.ProtectACLs && tr.Login == nil {
		return "zookeeper.set.acl is true, but the ZooKeeper servers have got no certificate of Baton",
			"set zookeeper.ssl.keystore.location, or java.security.auth.login.config to the JAAS file of the brokers", nil
	}
	if len(own) == 0 && tr.ProtectACLs {
		return fmt.Sprintf("the login of user %q gives Baton no identity for ACLs", tr.Login.User),
			"configure authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider on the ZooKeeper servers", nil
	}
	paths := []string{znode.PathTopics, znode.PathControllerEpoch}
	found, err := parallel.Collect(ctx, len(paths), paths, tr.FindACL)
	if err != nil {
		return "", "", err
	}
	protected := 0
	for i, f := range found {
		switch {
		case f.Refused != nil:
			return fmt.Sprintf("Baton logs in to ZooKeeper as %s, which may not read the ACL of %s (%v)", DescribeIdentities(own), paths[i],
				f.Refused), tr.fixIdentity(), nil
		case f.excludes(own):
			return fmt.Sprintf("Baton logs in to ZooKeeper as %s, but only %s can change %s", DescribeIdentities(own),
				DescribeIdentities(Writers(f.ACL)), paths[i]), tr.fixIdentity(), nil
		case f.Protected():
			protected++
		}
	}
	if tr.ProtectACLs && protected == len(paths) || !tr.ProtectACLs && protected == 0 {
		return "", "", nil // the usual states need no more reads
	}
	// A new cluster has /brokers/topics before its first broker registers.
	return tr.compareRegistrations(ctx, own, found[0].Exists && found[1].Exists || protected > 0)
}

// compareRegistrations compares Baton's identities and settings with those of the brokers, by the ACLs of their registrations. It is needed
// if the other znodes do not show them: while zookeeper.set.acl is being changed, and on a new cluster.
func (tr *Tree) compareRegistrations(ctx context.Context, own []ClientIdentity, known bool) (why, fix string, err error) {
	names, err := tr.Children(ctx, znode.PathBrokerIDs)
	if err != nil {
		return "", "", err
	}
	batons, err := tr.Children(ctx, znode.PathBatonIDs)
	if err != nil {
		return "", "", err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(batons, name) })
	found, err := parallel.Collect(ctx, tr.Reads, znode.ChildPaths(znode.PathBrokerIDs, names), tr.FindACL)
	open := slices.ContainsFunc(found, func(f FoundACL) bool { return f.Exists && !f.Protected() })
	protected := slices.ContainsFunc(found, FoundACL.Protected)
	switch other := slices.IndexFunc(found, func(f FoundACL) bool { return f.excludes(own) }); {
	case err != nil:
		return "", "", err
	case !tr.ProtectACLs && !open && protected:
		return "every client could change the znodes that Baton creates, because zookeeper.set.acl is false for Baton and true for the brokers", fixSetting, nil
	case !tr.ProtectACLs:
		return "", "", nil // Kafka's own controller creates open znodes, too, until the brokers protect them
	case other >= 0:
		return fmt.Sprintf("Baton logs in to ZooKeeper as %s, but broker %s as %s, so the brokers could not change the znodes that Baton creates",
			DescribeIdentities(own), names[other], DescribeIdentities(Writers(found[other].ACL))), tr.fixIdentity(), nil
	case open && !protected:
		return fmt.Sprintf("the brokers might not be able to change the znodes that Baton creates as %s, because zookeeper.set.acl is true for Baton and false for the brokers",
			DescribeIdentities(own)), fixSetting, nil
	case !protected && !known:
		return fmt.Sprintf("no broker has been the controller of this cluster yet, "+
			"so it is unknown whether the brokers log in to ZooKeeper as %s, too", DescribeIdentities(own)), "start a broker", nil
	}
	return "", "", nil
}

// AnyoneMayCreate reports whether every client can create children of a znode with an ACL, or can give itself that permission.
func AnyoneMayCreate(acl []jute.ACL) bool {
	return slices.ContainsFunc(acl, func(a jute.ACL) bool {
		return ClientIdentity{a.Scheme, a.ID} == anyone && a.Perms&(jute.PermCreate|jute.PermAdmin) != 0
	})
}

func GrantsAll(acl []jute.ACL, ids []ClientIdentity) bool {
	return slices.ContainsFunc(Writers(acl), func(id ClientIdentity) bool { return slices.Contains(ids, id) })
}

// IsExcludedBy reports whether this session cannot change a znode with an ACL.
func (tr *Tree) IsExcludedBy(acl []jute.ACL) bool {
	return FoundACL{ACL: acl, Exists: true}.excludes(tr.OwnIdentities())
}
