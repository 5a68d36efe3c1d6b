package sasl

import (
	"bufio"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"baton/config"
	"baton/internal/auth/kerberos"
	"baton/internal/auth/principal"
	"baton/kafka/wire"
	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/localkdc"
	"baton/testbed/kit/securetest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire/wiretest"
)

// serveVersions returns a connection to a server that answers each request after the login as ApiVersions.
func serveVersions(t *testing.T, s config.SASL, logins *atomic.Int64) net.Conn {
	client, server := net.Pipe()
	t.Cleanup(func() { _ = client.Close() })
	go func() {
		defer server.Close() //nolint:errcheck // a pipe
		session := NewServer(s, nil).NewSession()
		for {
			frame, err := wire.ReadFrame(server, nil, wire.MaxFrame)
			if err != nil {
				return
			}
			r, handled := session.Handle(t.Context(), frame)
			if logins.Store(int64(session.Logins())); !handled {
				r.Frame = wire.AppendResponse(nil, 1, kmsg.NewPtrApiVersionsResponse())
			}
			if r.Frame != nil {
				_, err = server.Write(r.Frame)
			}
			if err != nil || r.Err != nil {
				return
			}
		}
	}()
	return client
}

func TestGSSAPI(t *testing.T) {
	t.Parallel()
	kdc := kdctest.Start(t, localkdc.Options{})
	k, err := securetest.KerberosSettings(kdc.Conf, "kafka/h", kdc.Keytab("kafka/h"), "kafka")
	if err != nil {
		t.Fatal(err)
	}
	k.Rules, _ = principal.ParseKerberosRules("DEFAULT", kdc.Realm)
	s := config.SASL{Mechanism: GSSAPI, User: k.Principal, Enabled: []string{GSSAPI}, Kerberos: k, MaxReauth: map[string]time.Duration{GSSAPI: 2 * time.Second}}
	broker := Broker{Host: "h", Kerberos: kerberos.NewLogins().Client(k)}

	// Baton's copy of a keytab can be outdated while the brokers accept the client.
	outdated := s
	outdated.Kerberos = new(*k)
	outdated.Kerberos.Principal, outdated.Kerberos.KeyTab = "kafka/old@"+kdc.Realm, kdc.Keytab("kafka/old")
	asBroker := NewServer(outdated, nil)
	for server, rejected := range map[*Server]bool{asBroker: true, asBroker.InPlaceOfBrokers(func(string) string { return "" }): false} {
		near, far := net.Pipe()
		go func() { _ = serve(t.Context(), far, server.NewSession()) }()
		_, err := LoginAt(t.Context(), near, s, Broker{Host: "h", Kerberos: kerberos.NewLogins().Client(k)})
		if failed, ok := errors.AsType[*LoginError](err); !ok || failed.Rejected != rejected {
			t.Errorf("an outdated keytab, want rejected=%v: %v", rejected, err)
		}
		_ = near.Close()
	}

	var logins atomic.Int64
	nc, err := LoginAt(t.Context(), serveVersions(t, s, &logins), s, broker)

	// Baton renews its login on the open connection, which needs no KDC.
	kdc.Stop()
	for in := bufio.NewReader(nc); err == nil && logins.Load() < 2; time.Sleep(20 * time.Millisecond) {
		_, err = wiretest.Ask(nc, in, "test", 1, kmsg.NewPtrApiVersionsRequest())
	}
	if err != nil {
		t.Fatal(err)
	}

	// Only a rejection keeps clients from trying again.
	noRule, noKeytab := *k, *k
	noRule.Rules, _ = principal.ParseKerberosRules("DEFAULT", "OTHER.TEST")
	noKeytab.KeyTab += ".missing"
	for name, c := range map[string]struct {
		server   *kerberos.Settings
		host     string
		rejected bool
	}{"no rule": {&noRule, "h", true}, "no keytab": {&noKeytab, "h", false}, "no KDC": {k, "other", false}} {
		s.Kerberos, broker.Host = c.server, c.host
		_, err := LoginAt(t.Context(), serveVersions(t, s, &logins), s, broker)
		if failed, ok := errors.AsType[*LoginError](err); !ok || failed.Rejected != c.rejected || errors.Is(err, kerberos.ErrNoKDC) != (name == "no KDC") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
