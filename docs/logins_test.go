package docs_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"baton/config"
	"baton/docs"
)

const loginSettings = `
zookeeper.connect=zk:2181
node.id=2000001
listeners=INTERNAL://baton:9290,APPS://baton:9291
inter.broker.listener.name=INTERNAL
listener.security.protocol.map=INTERNAL:PLAINTEXT,APPS:SASL_SSL
ssl.keystore.location=/none
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512,GSSAPI,OAUTHBEARER,OTHER
listener.name.apps.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_a=a;
listener.name.apps.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true \
	keyTab="/none" principal="kafka/baton" serviceName=kafka;
`

// TestTableOfLogins: each cell of the table in how/logins.md is what the endpoint does.
func TestTableOfLogins(t *testing.T) {
	const (
		passwords = "PLAIN,SCRAM-SHA-512"
		overTLS   = "listener.security.protocol.map=INTERNAL:PLAINTEXT,APPS:SSL\nssl.client.auth=requested\n"
		handlers  = "listener.name.apps.plain.sasl.server.callback.handler.class=x.Ldap\n" +
			"listener.name.apps.scram-sha-512.sasl.server.callback.handler.class=x.Ldap\n"
		builder    = "listener.name.apps.principal.builder.class=x.Names\n"
		misleading = builder + "listener.name.apps.ssl.client.auth=required\ncontroller.principal.map=APPS/*=*\n"
	)
	rows := []struct{ name, logins, settings string }{
		{"none", config.NoLogin, overTLS},
		{"certificate", config.CertificateLogin, overTLS},
		{"PLAIN, SCRAM", passwords, ""},
		{"Kerberos", "GSSAPI", ""},
		{"OAUTHBEARER, other mechanisms", "OAUTHBEARER,OTHER", ""},
		{"PLAIN, SCRAM with a callback handler", passwords, handlers},
		{"delegation token, and SCRAM beside it", "SCRAM-SHA-512", "delegation.token.secret.key=x\n"},
		{"PLAIN, SCRAM with a principal builder", passwords, builder},
		{"Kerberos with a principal builder", "GSSAPI", builder},
		{"PLAIN, SCRAM, Kerberos with a certificate and a principal builder", passwords + ",GSSAPI", misleading},
		{"any other login with a certificate and a principal builder", passwords + ",OAUTHBEARER,OTHER", misleading + handlers},
	}
	const other = "authorizer.class.name=x.Rules\ncontroller.authorizer.fallback="
	columns := []string{"", "authorizer.class.name=kafka.security.authorizer.AclAuthorizer", other + "ask.brokers", other + "super.users"}
	want := "| the client's login | no authorizer | Kafka's ACLs | `ask.brokers` | `super.users` |\n|---|---|---|---|---|\n"
	for _, row := range rows {
		want += "| " + row.name
		for _, column := range columns {
			c, cell := loadSettings(t, loginSettings+row.settings+column), ""
			for login := range strings.SplitSeq(row.logins, ",") {
				text := routeText(c.LoginRoute("APPS", login, c.BrokerLogins("APPS")))
				if len(c.Unservable()) > 0 || cell != "" && cell != text {
					t.Errorf("%s, %q: %s has %q beside %q; not opened: %v", row.name, column, login, text, cell, c.Unservable())
				}
				cell = text
			}
			want += " | " + cell
		}
		want += " |\n"
	}
	if !strings.Contains(docs.Text("how/logins.md"), "\n\n"+want+"\n") {
		t.Errorf("how/logins.md does not have this table:\n%s", want)
	}
}

func routeText(r config.LoginRoute) string {
	text := map[config.Permissions]string{config.PermitAll: "everything", config.PermitByACLs: "ACLs", config.PermitByAsking: "asked",
		config.PermitSuperUsers: "super users", config.PermitNone: "no"}[r.Permissions]
	switch {
	case r.OwnHostOnly:
		return "relayed on the host, " + text
	case r.Way == config.LoginRelayed:
		return "relayed, " + text
	}
	return text
}

func loadSettings(t *testing.T, text string) *config.Config {
	t.Helper()
	dir := t.TempDir()
	file, conf := filepath.Join(dir, "baton.properties"), filepath.Join(dir, "krb5.conf")
	err := errors.Join(os.WriteFile(conf, []byte("[libdefaults]\ndefault_realm = EXAMPLE.TEST\n"), 0o600),
		os.WriteFile(file, []byte(text+"\njava.security.krb5.conf="+conf), 0o600))
	c, _, loadErr := config.Load(file, nil, nil)
	if err := errors.Join(err, loadErr); err != nil {
		t.Fatal(err)
	}
	return c
}
