package brokers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"baton/check"
	"baton/config"
	"baton/internal/base/phrase"
)

// This file decides what follows from the brokers' settings.

// unknownAuthorizer means that no broker has reported its settings yet, and Baton's own configuration has no authorizer.
const unknownAuthorizer config.AuthorizerKind = ""

// authorizer returns the kind of the brokers' authorizer. problem says why Baton cannot decide like it, "" if it can: above all, Baton
// needs the brokers' super users, which only its own configuration has. Without them it would deny the requests of brokers.
func (t *table) authorizer(now time.Time, c *config.Config) (kind config.AuthorizerKind, problem string) {
	brokers := map[string]int32{} // by class, the one with the lowest id, so that the text does not change with each reply
	for id, s := range t.counting(now) {
		if old, ok := brokers[s.Authorizer]; !ok || id < old {
			brokers[s.Authorizer] = id
		}
	}
	if len(brokers) == 0 { // when the whole cluster starts
		if c.Authorizer == "" {
			return unknownAuthorizer, ""
		}
		return c.AuthorizerKind(), authorizerProblem(c, c.Authorizer, "in Baton's own configuration")
	}
	if len(brokers) > 1 {
		delete(brokers, "") // while an authorizer is introduced, some brokers have none yet
	}
	for _, class := range slices.Sorted(maps.Keys(brokers)) {
		if problem := authorizerProblem(c, class, fmt.Sprintf("on broker %d", brokers[class])); problem != "" {
			return config.OtherAuthorizer, problem
		}
	}
	return c.AuthorizerKind(), ""
}

func authorizerProblem(c *config.Config, class, where string) string {
	why, fix := check.AuthorizerProblem(c, class)
	if why == "" {
		return ""
	}
	return fmt.Sprintf("%s is %s %s: %s; %s", check.AuthorizerKey, cmp.Or(class, "not set"), where, why, fix)
}

const holdAdvice = "run `baton handback`, so that no Baton claims it until the migration is finalized or rolled back"

// whyNoClaim returns why the brokers' settings do not allow this Baton to be the controller, "" if they do.
func (t *table) whyNoClaim(now time.Time, c *config.Config) string {
	var migrating []int32
	for id, s := range t.counting(now) {
		if s.Migrating {
			migrating = append(migrating, id)
		}
	}
	var why []string
	if len(migrating) > 0 {
		slices.Sort(migrating)
		why = append(why, fmt.Sprintf("a migration to KRaft has started: %s=true on brokers %s; %s",
			check.MigrationKey, phrase.IDs(migrating), holdAdvice))
	}
	if _, problem := t.authorizer(now, c); problem != "" {
		why = append(why, problem)
	}
	return strings.Join(why, "; ")
}

// lowest returns the lowest inter-broker protocol version of the brokers; ok is false if none is known.
func (t *table) lowest(now time.Time) (ibp config.IBP, ok bool) {
	for _, s := range t.counting(now) {
		if s.protocol != nil && (!ok || *s.protocol < ibp) {
			ibp, ok = *s.protocol, true
		}
	}
	return ibp, ok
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
	Restarts
	made time.Time
}

// compareLogins keeps its result, because each request of a client needs it.
func (t *table) compareLogins(now time.Time, c *config.Config) Logins {
	if t.logins.Config == c && now.Sub(t.logins.made) < loginsAge {
		return t.logins
	}
	t.logins = Logins{Config: c, made: now, ByListener: map[string]config.BrokerLogins{}, Retired: map[string][]string{},
		NeedsCertificate: map[string]bool{}, OtherUsers: map[string]string{}, Restarts: t.restarts.Restarts}
	for _, l := range c.Servable() {
		found := c.BrokerLogins(l.Name)
		for _, s := range t.counting(now) {
			t.logins.Reported = t.logins.Reported || s.shown != nil
			c.CompareLogins(&found, l.Name, s.shown, s.unshown)
		}
		t.logins.ByListener[l.Name], t.logins.Retired[l.Name] = found, t.retired(c, l)
		t.logins.NeedsCertificate[l.Name], t.logins.OtherUsers[l.Name] = t.needsCertificate(l), t.otherUsers(c, l)
	}
	return t.logins
}
