package stories

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// TestCheckSecuredCluster: with a broker's own file, `baton check` finds nothing to correct on a cluster in which all connections use TLS and
// logins. With a mistake in the file, it names the mistake.
func TestCheckSecuredCluster(t *testing.T) {
	overrides := map[string]string{}
	for _, prefix := range []string{"listener.name.apps.", "listener.name.web."} { // Baton has to relay their logins
		overrides[prefix+"sasl.enabled.mechanisms"] = "OAUTHBEARER"
		overrides[prefix+"oauthbearer.sasl.jaas.config"] =
			"org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=unused;"
	}
	s := begin(t, kafka.Options{Brokers: 1, Protocol: "SASL_SSL", Authorizer: true, ZooKeeperTLS: true,
		DataBytes:     1, // a nearly full disk would be one more warning
		MoreListeners: []kafka.Listener{{Name: "APPS", Protocol: kafka.SASLSSL}, {Name: "WEB", Protocol: "SASL_PLAINTEXT"}},
		Proxies:       []string{"WEB"}, Overrides: overrides})
	ports, err := kafka.ReservePorts(t, 4)
	s.must(err)
	properties, err := os.ReadFile(s.cluster.Broker(1).PropertiesPath())
	s.must(err)
	file := filepath.Join(t.TempDir(), "server.properties")
	const scram = "org.apache.kafka.common.security.scram.ScramLoginModule required username=internal password=wrong;"
	const unreachable = "the broker's address on a relayed listener"
	for _, x := range []struct {
		name, host, added string
		code              int
		want              []string
	}{
		{"as it is", "127.0.0.1", "", 0, []string{"OK    certificate INTERNAL", "OK    certificate ZooKeeper", "OK    broker 1",
			"OK    permissions", ", 0 warnings, 0 failures",
			"clients that log in with OAUTHBEARER (relayed to a broker) may do what the ACLs allow"}},
		{"the broker's certificate on a relayed listener", "127.0.0.1", "listener.name.apps.ssl.truststore.location=", 0,
			[]string{"WARN  listener APPS", "not in the trust store", "cannot reach the controller", ", 1 warning, 0 failures"}},
		{unreachable, "127.0.0.1", "", 0,
			[]string{"WARN  listener WEB", "broker 1 at " + s.cluster.Broker(1).Addr("WEB"), "advertised.listeners", ", 1 warning, 0 failures"}},
		{"password of the login", "127.0.0.1", "listener.name.internal.scram-sha-512.sasl.jaas.config=" + scram, 3,
			[]string{"FAIL  broker 1", `cannot log in at broker`, `as user "internal" with SCRAM-SHA-512`}},
		{"mechanism", "127.0.0.1", "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256\nsasl.enabled.mechanisms=SCRAM-SHA-256\nlistener.name.internal.scram-sha-256.sasl.jaas.config=" + scram, 3,
			[]string{"FAIL  broker 1", "supports only [SCRAM-SHA-512]"}},
		{"password of the key store", "127.0.0.1", "ssl.keystore.password=wrong", 3, []string{"FAIL  certificate INTERNAL", "wrong password"}},
		{"host of the certificate", "baton.example", "", 3, []string{"FAIL  certificate INTERNAL", `not valid for "baton.example"`}},
		{"certificate for ZooKeeper", "127.0.0.1", "zookeeper.ssl.keystore.location=/none", 5, []string{"FAIL  certificate ZooKeeper", "/none: no such file"}},
	} {
		s.must(os.WriteFile(file, []byte(string(properties)+"\n"+x.added+"\n"), 0o600))
		s.cluster.Broker(1).Proxy("WEB").Refuse(x.name == unreachable)
		var listeners []string
		for i, name := range s.cluster.Listeners() {
			listeners = append(listeners, name+"://"+x.host+":"+id(ports[i]))
		}
		args := []string{"check", "--config", file, "--set", "node.id=2000001", "--set", "admin.listener=",
			"--set", "controller.mode=observe", "--set", "listeners=" + strings.Join(listeners, ",")}
		for key, value := range s.cluster.ControllerSettings() {
			args = append(args, "--set", key+"="+value)
		}
		r, err := batonproc.RunWith(s.ctx, []string{"NO_COLOR=1"}, s.binary(), args...)
		s.must(err)
		out := r.Stdout + r.Stderr
		if r.ExitCode != x.code {
			t.Errorf("%s: exit code %d, want %d\n%s", x.name, r.ExitCode, x.code, out)
		}
		for _, want := range x.want {
			if !strings.Contains(out, want) {
				t.Errorf("%s: no %q in\n%s", x.name, want, out)
			}
		}
	}
}
