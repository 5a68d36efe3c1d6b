package verdict

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"baton/analysis/explain"
)

// This file has the causes outside of Kafka: the KDC, the token endpoint, DNS and the network. Open connections hide them,
// until a restart needs new ones.

// Kinds of causes that explain why new connections fail.
const (
	kdcOffline      = "kdc-offline"
	kerberosLogin   = "kerberos-login"
	endpointOffline = "token-endpoint-offline"
	oauthLogin      = "oauth-login"
	noDNS           = "dns"
	newConnections  = "new-connections"
)

const restartNothing = "until then, do not restart brokers or Batons"

// outside returns the one cause that keeps this Baton from opening new connections, if there is one.
func (f *Facts) outside() []Cause {
	if c, ok := f.noNames(); ok { // the KDC's name is not resolved either
		return []Cause{c}
	}
	if f.Tickets != nil {
		return []Cause{f.noTickets()}
	}
	if f.Tokens != nil {
		return []Cause{f.noTokens()}
	}
	if c, ok := f.rejectedToken(); ok {
		return []Cause{c}
	}
	if c, ok := f.noNewConnections(); ok {
		return []Cause{c}
	}
	return nil
}

func isOutside(c Cause) bool {
	return slices.Contains([]string{kdcOffline, kerberosLogin, endpointOffline, oauthLogin, noDNS, newConnections}, c.Kind)
}

func (f *Facts) noTickets() Cause {
	t, self := f.Tickets, f.Control.self()
	c := Cause{Kind: kdcOffline, Impact: NoNewConnections, Title: "The KDC does not answer", Since: t.Since, blocks: true,
		noStartBefore: "the KDC answers again",
		Steps:         step("Start the KDC, or repair the network to it", restartNothing+": they cannot start without it", checkCommand)}
	others := "Brokers and clients need the KDC to log in. Their own tickets may expire sooner, and a broker that cannot renew its " +
		"ticket refuses new logins."
	if !t.NoKDC {
		c.Kind, c.Title, c.noStartBefore = kerberosLogin, "Baton gets no Kerberos tickets", "Baton gets tickets again"
		c.Steps = step(upper(shorten(t.Fix, maxText)), restartNothing, checkCommand)
		others = "Brokers with the same principal or keytab cannot log in either."
	}
	tickets := self + " has no ticket, so it cannot log in anywhere."
	switch {
	case t.Expire.After(f.Now):
		when := f.future(t.Expire)
		c.Until, c.summary = t.Expire, c.Title+". Tickets expire at "+when+"."
		tickets = "The tickets of " + self + " expire at " + when + ". From then on, it has only the connections that are open."
	case !t.Expire.IsZero():
		c.Impact, c.summary = NoRepair, c.Title+". Tickets have expired."
		tickets = "The tickets of " + self + " expired at " + clock(t.Expire) + ". It can use only the connections that are open, " +
			"so it cannot reach a broker that restarts, and no standby can take over."
	}
	c.Details = []string{sentence(shorten(t.Why, maxText)), tickets, others}
	return c
}

// future formats a time, with its date if it is a day away or more.
func (f *Facts) future(t time.Time) string {
	if t.Sub(f.Now) >= 24*time.Hour {
		return explain.Stamp(t)
	}
	return clock(t)
}

func (f *Facts) noTokens() Cause {
	t, self := f.Tokens, f.Control.self()
	c := Cause{Kind: endpointOffline, Impact: NoNewConnections, Title: "The OAuth token endpoint does not answer", Since: t.Since,
		blocks: true, noStartBefore: "the token endpoint answers again",
		Steps: step("Start the token endpoint, or repair the network to it", restartNothing+": they need a token", checkCommand)}
	others := "Brokers and clients need the endpoint, too. Their own tokens may expire sooner."
	if !t.NoEndpoint {
		c.Kind, c.Title, c.noStartBefore = oauthLogin, "Baton gets no OAuth token", "Baton gets tokens again"
		c.Steps = step(upper(t.Fix), restartNothing+"; after a change of the settings, run `baton config reload`", checkCommand)
		others = "Brokers with the same settings get no token either."
	}
	token := self + " has no token, so it cannot log in to any broker."
	switch {
	case t.Valid && t.Expires.IsZero():
		token = self + " uses its last token, which does not say when it expires."
	case t.Valid:
		c.Until, c.summary = t.Expires, c.Title+". The token expires at "+f.future(t.Expires)+"."
		token = "The token of " + self + " expires at " + f.future(t.Expires) + ". Until then, it works as usual."
	case !t.Expires.IsZero():
		c.Impact, c.summary = NoRepair, c.Title+". The token has expired."
		token = "The token of " + self + " expired at " + clock(t.Expires) + ". It cannot log in, and brokers that end a session " +
			"with its token accept no more requests on open connections."
	}
	c.Details = []string{sentence(t.Why), token, others}
	return c
}

