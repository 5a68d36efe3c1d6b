package zkstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"baton/internal/parallel"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"

	"go.uber.org/zap"
)

// The ACLs that Kafka gives to new znodes. A server replaces the scheme auth by the identities of the connection.
var (
	openACL   = []jute.ACL{{Perms: jute.PermAll, Scheme: "world", ID: "anyone"}}
	ownersACL = []jute.ACL{{Perms: jute.PermAll, Scheme: "auth"}, {Perms: jute.PermRead, Scheme: "world", ID: "anyone"}}
	secretACL = []jute.ACL{{Perms: jute.PermAll, Scheme: "auth"}}
)

// aclOf returns the ACL that Kafka would give to a new znode. The result is shared.
func (s *Session) aclOf(path string) []jute.ACL {
	switch {
	case !s.cfg.ProtectACLs, path == "/consumers":
		return openACL
	case strings.HasPrefix(path, pathUserConfigs), strings.HasPrefix(path, "/config/brokers"), strings.HasPrefix(path, pathTokens):
		return secretACL
	case strings.HasPrefix(path, pathRequests+"/"): // answers can have what only readers of admin.listener may know
		return secretACL
	case !s.sameLogin.Load() && isBatons(path):
		// While it is unknown whether Baton has the brokers' login, its znodes must not belong to that login: a Baton with the right one could not
		// write them.
		return openACL
	}
	return ownersACL
}

// isBatons reports whether Baton has created a path, and Kafka's tools do not know it.
func isBatons(path string) bool { return path == pathBaton || strings.HasPrefix(path, pathBaton+"/") }

// prepareProtected creates the missing znodes of Kafka, and corrects the ACLs of Baton's. It does so only once it is known that the brokers
// have the same login: they could not write what another login has created.
// Until then it returns an *unpreparedError.
func (s *Session) prepareProtected(ctx context.Context) error {
	if s.prepared.Load() {
		return nil
	}
	if err := s.readIdentities(ctx); err != nil {
		return err
	}
	why, fix, err := s.readProtection(ctx)
	if err != nil {
		return err
	}
	s.sameLogin.Store(why == "")
	if why != "" {
		return &unpreparedError{why + "; " + fix}
	}
	for _, p := range persistentPaths {
		if err := s.ensure(ctx, s.abs(p)); err != nil {
			return err
		}
	}
	if err := s.repairACLs(ctx, pathBaton); err != nil {
		return err
	}
	s.prepared.Store(true)
	return nil
}

type unpreparedError struct{ why string }

func (e *unpreparedError) Error() string { return e.why }

// readIdentities reads the identities of this connection from the ACL of a temporary znode.
func (s *Session) readIdentities(ctx context.Context) error {
	if s.identities.Load() != nil {
		return nil
	}
	path := fmt.Sprintf("%s/identity-%x", pathBaton, uint64(s.ID()))
	err := s.conn.CreateAbs(ctx, s.abs(path), nil, jute.FlagEphemeral, ownersACL)
	var found []jute.ACL
	switch {
	case errors.Is(err, client.ErrInvalidACL): // none
	case err != nil && client.Classify(err) != client.NodeExists:
		return err
	default:
		if found, err = s.conn.ReadACL(ctx, path); err != nil {
			return err
		}
		if err := s.remove(ctx, path); err != nil {
			return err
		}
	}
	ids := writers(found)
	s.identities.Store(&ids)
	return nil
}

// foundACL is the ACL of a znode. It is empty if the znode does not exist, or if the server refuses to return it.
type foundACL struct {
	acl     []jute.ACL
	exists  bool
	refused error
}

func (s *Session) findACL(ctx context.Context, path string) (foundACL, error) {
	acl, err := s.conn.ReadACL(ctx, path)
	if client.Classify(err) == client.Refused {
		return foundACL{refused: err}, nil
	}
	return foundACL{acl: acl, exists: err == nil}, client.Unless(client.NoNode, err)
}

