package config

// This file decides who verifies a login, Baton or a broker, and who then decides what the client may do.

import (
	"maps"
	"slices"
	"strings"
)

// The values of controller.authorizer.fallback.
const (
	// FallbackAskBrokers: Baton asks a broker what a client may do, on a connection with the client's own login.
	FallbackAskBrokers = "ask.brokers"
	// FallbackSuperUsers: only super users and brokers reach the controller.
	FallbackSuperUsers = "super.users"
)

// AsksBrokers reports whether Baton asks the brokers for the decisions of an authorizer that it cannot run.
func (c *Config) AsksBrokers() bool {
	return c.AuthorizerKind() == OtherAuthorizer && c.AuthorizerFallback == FallbackAskBrokers
}

// The logins of listeners without SASL.
const (
	CertificateLogin = "certificate"
	NoLogin          = "no login"
)

// LoginWay says who verifies a login.
type LoginWay string

// The ways of a login.
const (
	// LoginVerified: Baton verifies the login itself, or there is none.
	LoginVerified LoginWay = "verified"
	// LoginRelayed: Baton passes the login on to the same listener of a broker, and asks that broker for the principal.
	LoginRelayed LoginWay = "relayed"
	// LoginUnserved: Baton closes the connection, and the client cannot reach the controller.
	LoginUnserved LoginWay = "unserved"
)

// Permissions says who decides what a client may do through Baton.
type Permissions string

// The sources of permissions.
const (
	// PermitAll: the brokers have no authorizer.
	PermitAll Permissions = "all"
	// PermitByACLs: Baton evaluates Kafka's ACLs, with the client's own address.
	PermitByACLs Permissions = "acls"
	// PermitByAsking: a broker asks its authorizer, which sees Baton's address.
	PermitByAsking Permissions = "asked"
	// PermitSuperUsers: only super users and brokers reach the controller.
	PermitSuperUsers Permissions = "super users"
	// PermitNone: the login is not served.
	PermitNone Permissions = "none"
)

// LoginRoute says how Baton serves the clients of a listener that have one kind of login.
type LoginRoute struct {
	// Login is a SASL mechanism, CertificateLogin or NoLogin.
	Login string
	Way   LoginWay
	// Why is the reason for LoginRelayed or LoginUnserved, as a clause.
	Why         string
	Permissions Permissions
	// Verifiable: Baton can verify a relayed login itself, unless it has a delegation token. It does so if no broker accepts the
	// connection, and for the users of RelaysUser. With another authorizer, such a client has PermitSuperUsers if it uses Kerberos.
	Verifiable bool
	// OwnHostOnly: only the broker on Baton's host has the key for the client's Kerberos ticket. See OnOwnHost.
	OwnHostOnly bool
}

// LoginRoutes returns a route for each login that a listener of Baton or of the brokers accepts. It returns none for a listener that
// Baton does not open. b is from BrokerLogins and CompareLogins.
func (c *Config) LoginRoutes(listener string, b BrokerLogins) (out []LoginRoute) {
	var logins []string
	switch s := c.ListenerSecurity(listener); {
	case s.Protocol == "":
	case s.Protocol == SASLPlaintext, s.Protocol == SASLSSL:
		logins = slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Clone(s.SASL.Enabled), maps.Keys(b.Unsupported)))))
	case s.Protocol == Plaintext, s.TLS.ClientAuth == "none":
		logins = []string{NoLogin}
	case s.TLS.ClientAuth == "required":
		logins = []string{CertificateLogin}
	default:
		logins = []string{CertificateLogin, NoLogin}
	}
	for _, login := range logins {
		out = append(out, c.LoginRoute(listener, login, b))
	}
	return out
}

