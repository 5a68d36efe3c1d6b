package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPrincipals(t *testing.T) {
	c := mustParse(t, minimal+"super.users=User:admin; User:CN=broker,O=Acme;\ncontroller.broker.principals=User:kafka\n"+
		"controller.principal.map=internal/*=User:server;CLIENT/User:CN=alice,O=Acme=User:alice;CLIENT/User:ANONYMOUS=Group:guests;CLIENT/User:same=*;CLIENT/*=User:late\n")
	if got := fmt.Sprintf("%q %q", c.SuperUsers, c.BrokerPrincipals); got != `["User:admin" "User:CN=broker,O=Acme"] ["User:kafka"]` {
		t.Error(got)
	}
	if got := fmt.Sprint(c.PrincipalMap); got != "[INTERNAL/*=User:server CLIENT/User:CN=alice,O=Acme=User:alice CLIENT/User:ANONYMOUS=Group:guests CLIENT/User:same=* CLIENT/*=User:late]" {
		t.Error(got)
	}
	if got := c.MapPrincipal("CLIENT", "User:same"); got != "User:same" {
		t.Error(got)
	}
	for listener, want := range map[string]string{"INTERNAL": "User:server", "internal": "User:server", "CLIENT": "Group:guests", "OTHER": Anonymous} {
		if got := c.Principal(listener); got != want {
			t.Errorf("%s: %s, want %s", listener, got, want)
		}
	}
	_, _, err := Parse(strings.NewReader(minimal+"super.users=admin\ncontroller.principal.map=CLIENT/*=alice\ncontroller.broker.principals=User:a;;User:b\n"), "f", nil)
	checkErrors(t, err, `f:4: super.users="admin": expected principals of the form Type:name, separated by semicolons`,
		`f:5: controller.principal.map="CLIENT/*=alice": expected LISTENER/PRINCIPAL=PRINCIPAL`, "f:6: controller.broker.principals=")
}

func TestSuspiciousPrincipals(t *testing.T) {
	_, warnings, err := Parse(strings.NewReader(minimal+"super.users=User:CN=a,O=b;User:a, User:b\ncontroller.principal.map=plaintext/*=User:c;CLIENT/*=User:d\n"), "f", nil)
	want := `[f:4: super.users: "User:a, User:b" is one principal, because only semicolons separate principals ` +
		`f:5: controller.principal.map: CLIENT/*=User:d has no effect, because CLIENT is not in listeners (PLAINTEXT)]`
	if got := fmt.Sprint(warnings); got != want || err != nil {
		t.Errorf("got  %s, %v\nwant %s", got, err, want)
	}
}

func TestAuthorizerKind(t *testing.T) {
	const own = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n"
	for text, want := range map[string]AuthorizerKind{
		"": NoAuthorizer, "authorizer.class.name= \n": NoAuthorizer, own: KafkaACLs, "authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer\n": KafkaACLs,
		"authorizer.class.name=org.example.AclAuthorizer\n": OtherAuthorizer,
		own + "authorizer.zookeeper.url=other:2181\n":       OtherAuthorizer,
		own + "authorizer.zookeeper.url=zk2,zk1:2181/k\n":   KafkaACLs,
		own + "authorizer.zookeeper.url=zk2,zk1:2181\n":     OtherAuthorizer,
	} {
		if got := mustParse(t, minimal+"zookeeper.connect=zk1:2181,zk2:2181/k\n"+text).AuthorizerKind(); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
	for text, want := range map[string]string{"": "", "ASK.BROKERS": "ask.brokers", "super.users": "super.users"} {
		if got := mustParse(t, minimal+"controller.authorizer.fallback="+text).AuthorizerFallback; got != want {
			t.Errorf("%q: %q", text, got)
		}
	}
	_, _, err := Parse(strings.NewReader(minimal+"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\ncontroller.authorizer.fallback=allow\n"), "f", nil)
	checkErrors(t, err, "f:4: authorizer.class.name=", "f:5: controller.authorizer.fallback=")
}

// loadWithJAAS writes a JAAS file and loads a configuration that names it with NAME in text.
func loadWithJAAS(t *testing.T, jaas, text string) (*Config, []Warning, error) {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "jaas.conf")
	for name, content := range map[string]string{file: jaas, filepath.Join(dir, "f"): minimal + strings.ReplaceAll(text, "NAME", file)} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, warnings, err := Load(filepath.Join(dir, "f"), nil, nil)
	if err != nil {
		err = fmt.Errorf("%s", strings.ReplaceAll(err.Error(), dir+"/", ""))
	}
	return c, warnings, err
}

const (
	zooKeeperJAAS = "KafkaServer {\n  org.apache.kafka.common.security.plain.PlainLoginModule required username=\"b\" password=\"p\";\n};\n" +
		"Client {\n  org.apache.zookeeper.server.auth.DigestLoginModule required\n  username=\"kafka\"\n  password=\"" + marker + "\";\n};\n"
	protectedZooKeeper = "java.security.auth.login.config=NAME\nzookeeper.set.acl=true\n"
)

