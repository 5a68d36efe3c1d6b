package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"baton/config"
	"baton/internal/secure/kerberos/kdctest"
	"baton/internal/secure/kerberos/localkdc"
	"baton/metrics"
)

// Brokers use PLAINTEXT, and clients Kerberos. Baton is in their metadata only if they can get a ticket for it.
func TestListenerWithoutPrincipal(t *testing.T) {
	t.Parallel()
	kdc := kdctest.Start(t, localkdc.Options{})
	file := filepath.Join(t.TempDir(), "f")
	err := os.WriteFile(file, []byte("node.id=2000001\nzookeeper.connect=127.0.0.1:1\nlisteners=PLAINTEXT://baton1:1,SASL_PLAINTEXT://baton1:2\nsasl.kerberos.service.name=kafka\n"+
		"java.security.krb5.conf="+kdc.Conf+"\nlistener.name.sasl_plaintext.gssapi.sasl.jaas.config="+localkdc.LoginModule("kafka/broker1", kdc.Keytab("kafka/broker1"))), 0o600)
	c, _, loadErr := config.Load(file, nil, nil)
	set, setErr := metrics.New(prometheus.NewRegistry(), nil, metrics.Build{})
	if err := errors.Join(err, loadErr, setErr); err != nil {
		t.Fatal(err)
	}
	n := New(c, Options{Log: zap.NewNop(), Metrics: set})
	for limit := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		got := fmt.Sprint(n.kerberosProblems(t.Context()))
		if strings.Contains(got, "addprinc -randkey kafka/baton1@EXAMPLE.TEST") {
			break
		}
		if time.Now().After(limit) {
			t.Fatal(got)
		}
	}
	n.noLogins.note(c.ListenerSecurity("SASL_PLAINTEXT"), errors.New("no KDC answers"))
	if got := n.self().Endpoints; len(got) != 1 || got[0].Listener != "PLAINTEXT" || n.brokersCannotLogIn("PLAINTEXT") != "" {
		t.Errorf("Baton publishes %v", got)
	}
	n.noLogins.note(c.ListenerSecurity("SASL_PLAINTEXT"), nil)
	if got := n.self().Endpoints; len(got) != 2 {
		t.Errorf("with a principal, Baton publishes %v", got)
	}
}
