package check

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"baton/cluster"
	"baton/config"
	"baton/internal/auth/kerberos"
	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/localkdc"
)

func TestKerberos(t *testing.T) {
	kdc := kdctest.Start(t, localkdc.Options{})
	login := localkdc.LoginModule("kafka/baton1", kdc.Keytab("kafka/baton1"))
	kdc.Keytab("kafka/broker1")
	findings := func(more string) string {
		file := filepath.Join(t.TempDir(), "f")
		err := os.WriteFile(file, []byte("node.id=2000001\nzookeeper.connect=127.0.0.1:1\nlisteners=SASL_PLAINTEXT://baton1:1\nsecurity.inter.broker.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\n"+
			"java.security.krb5.conf="+kdc.Conf+"\nlistener.name.sasl_plaintext.gssapi.sasl.jaas.config="+login+"\n"+more), 0o600)
		c, _, loadErr := config.Load(file, nil, nil)
		if err := errors.Join(err, loadErr); err != nil {
			t.Fatal(err)
		}
		e := &evaluation{Facts: &Facts{Config: c, Brokers: []Broker{{Configs: map[string]string{"sasl.kerberos.principal.to.local.rules": "DEFAULT"},
			Broker: cluster.Broker{ID: 1, Endpoints: []cluster.Endpoint{{Listener: "SASL_PLAINTEXT", Host: "broker1"}}}}}}}
		for _, read := range []func(context.Context, Prober, *kerberos.Logins){e.readKerberos, e.readBrokerUsers} {
			read(t.Context(), Prober{Timeout: time.Minute}, kerberos.NewLogins())
		}
		e.kerberosServices()
		e.kerberosUsers()
		return fmt.Sprint(e.found, e.Brokers[0].Principal)
	}
	want := func(got string, parts ...string) {
		t.Helper()
		for _, part := range parts {
			if !strings.Contains(got, part) {
				t.Errorf("%q is missing in %s", part, got)
			}
		}
	}
	want(findings(""), "[{ok Kerberos SASL_PLAINTEXT the KDC knows kafka/baton1@EXAMPLE.TEST, and the keytab has its key  0}]User:kafka")
	want(findings("listeners=SASL_PLAINTEXT://baton2:1\n"), "{fail Kerberos SASL_PLAINTEXT the KDC does not know kafka/baton2@EXAMPLE.TEST", `kadmin -q "addprinc -randkey kafka/baton2@EXAMPLE.TEST"`)
	want(findings("listeners=SASL_PLAINTEXT://broker1:1\n"), "{fail Kerberos SASL_PLAINTEXT", "cannot be decrypted", `kadmin -q "ktadd -k`)
	want(findings("sasl.kerberos.principal.to.local.rules=RULE:[2:$2](baton1)\n"), "{fail Kerberos realm brokers 1 cannot log in to Baton", "{fail sasl.kerberos.principal.to.local.rules Baton has")
	kdc.Stop()
	want(findings(""), "{fail Kerberos SASL_PLAINTEXT no KDC of the realm EXAMPLE.TEST answers")
}
