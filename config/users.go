package config

// This file has the settings that brokers read only when they start, and that Baton follows without a restart.

import (
	"maps"
	"slices"
	"strings"
)

const superUsersKey = "super.users"

// AllowEveryoneKey opens the resources without ACLs to all clients. Brokers show whether they have it, but not its value.
const AllowEveryoneKey = "allow.everyone.if.no.acl.found"

// HasPassword reports whether Baton's own login is one with a user name and a password.
func (s SASL) HasPassword() bool {
	return s.OAuth == nil && s.User != "" && (s.Mechanism == "PLAIN" || isScram(s.Mechanism))
}

// isPasswordModule reports whether a key has the login module for PLAIN or SCRAM.
func isPasswordModule(key string) bool {
	return slices.ContainsFunc([]string{".plain.", ".scram-sha-256.", ".scram-sha-512."}, func(mechanism string) bool {
		return strings.HasSuffix(key, mechanism+loginKey)
	})
}

// withPasswords returns s with the users for PLAIN of next, and with its login unless one of them needs tickets or tokens.
func (s SASL) withPasswords(next SASL) SASL {
	if s.Users = next.Users; next.HasPassword() && (s.HasPassword() || s.User == "" && s.OAuth == nil) {
		s.Mechanism, s.User, s.Password, s.Token = next.Mechanism, next.User, next.Password, next.Token
	}
	return s
}

// SameLogin reports whether two logins of Baton have the same mechanism, user and password.
func (s SASL) SameLogin(other SASL) bool {
	return s.Mechanism == other.Mechanism && s.User == other.User && s.Password == other.Password && s.Token == other.Token
}

// changedPasswords returns the listeners for which withPasswords changes something.
func (c *Config) changedPasswords(next *Config) (listeners []string) {
	for _, name := range slices.Sorted(maps.Keys(c.security)) {
		s, n := c.security[name], next.security[name]
		if now := s.SASL.withPasswords(n.SASL); n.Protocol == s.Protocol && !(now.SameLogin(s.SASL) && maps.Equal(now.Users, s.SASL.Users)) {
			listeners = append(listeners, name)
		}
	}
	return listeners
}

// HasUsers reports whether there is anything that WithUsers could change.
func (c *Config) HasUsers() bool {
	for _, s := range c.security {
		if s.SASL.HasPassword() || slices.Contains(s.SASL.Enabled, "PLAIN") {
			return true
		}
	}
	return c.Authorizer != ""
}

// WithUsers is Reload for only the passwords of the listeners, super.users and allow.everyone.if.no.acl.found. changed names what differs.
func (c *Config) WithUsers(next *Config) (_ *Config, changed []string) {
	out := *c
	out.origins, out.security = maps.Clone(c.origins), maps.Clone(c.security)
	for _, name := range c.changedPasswords(next) {
		s := c.security[name]
		s.SASL = s.SASL.withPasswords(next.security[name].SASL)
		out.security[name], changed = s, append(changed, "the logins of listener "+name)
	}
	if c.Authorizer == "" || c.AuthorizerKind() != next.AuthorizerKind() {
		return &out, changed // the super users of another authorizer, or of none, could leave out the brokers
	}
	out.SuperUsers, out.AllowEveryoneIfNoACLFound = next.SuperUsers, next.AllowEveryoneIfNoACLFound
	for _, key := range []string{superUsersKey, AllowEveryoneKey} {
		if c.Value(key) != next.Value(key) || c.GivenForBaton(key) != next.GivenForBaton(key) {
			changed = append(changed, key)
		}
		out.takeOrigin(next, key)
	}
	return &out, changed
}

// WithClusterWide is Reload for only the cluster-wide settings and the policies. It returns c if they are the same. Baton's own file may be
// that of a broker, so what it switches off can end with the broker's restart, too.
func (c *Config) WithClusterWide(next *Config) *Config {
	out, same := *c, maps.Equal(c.unsupported, next.unsupported)
	out.origins, out.unsupported = maps.Clone(c.origins), next.unsupported
	for _, s := range specs {
		if s.clusterWide && (s.format(c) != s.format(next) || c.switchesOff(&s) != next.switchesOff(&s)) {
			_ = s.parse(&out, s.format(next)) // parse has accepted the value before
			out.takeOrigin(next, s.key)
			same = false
		}
	}
	if same {
		return c
	}
	return &out
}

func (c *Config) takeOrigin(from *Config, key string) {
	if delete(c.origins, key); from.Given(key) {
		c.origins[key] = from.origins[key]
	}
}

// BrokersFileStates reports whether the value of a setting is that of a broker's own file, which may leave it out. Unlike a copy in Baton's
// file, that one changes with the broker.
func (c *Config) BrokersFileStates(key string) bool { return c.hasBrokersFile && !c.GivenForBaton(key) }

// RefusesLogin reports whether a broker's settings show that a listener does not accept a login of LoginRoutes. shown and unshown are those
// of CompareLogins.
func (c *Config) RefusesLogin(listener, login string, shown map[string]string, unshown []string) bool {
	theirs := func(key string) (string, bool) {
		v, ok := shownFor(shown, listener, key)
		return v, ok && !slices.Contains(unshown, listenerPrefix+strings.ToLower(listener)+"."+key)
	}
	switch c.ListenerSecurity(listener).Protocol {
	case SSL:
		v, ok := theirs(clientAuthKey)
		return ok && login == NoLogin && strings.EqualFold(v, "required")
	case SASLPlaintext, SASLSSL:
		v, ok := theirs(enabledKey)
		return ok && !slices.Contains(items(v, ","), login)
	}
	return false
}

// NeedsCertificateWithSASL reports whether a broker's SASL_SSL listener requires a certificate. Only the key with the listener's prefix
// applies there, and only since Kafka 2.8, whatever the inter-broker protocol is.
func NeedsCertificateWithSASL(listener string, shown map[string]string, since28 bool) bool {
	return since28 && strings.EqualFold(shown[listenerPrefix+strings.ToLower(listener)+"."+clientAuthKey], "required")
}
