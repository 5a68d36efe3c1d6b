package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/youmark/pkcs8"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest"
	"go.uber.org/zap/zaptest/observer"

	"baton/config"
	"baton/internal/auth/principal"
	"baton/testbed/kit/securetest"
)

// world has a CA and what it signed.
type world struct {
	t  *testing.T
	ca *securetest.Pair
}

func newWorld(t *testing.T) *world {
	t.Helper()
	ca, err := securetest.NewCA("test CA")
	if err != nil {
		t.Fatal(err)
	}
	return &world{t, ca}
}

func (w *world) issue(o securetest.Options) *securetest.Pair {
	w.t.Helper()
	p, err := w.ca.Issue(o)
	if err != nil {
		w.t.Fatal(err)
	}
	return p
}

func (w *world) file(name string, data []byte, err error) string {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
	path := filepath.Join(w.t.TempDir(), name)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		w.t.Fatal(err)
	}
	return path
}

// keys writes a key store and returns its settings.
func (w *world) keys(p *securetest.Pair, format string) config.Store {
	w.t.Helper()
	data, err := p.KeyStore(format, "key-secret")
	return config.Store{Key: "ssl.keystore.location", Location: w.file("keystore", data, err), Password: config.NewSecret("key-secret")}
}

func (w *world) trust(format string) config.Store {
	w.t.Helper()
	data, err := securetest.TrustStore(format, "trust-secret", w.ca.Certificate)
	return config.Store{Key: "ssl.truststore.location", Location: w.file("truststore", data, err), Password: config.NewSecret("trust-secret")}
}

func (w *world) settings(p *securetest.Pair, format string) config.TLS {
	return config.TLS{KeyStore: w.keys(p, format), TrustStore: w.trust(format), VerifyHost: true}
}

func (w *world) listeners(settings ...config.ListenerSecurity) *Listeners {
	w.t.Helper()
	l, err := New(settings, zaptest.NewLogger(w.t))
	if err != nil {
		w.t.Fatal(err)
	}
	return l
}

// connect opens a connection from one side to the other and sends text in both directions.
func connect(t *testing.T, client, server *Listeners, listener, host string) (principal string, clientErr, serverErr error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	near, far := pipe(t)
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer far.Close()
		var c net.Conn
		if c, principal, serverErr = server.Server(ctx, far, listener); serverErr == nil {
			_, serverErr = io.CopyN(c, c, 5)
		}
	}()
	clientErr = echo(ctx, client, near, listener, host)
	_ = near.Close()
	<-done
	return principal, clientErr, serverErr
}

func echo(ctx context.Context, client *Listeners, nc net.Conn, listener, host string) error {
	c, err := client.Client(ctx, nc, listener, host)
	if err != nil {
		return err
	}
	if _, err := io.WriteString(c, "hello"); err != nil {
		return err
	}
	_, err = io.ReadFull(c, make([]byte, 5))
	return err
}

// pipe returns both ends of a TCP connection.
func pipe(t testing.TB) (near, far net.Conn) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if near, err = net.Dial("tcp", ln.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if far, err = ln.Accept(); err != nil {
		t.Fatal(err)
	}
	return near, far
}

func TestFormatsOfStores(t *testing.T) {
	w := newWorld(t)
	host := w.issue(securetest.Options{Hosts: []string{"localhost", "127.0.0.1"}})
	for _, format := range []string{securetest.PEM, securetest.JKS, securetest.PKCS12} {
		t.Run(format, func(t *testing.T) {
			l := w.listeners(config.ListenerSecurity{Listener: "A", Protocol: "SSL", TLS: w.settings(host, format)})
			for _, name := range []string{"localhost", "127.0.0.1"} {
				if _, err, _ := connect(t, l, l, "A", name); err != nil {
					t.Error(name, err)
				}
			}
		})
	}
}

// encryptedKey returns the key of p as an encrypted PKCS#8 block.
func encryptedKey(p *securetest.Pair, password string) (string, error) {
	der, err := pkcs8.MarshalPrivateKey(p.Key, []byte(password), nil)
	return string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: der})), err
}

