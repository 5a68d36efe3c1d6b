package secure

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"software.sslmate.com/src/go-pkcs12"

	"baton/config"
	"baton/testbed/kit/securetest"
)

// file is a store that keytool has written.
func keytool(name, password string) config.Store {
	return config.Store{Key: "ssl.keystore.location", Location: filepath.Join("testdata", name), Password: config.NewSecret(password), Type: "JKS"}
}

func TestStoresOfKeytool(t *testing.T) {
	keypass := keytool("keypass.jks", "changeit")
	keypass.KeyPassword = config.NewSecret("other-secret")
	for _, c := range []struct {
		store   config.Store
		chain   int // certificates that are sent
		trusted string
	}{
		{keytool("both.p12", "changeit"), 2, "CN=broker CN=keytool CA"},
		{keytool("legacy.p12", "changeit"), 1, "CN=broker"},
		{keypass, 1, "CN=broker"},
		{keytool("trust.p12", "changeit"), 0, "CN=keytool CA"},
		{keytool("trust.jks", "changeit"), 0, "CN=keytool CA"},
		{keytool("trust.jks", ""), 0, "CN=keytool CA"},
		{keytool("ca.pem", ""), 0, "CN=keytool CA"},
	} {
		if c.chain > 0 {
			got, err := identity(c.store, time.Now())
			if err != nil {
				t.Error(err)
			} else if len(got.Certificate) != c.chain || got.Leaf.Subject.String() != "CN=broker" {
				t.Errorf("%s: %d certificates, the first of %q", c.store.Location, len(got.Certificate), got.Leaf.Subject)
			}
		}
		got, err := authorities(c.store)
		if err != nil {
			t.Error(err)
		}
		var subjects []string
		for _, x := range got {
			subjects = append(subjects, x.Subject.String())
		}
		if text := strings.Join(subjects, " "); text != c.trusted {
			t.Errorf("%s: trusts %s, want %s", c.store.Location, text, c.trusted)
		}
	}
}

func TestInvalidStores(t *testing.T) {
	w := newWorld(t)
	host, other := w.issue(securetest.Options{Hosts: []string{"a"}}), w.issue(securetest.Options{Hosts: []string{"b"}})
	expired := w.issue(securetest.Options{Hosts: []string{"a"}, NotBefore: time.Now().AddDate(0, 0, -9), NotAfter: time.Now().AddDate(0, 0, -1)})
	later := w.issue(securetest.Options{Hosts: []string{"a"}, NotBefore: time.Now().AddDate(0, 0, 1)})
	text := func(parts ...string) config.Store {
		return config.Store{Key: "listener.name.internal.ssl.keystore.location", Location: w.file("pem", []byte(strings.Join(parts, "")), nil)}
	}
	pem := func(p *securetest.Pair) (key, certificate string) {
		both, err := p.KeyStore(securetest.PEM, "")
		if err != nil {
			t.Fatal(err)
		}
		key, certificate, _ = strings.Cut(string(both), "-----BEGIN CERT")
		return key, "-----BEGIN CERT" + certificate
	}
	key, _ := pem(host)
	_, wrong := pem(other)
	missing := keytool("missing.p12", "x")
	keypass := keytool("keypass.jks", "changeit")
	for name, c := range map[string]struct {
		store config.Store
		trust bool
		want  []string
	}{
		"no such file":         {missing, false, []string{"ssl.keystore.location: testdata/missing.p12: no such file"}},
		"directory":            {config.Store{Key: "ssl.keystore.location", Location: t.TempDir()}, false, []string{"directory"}},
		"empty file":           {text(""), false, []string{"the file is empty"}},
		"any text":             {text("hello"), false, []string{"neither a JKS nor a PKCS#12 store"}},
		"wrong password":       {keytool("both.p12", "x"), false, []string{"wrong password", "check ssl.keystore.password"}},
		"wrong password, JKS":  {keytool("keypass.jks", "x"), false, []string{"wrong password", "check ssl.keystore.password"}},
		"wrong trust password": {keytool("trust.p12", "x"), true, []string{"wrong password", "check ssl.truststore.password"}},
		"no password":          {keytool("both.p12", ""), false, []string{"ssl.keystore.password is not set"}},
		"key password":         {keypass, false, []string{`password of the key "broker" is wrong`, "check ssl.key.password"}},
		"two keys":             {keytool("two.p12", "changeit"), false, []string{"several private keys", "keytool -importkeystore -srckeystore testdata/two.p12 -srcalias"}},
		"JCEKS":                {keytool("trust.jceks", "changeit"), true, []string{"JCEKS", "keytool -importkeystore -srckeystore testdata/trust.jceks -srcstoretype JCEKS"}},
		"empty trust store":    {keytool("empty.p12", "changeit"), true, []string{"the trust store is empty", "keytool -importcert"}},
		"no key":               {keytool("trust.p12", "changeit"), false, []string{"no private key"}},
		"key only":             {text(key), false, []string{"listener.name.internal.ssl.keystore.location: ", "no certificate for it"}},
		"another key":          {text(key, wrong), false, []string{"does not match the private key"}},
		"expired":              {w.keys(expired, securetest.JKS), false, []string{"expired on", "renew it"}},
		"not valid yet":        {w.keys(later, securetest.PKCS12), false, []string{"is not valid before"}},
	} {
		t.Run(name, func(t *testing.T) {
			var err error
			if c.trust {
				_, err = authorities(c.store)
			} else {
				_, err = identity(c.store, time.Now())
			}
			if err == nil {
				t.Fatal("no error")
			}
			for _, part := range c.want {
				if !strings.Contains(err.Error(), part) {
					t.Errorf("%v\nlacks %q", err, part)
				}
			}
		})
	}
}

