package security_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/cluster"
	"baton/config"
	"baton/node/internal/batons"
	"baton/node/internal/process/processtest"
	"baton/node/internal/record"
	"baton/node/internal/security"
	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/localkdc"
)

// Brokers use PLAINTEXT, and clients Kerberos. Baton is in their metadata only if they can get a ticket for it.
func TestListenerWithoutPrincipal(t *testing.T) {
	kdc := kdctest.Start(t, localkdc.Options{})
	file := filepath.Join(t.TempDir(), "f")
	err := os.WriteFile(file, []byte("node.id=2000001\nzookeeper.connect=127.0.0.1:1\nsasl.kerberos.service.name=kafka\n"+
		"listeners=PLAINTEXT://baton1:1,SASL_PLAINTEXT://baton1:2\njava.security.krb5.conf="+kdc.Conf+
		"\nlistener.name.sasl_plaintext.gssapi.sasl.jaas.config="+localkdc.LoginModule("kafka/broker1", kdc.Keytab("kafka/broker1"))), 0o600)
	c, _, loadErr := config.Load(file, nil, nil)
	if err := errors.Join(err, loadErr); err != nil {
		t.Fatal(err)
	}
	env := processtest.New(t).Env
	env.Config = func() *config.Config { return c }
	alarms := record.NewAlarms(env)
	s := security.Open(env, alarms)
	var watching sync.WaitGroup
	t.Cleanup(watching.Wait)
	watching.Go(func() { s.WatchKerberos(t.Context(), func() []cluster.Broker { return nil }) })
	for limit := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		got := fmt.Sprint(alarms.List())
		if strings.Contains(got, "addprinc -randkey kafka/baton1@EXAMPLE.TEST") {
			break
		}
		if time.Now().After(limit) {
			t.Fatal(got)
		}
	}
	self, clients := batons.New(env, s), c.ListenerSecurity("SASL_PLAINTEXT")
	s.NoteLogins(clients, errors.New("no KDC answers"))
	if got := self.AsBroker().Endpoints; len(got) != 1 || got[0].Listener != "PLAINTEXT" || s.WhyBrokersCannotLogIn("PLAINTEXT") != "" {
		t.Errorf("Baton publishes %v", got)
	}
	s.NoteLogins(clients, nil)
	if got := self.AsBroker().Endpoints; len(got) != 2 {
		t.Errorf("with a principal, Baton publishes %v", got)
	}
}
