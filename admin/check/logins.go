package check

// This file says who can do what through Baton on each listener of the brokers, for `check`, `takeover` and `status`.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/cluster"
	"baton/cluster/published"
	"baton/config"
	"baton/internal/ordered"
)

// service is how Baton serves the clients of one listener.
type service struct {
	access []admin.ListenerAccess
	limits []limit
}

// limit names clients that cannot reach the controller. fix is empty if the finding about the authorizer has the remedy.
type limit struct {
	verdict.LimitedListener
	fix string
}

// serviceOf describes a listener that Baton opens.
func serviceOf(c *config.Config, listener string, logins config.BrokerLogins, brokers []cluster.Broker) (s service) {
	for _, r := range c.LoginRoutes(listener, logins) {
		l := limit{LimitedListener: verdict.LimitedListener{Name: listener, Clients: clientsWith(r.Login)}}
		switch {
		case r.Way == config.LoginUnserved:
			l.Reason, l.fix = r.Why, otherLogin
		case r.OwnHostOnly && len(onOwnHost(c, listener, brokers)) == 0:
			l.Reason = r.Why + ", only a broker on Baton's host can read their Kerberos tickets, and none is registered"
			l.fix = "start the broker on Baton's host, or run Baton on a broker's host with the same name in advertised.listeners"
			switch r = withoutBroker(r); r.Permissions {
			case config.PermitAll:
				l.Reason = ""
			case config.PermitSuperUsers:
				l.Clients += otherThanSuperUsers
			}
		case r.Permissions == config.PermitSuperUsers && c.AsksBrokers():
			l.Clients, l.Ignored = l.Clients+otherThanSuperUsers, true // an operator has accepted it by the fallback
			l.Reason = "Baton cannot ask the brokers' authorizer about them, because it cannot present their certificates"
			l.fix = "add clients that need the controller to " + superUsersKey + ", or let them use SASL without a certificate"
		case logins.Tokens && strings.HasPrefix(r.Login, "SCRAM-") && r.Way == config.LoginVerified:
			l.Clients, l.Ignored = clientsWith(r.Login+" and a delegation token"), true // there may be no such client
			l.Reason, l.fix = "Baton relays no login beside client certificates and the principal builder "+logins.Builder, otherLogin
		}
		if l.Reason != "" {
			s.limits = append(s.limits, l)
		}
		if r.Way != config.LoginUnserved {
			s.add(listener, r)
		}
	}
	if c.AuthorizerKind() == config.OtherAuthorizer && !c.AsksBrokers() {
		s.limits = append(s.limits, limit{LimitedListener: verdict.LimitedListener{Name: listener, Clients: "clients other than super users",
			Reason: "Baton cannot run the brokers' authorizer", Ignored: true}}) // an operator has accepted it by the fallback
	}
	return s
}

const (
	otherThanSuperUsers = " and are not super users"
	otherLogin          = "let clients that need the controller use another login or listener"
)

// withoutBroker returns what is left of a relayed route if no broker can verify its logins.
func withoutBroker(r config.LoginRoute) config.LoginRoute {
	switch {
	case !r.Verifiable || r.Permissions == config.PermitByACLs: // only the brokers' principal builder knows the names in the ACLs
		r.Way, r.Permissions = config.LoginUnserved, config.PermitNone
	case r.Permissions == config.PermitAll:
		r.Way = config.LoginVerified
	default:
		r.Way, r.Permissions = config.LoginVerified, config.PermitSuperUsers
	}
	return r
}