// LoginRoute returns the route of one login of a listener. A mechanism that is not enabled has LoginVerified, because Baton rejects it.
func (c *Config) LoginRoute(listener, login string, b BrokerLogins) LoginRoute {
	r, s := LoginRoute{Login: login, Way: LoginVerified}, c.ListenerSecurity(listener)
	onlyBrokers := b.Unsupported[login]
	switch {
	case onlyBrokers != "":
		r.Why = onlyBrokers
	case !slices.Contains(s.SASL.Enabled, login):
	case c.AsksBrokers():
		r.Why = "Baton asks the brokers' authorizer with the client's own login"
	case b.Tokens && isScram(login):
		r.Why = "the brokers have delegation tokens"
	case b.Builder != "" && !c.mapsPrincipal(listener, "*"):
		r.Why = "Baton cannot run the principal builder " + b.Builder
	}
	switch mistaken := certificateMisleads(s, b.Builder); {
	case r.Why == "":
	case mistaken != "" && onlyBrokers != "":
		r.Way, r.Why = LoginUnserved, onlyBrokers+", and "+mistaken
	case mistaken != "":
		r.Why = ""
	default:
		r.Way, r.Verifiable, r.OwnHostOnly = LoginRelayed, onlyBrokers == "", login == gssapi
	}
	r.Permissions = c.permissions(r)
	return r
}

// certificateMisleads returns why no login of a listener can be relayed, "" if they can. A principal builder sees the certificate beside
// the login, and on a relayed connection that is Baton's.
func certificateMisleads(s ListenerSecurity, builder string) string {
	if s.Protocol != SASLSSL || s.TLS.ClientAuth == "none" || builder == "" {
		return ""
	}
	return "the principal builder " + builder + " could take Baton's certificate for that of the client"
}

func (c *Config) permissions(r LoginRoute) Permissions {
	switch kind := c.AuthorizerKind(); {
	case r.Way == LoginUnserved:
		return PermitNone
	case kind == NoAuthorizer:
		return PermitAll
	case kind == KafkaACLs:
		return PermitByACLs
	case c.AsksBrokers() && (r.Way == LoginRelayed || r.Login == NoLogin):
		return PermitByAsking
	}
	return PermitSuperUsers
}

// RelaysUser decides about one login with a password or a ticket on a route that is Verifiable. user is the name that the client gives.
// relay is false for brokers, so that ISR changes do not depend on a second connection. verify is false if Baton would not know the
// principal, so that the login has to fail if no broker accepts the connection.
func (c *Config) RelaysUser(listener, mechanism, user string, b BrokerLogins) (relay, verify bool) {
	s, login := c.ListenerSecurity(listener), "User:"+user
	mapped := c.mapsPrincipal(listener, login)
	if verify = b.Builder == "" || mapped || c.AuthorizerKind() == NoAuthorizer; !verify {
		return true, false
	}
	if !s.OnlyClients && mechanism == c.ListenerValue("", mechanismKey) {
		principal := c.MapPrincipal(listener, login)
		if user == s.SASL.User || principal == c.OwnPrincipal() || slices.Contains(c.SuperUsers, principal) ||
			slices.Contains(c.BrokerPrincipals, principal) {
			return false, true
		}
	}
	return c.AsksBrokers() || b.Tokens && isScram(mechanism) || !mapped, true
}

func (c *Config) mapsPrincipal(listener, principal string) bool {
	_, mapped := c.principalRule(listener, principal)
	return mapped
}

// OptionalListener reports whether only clients use a listener, and Baton could serve none of them without relaying. Releases without
// relaying did not open such a listener, so their configurations may have a port or a certificate for it that cannot work. Baton then
// starts without it.
func (c *Config) OptionalListener(listener string) bool {
	s := c.ListenerSecurity(listener)
	if !s.OnlyClients || len(s.SASL.Enabled) == 0 {
		return false
	}
	mapped := slices.ContainsFunc(c.PrincipalMap, func(r PrincipalRule) bool { return r.Listener == listener })
	return !slices.ContainsFunc(s.SASL.Enabled, func(m string) bool { return s.SASL.Unsupported[m] == "" }) ||
		c.customPrincipals(listener) && c.AuthorizerKind() != NoAuthorizer && !mapped
}

// OnOwnHost reports whether a broker advertises the same host for a listener as Baton. Clients then get the same Kerberos ticket for both.
func (c *Config) OnOwnHost(listener, host string) bool {
	own, ok := findListener(c.AdvertisedListeners, strings.ToUpper(listener))
	return ok && strings.EqualFold(own.Host, host)
}
