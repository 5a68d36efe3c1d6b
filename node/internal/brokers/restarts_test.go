package brokers

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster"
	"baton/config"
	"baton/kafka/probe"
)

// The numbers of security protocols in a registration.
const ssl, saslPlaintext, saslSSL = 1, 2, 3

// withApps returns a table whose brokers have the listener APPS. Those with nil have not shown their settings.
func withApps(t *testing.T, protocol int16, shown ...map[string]string) (*table, *config.Config) {
	t.Helper()
	c, _, err := config.Parse(strings.NewReader("node.id=2000001\nzookeeper.connect=z\nlisteners=PLAINTEXT://h:1,APPS://h:2\n"+
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,APPS:SASL_PLAINTEXT\nsasl.enabled.mechanisms=SCRAM-SHA-256\n"+
		"listener.name.apps.scram-sha-256.sasl.jaas.config=a.ScramLoginModule required;\n"), "test", nil)
	if err != nil {
		t.Fatal(err)
	}
	var all []cluster.Broker
	for i := range shown {
		all = append(all, cluster.Broker{ID: int32(i), Epoch: 1, Endpoints: []cluster.Endpoint{{Listener: "APPS", Protocol: protocol}}})
	}
	var f table
	f.update(all, "", time.Now())
	f.restarts.note(all)
	for i, b := range all {
		if shown[i] != nil {
			answers(&f, b, shown[i])
		}
	}
	return &f, c
}

func TestRetiredLogins(t *testing.T) {
	only := func(mechanism string) map[string]string {
		return map[string]string{"sasl.enabled.mechanisms": mechanism}
	}
	for name, x := range map[string]struct {
		protocol int16
		shown    []map[string]string
		retired  bool
	}{
		"no broker has answered":             {saslPlaintext, []map[string]string{nil}, false},
		"one broker still has the mechanism": {saslPlaintext, []map[string]string{only("PLAIN"), only("SCRAM-SHA-256")}, false},
		"a new broker is starting":           {saslPlaintext, []map[string]string{only("PLAIN"), nil}, true},
		"TLS came before the start of Baton": {saslSSL, []map[string]string{only("SCRAM-SHA-256")}, true},
	} {
		f, c := withApps(t, x.protocol, x.shown...)
		if got := f.compareLogins(time.Now(), c).Retired["APPS"]; (len(got) > 0) != x.retired {
			t.Errorf("%s: %q is retired", name, got)
		}
	}
}

func TestCertificatesBesideSASL(t *testing.T) {
	for _, x := range []struct {
		prefix        string
		since28, want bool
	}{{"listener.name.apps.", true, true}, {"listener.name.apps.", false, false}, {"", true, false}} {
		f, _ := withApps(t, saslSSL, map[string]string{x.prefix + "ssl.client.auth": "required", "inter.broker.protocol.version": "2.4"})
		if x.since28 {
			f.all[0].settings.APIs = map[int16]probe.Range{kmsg.DescribeCluster.Int16(): {}}
		}
		if got := f.needsCertificate(config.Listener{Name: "APPS", Protocol: config.SASLSSL}); got != x.want {
			t.Errorf("%+v: got %v", x, got)
		}
	}
}

func TestOtherRulesForUserNames(t *testing.T) {
	const rules, builder = "ssl.principal.mapping.rules", "principal.builder.class"
	c, _, err := config.Parse(strings.NewReader("node.id=2000001\nzookeeper.connect=z\nlisteners=PLAINTEXT://h:1,APPS://h:2\n"+
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,APPS:SSL\nssl.keystore.location=/k\nssl.keystore.password=p\n"), "test", nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, x := range map[string]struct {
		protocol int16
		shown    map[string]string
		differ   bool
	}{
		"the same":            {ssl, map[string]string{rules: "DEFAULT"}, false},
		"others":              {ssl, map[string]string{rules: "RULE:a/b/"}, true},
		"a principal builder": {ssl, map[string]string{rules: "RULE:a/b/", builder: "org.example.B"}, false},
		"another listener":    {saslSSL, map[string]string{rules: "RULE:a/b/"}, false},
	} {
		f, _ := withApps(t, x.protocol, x.shown)
		if found := f.compareLogins(time.Now(), c); (found.OtherUsers["APPS"] != "") != x.differ || found.AllOtherUsers["APPS"] != x.differ {
			t.Errorf("%s: %q, %v", name, found.OtherUsers, found.AllOtherUsers)
		}
	}
}
