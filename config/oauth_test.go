package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"baton/internal/auth/oauth"
)

const (
	oauthPrefix  = "listener.name.internal.oauthbearer."
	oauthBrokers = `node.id=2000001
zookeeper.connect=zk:2181
listeners=INTERNAL://h:1,APPS://h:2
listener.security.protocol.map=INTERNAL:SASL_PLAINTEXT,APPS:SASL_PLAINTEXT
inter.broker.listener.name=INTERNAL
sasl.mechanism.inter.broker.protocol=OAUTHBEARER
sasl.enabled.mechanisms=OAUTHBEARER
`
	oauthModule = oauthPrefix + "sasl.jaas.config=" + oauth.Module + ` required clientId="kafka" clientSecret="` + marker + `";` + "\n"
	ownHandler  = oauthPrefix + oauth.HandlerKey + "=com.example.Handler\n"
)

func TestSourceOfTokens(t *testing.T) {
	url := func(prefix, name string) string { return prefix + oauth.URLKey + "=https://" + name + "/token\n" }
	for name, c := range map[string]struct{ text, want string }{
		"no prefix":            {oauthModule + url("", "all"), "https://all/token"},
		"a listener's prefix":  {oauthModule + url("", "all") + url("listener.name.internal.", "own"), "https://own/token"},
		"a mechanism's prefix": {oauthModule + url(oauthPrefix, "best") + url("listener.name.internal.", "own"), "https://best/token"},
		"only a file":          {ownHandler + oauth.URLKey + "=file:/run/token\n", "/run/token"},
		"only Baton's own": {ownHandler + url("", "own") + oauth.IDKey + "=baton\n" + oauth.SecretKey + "=" + marker + "\n",
			"https://own/token"},
		"secrets in the URL": {oauthModule + oauth.URLKey + "=https://u:" + marker + "@idp/t?k=" + marker, "https://[hidden]@idp/t?[hidden]"},
		"unsecured":          {oauthPrefix + "sasl.jaas.config=" + oauth.Module + " required unsecuredLoginStringClaim_sub=kafka;", ""},
	} {
		cfg, warnings, err := Parse(strings.NewReader(oauthBrokers+c.text), "f", nil)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, listener := range []string{"INTERNAL", "APPS"} {
			if s := cfg.ListenerSecurity(listener).SASL.OAuth; s == nil || s.Source != c.want || s.Listener != "INTERNAL" {
				t.Errorf("%s: listener %s has %+v", name, listener, s)
			}
		}
		checkHidden(t, name, fmt.Sprintf("%v %+v %+v", warnings, cfg.Effective(nil), cfg.ListenerSecurity("INTERNAL").SASL.OAuth))
	}
}

func TestMistakesInOAuthSettings(t *testing.T) {
	for text, want := range map[string]string{
		oauthModule + ownHandler: `handler.class="com.example.Handler": expected Kafka's own handler, because Baton cannot run Java classes; ` +
			"or tell Baton where it gets a token: set " + oauth.URLKey,
		ownHandler:                          "or tell Baton where it gets a token",
		oauth.URLKey + "=https://idp/token": "sasl.jaas.config is not set: expected the options clientId and clientSecret",
		oauthModule + oauth.URLKey + "=ftp://u:" + marker + "@idp": `url="ftp://[hidden]@idp": expected the URL of a token endpoint`,
		"": "sasl.jaas.config is not set: expected the login module of the brokers",
	} {
		_, _, err := Parse(strings.NewReader(oauthBrokers+text), "f", nil)
		checkErrors(t, err, want)
		checkHidden(t, want, fmt.Sprint(err))
	}
}

func TestReloadTakesANewSecret(t *testing.T) {
	dir := t.TempDir()
	file, jaas := filepath.Join(dir, "baton.properties"), filepath.Join(dir, "jaas.conf")
	module := func(secret string) string {
		return oauth.Module + ` required clientId="kafka" clientSecret="` + secret + `";`
	}
	for key, text := range map[string]func(secret string) string{
		oauthPrefix + "sasl.jaas.config": func(secret string) string { return oauthPrefix + "sasl.jaas.config=" + module(secret) },
		jaasKey:                          func(string) string { return jaasKey + "=" + jaas },
	} {
		load := func(secret string) *Config {
			os.WriteFile(jaas, []byte("KafkaServer { "+module(secret)+" };"), 0o600)
			os.WriteFile(file, []byte(oauthBrokers+oauth.URLKey+"=https://idp/token\n"+text(secret)), 0o600)
			c, _, err := Load(file, nil, nil)
			if err != nil {
				t.Fatal(err)
			}
			return c
		}
		old, next := load("old"), load("new")
		if applied, restart := old.Reloadable(next); fmt.Sprint(applied) != "["+key+": changed]" || len(restart) > 0 {
			t.Errorf("applied %v, need a restart %v", applied, restart)
		}
		if applied, restart := old.Reload(next).Reloadable(next); len(applied)+len(restart) > 0 {
			t.Errorf("after the reload: %v, %v", applied, restart)
		}
	}
}