// protected reports that the znode exists and that not all clients can change it.
func (f foundACL) protected() bool { return f.exists && !slices.Contains(writers(f.acl), anyone) }

// excludes reports that the znode exists and that a client with these identities cannot change it.
func (f foundACL) excludes(own []clientIdentity) bool {
	return f.protected() && !slices.ContainsFunc(writers(f.acl), func(id clientIdentity) bool { return slices.Contains(own, id) })
}

// repairACLs gives a znode and those below it the ACLs that they would get now. Kafka's tool for this does not know Baton's znodes.
func (s *Session) repairACLs(ctx context.Context, path string) error {
	var want []jute.ACL
	for _, a := range s.aclOf(path) {
		if a.Scheme != "auth" {
			want = append(want, a)
			continue
		}
		for _, id := range *s.identities.Load() {
			want = append(want, jute.ACL{Perms: a.Perms, Scheme: id.scheme, ID: id.id})
		}
	}
	acl, err := s.conn.ReadACL(ctx, path)
	if client.Classify(err) == client.NoNode {
		return nil
	}
	if err == nil && !sameACL(acl, want) {
		err = s.conn.WriteACL(ctx, path, want)
		if err == nil {
			s.log.Info("changed the ACL of a znode", zap.String("path", path), zap.String("from", formatACL(acl)), zap.String("to", formatACL(want)))
		}
	}
	if c := client.Classify(err); c == client.Refused {
		s.log.Warn("cannot change the ACL of a znode", zap.String("path", path), zap.Error(err))
	} else if err != nil && c != client.NoNode {
		return err
	}
	names, err := s.children(ctx, path)
	if err != nil {
		return client.Unless(client.Refused, err) // that was logged above
	}
	return parallel.Do(ctx, len(names), s.cfg.InFlight, func(ctx context.Context, i int) error {
		return s.repairACLs(ctx, childPath(path, names[i]))
	})
}

func sameACL(a, b []jute.ACL) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(x jute.ACL) bool { return !slices.Contains(b, x) })
}

// clientIdentity is an authenticated identity of a ZooKeeper client.
type clientIdentity struct{ scheme, id string }

var anyone = clientIdentity{"world", "anyone"}

// String omits the hash of a password.
func (c clientIdentity) String() string {
	if c.scheme == "digest" {
		c.id, _, _ = strings.Cut(c.id, ":")
	}
	return c.scheme + ":" + c.id
}

func describe(ids []clientIdentity) string {
	if len(ids) == 0 {
		return "no identity"
	}
	texts := mapped(ids, clientIdentity.String)
	slices.Sort(texts)
	return strings.Join(texts, ", ")
}

// writers returns the identities that have all permissions. The permission to change the ACL does not matter.
func writers(acl []jute.ACL) (ids []clientIdentity) {
	for _, a := range acl {
		if a.Perms|jute.PermAdmin == jute.PermAll {
			ids = append(ids, clientIdentity{a.Scheme, a.ID})
		}
	}
	return ids
}

const (
	fixLogin   = "give Baton the JAAS file of the brokers (java.security.auth.login.config), with their login for ZooKeeper"
	fixSetting = "set zookeeper.set.acl to the same value for Baton and for the brokers"
)

// ownIdentities returns the identities of this connection. Until readIdentities has read them, it returns the usual one: `baton check`
// writes nothing.
func (s *Session) ownIdentities() []clientIdentity {
	if ids := s.identities.Load(); ids != nil {
		return *ids
	}
	var usual []clientIdentity
	if subject := s.conn.Certificate(); subject != "" {
		usual = append(usual, clientIdentity{"x509", subject})
	}
	if s.cfg.Login != nil {
		for _, id := range (*client.Login)(s.cfg.Login).IDs() {
			usual = append(usual, clientIdentity{"sasl", id})
		}
	}
	return usual
}

