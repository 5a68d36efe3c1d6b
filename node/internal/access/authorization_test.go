package access

import (
	"testing"

	"baton/config"
	"baton/internal/auth/acl"
	"baton/node/internal/process/processtest"
	"baton/node/internal/security"
	"baton/testbed/kit/securetest"
)

// With an authorizer that Baton cannot run, brokers may do ClusterAction, and clients without a login may not.
func TestBrokersWithoutTheirAuthorizer(t *testing.T) {
	ca, err := securetest.NewCA("ca")
	if err != nil {
		t.Fatal(err)
	}
	pair, err := ca.Host("baton")
	if err != nil {
		t.Fatal(err)
	}
	files, err := pair.Write(t.TempDir(), "baton", securetest.PEM, "")
	if err != nil {
		t.Fatal(err)
	}
	stores := ""
	for key, value := range files.Settings() {
		stores += key + "=" + value + "\n"
	}
	const login = "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512\nsasl.enabled.mechanisms=SCRAM-SHA-512\n" +
		"listener.name.internal.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=kafka password=x;\n"
	for protocol, want := range map[string]string{config.Plaintext: config.Anonymous, config.SASLPlaintext: "User:kafka", config.SSL: "User:CN=baton", config.SASLSSL: "User:kafka"} {
		env := processtest.New(t, "listeners=INTERNAL://h:1", "listener.security.protocol.map=INTERNAL:"+protocol,
			"inter.broker.listener.name=INTERNAL", "ssl.client.auth=required", login, stores).Env
		s := security.Open(env, nil)
		if s.Err() != nil {
			t.Fatal(s.Err())
		}
		acls := acl.New(acl.Settings{Brokers: []string{s.OwnPrincipal(env.Config())}})
		for _, principal := range []string{config.Anonymous, "User:kafka", "User:CN=baton"} {
			if got := acls.Decide(principal, "10.0.0.1", acl.ClusterAction, acl.ClusterResource); got != (principal == want) {
				t.Errorf("%s: %s: %v", protocol, principal, got)
			}
		}
	}
}
