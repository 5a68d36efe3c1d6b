package config

// This file compares how Baton and a broker identify clients. Where they differ, Baton does not know the brokers' answer to a client.

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// tokenKeys have the secret key for delegation tokens. Kafka 2.8 has renamed the setting.
var tokenKeys = []string{"delegation.token.secret.key", "delegation.token.master.key"}

// verifiedMechanisms are the SASL mechanisms whose logins Baton can verify itself.
var verifiedMechanisms = []string{gssapi, "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}

// kafkasHandlers verify logins as Baton does. The package alone does not tell: Cloudera's handlers for LDAP and PAM are in Kafka's, too.
var kafkasHandlers = []string{
	"org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler",
	"org.apache.kafka.common.security.scram.internals.ScramServerCallbackHandler",
	"org.apache.kafka.common.security.authenticator.SaslServerCallbackHandler",
}

// handlerKey is the setting for the class that verifies logins. Brokers ignore it without the prefix of a listener and a mechanism.
func handlerKey(listener, mechanism string) string {
	return listenerPrefix + strings.ToLower(listener+"."+mechanism) + ".sasl.server.callback.handler.class"
}

func foreignHandler(class string) bool {
	return trim(class) != "" && !slices.Contains(kafkasHandlers, trim(class))
}

// unsupported returns why only brokers can verify the logins with a mechanism and its callback handler, "" if Baton can.
func unsupported(mechanism, handler string) string {
	switch {
	case !slices.Contains(verifiedMechanisms, mechanism):
		return "only brokers can verify " + mechanism
	case foreignHandler(handler):
		return "Baton cannot run the callback handler " + trim(handler)
	}
	return ""
}

// BrokerLogins is what the brokers do differently from Baton with the clients of one listener.
type BrokerLogins struct {
	// Unsupported has the mechanisms whose logins only brokers can verify, each with the reason.
	Unsupported map[string]string
	// Tokens: clients can log in to the brokers with delegation tokens.
	Tokens bool
	// Users is why the brokers may make another user name of a certificate or a Kerberos ticket, "" if they make the same.
	Users string
	// Builder is a principal builder that is not Kafka's own.
	Builder string
	// Authorizer is a setting of the authorizer that brokers have and Baton lacks.
	Authorizer string
}

// BrokerLogins returns what Baton's own configuration says about the brokers. CompareLogins adds what they report.
func (c *Config) BrokerLogins(listener string) BrokerLogins {
	s := c.ListenerSecurity(listener).SASL
	out := BrokerLogins{Unsupported: map[string]string{}, Tokens: c.DelegationTokens && slices.ContainsFunc(s.Enabled, isScram)}
	maps.Copy(out.Unsupported, s.Unsupported)
	if c.customPrincipals(listener) {
		out.Builder = c.ListenerValue(listener, builderKey)
	}
	return out
}

func isScram(mechanism string) bool { return strings.HasPrefix(mechanism, "SCRAM-") }

// shownFor returns the value that a broker's setting has for a listener.
func shownFor(shown map[string]string, listener, key string) (string, bool) {
	if v, ok := shown[listenerPrefix+strings.ToLower(listener)+"."+key]; ok {
		return v, true
	}
	v, ok := shown[key]
	return v, ok
}

// CompareLogins adds the differences of one broker, from its DescribeConfigs response. unshown names its secret settings that have a value.
func (c *Config) CompareLogins(to *BrokerLogins, listener string, shown map[string]string, unshown []string) {
	theirs := func(key string) (string, bool) { return shownFor(shown, listener, key) }
	own := c.ListenerSecurity(listener)
	var userKeys []string
	switch own.Protocol {
	case SSL:
		userKeys = []string{clientAuthKey, "ssl.principal.mapping.rules"}
	case SASLPlaintext, SASLSSL:
		enabled, _ := theirs(enabledKey)
		tokens := slices.ContainsFunc(tokenKeys, func(key string) bool { return slices.Contains(unshown, key) })
		for _, m := range items(enabled, ",") {
			if why := unsupported(m, shown[handlerKey(listener, m)]); why != "" {
				to.Unsupported[m] = why
			} else if !slices.Contains(own.SASL.Enabled, m) {
				to.Unsupported[m] = "the brokers have " + m + " in " + enabledKey + ", and Baton does not"
			}
			to.Tokens = to.Tokens || tokens && isScram(m)
		}
		if own.SASL.Kerberos != nil {
			userKeys = []string{userRuleKey}
		}
	}
	for _, key := range userKeys {
		v, ok := theirs(key)
		ours := c.ListenerValue(listener, key)
		if key == clientAuthKey { // brokers accept it in any case
			v, ours = strings.ToLower(v), strings.ToLower(ours)
		}
		if ok && !slices.Equal(items(v, ","), items(ours, ",")) {
			to.Users = fmt.Sprintf("the brokers have another %s than Baton", key)
		}
	}
	if class, _ := theirs(builderKey); foreignBuilder(class) {
		to.Builder = class
	}
	for _, key := range []string{superUsersKey, "authorizer.zookeeper.url"} {
		if slices.Contains(unshown, key) && !c.Given(key) {
			to.Authorizer = key
		}
	}
}

// PermissionDoubt returns why the brokers may decide differently about a client than Baton does with the same ACLs, "" if they decide the
// same. principal is that of the client's login or certificate, or "" if a broker has named the principal of a relayed login.
func (c *Config) PermissionDoubt(b BrokerLogins, listener, principal string) string {
	if b.Authorizer != "" {
		return "the brokers have " + b.Authorizer + ", and Baton does not"
	}
	if principal == "" {
		return ""
	}
	if b.Builder == "" {
		return b.Users
	}
	if _, mapped := c.principalRule(listener, principal); !mapped {
		return fmt.Sprintf("controller.principal.map does not say what %s makes of %s", b.Builder, principal)
	}
	return ""
}

// NamesUsersDifferently reports whether a broker makes other user names than Baton of the certificates or Kerberos principals of a
// listener. Beside a principal builder, Baton's rules imitate that class, so they differ on purpose.
func (c *Config) NamesUsersDifferently(listener string, shown map[string]string) bool {
	differs := func(key string) bool {
		theirs, ok := shownFor(shown, listener, key)
		return ok && !slices.Equal(items(theirs, ","), items(c.ListenerValue(listener, key), ","))
	}
	class, _ := shownFor(shown, listener, builderKey)
	switch own := c.ListenerSecurity(listener); {
	case foreignBuilder(class) || c.customPrincipals(listener):
		return false
	case own.Protocol == SSL:
		auth, _ := shownFor(shown, listener, clientAuthKey)
		return strings.EqualFold(auth, "none") || differs("ssl.principal.mapping.rules")
	default:
		return own.SASL.Kerberos != nil && differs(userRuleKey)
	}
}
