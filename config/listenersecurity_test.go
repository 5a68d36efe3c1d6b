package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
)

// secured is a file of a broker with SASL_SSL between brokers, SSL for some clients and SASL_PLAINTEXT for others.
const secured = `node.id=2000001
zookeeper.connect=zk:2181
listeners=INTERNAL://h:1,WEB://h:2,APPS://h:3,OPEN://h:4
listener.security.protocol.map=INTERNAL:SASL_SSL,WEB:SSL,APPS:SASL_PLAINTEXT,OPEN:PLAINTEXT
inter.broker.listener.name=INTERNAL
sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
sasl.enabled.mechanisms=SCRAM-SHA-512
listener.name.apps.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
listener.name.internal.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
  username='kafka' password="` + marker + `";
listener.name.apps.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="kafka" password="` + marker + `0" \
  user_kafka="` + marker + `0" user_alice="` + marker + `1";
connections.max.reauth.ms=1000
listener.name.apps.connections.max.reauth.ms=2000
listener.name.apps.plain.connections.max.reauth.ms=3000
ssl.keystore.location=/etc/kafka/keystore.p12
ssl.keystore.password=` + marker + `2
ssl.truststore.location=/etc/kafka/truststore.jks
ssl.client.auth=required
listener.name.web.ssl.key.password=` + marker + `3
listener.name.web.ssl.keystore.location=/etc/kafka/web.jks
listener.name.web.ssl.endpoint.identification.algorithm=
listener.name.web.ssl.principal.mapping.rules=RULE:^CN=(.*?),.*$/$1/L,DEFAULT
`