func TestPEMInTheConfiguration(t *testing.T) {
	w := newWorld(t)
	host := w.issue(securetest.Options{Name: pkix.Name{CommonName: "a"}})
	der, err := encryptedKey(host, "secret")
	if err != nil {
		t.Fatal(err)
	}
	for name, line := range map[string]func(string) string{
		"lines":    func(s string) string { return s },
		"one line": func(s string) string { return strings.ReplaceAll(s, "\n", " ") },
	} {
		t.Run(name, func(t *testing.T) {
			s := config.Store{
				Key: "ssl.keystore.certificate.chain", Certificates: line(string(securetest.Certificates(host.Chain()...))),
				PrivateKey: config.NewSecret(line(der)), KeyPassword: config.NewSecret("secret"),
			}
			if _, err := identity(s, time.Now()); err != nil {
				t.Error(err)
			}
			for password, want := range map[string]string{"": "ssl.key.password is not set", "wrong": "check ssl.key.password"} {
				s.KeyPassword = config.NewSecret(password)
				if _, err := identity(s, time.Now()); err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("%v, want %s", err, want)
				}
			}
		})
	}
}

func FuzzStore(f *testing.F) {
	names, err := filepath.Glob("testdata/*.*")
	if err != nil {
		f.Fatal(err)
	}
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	path := filepath.Join(f.TempDir(), "store")
	f.Fuzz(func(t *testing.T, data []byte) {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		s := config.Store{Key: "ssl.keystore.location", Location: path, Password: config.NewSecret("changeit")}
		_, _ = identity(s, time.Now())
		_, _ = authorities(s)
	})
}

// TestSeveralKeys: of several keys, the one counts whose certificate is valid for the longest time.
func TestSeveralKeys(t *testing.T) {
	w := newWorld(t)
	old := w.issue(securetest.Options{Hosts: []string{"a"}, NotAfter: time.Now().AddDate(0, 0, 3)})
	renewed := w.issue(securetest.Options{Hosts: []string{"a"}, NotAfter: time.Now().AddDate(0, 0, 300)})
	later := w.issue(securetest.Options{Hosts: []string{"a"}, NotBefore: time.Now().AddDate(0, 0, 1), NotAfter: time.Now().AddDate(0, 0, 900)})
	text := ""
	for _, p := range []*securetest.Pair{old, renewed, later} {
		both, err := p.KeyStore(securetest.PEM, "")
		if err != nil {
			t.Fatal(err)
		}
		text += string(both)
	}
	c, err := identity(config.Store{Location: w.file("pem", []byte(text), nil)}, time.Now())
	if err != nil || !c.Leaf.Equal(renewed.Certificate) {
		t.Errorf("%+v, %v", c, err)
	}
}

// TestStoreWithoutPassword: Java opens such stores with any password, and the cacerts of JDK 18 is one.
func TestStoreWithoutPassword(t *testing.T) {
	w := newWorld(t)
	data, err := pkcs12.Passwordless.EncodeTrustStore([]*x509.Certificate{w.issue(securetest.Options{}).Certificate}, "")
	if err != nil {
		t.Fatal(err)
	}
	for _, password := range []string{"", "changeit"} {
		found, err := authorities(config.Store{Location: w.file("p12", data, nil), Password: config.NewSecret(password)})
		if err != nil || len(found) != 1 {
			t.Errorf("%q: %v, %v", password, found, err)
		}
	}
}

// TestStart: a certificate that is not valid at the start counts, because the clock may be wrong. Any problem with a clients' listener is no reason to end.
func TestStart(t *testing.T) {
	w := newWorld(t)
	later := w.keys(w.issue(securetest.Options{Hosts: []string{"a"}, NotBefore: time.Now().AddDate(0, 0, 1)}), securetest.PKCS12)
	damaged := config.Store{Key: "ssl.keystore.location", Location: w.file("damaged", []byte("damaged"), nil)}
	for name, c := range map[string]struct {
		store       config.Store
		onlyClients bool
		starts      bool
		serves      bool
	}{
		"not valid yet": {later, false, true, true}, "damaged": {damaged, false, false, false}, "damaged, for clients": {damaged, true, true, false},
	} {
		settings := []config.ListenerSecurity{{Listener: "A", Protocol: "SSL", TLS: config.TLS{KeyStore: c.store}, OnlyClients: c.onlyClients}}
		if _, err := New(settings, nil); err == nil {
			t.Errorf("%s: New accepts it", name)
		}
		l, err := Start(settings, nil)
		if (err == nil) != c.starts {
			t.Errorf("%s: %v", name, err)
		}
		if err != nil {
			continue
		}
		if _, err := l.ServerConfig("A"); (err == nil) != c.serves {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestBytesAfterAJKSStoreAreIgnored(t *testing.T) {
	s := keytool("trust.jks", "")
	data, err := os.ReadFile(s.Location)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := readJKS(append(data, '\n'), s, true); err != nil || len(got.trusted) != 1 {
		t.Errorf("%+v, %v", got, err)
	}
}