// compareIdentities is readProtection for a Baton with a login. Baton must be able to write the brokers' znodes, and the brokers those that
// Baton creates: otherwise no broker could be the controller after Baton.
func (s *Session) compareIdentities(ctx context.Context) (why, fix string, err error) {
	own := s.ownIdentities()
	if len(own) == 0 && s.cfg.ProtectACLs && s.cfg.Login == nil {
		return "zookeeper.set.acl is true, but the ZooKeeper servers have got no certificate of Baton",
			"set zookeeper.ssl.keystore.location, or java.security.auth.login.config to the JAAS file of the brokers", nil
	}
	if len(own) == 0 && s.cfg.ProtectACLs {
		return fmt.Sprintf("the login of user %q gives Baton no identity for ACLs", s.cfg.Login.User),
			"configure authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider on the ZooKeeper servers", nil
	}
	paths := []string{pathTopics, pathControllerEpoch}
	found, err := parallel.Collect(ctx, len(paths), paths, s.findACL)
	if err != nil {
		return "", "", err
	}
	protected := 0
	for i, f := range found {
		switch {
		case f.refused != nil:
			return fmt.Sprintf("Baton logs in to ZooKeeper as %s, which may not read the ACL of %s (%v)", describe(own), paths[i], f.refused), s.fixIdentity(), nil
		case f.excludes(own):
			return fmt.Sprintf("Baton logs in to ZooKeeper as %s, but only %s can change %s", describe(own), describe(writers(f.acl)), paths[i]), s.fixIdentity(), nil
		case f.protected():
			protected++
		}
	}
	if s.cfg.ProtectACLs && protected == len(paths) || !s.cfg.ProtectACLs && protected == 0 {
		return "", "", nil // the usual states need no more reads
	}
	// A new cluster has /brokers/topics before its first broker registers.
	return s.compareRegistrations(ctx, own, found[0].exists && found[1].exists || protected > 0)
}

// compareRegistrations compares Baton's identities and settings with those of the brokers, by the ACLs of their registrations. It is needed
// if the other znodes do not show them: while zookeeper.set.acl is being changed, and on a new cluster.
func (s *Session) compareRegistrations(ctx context.Context, own []clientIdentity, known bool) (why, fix string, err error) {
	names, err := s.children(ctx, pathBrokerIDs)
	if err != nil {
		return "", "", err
	}
	batons, err := s.children(ctx, pathBatonIDs)
	if err != nil {
		return "", "", err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(batons, name) })
	found, err := parallel.Collect(ctx, s.cfg.reads(), childPaths(pathBrokerIDs, names), s.findACL)
	open := slices.ContainsFunc(found, func(f foundACL) bool { return f.exists && !f.protected() })
	protected := slices.ContainsFunc(found, foundACL.protected)
	switch other := slices.IndexFunc(found, func(f foundACL) bool { return f.excludes(own) }); {
	case err != nil:
		return "", "", err
	case !s.cfg.ProtectACLs && !open && protected:
		return "every client could change the znodes that Baton creates, because zookeeper.set.acl is false for Baton and true for the brokers", fixSetting, nil
	case !s.cfg.ProtectACLs:
		return "", "", nil // Kafka's own controller creates open znodes, too, until the brokers protect them
	case other >= 0:
		return fmt.Sprintf("Baton logs in to ZooKeeper as %s, but broker %s as %s, so the brokers could not change the znodes that Baton creates",
			describe(own), names[other], describe(writers(found[other].acl))), s.fixIdentity(), nil
	case open && !protected:
		return fmt.Sprintf("the brokers might not be able to change the znodes that Baton creates as %s, because zookeeper.set.acl is true for Baton and false for the brokers",
			describe(own)), fixSetting, nil
	case !protected && !known:
		return fmt.Sprintf("no broker has been the controller of this cluster yet, so it is unknown whether the brokers log in to ZooKeeper as %s, too", describe(own)), "start a broker", nil
	}
	return "", "", nil
}