func TestListenerSecurity(t *testing.T) {
	c, warnings, err := Parse(strings.NewReader(secured), "f", nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(warnings); got != "[listener APPS uses SASL_PLAINTEXT with PLAIN: clients send their passwords unencrypted]" {
		t.Error(got)
	}
	trust := Store{Key: "ssl.truststore.location", Location: "/etc/kafka/truststore.jks", Type: "JKS"}
	tls := TLS{KeyStore: Store{Key: "ssl.keystore.location", Location: "/etc/kafka/keystore.p12", Type: "JKS", Password: NewSecret(marker + "2"), KeyPassword: NewSecret(marker + "2")},
		TrustStore: trust, Protocols: []string{"TLSv1.2", "TLSv1.3"}, VerifyHost: true, ClientAuth: "none"}
	web := tls
	web.KeyStore = Store{Key: "listener.name.web.ssl.keystore.location", Location: "/etc/kafka/web.jks", Type: "JKS", Password: NewSecret(marker + "2"), KeyPassword: NewSecret(marker + "3")}
	web.VerifyHost, web.ClientAuth = false, "required"
	second := time.Second
	for _, want := range []ListenerSecurity{
		{Listener: "INTERNAL", Protocol: SASLSSL, TLS: tls, SASL: SASL{Mechanism: "SCRAM-SHA-512", User: "kafka", Password: NewSecret(marker), Enabled: []string{"SCRAM-SHA-512"},
			Users: map[string]Secret{}, MaxReauth: map[string]time.Duration{"SCRAM-SHA-512": second}, MaxReceiveSize: 524288, FailureDelay: second / 10}},
		{Listener: "WEB", Protocol: SSL, OnlyClients: true, TLS: web},
		{Listener: "APPS", Protocol: SASLPlaintext, OnlyClients: true, SASL: SASL{Mechanism: "PLAIN", User: "kafka", Password: NewSecret(marker + "0"), Enabled: []string{"PLAIN", "SCRAM-SHA-256"},
			Users:     map[string]Secret{"kafka": NewSecret(marker + "0"), "alice": NewSecret(marker + "1")},
			MaxReauth: map[string]time.Duration{"PLAIN": 3 * second, "SCRAM-SHA-256": 2 * second}, MaxReceiveSize: 524288, FailureDelay: second / 10}},
		{Listener: "OPEN", Protocol: Plaintext, OnlyClients: true},
		{},
	} {
		got := c.ListenerSecurity(strings.ToLower(want.Listener))
		if got.TLS.Principals != nil {
			if name, ok := got.TLS.Principals.Apply("CN=Alice,O=Acme"); name != "alice" || !ok || want.Listener != "WEB" {
				t.Errorf("%s: %q, %v", want.Listener, name, ok)
			}
			got.TLS.Principals = nil
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\ngot  %+v\nwant %+v", want.Listener, got, want)
		}
	}
	if got := formatListeners(c.Servable()) + fmt.Sprint(len(c.Publishable(nil)), c.Unservable()); got != "INTERNAL://h:1,WEB://h:2,APPS://h:3,OPEN://h:44 []" {
		t.Error(got)
	}
	if c.ZooKeeperTLS() != nil || c.OwnPrincipal() != "User:kafka" {
		t.Error(c.ZooKeeperTLS(), c.OwnPrincipal())
	}
	entries := fmt.Sprint(c.Effective(nil))
	for _, want := range []string{"{listener.name.web.ssl.key.password [hidden] file", "{listener.name.web.ssl.keystore.location /etc/kafka/web.jks file", "{ssl.key.password  default"} {
		if !strings.Contains(entries, want) {
			t.Errorf("missing %q", want)
		}
	}
	checkHidden(t, "Config", fmt.Sprintf("%v %+v %#v %v", c, *c, *c, entries))
}

func TestChangedListenerSettings(t *testing.T) {
	c := mustParse(t, secured)
	next := mustParse(t, strings.Replace(secured, marker+"3", "new"+marker, 1)+"listener.name.web.ssl.client.auth=none\nlistener.name.apps.connections.max.reauth.ms=5\n")
	applied, restart := c.Reloadable(next)
	if got := fmt.Sprint(applied, restart); got != `[listener.name.web.ssl.client.auth: "" -> "none" listener.name.web.ssl.key.password: changed] [listener.name.apps.connections.max.reauth.ms: "2000" -> "5"]` {
		t.Error(got)
	}
	now := c.Reload(next)
	if s := now.ListenerSecurity("WEB"); s.TLS.ClientAuth != "none" || s.TLS.KeyStore.KeyPassword != NewSecret("new"+marker) {
		t.Errorf("%+v", s)
	}
	if !reflect.DeepEqual(now.ListenerSecurity("APPS"), c.ListenerSecurity("APPS")) || c.ListenerSecurity("WEB").TLS.ClientAuth != "required" {
		t.Error("Reload changed more than it should")
	}
	if applied, restart := now.Reloadable(next); len(applied) != 0 || len(restart) != 1 {
		t.Error(applied, restart)
	}
	if applied, restart := now.Reload(c).Reloadable(c); len(applied)+len(restart) != 0 {
		t.Error(applied, restart)
	}
}

// loadSecured loads settings that are added to secured, with lines that replace those of the same key. JAAS stands for the path of a JAAS file.
func loadSecured(t *testing.T, jaas, text string) (*Config, []Warning, error) {
	t.Helper()
	dir := t.TempDir()
	file, path := filepath.Join(dir, "f"), filepath.Join(dir, "jaas.conf")
	for name, content := range map[string]string{path: jaas, file: secured + strings.ReplaceAll(text, "JAAS", path)} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, warnings, err := Load(file, nil, nil)
	if err != nil {
		err = fmt.Errorf("%s", strings.ReplaceAll(err.Error(), dir+"/", ""))
	}
	return c, warnings, err
}

// TestForwardingLogin: requests of clients are forwarded with the login of their listener, or with that of the brokers if it is valid there.
func TestForwardingLogin(t *testing.T) {
	const scram, plain = "org.apache.kafka.common.security.scram.ScramLoginModule required", "org.apache.kafka.common.security.plain.PlainLoginModule required"
	for settings, want := range map[string]string{
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512\nlistener.name.apps.scram-sha-512.sasl.jaas.config=" + scram + ";\n":                      "SCRAM-SHA-512 kafka " + marker,
		"sasl.enabled.mechanisms=SCRAM-SHA-512\nlistener.name.apps.scram-sha-512.sasl.jaas.config=" + scram + " username=own password=word;\n": "SCRAM-SHA-512 own word",
		"sasl.enabled.mechanisms=PLAIN\nlistener.name.apps.plain.sasl.jaas.config=" + plain + " user_kafka=here;\n":                            "PLAIN kafka here",
		"sasl.enabled.mechanisms=PLAIN\nlistener.name.apps.plain.sasl.jaas.config=" + plain + " user_alice=there;\n":                           "SCRAM-SHA-512  ",
	} {
		c, _, err := loadSecured(t, "", "listener.name.apps."+settings)
		if err != nil {
			t.Fatal(err)
		}
		s := c.ListenerSecurity("APPS").SASL
		if got := s.Mechanism + " " + s.User + " " + s.Password.Reveal(); got != want {
			t.Errorf("%s: %q, want %q", settings, got, want)
		}
	}
}

const brokersJAAS = `KafkaServer {
  org.apache.kafka.common.security.plain.PlainLoginModule required username="b" password="` + marker + `4" user_b="` + marker + `4";
  org.apache.kafka.common.security.scram.ScramLoginModule required username="s" password="` + marker + `5" tokenauth=true;
};
apps.KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_x="` + marker + `6"; };
`

// TestLoginsInJAASFile: a context for the listener takes precedence over KafkaServer, and each mechanism has its own login module.
func TestLoginsInJAASFile(t *testing.T) {
	const other = "java.security.auth.login.config=JAAS\nlisteners=OTHER://h:1,APPS://h:2\nlistener.security.protocol.map=OTHER:SASL_PLAINTEXT,APPS:SASL_PLAINTEXT\ninter.broker.listener.name=OTHER\n"
	c, _, err := loadSecured(t, brokersJAAS, other)
	if err != nil {
		t.Fatal(err)
	}
	if s := c.ListenerSecurity("OTHER").SASL; s.User != "s" || s.Password != NewSecret(marker+"5") || !s.Token || c.OwnPrincipal() != "" {
		t.Errorf("%+v, %s", s, c.OwnPrincipal())
	}
	c, _, err = loadSecured(t, brokersJAAS, strings.ReplaceAll(other, "APPS", "MORE")+"sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN\n")
	if err != nil {
		t.Fatal(err)
	}
	if s := c.ListenerSecurity("OTHER").SASL; s.User != "b" || len(s.Users) != 1 || s.Users["b"] != NewSecret(marker+"4") || c.OwnPrincipal() != "User:b" {
		t.Errorf("%+v, %s", s, c.OwnPrincipal())
	}
	c, _, err = loadSecured(t, strings.ReplaceAll(brokersJAAS, "apps.", "more."), strings.ReplaceAll(other, "APPS", "MORE")+"listener.name.more.sasl.enabled.mechanisms=PLAIN\n")
	if err != nil || c.ListenerSecurity("MORE").SASL.Users["x"] != NewSecret(marker+"6") {
		t.Errorf("%v", err)
	}
}

// TestChangedLoginsInJAASFile: new users or passwords in the file need a restart, although no setting has changed.
func TestChangedLoginsInJAASFile(t *testing.T) {
	const other = "java.security.auth.login.config=JAAS\nlisteners=OTHER://h:1\nlistener.security.protocol.map=OTHER:SASL_PLAINTEXT\ninter.broker.listener.name=OTHER\n"
	load := func(jaas string) *Config {
		c, _, err := loadSecured(t, jaas, other)
		if err != nil {
			t.Fatal(err)
		}
		c.JAASFile = "the same file"
		return c
	}
	old := load(brokersJAAS)
	if applied, restart := old.Reloadable(load(brokersJAAS)); len(applied)+len(restart) != 0 {
		t.Error(applied, restart)
	}
	applied, restart := old.Reloadable(load(strings.Replace(brokersJAAS, marker+"5", "new", 1)))
	if got := fmt.Sprint(applied, restart); got != "[java.security.auth.login.config: changed] []" {
		t.Error(got)
	}
}

func TestMistakesInListenerSettings(t *testing.T) {
	const login, scram = "listener.name.internal.scram-sha-512.sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule"
	for name, x := range map[string]struct{ text, want string }{
		"another mechanism": {"sasl.mechanism.inter.broker.protocol=AWS_MSK_IAM\n",
			"or SCRAM-SHA-512, because Baton cannot log in with AWS_MSK_IAM"},
		"only OAuth": {"listener.name.internal.sasl.enabled.mechanisms=OAUTHBEARER\n",
			"expected a list with SCRAM-SHA-512, which brokers use"},
		"not enabled":            {"sasl.enabled.mechanisms=PLAIN\nlistener.name.internal.plain.sasl.jaas.config=a.PlainLoginModule required user_a=b;\n", `sasl.enabled.mechanisms="PLAIN": expected a list with SCRAM-SHA-512, which brokers use`},
		"login handler":          {"listener.name.internal.scram-sha-512.sasl.login.callback.handler.class=org.example.Vault\n", "set the user name and password in " + login},
		"engine factory":         {"ssl.engine.factory.class=org.example.Factory\n", `ssl.engine.factory.class="org.example.Factory": expected no class`},
		"no key store":           {"ssl.keystore.location=\n", "expected a key store with a certificate for Baton's host, because listener INTERNAL uses SASL_SSL"},
		"two key stores":         {"ssl.keystore.key=" + marker + "\nssl.keystore.certificate.chain=c\n", "ssl.keystore.certificate.chain=\"c\": expected no value, because ssl.keystore.location has the certificates"},
		"no private key":         {"ssl.keystore.location=\nssl.keystore.certificate.chain=c\n", "ssl.keystore.key is not set: expected the private key for ssl.keystore.certificate.chain"},
		"no password":            {login + "=" + scram + " required username=kafka;\n", login + "=[hidden]: expected the options username and password"},
		"syntax of a login":      {login + "=" + scram + " required username=kafka password=" + marker + "\n", `=[hidden]: expected an option (name="value"), or ; after the last one, found the end of the value`},
		"another login module":   {login + "=org.example.Own required;\n", "expected the login module " + scram},
		"provider":               {"config.providers=file\nssl.keystore.password=${file:/a:b}\n", `ssl.keystore.password=[hidden]: expected config.providers.file.class`},
		"rules":                  {"admin.security.protocol=SSL\nssl.principal.mapping.rules=RULE:a\n", `ssl.principal.mapping.rules="RULE:a": expected rules that Baton can apply: invalid rule "RULE:a"`},
		"size":                   {"sasl.server.max.receive.size=0\n", "expected an integer of at least 1"},
		"time":                   {"listener.name.internal.connections.max.reauth.ms=soon\n", "expected a number of milliseconds, or 0 for no limit"},
		"principals":             {"authorizer.class.name=kafka.security.authorizer.AclAuthorizer\nprincipal.builder.class=org.example.B\n", "INTERNAL/User:kafka=User:kafka"},
		"admin listener":         {"admin.security.protocol=SSL\nssl.keystore.location=\nlistener.name.internal.ssl.keystore.location=a\nlistener.name.web.ssl.keystore.location=b\n", "because admin.security.protocol is SSL"},
		"protocol of admin":      {"admin.security.protocol=SASL_SSL\n", `expected PLAINTEXT or SSL`},
		"name of admin listener": {"admin.security.protocol=SSL\nlisteners=ADMIN://h:1,INTERNAL://h:2\nlistener.security.protocol.map=ADMIN:SSL,INTERNAL:SASL_SSL\n", "because listeners has a listener with the name ADMIN"},
		"revocation":             {"zookeeper.ssl.client.enable=true\nzookeeper.ssl.crl.enable=true\n", `zookeeper.ssl.crl.enable="true": expected false, because Baton cannot check whether certificates were revoked`},
	} {
		_, _, err := loadSecured(t, "", x.text)
		checkErrors(t, err, x.want)
		checkHidden(t, name, fmt.Sprint(err))
	}
	for name, x := range map[string]struct{ jaas, want string }{
		"no context":      {"Client { org.example.A required; };", "expected a JAAS file with the context KafkaServer or internal.KafkaServer"},
		"no login module": {"KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required; };", "jaas.conf:1: KafkaServer: expected the login module " + scram},
		"no password":     {"KafkaServer {\n" + scram + " required username=a; };", "jaas.conf:2: expected the options username and password"},
		"system property": {"KafkaServer {\n" + scram + ` required username=a password="${` + marker + `}"; };`, "jaas.conf:2: the option password refers to a system property"},
	} {
		_, _, err := loadSecured(t, x.jaas, "java.security.auth.login.config=JAAS\nsasl.mechanism.inter.broker.protocol=SCRAM-SHA-256\nsasl.enabled.mechanisms=SCRAM-SHA-256\n")
		checkErrors(t, err, x.want)
		checkHidden(t, name, fmt.Sprint(err))
	}
}

// TestUnsupportedClientListener: a listener that only clients use is not opened if Baton does not support its settings.
func TestUnsupportedClientListener(t *testing.T) {
	c, warnings, err := loadSecured(t, "", "listener.name.apps.sasl.server.max.receive.size=0\n"+
		"config.providers=vault\nconfig.providers.vault.class=org.example.Vault\n"+
		"listener.name.web.ssl.keystore.password=${vault:a:b}\n")
	if err != nil {
		t.Fatal(err)
	}
	if got := formatListeners(c.Unservable()) + " " + formatListeners(c.Publishable(nil)); got != "WEB://h:2,APPS://h:3 INTERNAL://h:1,OPEN://h:4" {
		t.Error(got)
	}
	for _, want := range []string{`Baton does not open listener APPS (SASL_PLAINTEXT): `,
		`sasl.server.max.receive.size="0": expected an integer of at least 1`,
		"Baton does not open listener WEB (SSL): ", `listener.name.web.ssl.keystore.password=[hidden]: expected a config provider`} {
		if !strings.Contains(fmt.Sprint(warnings), want) {
			t.Errorf("missing %q in %v", want, warnings)
		}
	}
	if s := c.ListenerSecurity("APPS"); s.Protocol != "" {
		t.Errorf("%+v", s)
	}
}

func TestKeysWithoutEffect(t *testing.T) {
	_, warnings, err := loadSecured(t, "", `sasl.jaas.config=a
plain.sasl.jaas.config=b
listener.name.INTERNAL.ssl.client.auth=none
listener.name.web.ssl.keystor.type=JKS
listener.name.none.ssl.keystore.type=JKS
listener.name.web.ssl.provider=x
zookeeper.client.secure=true
`)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"sasl.jaas.config has no effect: brokers need the prefix of a listener and a mechanism, for example listener.name.internal.plain.sasl.jaas.config",
		"plain.sasl.jaas.config has no effect: brokers need",
		"listener.name.INTERNAL.ssl.client.auth has no effect: listener, mechanism and setting must be in lower case, listener.name.internal.ssl.client.auth",
		"listener.name.web.ssl.keystor.type has no effect: did you mean listener.name.web.ssl.keystore.type?",
		"zookeeper.client.secure has no effect: set zookeeper.ssl.client.enable",
		"ignored: listener.name.none.ssl.keystore.type, listener.name.web.ssl.provider",
	} {
		if !strings.Contains(fmt.Sprint(warnings), want) {
			t.Errorf("missing %q in %v", want, warnings)
		}
	}
}

