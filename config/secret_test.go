package config

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"baton/internal/sensitive"
	"baton/testbed/kit/tier"
)

const marker = "MaRkEr-7531"

func checkHidden(t *testing.T, what, text string) {
	t.Helper()
	if strings.Contains(strings.ToLower(text), strings.ToLower(marker)) {
		t.Errorf("%s shows the secret: %.300s", what, text)
	}
}

func TestSecretIsNotPrinted(t *testing.T) {
	s := NewSecret(marker)
	if s.Reveal() != marker || s != NewSecret(strings.Clone(marker)) || s == NewSecret("other") || NewSecret("") != (Secret{}) || (Secret{}).Reveal() != "" {
		t.Error("secrets are not compared by value")
	}
	type holder struct {
		Exported   Secret
		unexported Secret
		Pointer    *Secret
	}
	h := holder{s, s, &s}
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%d"} {
		checkHidden(t, verb, fmt.Sprintf(verb, s))
		checkHidden(t, verb, fmt.Sprintf(verb, h))
		checkHidden(t, verb, fmt.Sprintf(verb, []Secret{s}))
	}
	text, err := json.Marshal(map[string]any{"a": h, "b": s})
	if err != nil || !strings.Contains(string(text), `"b":"[hidden]"`) {
		t.Errorf("%s %v", text, err)
	}
	checkHidden(t, "JSON", string(text))
}

// withSecretSetting adds two secret settings, because Baton has none yet. The second one accepts only values that begin with "good".
func withSecretSetting(t *testing.T) {
	t.Helper()
	values := map[*Config]*[2]Secret{}
	at := func(i int) func(c *Config) *Secret {
		return func(c *Config) *Secret {
			if values[c] == nil {
				values[c] = new([2]Secret)
			}
			return &values[c][i]
		}
	}
	old := specs
	added := []spec{secret("test.password", "A secret.", at(0), reload), secret("test.secret", "Another one.", at(1), reload)}
	parse := added[1].parse
	added[1].parse = func(c *Config, v string) error {
		if !strings.HasPrefix(v, "good") {
			return fmt.Errorf("good…, found %q", v)
		}
		return parse(c, v)
	}
	specs = append(slices.Clone(old), added...)
	for i := range specs[len(old):] {
		specByKey[specs[len(old)+i].key] = &specs[len(old)+i]
	}
	t.Cleanup(func() {
		specs = old
		delete(specByKey, "test.password")
		delete(specByKey, "test.secret")
	})
}

func TestSecretSettings(t *testing.T) {
	withSecretSetting(t)
	c := mustParse(t, minimal+"test.password="+marker+"\ntest.secret=good"+marker+"\n")
	for _, e := range c.Effective(nil) {
		if strings.HasPrefix(e.Key, "test.") && (e.Value != Hidden || e.Origin != OriginFile) {
			t.Errorf("%+v", e)
		}
	}
	checkHidden(t, "Config", fmt.Sprintf("%v %+v %#v", c, *c, *c))
	checkHidden(t, "Value", c.Value("test.password"))
	next := mustParse(t, minimal+"test.password=2"+marker+"\ntest.secret=good"+marker+"\n")
	applied, restart := c.Reloadable(next)
	if got := fmt.Sprint(applied, restart); got != "[test.password: changed] []" {
		t.Error(got)
	}
	checkHidden(t, "Change", fmt.Sprintf("%+v %#v", applied, applied))
	if a, r := c.Reload(next).Reloadable(next); len(a)+len(r) != 0 {
		t.Errorf("after Reload: %v %v", a, r)
	}
	_, _, err := Parse(strings.NewReader(minimal+"test.secret="+marker+"\n"), "f", nil)
	checkErrors(t, err, `f:4: test.secret=[hidden]: expected good…, found "[hidden]"`)
	_, _, err = Parse(strings.NewReader(minimal), "f", []string{"test.password=" + marker})
	checkErrors(t, err, "--set: test.password=[hidden]: expected in the configuration file (f)")
}

// secretKeys are secret settings of brokers and of their plug-ins.
var secretKeys = []string{
	"ssl.key.password", "ssl.keystore.password", "ssl.truststore.password", "ssl.keystore.key", "sasl.jaas.config", "delegation.token.secret.key",
	"delegation.token.master.key", "password.encoder.secret", "password.encoder.old.secret", "zookeeper.ssl.keystore.password", "zookeeper.ssl.truststore.password",
	"listener.name.internal.ssl.key.password", "listener.name.internal.ssl.keystore.key", "listener.name.internal.plain.sasl.jaas.config",
	"listener.name.a.b.scram-sha-512.sasl.jaas.config", "plain.sasl.jaas.config", "confluent.license.key", "my.PassWord", "aws.credentials", "oauth.client.secret",
	"rsm.config.ssl.keystore.password", "config.providers.vault.param.secret", "my.jaas.file",
}

