package access

import (
	"baton/admin"
	"baton/admin/check"
	"baton/analysis/verdict"
	"baton/config"
	"baton/kafka/server"
	"baton/zkstore/znode"
)

// LimitedListeners returns the listeners with clients that cannot reach the controller while this Baton is active.
func (a *Access) LimitedListeners() []verdict.LimitedListener {
	c, logins := a.brokerLogins()
	return check.LimitedListeners(c, a.Brokers.Registered(), logins, a.Security.WhyUnpublished)
}

// maxWarned keeps the member znode small.
const maxWarned = 20

// WarnedListeners returns those of which the verdict warns, for commands that can read only ZooKeeper.
func (a *Access) WarnedListeners() (out []znode.LimitedListener) {
	for _, l := range a.LimitedListeners() {
		if !l.Ignored && len(out) < maxWarned {
			out = append(out, znode.LimitedListener{Name: l.Name, Clients: l.Clients, Reason: l.Reason})
		}
	}
	return out
}

// ListenerAccess returns what the other clients may do through this Baton.
func (a *Access) ListenerAccess() []admin.ListenerAccess {
	c, logins := a.brokerLogins()
	return check.ListenerAccess(c, a.Brokers.Registered(), logins, a.Security.WhyUnpublished)
}

func (a *Access) brokerLogins() (*config.Config, func(listener string) config.BrokerLogins) {
	known := a.Brokers.Logins()
	return known.Config, func(listener string) config.BrokerLogins { return known.ByListener[listener] }
}

// BrokerFacts implements server.Config.BrokerFacts.
func (a *Access) BrokerFacts(listener string) server.BrokerFacts {
	known := a.Brokers.Logins()
	return server.BrokerFacts{Registered: known.Registered, First: known.First, Newest: known.Newest,
		Users: known.Config.ListenerSecurity(listener).SASL.Users, Retired: known.Retired[listener],
		NeedsCertificate: known.NeedsCertificate[listener], Unserved: !known.Served[listener], OtherUsers: known.AllOtherUsers[listener],
		Everyone: server.EveryoneInFiles{Allows: known.Config.AllowEveryoneIfNoACLFound, Given: known.Config.Given(config.AllowEveryoneKey),
			OfBroker: known.Config.BrokersFileStates(config.AllowEveryoneKey)},
		OtherBuilder: known.ByListener[listener].Builder != "", OtherAuthorizer: a.authorization.Load().kind == config.OtherAuthorizer}
}
