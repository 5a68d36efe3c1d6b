package check

// Brokers do not show the value of allow.everyone.if.no.acl.found. Baton asks them with each client's login, where it can repeat that.

import (
	"slices"
	"strings"

	"baton/cluster"
	"baton/config"
	"baton/internal/auth/acl"
)

// MayAllowEveryone reports whether the broker has the setting, with any value.
func (b *Broker) MayAllowEveryone() bool {
	return slices.Contains(b.Unshown, config.AllowEveryoneKey) || strings.EqualFold(b.Configs[config.AllowEveryoneKey], "true")
}

// listenerValue returns the value that a setting has for a listener of the broker.
func (b *Broker) listenerValue(listener, key string) string {
	if v, ok := b.Configs[listenerPrefix(listener)+key]; ok {
		return v
	}
	return b.Configs[key]
}

// HasUnrepeatableLogins reports whether clients of a listener can log in with a certificate or a Kerberos ticket, which Baton lacks.
func (b *Broker) HasUnrepeatableLogins(listener, protocol string) bool {
	switch protocol {
	case config.SSL:
		clientAuth := b.listenerValue(listener, "ssl.client.auth")
		return isSet(clientAuth) && !strings.EqualFold(clientAuth, "none")
	case config.SASLPlaintext, config.SASLSSL:
		return strings.Contains(b.listenerValue(listener, mechanismsKey), "GSSAPI")
	}
	return false
}

// HidesTopics reports whether the broker has an authorizer, or demands a login or a certificate at one of its endpoints.
func (b *Broker) HidesTopics(endpoints []cluster.Endpoint) bool {
	return b.hasAuthorizer() || slices.ContainsFunc(endpoints, func(e cluster.Endpoint) bool {
		protocol := cluster.ProtocolName(e.Protocol)
		required := strings.EqualFold(strings.TrimSpace(b.listenerValue(e.Listener, "ssl.client.auth")), "required")
		return strings.HasPrefix(protocol, "SASL") || protocol == config.SSL && required
	})
}

func (f *Facts) mayAllowEveryone() bool {
	return slices.ContainsFunc(f.Brokers, func(b Broker) bool { return b.MayAllowEveryone() })
}

// aclsWith returns the ACLs with a value of the setting.
func (f *Facts) aclsWith(allowEveryone bool) *acl.ACLs {
	return f.ACLs.With(acl.Settings{SuperUsers: f.Config.SuperUsers, AllowEveryoneIfNoACLFound: allowEveryone})
}

// aclsOf returns the ACLs with the value that explains a broker's decisions about Baton. If both do, that of Baton's files counts.
func (e *evaluation) aclsOf(b *Broker) *acl.ACLs {
	inFiles := e.Config.AllowEveryoneIfNoACLFound
	explains := func(allowEveryone bool) bool {
		other, _ := e.otherDecision(b.Access, e.aclsWith(allowEveryone))
		return other == ""
	}
	if b.Access != nil && (inFiles || b.MayAllowEveryone() || b.Denied) && !explains(inFiles) && explains(!inFiles) {
		return e.aclsWith(!inFiles)
	}
	return e.aclsWith(inFiles)
}

// allowEveryone warns of the clients for which neither a broker nor a broker's file tells Baton the value.
func (e *evaluation) allowEveryone() {
	c := e.Config
	if e.ACLs == nil || !e.mayAllowEveryone() || c.BrokersFileStates(config.AllowEveryoneKey) ||
		c.Given(config.AllowEveryoneKey) && !c.AllowEveryoneIfNoACLFound {
		return
	}
	for _, l := range c.Servable() {
		if slices.ContainsFunc(e.Brokers, func(b Broker) bool { return b.HasUnrepeatableLogins(l.Name, l.Protocol) }) {
			e.add(Warn, config.AllowEveryoneKey, "set broker.config, and remove the key from Baton's own file; or set it to false for Baton",
				"the brokers have this setting, and Baton cannot ask them for clients of listener %s with a certificate or with Kerberos: "+
					"it closes the connection if one of these asks for a resource without ACLs", l.Name)
		}
	}
}