func TestSecretKeys(t *testing.T) {
	for _, key := range secretKeys {
		if !IsSecret(key) {
			t.Errorf("%s is not secret", key)
		}
		_, warnings, err := Parse(strings.NewReader(minimal), "baton.properties", []string{key + "=" + marker})
		if err != nil {
			t.Errorf("a key that Baton does not use is refused: %v", err)
		}
		checkHidden(t, key, fmt.Sprint(warnings, err))
		_, warnings, err = Parse(strings.NewReader(minimal), "baton.properties", []string{key + ":" + marker})
		checkHidden(t, key, fmt.Sprint(warnings, err))
		c, warnings, err := Parse(strings.NewReader(minimal+key+"="+marker+"\n"), "baton.properties", nil)
		if err != nil {
			t.Fatal(err)
		}
		checkHidden(t, key, fmt.Sprintf("%v %+v", warnings, *c))
	}
	for _, key := range []string{"ssl.keystore.location", "ssl.keystore.type", "ssl.keymanager.algorithm", "password.encoder.key.length", "password.encoder.iterations",
		"listener.name.internal.ssl.keystore.location", "delegation.token.expiry.time.ms", "super.users", "num.partitions", "unknown", ""} {
		if IsSecret(key) {
			t.Errorf("%s is secret", key)
		}
	}
	// DescribeConfigs knows only the names.
	for _, s := range specs {
		if s.secret != sensitive.Name(s.key) {
			t.Errorf("%s: secret %v, but its name says %v", s.key, s.secret, !s.secret)
		}
	}
}

// A value of several lines needs a \ at the end of each. Without it, the second line is a key of its own.
func TestLinesOfASecretAreNotNamedAsKeys(t *testing.T) {
	text := minimal + "ssl.keystore.key=-----BEGIN PRIVATE KEY-----\n" + marker + "/1\n" + marker + "/2==\n-----END PRIVATE KEY-----\nnum.partition=1\nother.one=2\n"
	_, warnings, err := Parse(strings.NewReader(text), "f", nil)
	if err != nil {
		t.Fatal(err)
	}
	all := fmt.Sprintf("%+v", warnings)
	checkHidden(t, "warnings", all)
	for _, want := range []string{"f:5: unknown key [hidden]; if this line belongs to the value of ssl.keystore.key, the line before needs a \\ at its end",
		"f:7: unknown key [hidden]", `"num.partition", did you mean num.partitions?`, `unknown key "other.one"`} {
		if !strings.Contains(all, want) {
			t.Errorf("missing %q in %s", want, all)
		}
	}
}

// publicDirectory returns a temporary directory that other users can enter.
func publicDirectory(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, d := range []string{dir, filepath.Dir(dir)} { // both belong to the test
		if err := os.Chmod(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if info, err := os.Stat(os.TempDir()); err != nil || info.Mode().Perm()&1 == 0 {
		tier.Unable(t, "other users cannot enter the temporary directory")
	}
	return dir
}

func TestExposedSecrets(t *testing.T) {
	dir := publicDirectory(t)
	file := filepath.Join(dir, "server.properties")
	for _, tt := range []struct {
		text string
		mode os.FileMode
		want int
	}{
		{"ssl.key.password=x\nssl.keystore.password=y\nssl.keystore.location=z\n", 0o644, 2},
		{"ssl.key.password=x\n", 0o640, 0},
		{"ssl.key.password=${file:/a:b}\nssl.keystore.password=\nssl.keystore.location=z\n", 0o644, 0},
	} {
		if err := os.WriteFile(file, []byte(minimal+tt.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(file, tt.mode); err != nil {
			t.Fatal(err)
		}
		_, warnings, err := Load(file, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		var keys []string
		for _, w := range warnings {
			if strings.Contains(w.Text, "every user of this host can read it; to prevent that, run `chmod o-r "+file+"`") {
				keys = w.Keys
			}
		}
		if len(keys) != tt.want {
			t.Errorf("%q with %v: warned about %v", tt.text, tt.mode, keys)
		}
	}
}

// secret is a setting whose value is not shown.
func secret(key, doc string, at func(*Config) *Secret, opts ...option) spec {
	s := build(key, "", doc, at, func(v string) (Secret, error) { return NewSecret(trim(v)), nil }, Secret.Reveal, opts...)
	s.secret = true
	return s
}