func TestClientCertificates(t *testing.T) {
	w := newWorld(t)
	rules, err := principal.ParseRules("RULE:^CN=([^,]+),O=Acme$/$1/U")
	if err != nil {
		t.Fatal(err)
	}
	host := w.issue(securetest.Options{Hosts: []string{"localhost"}})
	named := w.issue(securetest.Options{Name: pkix.Name{CommonName: "broker-1", Organization: []string{"Acme"}}})
	none := w.settings(host, securetest.PEM)
	none.KeyStore = config.Store{}
	for _, c := range []struct {
		auth, protocol string
		client         config.TLS
		rules          *principal.Rules
		want, fails    string
	}{
		{"none", "SSL", w.settings(named, securetest.PEM), nil, Anonymous, ""},
		{"requested", "SSL", none, nil, Anonymous, ""},
		{"requested", "SSL", w.settings(named, securetest.PEM), nil, "User:CN=broker-1,O=Acme", ""},
		{"required", "SSL", w.settings(named, securetest.PEM), rules, "User:BROKER-1", ""},
		{"required", "SSL", w.settings(host, securetest.PEM), rules, "", "no rule of ssl.principal.mapping.rules matches"},
		{"required", "SSL", none, nil, "", "the client sent no certificate"},
	} {
		t.Run(c.auth, func(t *testing.T) {
			s := w.settings(host, securetest.PEM)
			s.ClientAuth, s.Principals = c.auth, c.rules
			server := w.listeners(config.ListenerSecurity{Listener: "A", Protocol: c.protocol, TLS: s})
			client := w.listeners(config.ListenerSecurity{Listener: "A", Protocol: c.protocol, TLS: c.client})
			got, clientErr, serverErr := connect(t, client, server, "A", "localhost")
			if c.fails != "" {
				if serverErr == nil || !strings.Contains(serverErr.Error(), c.fails) || clientErr == nil {
					t.Errorf("server: %v, want %s; client: %v", serverErr, c.fails, clientErr)
				}
				return
			}
			if got != c.want || clientErr != nil {
				t.Errorf("got %s, want %s; client: %v; server: %v", got, c.want, clientErr, serverErr)
			}
		})
	}
}

// TestFailedHandshakes checks that both sides say what differs.
func TestFailedHandshakes(t *testing.T) {
	w, stranger := newWorld(t), newWorld(t)
	host := w.issue(securetest.Options{Hosts: []string{"localhost"}})
	good := func(change func(*config.TLS)) config.TLS {
		s := w.settings(host, securetest.PEM)
		change(&s)
		return s
	}
	same := func(*config.TLS) {}
	for name, c := range map[string]struct {
		client, server         config.TLS
		host                   string
		clientSays, serverSays string
	}{
		"name": {
			good(same), good(same), "other",
			`the certificate is not valid for "other", but for localhost; issue it again with this name in the SAN`, "the client rejected the certificate of ssl.keystore.location",
		},
		"CA": {
			good(func(s *config.TLS) { s.TrustStore = stranger.trust(securetest.PEM) }), good(same), "localhost",
			"which is not in the trust store; import the CA's certificate into the file of ssl.truststore.location", "the client rejected the certificate",
		},
		"client's CA": {
			stranger.settings(host, securetest.PEM), good(func(s *config.TLS) { s.ClientAuth = "required" }), "localhost",
			"which is not in the trust store", "",
		},
		"versions": {
			good(func(s *config.TLS) { s.Protocols = []string{"TLSv1.2"} }), good(func(s *config.TLS) { s.Protocols = []string{"TLSv1.3"} }), "localhost",
			"accepts none of the TLS versions TLSv1.2; compare ssl.enabled.protocols", "the other side supports only TLSv1.2; compare ssl.enabled.protocols",
		},
		"cipher suites": {
			good(func(s *config.TLS) { s.CipherSuites = []string{"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"} }),
			good(func(s *config.TLS) { s.CipherSuites = []string{"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"} }), "localhost",
			"compare ssl.cipher.suites", "no common cipher suite; compare ssl.cipher.suites",
		},
		"usage": {
			good(same), w.settings(w.issue(securetest.Options{Hosts: []string{"localhost"}, Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}), securetest.PEM), "localhost",
			"may not be used by servers; issue it again with serverAuth", "the client rejected the certificate",
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := w.listeners(config.ListenerSecurity{Listener: "A", Protocol: "SSL", TLS: c.server})
			client := w.listeners(config.ListenerSecurity{Listener: "A", Protocol: "SSL", TLS: c.client})
			_, clientErr, serverErr := connect(t, client, server, "A", c.host)
			if clientErr == nil || !strings.Contains(clientErr.Error(), c.clientSays) {
				t.Errorf("client: %v\nwant %s", clientErr, c.clientSays)
			}
			if serverErr == nil || !strings.Contains(serverErr.Error(), c.serverSays) {
				t.Errorf("server: %v\nwant %s", serverErr, c.serverSays)
			}
			if !Refused(clientErr) {
				t.Error("a retry would help")
			}
		})
	}
}