func TestReadableKeyStore(t *testing.T) {
	dir := publicDirectory(t)
	store := filepath.Join(dir, "store")
	for mode, want := range map[os.FileMode]int{0o644: 1, 0o640: 0} {
		if err := errors.Join(os.WriteFile(store, nil, 0o600), os.Chmod(store, mode)); err != nil {
			t.Fatal(err)
		}
		_, warnings, err := loadSecured(t, "", "ssl.keystore.location="+store+"\nlistener.name.web.ssl.keystore.location="+store+"\n")
		if got := strings.Count(fmt.Sprint(warnings), store+" contains a private key, and every user of this host can read it"); got != want || err != nil {
			t.Errorf("%v: %v, %v", mode, warnings, err)
		}
	}
}

func TestZooKeeperTLS(t *testing.T) {
	const stores = "zookeeper.ssl.client.enable=true\nzookeeper.ssl.keystore.location=k.p12\nzookeeper.ssl.keystore.password=" + marker + "\nzookeeper.ssl.truststore.location=t.jks\n"
	c := mustParse(t, minimal+stores+"zookeeper.set.acl=true\n")
	want := &TLS{KeyStore: Store{Key: "zookeeper.ssl.keystore.location", Location: "k.p12", Password: NewSecret(marker), KeyPassword: NewSecret(marker)},
		TrustStore: Store{Key: "zookeeper.ssl.truststore.location", Location: "t.jks"}, Protocols: []string{"TLSv1.2"}, VerifyHost: true, ClientAuth: "none"}
	if got := c.ZooKeeperTLS(); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
	checkHidden(t, "Config", fmt.Sprintf("%+v %#v", *c, c.Effective(nil)))
	next := mustParse(t, minimal+strings.Replace(stores, "k.p12", "new.p12", 1)+"zookeeper.set.acl=true\n")
	if got := c.Reload(next).ZooKeeperTLS().KeyStore.Location; got != "new.p12" {
		t.Error(got)
	}
}

