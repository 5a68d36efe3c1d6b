package access

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"baton/config"
	"baton/internal/cached"
	"baton/internal/secure/sasl"
	"baton/node/internal/brokers"
	"baton/node/internal/session"
)

// This file finds out whether Baton knows the brokers' answer to a client. The endpoint refuses a client only then. Otherwise it closes the
// connection, and the client asks a broker.

// filesAge is how often failed logins make Baton read its configuration files, at most.
const filesAge = 2 * time.Second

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
	files := &cached.Value[*config.Config]{Read: a.readFiles, Timeout: 5 * time.Second, ValidFor: cached.For(filesAge)}
	for _, l := range c.Servable() {
		if s := c.ListenerSecurity(l.Name); s.Protocol == config.SASLPlaintext || s.Protocol == config.SASLSSL {
			doubt := func(mechanism string) string { return a.loginDoubt(l.Name, mechanism, files.Recent) }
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
		return "", fmt.Errorf("%w, which has the users' credentials", session.ErrNone)
	}
	return s.Scram(ctx, mechanism, user)
}

// loginDoubt implements sasl.Doubt for a listener. files returns the configuration as it is on disk now, nil if that is invalid.
func (a *Access) loginDoubt(listener, mechanism string, files func() *config.Config) string {
	known := a.Brokers.Logins()
	switch b := known.ByListener[listener]; {
	case !known.Reported:
		return "no broker has reported its settings yet"
	case b.Unsupported[mechanism] != "":
		return b.Unsupported[mechanism]
	case mechanism == sasl.GSSAPI:
		return b.Users
	case mechanism == sasl.Plain:
		return plainDoubt(known.Config, files(), listener)
	}
	return ""
}

// plainDoubt returns why the brokers may have other users for PLAIN than Baton. They do not show them, but they have the same files.
func plainDoubt(running, files *config.Config, listener string) string {
	own := running.ListenerSecurity(listener).SASL
	switch {
	case !slices.Contains(own.Enabled, sasl.Plain):
		return ""
	case len(own.Users) == 0:
		return "Baton has no users for PLAIN"
	case files == nil || !maps.Equal(own.Users, files.ListenerSecurity(listener).SASL.Users):
		return "the users for PLAIN may have changed since Baton has started; restart it"
	}
	return ""
}

// readFiles reads the configuration without applying it. An invalid one is nil and no error, so that it replaces the last valid one.
func (a *Access) readFiles(context.Context) (*config.Config, error) {
	if a.Load == nil {
		return a.Env.Config(), nil
	}
	c, err := a.Load()
	if err != nil {
		c = nil
	}
	return c, nil
}
