package check

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"baton/cluster"
	"baton/config"
	"baton/internal/auth/acl"
	"baton/testbed/kit/securetest"
)

const (
	scram      = "SCRAM-SHA-256"
	askingSets = AuthorizerKey + "=x.Y " + FallbackKey + "=" + config.FallbackAskBrokers
	kerberized = "listener.name.client.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true " +
		`storeKey=true keyTab="/none" principal="kafka/baton@EXAMPLE.COM" serviceName=kafka;`
)

// withLogins gives the listener CLIENT SASL, with the mechanisms of Baton and of the brokers.
func withLogins(t *testing.T, f *Facts, ours, theirs string, sets ...string) {
	withProtocol(t, f, config.SASLPlaintext, append(sets, mechanismsKey+"="+ours)...)
	for i := range f.Brokers {
		f.Brokers[i].Configs[mechanismsKey] = theirs
	}
}

// withProtocol gives the listener CLIENT a protocol, and the brokers Baton's authorizer.
func withProtocol(t *testing.T, f *Facts, protocol string, sets ...string) {
	dir := t.TempDir()
	file, conf := filepath.Join(dir, "baton.properties"), filepath.Join(dir, "krb5.conf")
	lines := append([]string{properties, "ssl.keystore.location=/none", "java.security.krb5.conf=" + conf,
		"listener.security.protocol.map=INTERNAL:PLAINTEXT,CLIENT:" + protocol}, sets...)
	err := errors.Join(os.WriteFile(conf, []byte("[libdefaults]\ndefault_realm = EXAMPLE.COM\n"), 0o600),
		os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
	if err == nil {
		f.Config, _, err = config.Load(file, nil, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	for i := range f.Brokers {
		f.Brokers[i].Endpoints[1].Protocol, _ = cluster.ProtocolNumber(protocol)
		f.Brokers[i].Configs[AuthorizerKey] = f.Config.Authorizer
	}
}

func findingsOf(f *Facts, item string) (out []Finding) {
	return slices.DeleteFunc(Evaluate(f).Findings, func(x Finding) bool { return x.Item != item })
}

func TestWhoCanDoWhat(t *testing.T) {
	asking := strings.Fields(askingSets)
	const relayed, asked = " (relayed to a broker) ", "may do what the brokers' authorizer allows"
	for name, x := range map[string]struct {
		change  func(*Facts)
		access  string
		warning string
	}{
		"no login": {func(*Facts) {}, "clients without a login may do everything", ""},
		"verified and relayed": {func(f *Facts) { withLogins(t, f, scram, scram+",OAUTHBEARER", AuthorizerKey+"="+aclAuthorizer) },
			"with OAUTHBEARER" + relayed + "may do what the ACLs allow; clients that log in with SCRAM-SHA-256 may do what the ACLs allow", ""},
		"a handler on a broker": {func(f *Facts) {
			withLogins(t, f, scram, scram)
			f.Brokers[1].Configs["listener.name.client.scram-sha-256.sasl.server.callback.handler.class"] = "org.example.Ldap"
		}, scram + relayed + "may do everything", ""},
		"delegation tokens": {func(f *Facts) {
			withLogins(t, f, scram, scram)
			f.Brokers[0].Unshown = []string{"delegation.token.master.key"}
		}, scram + relayed + "may do everything", ""},
		"asked": {func(f *Facts) { withLogins(t, f, scram+",OAUTHBEARER", scram+",OAUTHBEARER", asking...) },
			"with OAUTHBEARER or SCRAM-SHA-256" + relayed + asked, ""},
		"not asked": {func(f *Facts) { withLogins(t, f, scram, scram, asking[0], FallbackKey+"=super.users") },
			"SCRAM-SHA-256 reach the controller only if they are super users", ""},
		"a certificate cannot be relayed": {func(f *Facts) { withProtocol(t, f, config.SSL, append(asking, "ssl.client.auth=requested")...) },
			"a certificate reach the controller only if they are super users; clients without a login " + asked,
			"clients that have a certificate and are not super users cannot reach the controller"},
		"a builder could see Baton's certificate": {func(f *Facts) {
			withProtocol(t, f, config.SASLSSL, "listener.name.client.ssl.client.auth=required", mechanismsKey+"=OAUTHBEARER,"+scram,
				"listener.name.client."+builderKey+"=x.Names")
		}, "; clients that log in with SCRAM-SHA-256 may do everything", "with OAUTHBEARER cannot reach the controller"},
		"the same with tokens": {func(f *Facts) {
			withProtocol(t, f, config.SASLSSL, "listener.name.client.ssl.client.auth=required", mechanismsKey+"="+scram,
				"listener.name.client."+builderKey+"=x.Names", "delegation.token.secret.key=x")
		}, "SCRAM-SHA-256 may do everything", "and a delegation token cannot reach the controller"},
		"Kerberos without a broker on the host": {func(f *Facts) { withLogins(t, f, "GSSAPI", "GSSAPI", append(asking, kerberized)...) },
			"GSSAPI reach the controller only if they are super users", "only a broker on Baton's host can read their Kerberos tickets"},
		"Kerberos with one": {func(f *Facts) {
			withLogins(t, f, "GSSAPI", "GSSAPI", append(asking, kerberized)...)
			f.Brokers[1].Endpoints[1].Host = "10.0.0.5"
		}, "GSSAPI" + relayed + asked, "can be relayed only to broker 2 on Baton's host"},
		"Kerberos needs no broker without an authorizer": {func(f *Facts) {
			withLogins(t, f, "GSSAPI", "GSSAPI", kerberized, "listener.name.client."+builderKey+"=x.Names")
		}, "GSSAPI may do everything", ""},
	} {
		f := healthy(t)
		x.change(f)
		found := findingsOf(f, "listener CLIENT")
		warned := len(found) == 2 && found[1].Level == Warn && found[1].Fix != "" && strings.Contains(found[1].Detail, x.warning)
		if found[0].Level != OK || !strings.HasSuffix(found[0].Detail, x.access) ||
			x.warning == "" && len(found) > 1 || x.warning != "" && !warned {
			t.Errorf("%s: %+v", name, found)
		}
	}
}

func TestMechanismThatOnlyBatonHas(t *testing.T) {
	evaluateEach(t, map[string]spoiled{"SCRAM-SHA-512": {func(f *Facts) { withLogins(t, f, scram+",SCRAM-SHA-512", scram) },
		[]string{"fail listener.name.client.sasl.enabled.mechanisms: differently"}}})
}

func TestListenersInTheStatus(t *testing.T) {
	unserved := []string{"ssl.engine.factory.class=x.Engine"}
	for want, change := range map[string]func(*Facts){
		"": func(*Facts) {},
		"CLIENT [OAUTHBEARER] true all;INTERNAL [no login] false all;": func(f *Facts) { withLogins(t, f, "OAUTHBEARER", "OAUTHBEARER") },
		"CLIENT clients false;": func(f *Facts) { withProtocol(t, f, config.SSL, unserved...) },
		"CLIENT clients true;": func(f *Facts) {
			withProtocol(t, f, config.SSL, append(unserved, "verdict.ignored.listeners=client")...)
		},
		"NEW clients false;":      func(f *Facts) { f.Brokers[0].Endpoints[1].Listener = "NEW" },
		"INTERNAL clients false;": func(f *Facts) { f.Brokers[0].Endpoints[0].Protocol, _ = cluster.ProtocolNumber("SSL") },
		"CLIENT [no login] false asked;INTERNAL [no login] false asked;": func(f *Facts) { f.Config = parse(t, strings.Fields(askingSets)...) },
		"CLIENT [no login] false super users;INTERNAL [no login] false super users;" +
			"CLIENT clients other than super users true;INTERNAL clients other than super users true;": func(f *Facts) {
			f.Config = parse(t, AuthorizerKey+"=x.Y", FallbackKey+"=super.users")
		},
	} {
		f, got := healthy(t), ""
		change(f)
		brokers, published := []cluster.Broker{f.Brokers[0].Broker}, func(string) string { return "" }
		for _, a := range ListenerAccess(f.Config, brokers, f.Config.BrokerLogins, published) {
			got += fmt.Sprintf("%s %s %v %s;", a.Name, a.Logins, a.Relayed, a.Permissions)
		}
		for _, l := range LimitedListeners(f.Config, brokers, f.Config.BrokerLogins, published) {
			got += fmt.Sprintf("%s %s %v;", l.Name, l.Clients, l.Ignored)
		}
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestAskingIsRecommendedWithItsLimits(t *testing.T) {
	for _, fallback := range []string{"", config.FallbackSuperUsers, config.FallbackAskBrokers} {
		f := healthy(t)
		withProtocol(t, f, config.Plaintext, AuthorizerKey+"=x.Y", FallbackKey+"="+fallback)
		r := Evaluate(f)
		text := fmt.Sprint(r.Findings)
		for _, want := range []string{"without Describe|only with Describe", "audit log misses", "Baton's address|address see Baton's"} {
			if !slices.ContainsFunc(strings.Split(want, "|"), func(s string) bool { return strings.Contains(text, s) }) {
				t.Errorf("%q: no %q in %s", fallback, want, text)
			}
		}
		if strings.Contains(text, askBrokers) != (fallback != config.FallbackAskBrokers) || (r.Failures > 0) != (fallback == "") {
			t.Errorf("%q: %s", fallback, text)
		}
	}
}

func TestCreateWithoutDescribeIsNamed(t *testing.T) {
	allow := func(user string, o acl.Operation) acl.Entry {
		return acl.Entry{Principal: "User:" + user, Host: acl.EveryHost, Operation: o, Permission: acl.Allow}
	}
	topics := func(kind acl.PatternType, name string) acl.Pattern {
		return acl.Pattern{Type: acl.Topic, PatternType: kind, Name: name}
	}
	f := healthy(t)
	withProtocol(t, f, config.Plaintext, append(strings.Fields(askingSets), "super.users=User:root")...)
	f.ListedACLs = []acl.Change{
		{Pattern: topics(acl.Prefixed, "app-"), Entries: []acl.Entry{allow("alice", acl.Create), allow("carol", acl.Create),
			allow("bob", acl.Read)}},
		{Pattern: topics(acl.Literal, "*"), Entries: []acl.Entry{allow("alice", acl.Write), allow("dave", acl.Describe)}},
		{Pattern: acl.Pattern{Type: acl.Cluster, PatternType: acl.Literal, Name: acl.ClusterName},
			Entries: []acl.Entry{allow("dave", acl.Create), allow("root", acl.Create), allow("ops", acl.All)}},
	}
	const want = "lists no Describe for User:carol on topics that begin with app-, User:dave on the cluster"
	if found := findingsOf(f, FallbackKey)[0]; !strings.HasSuffix(found.Detail, want) || !strings.Contains(found.Fix, "allow Describe") {
		t.Errorf("%+v", found)
	}
}

func TestBrokersNeedToBeKnownWithAnotherAuthorizer(t *testing.T) {
	for setting, want := range map[string]int{"super.users=User:one": 1, "super.users=User:two": 0,
		"controller.broker.principals=User:two": 0} {
		f := healthy(t)
		withProtocol(t, f, config.Plaintext, append(strings.Fields(askingSets), setting)...)
		f.Brokers[0].Principal, f.Brokers[1].Principal = config.Anonymous, "User:two"
		if found := findingsOf(f, "broker permissions"); len(found) != want {
			t.Errorf("%s: %+v", setting, found)
		}
	}
}

// Baton relays logins to the address that a broker advertises for the same listener, and verifies its certificate first.
func TestListenerThatCannotBeRelayed(t *testing.T) {
	s := newSite(t)
	other, err := securetest.NewCA("other")
	if err != nil {
		t.Fatal(err)
	}
	stores := func(ca *securetest.Pair, name string) string {
		return s.settings(ca, name, securetest.Options{Hosts: []string{"127.0.0.1"}})
	}
	c := parseText(t, overTLS+stores(s.ca, "baton")+"listeners=INTERNAL://127.0.0.1:9290,APPS://127.0.0.1:9291\n"+
		"listener.security.protocol.map=INTERNAL:SSL,APPS:SASL_SSL\nsasl.enabled.mechanisms=OAUTHBEARER\n"+
		"listener.name.apps.ssl.client.auth=required\n")
	trusted := stores(s.ca, "one")
	good, foreign := s.broker(1, trusted).Endpoints[0], s.broker(1, stores(other, "two")).Endpoints[0]
	silent := good
	silent.Host, silent.Port, _ = serve(t, func(net.Conn) {})
	for name, x := range map[string]struct {
		apps []cluster.Endpoint
		want []string
	}{
		"both work":  {[]cluster.Endpoint{good, good}, nil},
		"one closes": {[]cluster.Endpoint{good, silent}, []string{"of brokers 2 (broker 2 at " + silent.Address(), "tries the other brokers"}},
		"another CA": {[]cluster.Endpoint{foreign, foreign}, []string{"brokers 1, 2", "not in the trust store", "cannot reach the controller"}},
	} {
		var brokers []cluster.Broker
		for i, apps := range x.apps {
			apps.Listener = "APPS"
			apps.Protocol, _ = cluster.ProtocolNumber(config.SASLSSL)
			b := s.broker(int32(i+1), trusted)
			b.Endpoints = append(b.Endpoints, apps)
			brokers = append(brokers, b)
		}
		f := s.gather(c, brokers...)
		found := findingsOf(f, "listener APPS")
		if len(f.Relays) != 2 || len(found) != 1+min(1, len(x.want)) {
			t.Fatalf("%s: %+v\n%+v", name, f.Relays, found)
		}
		for _, want := range x.want {
			if found[1].Level != Warn || !strings.Contains(found[1].Detail, want) {
				t.Errorf("%s: no %q in %+v", name, want, found[1])
			}
		}
	}
}

// Releases without relaying did not open such a listener, and their configurations stay valid.
func TestCertificateOfARelayedListenerPreventsNoTakeover(t *testing.T) {
	for mechanism, want := range map[string]Level{"OAUTHBEARER": Warn, scram: Fail} {
		f := healthy(t)
		withProtocol(t, f, config.SASLSSL, mechanismsKey+"="+mechanism)
		f.Certificates = []Certificate{{Listener: "CLIENT", HandshakeErr: "another host"}}
		if found := findingsOf(f, "certificate CLIENT"); found[0].Level != want {
			t.Errorf("%s: %+v", mechanism, found)
		}
	}
}