func TestAdminSecurity(t *testing.T) {
	c := mustParse(t, secured+"admin.security.protocol=ssl\nadmin.commanders=User:CN=ops;User:b\nlistener.name.admin.ssl.keystore.location=admin.pem\n")
	if s := c.ListenerSecurity(AdminListenerName); s.Protocol != SSL || s.TLS.ClientAuth != "requested" || s.TLS.KeyStore.Location != "admin.pem" || c.AdminProtocol != SSL ||
		fmt.Sprint(c.AdminCommanders) != "[User:CN=ops User:b]" {
		t.Errorf("%+v", s)
	}
	if c := mustParse(t, minimal); c.AdminProtocol != Plaintext || c.ListenerSecurity(AdminListenerName).Protocol != "" {
		t.Error(c.AdminProtocol)
	}
	_, warnings, err := Parse(strings.NewReader(minimal+"admin.readers=User:a\n"), "f", nil)
	if err != nil || !strings.Contains(fmt.Sprint(warnings), "f:4: admin.readers has no effect, because admin.security.protocol is not SSL") {
		t.Error(warnings, err)
	}
}

func TestMapPrincipal(t *testing.T) {
	const rules = "controller.principal.map=PLAINTEXT/User:alice=Group:ops\n"
	kafkas, own := mustParse(t, minimal+rules), mustParse(t, minimal+rules+"principal.builder.class=org.example.B\n")
	for principal, want := range map[string][2]string{"User:alice": {"Group:ops", "Group:ops"}, "User:bob": {"User:bob", Anonymous}} {
		if got := [2]string{kafkas.MapPrincipal("plaintext", principal), own.MapPrincipal("PLAINTEXT", principal)}; got != want {
			t.Errorf("%s: %v", principal, got)
		}
	}
}
