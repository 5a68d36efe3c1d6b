package config

import (
	"fmt"
	"strings"
	"testing"
)

// A mechanism that only brokers can verify does not keep Baton from serving the others of a listener.
func TestMechanismsThatBatonLacks(t *testing.T) {
	const (
		apps = "listener.name.apps."
		ldap = "org.apache.kafka.common.security.ldap.internals.LdapPlainServerCallbackHandler"
		// Handlers need no users in the login module.
		handler = apps + "plain.sasl.jaas.config=a.PlainLoginModule required;\n" +
			apps + "plain.sasl.server.callback.handler.class=" + ldap + "\n"
	)
	for name, x := range map[string]struct{ text, listener, want string }{
		"the brokers' listener": {"sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER\n", "INTERNAL",
			"SASL_SSL map[OAUTHBEARER:only brokers can verify OAUTHBEARER]"},
		"a listener for clients": {apps + "sasl.enabled.mechanisms=OAUTHBEARER,PLAIN\n", "APPS",
			"SASL_PLAINTEXT map[OAUTHBEARER:only brokers can verify OAUTHBEARER]"},
		"a handler": {handler, "APPS", "SASL_PLAINTEXT map[PLAIN:Baton cannot run the callback handler " + ldap + "]"},
		"only a handler": {handler + apps + "sasl.enabled.mechanisms=PLAIN\n", "APPS",
			"SASL_PLAINTEXT map[PLAIN:Baton cannot run the callback handler " + ldap + "]"},
		"Kafka's handler": {apps + "plain.sasl.server.callback.handler.class=" + kafkasHandlers[0] + "\n", "APPS", "SASL_PLAINTEXT map[]"},
	} {
		c, warnings, err := loadSecured(t, "", x.text)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if s := c.ListenerSecurity(x.listener); fmt.Sprint(s.Protocol, " ", s.SASL.Unsupported) != x.want {
			t.Errorf("%s: %s %v, want %s", name, s.Protocol, s.SASL.Unsupported, x.want)
		}
		if text := fmt.Sprint(warnings); strings.Contains(text, "nobody can log in") || strings.Contains(text, "for Baton alone") {
			t.Errorf("%s: %s", name, text)
		}
	}
}

func TestPermissionDoubt(t *testing.T) {
	const builder, bob = builderKey + "=org.example.B\n", "controller.principal.map=WEB/User:bob=*\n"
	const rules = "listener.name.web.ssl.principal.mapping.rules"
	for name, x := range map[string]struct {
		own     string
		shown   map[string]string
		unshown []string
		want    string
	}{
		"the same": {own: "super.users=User:a\n", unshown: []string{"super.users"},
			shown: map[string]string{rules: "RULE:^CN=(.*?),.*$/$1/L, DEFAULT", clientAuthKey: "required"}},
		"a builder in the file":    {own: builder + bob, want: "does not say what org.example.B makes of User:alice"},
		"a builder of the brokers": {shown: map[string]string{builderKey: "org.example.B"}, want: "org.example.B"},
		"a mapped principal":       {own: builder + "controller.principal.map=WEB/User:alice=*\n"},
		"other rules":              {shown: map[string]string{rules: "DEFAULT"}, want: "another ssl.principal.mapping.rules"},
		"super users":              {unshown: []string{"super.users"}, want: "the brokers have super.users"},
	} {
		c := mustParse(t, secured+x.own)
		b := c.BrokerLogins("WEB")
		c.CompareLogins(&b, "WEB", x.shown, x.unshown)
		if got := c.PermissionDoubt(b, "WEB", "User:alice"); !strings.Contains(got, x.want) || (got == "") != (x.want == "") {
			t.Errorf("%s: %q, want %q", name, got, x.want)
		}
	}
}
