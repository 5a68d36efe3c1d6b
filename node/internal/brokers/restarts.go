package brokers

// This file finds out what brokers may have withdrawn from clients by a restart.

import (
	"cmp"
	"slices"

	"baton/cluster"
	"baton/config"
	"baton/epoch"
)

// Restarts has the order in which the brokers have started.
type Restarts struct {
	// Registered is ordered by broker epoch, and never changed.
	Registered []cluster.Broker
	// First and Newest are the highest broker epochs in the first list of brokers, and in all lists.
	First, Newest epoch.Broker
}

// restarts is what the table keeps of the lists of brokers.
type restarts struct {
	Restarts
	last []cluster.Broker // the last list that was not empty
}

// note stores a list of the registered brokers.
func (r *restarts) note(registered []cluster.Broker) {
	r.Registered = slices.SortedFunc(slices.Values(registered), func(a, b cluster.Broker) int { return cmp.Compare(a.Epoch, b.Epoch) })
	if len(registered) == 0 {
		return
	}
	r.last, r.Newest = r.Registered, max(r.Newest, r.Registered[len(registered)-1].Epoch)
	r.First = cmp.Or(r.First, r.Newest)
}

// serves reports whether a broker has a listener of Baton. One that registers PLAINTEXT may have a proxy for TLS.
func serves(b cluster.Broker, l config.Listener) bool {
	e, ok := b.Endpoint(l.Name)
	return listens(b, l) || ok && cluster.ProtocolName(e.Protocol) == config.Plaintext &&
		(l.Protocol == config.SSL || l.Protocol == config.SASLSSL)
}

func listens(b cluster.Broker, l config.Listener) bool {
	e, ok := b.Endpoint(l.Name)
	return ok && cluster.ProtocolName(e.Protocol) == l.Protocol
}

// retired returns the logins of a listener that Baton's settings allow, and that no broker accepts any more. Offline brokers do not count,
// because they may never return.
func (t *table) retired(c *config.Config, l config.Listener) (logins []string) {
	last := t.restarts.last
	if len(last) == 0 || slices.ContainsFunc(last, func(b cluster.Broker) bool { return serves(b, l) && !listens(b, l) }) {
		return nil
	}
	for _, r := range c.LoginRoutes(l.Name, config.BrokerLogins{}) {
		if t.allRefuse(l, func(s *settings) bool { return c.RefusesLogin(l.Name, r.Login, s.Configs, s.Unshown) }) {
			logins = append(logins, r.Login)
		}
	}
	return logins
}

// allRefuse reports whether the brokers with a listener refuse a kind of client. One that has not shown its settings counts only if none
// has. Otherwise each new broker would let these clients in again while it starts.
func (t *table) allRefuse(l config.Listener, refuses func(*settings) bool) bool {
	unknown, refused := false, false
	for _, b := range t.restarts.last {
		switch known := t.all[b.ID]; {
		case !listens(b, l):
		case known == nil || known.settings == nil || known.settings.Configs == nil:
			unknown = true
		case refuses(known.settings):
			refused = true
		default:
			return false
		}
	}
	return refused || !unknown
}

// needsCertificate reports whether all brokers with a listener require a certificate besides the SASL login.
func (t *table) needsCertificate(l config.Listener) bool {
	return l.Protocol == config.SASLSSL &&
		t.allListening(l, func(s *settings) bool { return config.NeedsCertificateWithSASL(l.Name, s.Configs, s.Since28()) })
}

// allListening is allRefuse for a listener that a broker has.
func (t *table) allListening(l config.Listener, refuses func(*settings) bool) bool {
	return slices.ContainsFunc(t.restarts.last, func(b cluster.Broker) bool { return listens(b, l) }) && t.allRefuse(l, refuses)
}

// otherUsers returns why the registered brokers identify the clients of a listener differently from Baton, "" if they do not. Beside a
// principal builder, Baton's rules imitate that class, so they differ on purpose.
func (t *table) otherUsers(c *config.Config, l config.Listener) string {
	if t.needsCertificate(l) && c.ListenerSecurity(l.Name).TLS.ClientAuth == "none" {
		return "the brokers have another ssl.client.auth than Baton"
	}
	found := c.BrokerLogins(l.Name)
	for _, b := range t.restarts.Registered {
		if known := t.all[b.ID]; listens(b, l) && known != nil && known.settings != nil {
			c.CompareLogins(&found, l.Name, known.settings.Configs, known.settings.Unshown)
		}
	}
	if found.Builder != "" {
		return ""
	}
	return found.Users
}
