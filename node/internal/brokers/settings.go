package brokers

import (
	"slices"
	"time"

	"baton/admin/check"
	"baton/cluster"
	"baton/config"
)

// This file decides what follows from the brokers' settings for logins, permissions and the protocol.

// unknownAuthorizer means that no broker has reported its settings yet, and Baton's own configuration has no authorizer.
const unknownAuthorizer config.AuthorizerKind = ""

// reported returns the replies of the brokers whose settings count.
func (t *table) reported(now time.Time) check.Reported {
	r := check.Reported{Denied: t.deniedByAll()}
	for _, s := range t.counting(now) {
		r.Brokers = append(r.Brokers, s.Broker)
	}
	return r
}

// authorizer returns the kind of the brokers' authorizer. problem says why Baton cannot decide like it, "" if it can.
func (t *table) authorizer(now time.Time, c *config.Config) (kind config.AuthorizerKind, problem string) {
	r := t.reported(now)
	switch barrier := r.AuthorizerBarrier(c); {
	case len(r.Brokers) == 0 && c.Authorizer == "":
		return unknownAuthorizer, ""
	case barrier != nil:
		return config.OtherAuthorizer, barrier.String()
	}
	return c.AuthorizerKind(), ""
}

// lowest returns the lowest inter-broker protocol version of the brokers. That of Baton's files stands for brokers that hide theirs.
func (t *table) lowest(now time.Time, inFiles config.IBP) config.IBP {
	var all []config.IBP
	for _, s := range t.counting(now) {
		if s.protocol != nil {
			all = append(all, *s.protocol)
		} else if s.Denied {
			all = append(all, min(inFiles, s.HighestProtocol()))
		}
	}
	if len(all) == 0 {
		return inFiles
	}
	return slices.Min(all)
}

// loginsAge is how long a comparison with the brokers is used, unless one of them reports its settings. The settings of an offline broker
// stop counting without an event.
const loginsAge = time.Minute

// Logins is what the brokers do differently from Baton with the clients of each listener. Its maps are never changed.
type Logins struct {
	Config     *config.Config // Baton's side of the comparison
	Reported   bool           // at least one broker has shown its settings
	ByListener map[string]config.BrokerLogins
	Retired    map[string][]string // by listener, the logins that no broker accepts any more
	// NeedsCertificate has the listeners on which all brokers require a certificate besides the SASL login.
	NeedsCertificate map[string]bool
	OtherUsers       map[string]string // by listener, why the registered brokers identify its clients differently
	AllOtherUsers    map[string]bool   // the listeners on which all of them make other user names
	Served           map[string]bool   // the listeners that a registered broker has
	// MayAllowEveryone: a broker has allow.everyone.if.no.acl.found, or that is unknown.
	MayAllowEveryone bool
	Restarts
	made time.Time
}

// compareLogins keeps its result, because each request of a client needs it.
func (t *table) compareLogins(now time.Time, c *config.Config) Logins {
	if t.logins.Config == c && now.Sub(t.logins.made) < loginsAge {
		return t.logins
	}
	t.logins = Logins{Config: c, made: now, ByListener: map[string]config.BrokerLogins{}, Retired: map[string][]string{},
		NeedsCertificate: map[string]bool{}, OtherUsers: map[string]string{}, AllOtherUsers: map[string]bool{}, Served: map[string]bool{},
		Restarts: t.restarts.Restarts, MayAllowEveryone: t.mayAllowEveryone(c)}
	for _, l := range c.Servable() {
		found := c.BrokerLogins(l.Name)
		for _, s := range t.counting(now) {
			t.logins.Reported = t.logins.Reported || s.Configs != nil
			c.CompareLogins(&found, l.Name, s.Configs, s.Unshown)
		}
		t.logins.ByListener[l.Name], t.logins.Retired[l.Name] = found, t.retired(c, l)
		t.logins.NeedsCertificate[l.Name], t.logins.OtherUsers[l.Name] = t.needsCertificate(l), t.otherUsers(c, l)
		t.logins.AllOtherUsers[l.Name] = t.allListening(l, func(s *settings) bool { return c.NamesUsersDifferently(l.Name, s.Configs) })
		t.logins.Served[l.Name] = slices.ContainsFunc(t.restarts.Registered, func(b cluster.Broker) bool { return serves(b, l) })
	}
	return t.logins
}

// mayAllowEveryone reports whether a broker can have allow.everyone.if.no.acl.found=true. A broker's file stands for brokers that have not
// shown whether they have the setting.
func (t *table) mayAllowEveryone(c *config.Config) bool {
	shown := false
	for r := range t.registrations {
		if s := t.all[r.ID].settings; s != nil && !s.Denied {
			if shown = true; s.MayAllowEveryone() {
				return true
			}
		}
	}
	return !shown && (c.AllowEveryoneIfNoACLFound || !c.BrokersFileStates(config.AllowEveryoneKey))
}
