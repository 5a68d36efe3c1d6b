package security

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/config"
	"baton/internal/auth/kerberos"
	"baton/node/internal/process/processtest"
	"baton/node/internal/record"
)

// withKeyStore returns a function that opens the stores of a process with an SSL listener for the host baton.example, and the file of its key store.
func withKeyStore(t *testing.T, hosts ...string) (create func() *Security, keyStore string) {
	t.Helper()
	text, keyStore := processtest.TLSSettings(t, hosts...)
	return func() *Security {
		env := processtest.New(t, text).Env
		return Open(env, record.NewAlarms(env))
	}, keyStore
}

func TestCertificateOfAnotherHost(t *testing.T) {
	create, _ := withKeyStore(t, "other.example")
	n := create()
	n.CheckCertificates()
	if all := n.alarms.List(); len(all) != 1 || !strings.Contains(all[0].Text, `not valid for "baton.example", but for other.example`) {
		t.Errorf("%+v", all)
	}
}

// TestMissingKeyStore: the file may be on a file system that is mounted later.
func TestMissingKeyStore(t *testing.T) {
	create, keyStore := withKeyStore(t, "baton.example")
	if err := os.Rename(keyStore, keyStore+".away"); err != nil {
		t.Fatal(err)
	}
	n := create()
	if n.Err() != nil {
		t.Fatal(n.Err())
	}
	if _, err := n.stores.ServerConfig("SSL"); err == nil || !strings.Contains(err.Error(), "ssl.keystore.location: "+keyStore+": no such file") {
		t.Error(err)
	}
	if err := os.Rename(keyStore+".away", keyStore); err != nil {
		t.Fatal(err)
	}
	n.stores.Reload()
	if _, err := n.stores.ServerConfig("SSL"); err != nil {
		t.Error(err)
	}
}

func TestACertificateOutsideOfItsValidity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		create, _ := withKeyStore(t, "baton.example")
		s := create()
		expires := s.stores.Certificate("SSL").NotAfter
		if why := s.WhyCertificateInvalid("SSL"); why != "" || s.CertificatesExpire() != expires.Unix() || !SecuresListeners(s.env.Config()) {
			t.Errorf("%q, it expires at %d", why, s.CertificatesExpire())
		}
		if time.Sleep(time.Until(expires) + time.Second); !strings.Contains(s.WhyCertificateInvalid("SSL"), "has expired") {
			t.Error("it is still valid")
		}
	})
	create, _ := withKeyStore(t, "baton.example")
	s := create()
	synctest.Test(t, func(t *testing.T) { // its clock is decades behind
		if why := s.WhyCertificateInvalid("SSL"); !strings.Contains(why, "check the clock") || s.WhyCertificateInvalid("OTHER") != "" {
			t.Error(why)
		}
	})
}

// A listener counts as closed only after the KDC has said that it has no principal for it.
func TestWhoCannotLogIn(t *testing.T) {
	for onlyClients, want := range map[bool]string{true: "clients cannot", false: "brokers and clients cannot"} {
		var r noLogins
		l := config.ListenerSecurity{Listener: "L", OnlyClients: onlyClients}
		if r.note(l, kerberos.ErrNoKDC); r.of("L") != "" {
			t.Errorf("without a KDC: %q", r.of("L"))
		}
		r.note(l, kerberos.ErrUnreachable)
		if r.note(l, kerberos.ErrNoKDC); !strings.HasPrefix(r.of("L"), want) {
			t.Errorf("without a principal: %q", r.of("L"))
		}
		if r.note(l, nil); r.of("L") != "" {
			t.Errorf("with a principal: %q", r.of("L"))
		}
	}
}