// onOwnHost returns the ids of the brokers that can read the Kerberos tickets of Baton's clients.
func onOwnHost(c *config.Config, listener string, brokers []cluster.Broker) (ids []int32) {
	for _, b := range brokers {
		if e, ok := b.Endpoint(listener); ok && c.OnOwnHost(listener, e.Host) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// add puts a login beside the others that are served in the same way.
func (s *service) add(listener string, r config.LoginRoute) {
	relayed := r.Way == config.LoginRelayed
	i := slices.IndexFunc(s.access, func(a admin.ListenerAccess) bool {
		return a.Relayed == relayed && a.Permissions == string(r.Permissions)
	})
	if i < 0 {
		i, s.access = len(s.access), append(s.access, admin.ListenerAccess{Name: listener, Relayed: relayed, Permissions: string(r.Permissions)})
	}
	a := &s.access[i]
	a.Logins = append(a.Logins, r.Login)
	if a.Text = clientsWith(a.Logins...); relayed {
		a.Text += " (relayed to a broker)"
	}
	a.Text += " " + permissionTexts[r.Permissions]
}

var permissionTexts = map[config.Permissions]string{
	config.PermitAll:        "may do everything",
	config.PermitByACLs:     "may do what the ACLs allow",
	config.PermitByAsking:   "may do what the brokers' authorizer allows",
	config.PermitSuperUsers: "reach the controller only if they are super users",
}

func clientsWith(logins ...string) string {
	switch {
	case slices.Equal(logins, []string{config.NoLogin}):
		return "clients without a login"
	case slices.Equal(logins, []string{config.CertificateLogin}):
		return "clients that have a certificate"
	case slices.Contains(logins, config.CertificateLogin):
		return "clients with or without a certificate"
	}
	return "clients that log in with " + strings.Join(logins, " or ")
}

// services returns the service on each listener of the brokers. The parameters are those of LimitedListeners.
func services(c *config.Config, brokers []cluster.Broker, logins func(string) config.BrokerLogins,
	closed func(string) string,
) (out []service) {
	protocols := map[string]int16{}
	for _, b := range brokers {
		for _, x := range b.Endpoints {
			protocols[x.Listener] = x.Protocol
		}
	}
	for _, name := range ordered.Keys(protocols) {
		if why := cmp.Or(unreachable(c, name, cluster.ProtocolName(protocols[name])), closed(name)); why != "" {
			out = append(out, service{limits: []limit{{LimitedListener: verdict.LimitedListener{Name: name, Clients: "clients", Reason: why}}}})
		} else {
			out = append(out, serviceOf(c, name, logins(name), brokers))
		}
	}
	return out
}

// unreachable returns why no client of a listener of the brokers can connect to Baton, "" if they can.
func unreachable(c *config.Config, listener, protocol string) string {
	switch i := slices.IndexFunc(c.AdvertisedListeners, func(l config.Listener) bool { return l.Name == listener }); {
	case i < 0:
		return "Baton has no such listener"
	case unservable(c, listener):
		return "Baton does not support its settings, see `baton config check`"
	case c.AdvertisedListeners[i].Protocol != protocol:
		return fmt.Sprintf("it uses %s on the brokers, and %s on Baton", protocol, c.AdvertisedListeners[i].Protocol)
	}
	return ""
}

// LimitedListeners returns the brokers' listeners with clients that cannot reach the controller while a Baton with this configuration is
// active. closed returns why that Baton does not publish a listener that it has opened, "" if it does.
func LimitedListeners(c *config.Config, brokers []cluster.Broker, logins func(listener string) config.BrokerLogins,
	closed func(listener string) string,
) (out []verdict.LimitedListener) {
	for _, s := range services(c, brokers, logins, closed) {
		for _, l := range s.limits {
			l.Ignored = l.Ignored || slices.Contains(c.IgnoredListeners, l.Name)
			out = append(out, l.LimitedListener)
		}
	}
	return out
}

// ListenerAccess returns what the other clients may do. The parameters are those of LimitedListeners. It returns nothing for a cluster
// without logins and without an authorizer, in which every client may do everything.
func ListenerAccess(c *config.Config, brokers []cluster.Broker, logins func(listener string) config.BrokerLogins,
	closed func(listener string) string,
) (out []admin.ListenerAccess) {
	for _, s := range services(c, brokers, logins, closed) {
		out = append(out, s.access...)
	}
	withLogin := func(a admin.ListenerAccess) bool { return !slices.Equal(a.Logins, []string{config.NoLogin}) }
	if c.AuthorizerKind() == config.NoAuthorizer && !slices.ContainsFunc(out, withLogin) {
		return nil
	}
	return out
}

// brokerLogins returns what the brokers do differently from Baton with the clients of a listener.
func (f *Facts) brokerLogins(listener string) config.BrokerLogins {
	out := f.Config.BrokerLogins(listener)
	for _, b := range f.Brokers {
		f.Config.CompareLogins(&out, listener, b.Configs, b.Unshown)
	}
	return out
}

// routes returns how Baton serves each login of a listener.
func (f *Facts) routes(listener string) []config.LoginRoute {
	return f.Config.LoginRoutes(listener, f.brokerLogins(listener))
}

// logins reports who can do what through a listener that Baton advertises at addr.
func (e *evaluation) logins(listener, addr string) {
	item, c := "listener "+listener, e.Config
	var brokers []cluster.Broker
	for _, b := range e.Brokers {
		if !b.Baton {
			brokers = append(brokers, b.Broker)
		}
	}
	s := serviceOf(c, listener, e.brokerLogins(listener), brokers)
	texts := []string{"Baton advertises " + addr}
	for _, a := range s.access {
		texts = append(texts, a.Text)
	}
	e.add(OK, item, "", "%s", strings.Join(texts, "; "))
	for _, l := range s.limits {
		if l.fix != "" {
			e.add(Warn, item, l.fix, "%s cannot reach the controller: %s. %s", l.Clients, l.Reason, published.WithoutController)
		}
	}
	for _, r := range e.routes(listener) {
		ids, left := onOwnHost(c, listener, brokers), withoutBroker(r).Permissions
		if r.OwnHostOnly && len(ids) > 0 && left != config.PermitAll {
			who := "they cannot"
			if left == config.PermitSuperUsers {
				who = "only super users among them can"
			}
			e.add(Warn, item, "before that broker stops, run `baton handover` to a Baton on the host of another broker",
				"%s can be relayed only to broker %d on Baton's host, because no other can read their Kerberos tickets. "+
					"While it is offline, %s reach the controller", clientsWith(r.Login), ids[0], who)
		}
	}
}