// rejectedToken finds that all brokers reject the token. If only some do, the cause is in these brokers.
func (f *Facts) rejectedToken() (Cause, bool) {
	failures, brokers := f.newFailures()
	failures = slices.DeleteFunc(failures, func(n Failure) bool { return !n.Refused })
	t := f.RejectedToken
	if t == nil || len(failures) == 0 || len(failures) < brokers {
		return Cause{}, false
	}
	return Cause{Kind: oauthLogin, Impact: NoNewConnections, Title: "All brokers reject Baton's OAuth token", Since: failures[0].Since,
		blocks: true, noStartBefore: "the brokers accept Baton's token", Details: []string{sentence(t.Why)},
		Steps: step(upper(t.Fix), restartNothing, checkCommand)}, true
}

// newFailures returns the failures of new connections to the registered brokers, by id, and how many brokers there are.
func (f *Facts) newFailures() (failures []Failure, brokers int) {
	for _, id := range slices.Sorted(maps.Keys(f.Brokers)) {
		if n := f.Brokers[id].New; !n.Since.IsZero() {
			failures = append(failures, n)
		}
	}
	if f.Cluster == nil {
		return failures, len(failures)
	}
	return failures, len(f.Cluster.Brokers)
}

// noNames finds that DNS fails. One name that is missing may have been removed with its host.
func (f *Facts) noNames() (Cause, bool) {
	failures, brokers := f.newFailures()
	failures = slices.DeleteFunc(failures, func(n Failure) bool { return !n.NoName })
	servers := f.Control.servers(func(s ZooKeeperServer) bool { return s.NoName })
	ofBrokers := len(failures) > 0 && len(failures) >= brokers
	if !ofBrokers && (len(servers) == 0 || len(servers) < len(f.Control.ZooKeeper)) {
		return Cause{}, false
	}
	c := Cause{Kind: noDNS, Impact: NoNewConnections, Title: "DNS does not resolve the names of the ZooKeeper servers", blocks: true,
		noStartBefore: "DNS works again",
		Steps:         step("Repair DNS", restartNothing+": they need it to connect to each other", checkCommand)}
	if ofBrokers {
		c.Title, c.Since = "DNS does not resolve the names of the brokers", failures[0].Since
		c.Details = append(c.Details, lastError(failures[0].Why))
	} else {
		c.Details = append(c.Details, f.Control.self()+" cannot resolve "+shorten(strings.Join(servers, ", "), maxText)+".")
	}
	c.Details = append(c.Details, "Open connections still work. Baton cannot reach a broker that restarts, and no standby can take over.")
	return c, true
}

// noNewConnections finds that no broker or no ZooKeeper server accepts new connections, although open ones show that they run.
func (f *Facts) noNewConnections() (Cause, bool) {
	ctl := f.Control
	failures, brokers := f.newFailures()
	running := slices.ContainsFunc(slices.Collect(maps.Values(f.Brokers)), func(b BrokerFacts) bool {
		return !b.New.Since.IsZero() && b.Silent.IsZero()
	})
	c := Cause{Kind: newConnections, Impact: NoNewConnections, blocks: true, noStartBefore: "new connections work again",
		Details: []string{"The open connections of " + ctl.self() + " still work. New ones of brokers and clients may fail, too."}}
	switch offline := ctl.offlineServers(); {
	case running && len(failures) >= brokers:
		c.Title, c.Since = "Baton cannot open a new connection to any broker", failures[0].Since
		c.Details = append(c.Details, lastError(failures[0].Why))
		c.Steps = step("Check the firewall between Baton and the brokers, and the brokers' limits for connections", restartNothing, checkCommand)
		if failures[0].Refused {
			c.Title = "All brokers refuse new logins of Baton"
			c.Steps[0].Do = "Check Baton's password and certificate, and the certificates of the brokers"
		}
	case ctl.NoSession == "" && !ctl.Starting && ctl.Unasked == "" && len(offline) > 0 && len(offline) == len(ctl.ZooKeeper):
		c.Title = "Baton cannot open a new connection to ZooKeeper"
		c.Details = append(c.Details, fmt.Sprintf("It has tried %s.", shorten(strings.Join(offline, ", "), maxText)))
		c.Steps = step("Check the firewall in front of ZooKeeper, and its maxClientCnxns", restartNothing, checkCommand)
	default:
		return Cause{}, false
	}
	return c, true
}
