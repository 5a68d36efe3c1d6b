package clientprops

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"baton/config"
	"baton/testbed/kit/plaintexttest"
)

const (
	scram  = `org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="sesame-1";`
	secret = "sesame-1"
)

func write(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestRead(t *testing.T) {
	passwords := write(t, "store="+secret+"\n")
	both := []string{"TLSv1.2", "TLSv1.3"}
	hidden := config.NewSecret(secret)
	for name, c := range map[string]struct {
		text string
		want config.ListenerSecurity
	}{
		"empty": {"", config.ListenerSecurity{Protocol: "PLAINTEXT"}},
		"settings for other protocols": {"security.protocol=PLAINTEXT\nsasl.mechanism=GSSAPI\nssl.engine.factory.class=x\nacks=all\n",
			config.ListenerSecurity{Protocol: "PLAINTEXT"}},
		"SSL with stores": {"security.protocol=ssl\nssl.truststore.location=/t.jks\nssl.truststore.type=JKS\nssl.truststore.password=sesame-1\n" +
			"ssl.keystore.location=/k.p12\nssl.key.password= sesame-1 \nssl.endpoint.identification.algorithm=\nssl.enabled.protocols=TLSv1.2\n",
			config.ListenerSecurity{Protocol: "SSL", TLS: config.TLS{Protocols: []string{"TLSv1.2"},
				KeyStore:   config.Store{Key: "ssl.keystore.location", Location: "/k.p12", KeyPassword: hidden},
				TrustStore: config.Store{Key: "ssl.truststore.location", Location: "/t.jks", Type: "JKS", Password: hidden}}}},
		"certificates in the file": {"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.certificates=-----BEGIN \\\n  CERTIFICATE-----\n",
			config.ListenerSecurity{Protocol: "SSL", TLS: config.TLS{Protocols: both, VerifyHost: true, KeyStore: config.Store{Key: "ssl.keystore.location"},
				TrustStore: config.Store{Key: "ssl.truststore.certificates", Type: "PEM", Certificates: "-----BEGIN CERTIFICATE-----"}}}},
		"SCRAM": {"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=" + scram,
			config.ListenerSecurity{Protocol: "SASL_PLAINTEXT", SASL: config.SASL{Mechanism: "SCRAM-SHA-256", User: "alice", Password: hidden}}},
		"delegation token": {"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=" + strings.TrimSuffix(scram, ";") + ` tokenauth="true";`,
			config.ListenerSecurity{Protocol: "SASL_PLAINTEXT", SASL: config.SASL{Mechanism: "SCRAM-SHA-256", User: "alice", Password: hidden, Token: true}}},
		"PLAIN, over several lines": {"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n" +
			"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\\n  username=\"alice\" \\\n  password=\"${a$\";\n",
			config.ListenerSecurity{Protocol: "SASL_PLAINTEXT", SASL: config.SASL{Mechanism: "PLAIN", User: "alice", Password: config.NewSecret("${a$")}}},
		"config providers": {"security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\nconfig.providers=file,env\n" +
			"config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n" +
			"config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n" +
			"ssl.truststore.password=${file:" + passwords + ":store}\nsasl.jaas.config=${env:LOGIN}\n",
			config.ListenerSecurity{Protocol: "SASL_SSL", TLS: config.TLS{Protocols: both, VerifyHost: true, KeyStore: config.Store{Key: "ssl.keystore.location"},
				TrustStore: config.Store{Key: "ssl.truststore.location", Password: hidden}},
				SASL: config.SASL{Mechanism: "SCRAM-SHA-512", User: "alice", Password: hidden}}},
	} {
		t.Run(name, func(t *testing.T) {
			c.want.Listener = Listener
			for form, text := range plaintexttest.Variants(c.text) {
				file, err := Read(write(t, string(text)), []string{"LOGIN=" + scram}, nil)
				got := file.ListenerSecurity
				if err != nil || !reflect.DeepEqual(got, c.want) {
					t.Errorf("%s: got %+v, %v\nwant %+v", form, got, err, c.want)
				}
			}
		})
	}
}

// Each error names the file, the line and the setting, and says what to write instead. None contains a password.
func TestReadErrors(t *testing.T) {
	const sasl = "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n"
	for text, want := range map[string][]string{
		"security.protocol=TLS\n":      {`client.properties:1: security.protocol="TLS": expected one of PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL`},
		"security.protocol=SASL_SSL\n": {"sasl.jaas.config is not set: expected com.sun.security.auth.module.Krb5LoginModule", "sasl.mechanism is not set, and its default is GSSAPI"},
		"security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM\n": {
			`:2: sasl.mechanism="AWS_MSK_IAM": expected GSSAPI, PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER`},
		sasl: {"sasl.jaas.config is not set: expected org.apache.kafka.common.security.scram.ScramLoginModule required", "java.security.auth.login.config"},
		sasl + "sasl.jaas.config=" + strings.TrimSuffix(scram, ";"):                                   {":3: sasl.jaas.config=[hidden]: expected", "; after the last one"},
		sasl + "sasl.jaas.config=" + scram + scram:                                                    {"found more text after its ; instead of one login module"},
		sasl + "sasl.jaas.config=" + strings.Replace(scram, "ScramLoginModule", "Krb5LoginModule", 1): {"found org.apache.kafka.common.security.scram.Krb5LoginModule"},
		sasl + "sasl.jaas.config=a.ScramLoginModule required username=alice;":                         {"found no username or no password"},
		sasl + "sasl.login.class=x\nsasl.jaas.config=" + scram:                                        {`sasl.login.class="x": expected no value`, "cannot run Java classes"},
		"security.protocol=SSL\nssl.engine.factory.class=x\n":                                         {`ssl.engine.factory.class="x": expected no value`},
		"security.protocol=SSL\nssl.endpoint.identification.algorithm=LDAPS\n":                        {`="LDAPS": expected https, or no value`},
		"security.protocol=SSL\nssl.enabled.protocols=TLSv1,TLSv1.1\n":                                {"expected TLSv1.2, TLSv1.3 or both"},
		"security.protocol=SSL\nssl.keystore.location=/k\nssl.keystore.certificate.chain=x\n":         {`ssl.keystore.location="/k": expected no value, because ssl.keystore.certificate.chain is set, too`},
		"config.providers=vault\nsecurity.protocol=SSL\nssl.truststore.password=${vault:a:b}\n":       {"config.providers.vault.class"},
		"security.protocol=\\u12\n":                                                                   {"client.properties:1: malformed"},
	} {
		_, err := Read(write(t, text), nil, nil)
		if err == nil {
			t.Errorf("%q: no error", text)
			continue
		}
		if slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(err.Error(), w) }) || strings.Contains(err.Error(), secret) {
			t.Errorf("%q: %v\nexpected %q", text, err, want)
		}
	}
	if _, err := Read("/none", nil, nil); err == nil || !strings.Contains(err.Error(), "/none") {
		t.Error(err)
	}
}
