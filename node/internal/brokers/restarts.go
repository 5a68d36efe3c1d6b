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
	// seen has the listeners of Baton that a broker has had, with the same protocol.
	seen map[string]bool
}

// note stores a list of the registered brokers.
func (r *restarts) note(registered []cluster.Broker, c *config.Config) {
	r.Registered = slices.SortedFunc(slices.Values(registered), func(a, b cluster.Broker) int { return cmp.Compare(a.Epoch, b.Epoch) })
	if len(registered) == 0 {
		return
	}
	r.last, r.Newest = r.Registered, max(r.Newest, r.Registered[len(registered)-1].Epoch)
	if r.seen == nil {
		r.First, r.seen = r.Newest, map[string]bool{}
	}
	for _, l := range c.Servable() {
		r.seen[l.Name] = r.seen[l.Name] || slices.ContainsFunc(registered, func(b cluster.Broker) bool { return listens(b, l) })
	}
}

func listens(b cluster.Broker, l config.Listener) bool {
	e, ok := b.Endpoint(l.Name)
	return ok && cluster.ProtocolName(e.Protocol) == l.Protocol
}

// retired returns the logins of a listener that Baton's settings allow, and that no broker accepts any more. Offline brokers do not count,
// because they may never return.
func (t *table) retired(c *config.Config, l config.Listener) (logins []string) {
	if !t.restarts.seen[l.Name] {
		return nil
	}
	for _, r := range c.LoginRoutes(l.Name, config.BrokerLogins{}) {
		accepts := func(b cluster.Broker) bool {
			known := t.all[b.ID]
			return listens(b, l) &&
				(known == nil || known.settings == nil || !c.RefusesLogin(l.Name, r.Login, known.settings.shown, known.settings.unshown))
		}
		if !slices.ContainsFunc(t.restarts.last, accepts) {
			logins = append(logins, r.Login)
		}
	}
	return logins
}
