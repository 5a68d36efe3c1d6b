package access

import (
	"context"
	"fmt"
	"time"

	"baton/admin/facts"
	"baton/config"
	"baton/kafka/sasl"
	"baton/node/internal/brokers"
	"baton/node/internal/session"
)

// This file finds out whether Baton knows the brokers' answer to a client. The endpoint refuses a client only then. Otherwise it closes the
// connection, and the client asks a broker.

// PermissionDoubt implements server.Config.Doubt.
func (a *Access) PermissionDoubt(listener, principal string) string {
	if a.authorization.Load().kind == config.OtherAuthorizer {
		return "Baton cannot run the brokers' authorizer"
	}
	s, watched, known := a.Role.Standing().Session, a.known().watched, a.Brokers.Logins()
	switch unread := a.newACLs.Load(); {
	case !watched || s == nil || !s.Connected() || !s.LeaseValid():
		return "Baton cannot read the ACLs at the moment, and they may have changed"
	case unread != nil && time.Since(unread.since) >= newACLsWait: // a newer change was reported after the request had arrived
		return "Baton has not read the last change of the ACLs yet"
	}
	return known.Config.PermissionDoubt(known.ByListener[listener], listener, principal)
}

// Logins returns server.Config.SASL.
func (a *Access) Logins() func(listener string) *sasl.Server {
	c, servers := a.Env.Config(), map[string]*sasl.Server{}
	for _, l := range c.Servable() {
		if s := c.ListenerSecurity(l.Name); s.Protocol == config.SASLPlaintext || s.Protocol == config.SASLSSL {
			doubt := func(mechanism string) string { return a.loginDoubt(l.Name, mechanism) }
			servers[l.Name] = a.Security.LoginServer(s, credentials{a.Role}).InPlaceOfBrokers(doubt).Relaying(routes{a.Brokers, l.Name})
		}
	}
	return func(listener string) *sasl.Server { return servers[listener] }
}

// routes implements sasl.Routes for a listener, with what the brokers have reported.
type routes struct {
	brokers  *brokers.Registry
	listener string
}

// Route implements sasl.Routes.
func (r routes) Route(mechanism string) config.LoginRoute {
	known := r.brokers.Logins()
	return known.Config.LoginRoute(r.listener, mechanism, known.ByListener[r.listener])
}

// RelaysUser implements sasl.Routes.
func (r routes) RelaysUser(mechanism, user string) (relay, verify bool) {
	known := r.brokers.Logins()
	return known.Config.RelaysUser(r.listener, mechanism, user, known.ByListener[r.listener])
}

// credentials implements sasl.Credentials with the users in ZooKeeper.
type credentials struct{ role session.Source }

// Scram implements sasl.Credentials.
func (c credentials) Scram(ctx context.Context, mechanism, user string) (string, error) {
	s := c.role.Standing().Session
	if s == nil {
		return "", fmt.Errorf("%w, which has the users' credentials", facts.ErrNoSession)
	}
	return s.Scram(ctx, mechanism, user)
}

// loginDoubt implements sasl.Doubt for a listener.
func (a *Access) loginDoubt(listener, mechanism string) string {
	known := a.Brokers.Logins()
	switch b := known.ByListener[listener]; {
	case !known.Reported:
		return "no broker has reported its settings yet"
	case b.Unsupported[mechanism] != "":
		return b.Unsupported[mechanism]
	case mechanism == sasl.GSSAPI:
		return b.Users
	}
	return ""
}
