package config

import (
	"fmt"
	"strings"
	"testing"
)

const (
	withOAuth       = "listener.name.apps.sasl.enabled.mechanisms=OAUTHBEARER,SCRAM-SHA-256\n"
	withTokens      = "delegation.token.secret.key=k\n"
	withACLs        = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n"
	withAuthorizer  = "authorizer.class.name=org.example.A\ncontroller.authorizer.fallback="
	withBuilder     = "listener.name.apps.principal.builder.class=org.example.B\n"
	withCertificate = "listener.security.protocol.map=INTERNAL:SASL_SSL,WEB:SSL,APPS:SASL_SSL,OPEN:PLAINTEXT\n" +
		"listener.name.apps.ssl.client.auth=required\n"
	withMap = "controller.principal.map=APPS/User:bob=*\n"
)

func TestLoginRoutes(t *testing.T) {
	for _, x := range []struct{ text, listener, want string }{
		{"", "APPS", "PLAIN verified all; SCRAM-SHA-256 verified all"},
		{"", "NONE", ""},
		{withOAuth + withACLs, "APPS", "OAUTHBEARER relayed acls; SCRAM-SHA-256 verified acls"},
		{withOAuth + withCertificate, "APPS", "OAUTHBEARER relayed all; SCRAM-SHA-256 verified all"},
		{withTokens, "APPS", "PLAIN verified all; SCRAM-SHA-256 relayed all"},
		{withBuilder + withACLs, "APPS", "PLAIN relayed acls; SCRAM-SHA-256 relayed acls"},
		{withBuilder + withACLs + "controller.principal.map=APPS/*=*\n", "APPS", "PLAIN verified acls; SCRAM-SHA-256 verified acls"},
		{withOAuth + withBuilder + withCertificate, "APPS", "OAUTHBEARER unserved none; SCRAM-SHA-256 verified all"},
		{withBuilder + withCertificate + "listener.name.apps.sasl.enabled.mechanisms=OAUTHBEARER\n", "APPS", ""},
		{withBuilder + withCertificate + withACLs, "APPS", ""},
		{withOAuth + withAuthorizer + "super.users\n", "APPS", "OAUTHBEARER relayed super users; SCRAM-SHA-256 verified super users"},
		{withOAuth + withAuthorizer + "ask.brokers\n", "APPS", "OAUTHBEARER relayed asked; SCRAM-SHA-256 relayed asked"},
		{withAuthorizer + "ask.brokers\n", "OPEN", "no login verified asked"},
		{withAuthorizer + "ask.brokers\n", "WEB", "certificate verified super users"},
		{withAuthorizer + "ask.brokers\nssl.client.auth=requested\n", "WEB", "certificate verified super users; no login verified asked"},
		{withACLs + "controller.authorizer.fallback=ask.brokers\n", "APPS", "PLAIN verified acls; SCRAM-SHA-256 verified acls"},
	} {
		c := mustParse(t, secured+x.text)
		var got []string
		for _, r := range c.LoginRoutes(x.listener, c.BrokerLogins(x.listener)) {
			got = append(got, fmt.Sprint(r.Login, " ", r.Way, " ", r.Permissions))
			if (r.Why == "") != (r.Way == LoginVerified) {
				t.Errorf("%q: %+v", x.text, r)
			}
		}
		if strings.Join(got, "; ") != x.want {
			t.Errorf("%q: %q, want %q", x.text, got, x.want)
		}
	}
}

func TestRelaysUser(t *testing.T) {
	const ask, brokers, clients = withAuthorizer + "ask.brokers\n", "INTERNAL SCRAM-SHA-512 ", "APPS SCRAM-SHA-256 "
	for _, x := range []struct {
		text, login   string
		relay, verify bool
	}{
		{ask, brokers + "kafka", false, true},
		{ask + "controller.broker.principals=User:b2\n", brokers + "b2", false, true},
		{withTokens + "super.users=User:b2\n", brokers + "b2", false, true},
		{ask, brokers + "alice", true, true},
		{ask, clients + "kafka", true, true},
		{withBuilder + withMap + withACLs, clients + "bob", false, true},
		{withBuilder + withMap + withACLs, clients + "alice", true, false},
		{withBuilder, clients + "alice", true, true},
	} {
		c, login := mustParse(t, secured+x.text), strings.Fields(x.login)
		if relay, verify := c.RelaysUser(login[0], login[1], login[2], c.BrokerLogins(login[0])); relay != x.relay || verify != x.verify {
			t.Errorf("%q, %s: relay %v, verify %v", x.text, x.login, relay, verify)
		}
	}
}