func TestZooKeeperLogin(t *testing.T) {
	kafka := &ZooKeeperLogin{"kafka", NewSecret(marker)}
	for name, x := range map[string]struct {
		jaas, text string
		want       *ZooKeeperLogin
	}{
		"context Client":     {zooKeeperJAAS, protectedZooKeeper, kafka},
		"file URL":           {zooKeeperJAAS, "java.security.auth.login.config=file\\:NAME\n", kafka},
		"as -D…==FILE":       {zooKeeperJAAS, "java.security.auth.login.config==NAME\n", kafka},
		"another context":    {strings.Replace(zooKeeperJAAS, "Client", "ZK", 1), protectedZooKeeper + "zookeeper.sasl.clientconfig=ZK\n", kafka},
		"login not wanted":   {zooKeeperJAAS, "java.security.auth.login.config=NAME\nzookeeper.sasl.client=false\n", nil},
		"only other logins":  {strings.Replace(zooKeeperJAAS, "Client", "KafkaClient", 1), "java.security.auth.login.config=NAME\n", nil},
		"no JAAS file":       {"", "", nil},
		"empty but not used": {"", "java.security.auth.login.config=\n", nil},
	} {
		c, warnings, err := loadWithJAAS(t, x.jaas, x.text)
		if err != nil || !sameLogin(c.ZooKeeperLogin, x.want) {
			t.Errorf("%s: %v, %v", name, c, err)
			continue
		}
		checkHidden(t, name, fmt.Sprintf("%+v %#v %v %v", *c, c, c.Effective(nil), warnings))
	}
}

func TestZooKeeperLoginMistakes(t *testing.T) {
	for name, x := range map[string]struct{ jaas, text, want string }{
		"no file": {"", "zookeeper.set.acl=true\n", `f:4: zookeeper.set.acl="true": expected java.security.auth.login.config=FILE, the JAAS file of the brokers`},
		"no such file": {"", "java.security.auth.login.config=NAME.txt\nzookeeper.set.acl=true\n",
			`f:4: java.security.auth.login.config="jaas.conf.txt": expected a readable JAAS file: open jaas.conf.txt: no such file`},
		"no context": {"", protectedZooKeeper, `f:5: zookeeper.set.acl="true": expected a login for ZooKeeper: jaas.conf has no context Client`},
		"disabled":   {zooKeeperJAAS, protectedZooKeeper + "zookeeper.sasl.client=false\n", "which zookeeper.sasl.client=false prevents"},
		"syntax":     {strings.Replace(zooKeeperJAAS, `";`+"\n}", `"`+"\n}", 1), protectedZooKeeper, `jaas.conf:3: expected an option (name="value"), or ; after the last one, found }`},
		"Kerberos": {"Client {\n com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true;\n};", protectedZooKeeper,
			"jaas.conf:2: expected the option principal with a name, because useKeyTab is true"},
		"own module": {"Client { org.example.OwnLoginModule required; };", "java.security.auth.login.config=NAME\n", "Client: OwnLoginModule: not supported, only org.apache.zookeeper"},
		"no password": {"Client { org.apache.zookeeper.server.auth.DigestLoginModule required username=kafka; };", "java.security.auth.login.config=NAME\n",
			"Client: expected a login module with the options username and password"},
		"system property": {strings.Replace(zooKeeperJAAS, marker, "${"+marker+"}", 1), protectedZooKeeper, "jaas.conf:4: Client: the option password refers to a system property"},
	} {
		_, _, err := loadWithJAAS(t, x.jaas, x.text)
		checkErrors(t, err, x.want)
		checkHidden(t, name, fmt.Sprint(err))
	}
	_, _, err := Parse(strings.NewReader(minimal+protectedZooKeeper), "f", nil)
	checkErrors(t, err, "f:4: java.security.auth.login.config=")
}

func TestReadableJAASFile(t *testing.T) {
	c, _, err := loadWithJAAS(t, zooKeeperJAAS, protectedZooKeeper)
	if err != nil {
		t.Fatal(err)
	}
	for dir := filepath.Dir(c.JAASFile); dir != os.TempDir() && dir != "/"; dir = filepath.Dir(dir) {
		if err := os.Chmod(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chmod(c.JAASFile, 0o644); err != nil {
		t.Fatal(err)
	}
	_, warnings, err := Load(filepath.Join(filepath.Dir(c.JAASFile), "f"), nil, nil)
	if err != nil || len(warnings) != 1 || !strings.HasPrefix(warnings[0].Text, c.JAASFile+" contains passwords, and every user of this host can read it") {
		t.Error(warnings, err)
	}
}

// TestChangedLogin: a new password in the JAAS file needs a restart.
func TestChangedLogin(t *testing.T) {
	old, _, err := loadWithJAAS(t, zooKeeperJAAS, protectedZooKeeper)
	if err != nil {
		t.Fatal(err)
	}
	next := *old
	next.ZooKeeperLogin = &ZooKeeperLogin{"kafka", NewSecret("2" + marker)}
	applied, restart := old.Reloadable(&next)
	if got := fmt.Sprint(applied, restart); got != "[] [java.security.auth.login.config: changed]" {
		t.Error(got)
	}
	if old.Reload(&next).ZooKeeperLogin != old.ZooKeeperLogin {
		t.Error("Reload changed the login")
	}
}