// TestPlaintext checks connections of which one side only uses TLS.
func TestPlaintext(t *testing.T) {
	w := newWorld(t)
	host := w.issue(securetest.Options{Hosts: []string{"localhost"}})
	plain := w.listeners(config.ListenerSecurity{Listener: "A", Protocol: "PLAINTEXT"})
	secured := w.listeners(config.ListenerSecurity{Listener: "A", Protocol: "SSL", TLS: w.settings(host, securetest.PEM)})
	_, clientErr, _ := connect(t, secured, plain, "A", "localhost")
	if clientErr == nil || !strings.Contains(clientErr.Error(), "check that this port uses TLS") {
		t.Error(clientErr)
	}
	_, _, serverErr := connect(t, plain, secured, "A", "localhost")
	if serverErr == nil || !strings.Contains(serverErr.Error(), "does not use TLS") {
		t.Error(serverErr)
	}
	near, far := pipe(t)
	defer far.Close()
	defer near.Close()
	if got, err := plain.Client(t.Context(), near, "A", "localhost"); got != near || err != nil {
		t.Error("PLAINTEXT changes the connection", err)
	}
}

// TestRenewedStores replaces the certificate of a running server, first with a file that cannot be read.
func TestRenewedStores(t *testing.T) {
	w := newWorld(t)
	s := w.settings(w.issue(securetest.Options{Hosts: []string{"old"}}), securetest.JKS)
	l := w.listeners(config.ListenerSecurity{Listener: "A", Protocol: "SSL", TLS: s})
	reaches := func(host string) {
		t.Helper()
		if _, err, _ := connect(t, l, l, "A", host); err != nil {
			t.Error(err)
		}
	}
	reaches("old")
	if err := os.WriteFile(s.KeyStore.Location, []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	l.reload(false)
	reaches("old")
	renewed, err := w.issue(securetest.Options{Hosts: []string{"new"}}).KeyStore(securetest.PKCS12, "key-secret")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(s.KeyStore.Location, renewed, 0o600); err != nil {
		t.Fatal(err)
	}
	l.reload(false)
	reaches("new")
	before := l.named["A"].current.Load()
	l.reload(false)
	if l.named["A"].current.Load() != before {
		t.Error("read an unchanged store again")
	}
}

// TestExpiryIsLogged checks that there is one warning a day for each certificate that expires soon.
func TestExpiryIsLogged(t *testing.T) {
	w := newWorld(t)
	core, logged := observer.New(zap.WarnLevel)
	soon := w.issue(securetest.Options{Hosts: []string{"soon"}, NotAfter: time.Now().AddDate(0, 0, 20)})
	l, err := New([]config.ListenerSecurity{
		{Listener: "A", Protocol: "SSL", TLS: w.settings(soon, securetest.PEM)},
		{Listener: "B", Protocol: "SSL", TLS: w.settings(w.issue(securetest.Options{Hosts: []string{"later"}}), securetest.PEM)},
	}, zap.New(core))
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	for _, later := range []time.Duration{0, time.Hour, 25 * time.Hour} {
		l.warnExpiry(now.Add(later))
	}
	if all := logged.All(); len(all) != 2 || all[0].ContextMap()["listener"] != "A" {
		t.Errorf("%+v", all)
	}
}

// TestSessionsAreResumed checks that logins of SASL_SSL resume TLS sessions, and that a client certificate is sent on each connection.
func TestSessionsAreResumed(t *testing.T) {
	w := newWorld(t)
	host := w.issue(securetest.Options{Hosts: []string{"localhost"}})
	for protocol, want := range map[string]bool{"SSL": false, "SASL_SSL": true} {
		l := w.listeners(config.ListenerSecurity{Listener: "A", Protocol: protocol, TLS: w.settings(host, securetest.PEM)})
		c, err := l.ClientConfig("A", "localhost")
		if err != nil {
			t.Fatal(err)
		}
		server, err := l.ServerConfig("A")
		if err != nil {
			t.Fatal(err)
		}
		resumed := false
		for range 2 {
			near, far := pipe(t)
			done := make(chan struct{})
			go func() {
				defer close(done)
				s := tls.Server(far, server)
				_, _ = io.Copy(s, s)
				_ = s.Close()
			}()
			nc := tls.Client(near, c)
			if _, err := io.WriteString(nc, "x"); err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadFull(nc, make([]byte, 1)); err != nil { // the session comes before the answer
				t.Fatal(err)
			}
			resumed = nc.ConnectionState().DidResume
			_ = nc.Close()
			<-done
		}
		if resumed != want {
			t.Errorf("%s: resumed %v", protocol, resumed)
		}
	}
}
