package admin

import (
	"cmp"
	"context"
	"crypto/x509/pkix"
	"errors"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"baton/config"
	"baton/kafka/secure"
	"baton/testbed/kit/securetest"
)

// authority issues the certificates of a test.
type authority struct {
	*testing.T
	ca *securetest.Pair
}

func newAuthority(t *testing.T) authority {
	t.Helper()
	ca, err := securetest.NewCA("test CA")
	if err != nil {
		t.Fatal(err)
	}
	return authority{t, ca}
}

// settings are those of a host or user with a certificate. Without a name, it has none.
func (a authority) settings(name string, hosts ...string) config.TLS {
	a.Helper()
	pair, err := a.ca.Issue(securetest.Options{Name: pkix.Name{CommonName: cmp.Or(name, "unused")}, Hosts: hosts})
	if err != nil {
		a.Fatal(err)
	}
	files, err := pair.Write(a.TempDir(), "test", securetest.PKCS12, "secret")
	if err != nil {
		a.Fatal(err)
	}
	password := config.NewSecret(files.Password)
	s := config.TLS{VerifyHost: true, ClientAuth: "requested", TrustStore: config.Store{Key: "ssl.truststore.location", Location: files.TrustStore, Password: password}}
	if name != "" {
		s.KeyStore = config.Store{Key: "ssl.keystore.location", Location: files.KeyStore, Password: password, KeyPassword: password}
	}
	return s
}

const listener = "ADMIN"

func (a authority) open(s config.TLS) *secure.Listeners {
	a.Helper()
	l, err := secure.New([]config.ListenerSecurity{{Listener: listener, Protocol: "SSL", TLS: s}}, nil)
	if err != nil {
		a.Fatal(err)
	}
	return l
}

// client returns how to connect with the certificate of a user.
func (a authority) client(name string) Secure { return a.clientWith(a.settings(name)) }

func (a authority) clientWith(s config.TLS) Secure {
	l := a.open(s)
	return func(ctx context.Context, nc net.Conn, host string) (net.Conn, error) {
		return l.Client(ctx, nc, listener, host)
	}
}

// options are those of a Baton whose certificate has the name baton.
func (a authority) options(known Principals) *TLS {
	l := a.open(a.settings("baton", "127.0.0.1"))
	known.Own = "User:CN=baton"
	return &TLS{Principals: func() Principals { return known }, Accept: func(ctx context.Context, nc net.Conn) (net.Conn, string, error) {
		return l.Server(ctx, nc, listener)
	}}
}

// serveAdmin runs a Server until the test ends.
func serveAdmin(t *testing.T, s *Server) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// remoteListener accepts connections that seem to come from another host.
type remoteListener struct{ net.Listener }

type remoteConn struct{ net.Conn }

func (l remoteListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	return remoteConn{nc}, err
}

func (remoteConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 1, 2, 3), Port: 999} }

// access is the table of the documentation: who may send each request.
var access = map[string]Access{
	"GET /livez": ForEveryone, "GET /readyz": ForEveryone, "GET /leader": ForEveryone, "GET /standby": ForEveryone, "GET /version": ForEveryone,
	"GET /metrics": ForReaders, "GET /api/v1/status": ForReaders, "GET /api/v1/snapshot": ForReaders, "GET /api/v1/history": ForReaders, "GET /api/v1/events": ForReaders,
	"GET /{$}": ForReaders, "GET /api/v1/problems": ForReaders, "GET /api/v1/brokers": ForReaders,
	"GET /api/v1/load": ForReaders, "GET /api/v1/topics": ForReaders, "GET /api/v1/explain/{topic}": ForReaders,
	"GET /api/v1/identity": ForReaders, "POST /api/v1/lost-cluster": ForBatons,
	"GET /api/v1/partitions":                  ForReaders,
	"GET /api/v1/explain/{topic}/{partition}": ForReaders, "GET /api/v1/can-stop/{broker}": ForReaders, "GET /api/v1/whatif": ForReaders,
	"GET /api/v1/why/{topic}/{partition}": ForReaders,
	"GET /api/v1/journals":                ForReaders, "GET /api/v1/journals/{origin}": ForReaders, "GET /api/v1/openapi.json": ForReaders,
	"POST /api/v1/takeover": ForCommanders, "POST /api/v1/handback": ForCommanders, "POST /api/v1/handover": ForCommanders,
	"POST /api/v1/reload": ForCommanders, "POST /api/v1/log-level": ForCommanders, "POST /api/v1/state": ForCommanders,
	"POST /api/v1/measure": ForCommanders, "POST /api/v1/elect": ForCommanders, "POST /api/v1/drain": ForCommanders,
	"POST /api/v1/unknown-logs":          ForCommanders,
	"GET /api/v1/forget-broker/{broker}": ForReaders, "POST /api/v1/forget-broker": ForCommanders,
	"POST /api/v1/measure-many": ForCommanders, "POST /api/v1/elect-many": ForCommanders, "POST /api/v1/elect-preferred": ForCommanders,
	"GET /api/v1/compare": ForReaders, "GET /api/v1/losses": ForReaders, "POST /api/v1/confirm-loss": ForCommanders,
	"GET /api/v1/job": ForReaders, "GET /api/v1/job/steps": ForReaders, "GET /api/v1/reassignments": ForReaders,
	"POST /api/v1/job": ForCommanders, "POST /api/v1/job/pause": ForCommanders, "POST /api/v1/job/resume": ForCommanders,
	"GET /api/v1/settings": ForCommanders, "GET /api/v1/check": ForCommanders,
	"POST /api/v1/job/cancel": ForCommanders, "GET /api/v1/restart": ForReaders, "POST /api/v1/restart": ForCommanders,
	"GET /api/v1/topics/{topic}": ForReaders, "GET /api/v1/timeline": ForReaders, "GET /api/v1/preview/{command}": ForReaders,

	"/debug/pprof/": ForCommanders, "/debug/pprof/cmdline": ForCommanders, "/debug/pprof/profile": ForCommanders, "/debug/pprof/symbol": ForCommanders,
	"/debug/pprof/trace": ForCommanders,
}

// TestAccess sends every request as every kind of client.
func TestAccess(t *testing.T) {
	for _, rt := range Routes() {
		if name := strings.TrimSpace(rt.Method + " " + rt.Path); access[name] != rt.Access {
			t.Errorf("%s is for %s, but the test expects %q: add new routes here, too", name, rt.Access, access[name])
		}
	}
	if len(access) != len(Routes()) {
		t.Errorf("%d routes, expected %d", len(Routes()), len(access))
	}
	a := newAuthority(t)
	some := Principals{Readers: []string{"User:CN=reader"}, Commanders: []string{"User:CN=commander", config.Anonymous}}
	everyone, readers, all := []Access{ForEveryone}, []Access{ForEveryone, ForReaders}, []Access{ForEveryone, ForReaders, ForCommanders}
	for name, c := range map[string]struct {
		certificate string // with TLS
		known       *Principals
		socket      bool
		remote      bool
		allowed     []Access
	}{
		"socket":                          {socket: true, allowed: all},
		"PLAINTEXT, this host":            {allowed: readers},
		"PLAINTEXT, another host":         {remote: true, allowed: readers},
		"TLS, no certificate":             {known: &Principals{}, allowed: everyone},
		"TLS, no certificate, some":       {known: &some, allowed: everyone},
		"TLS, any, no readers":            {known: &Principals{}, certificate: "any", allowed: readers},
		"TLS, any, no readers, remote":    {known: &Principals{}, certificate: "any", remote: true, allowed: readers},
		"TLS, any, some readers":          {known: &some, certificate: "any", allowed: everyone},
		"TLS, reader":                     {known: &some, certificate: "reader", allowed: readers},
		"TLS, commander":                  {known: &some, certificate: "commander", allowed: all},
		"TLS, commander, remote":          {known: &some, certificate: "commander", remote: true, allowed: all},
		"TLS, another Baton":              {known: &some, certificate: "baton", allowed: readers},
		"TLS, no certificate, as readers": {known: &Principals{Readers: []string{config.Anonymous}}, allowed: readers},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			opts := Options{Listener: "127.0.0.1:0", Socket: filepath.Join(t.TempDir(), "b.sock"), Gatherer: prometheus.NewRegistry(), Level: zap.NewAtomicLevel()}
			if c.known != nil {
				opts.TLS = a.options(*c.known)
			}
			s := NewServer(&fakeNode{}, opts)
			if err := s.Listen(); err != nil {
				t.Fatal(err)
			}
			address := s.Addr()
			if c.remote {
				s.listeners["tcp"] = remoteListener{s.listeners["tcp"]}
			}
			serveAdmin(t, s)
			cl, err := NewRemoteClient("http://"+address, nil)
			if c.known != nil {
				cl, err = NewRemoteClient("https://"+address, a.client(c.certificate))
			}
			if err != nil {
				t.Fatal(err)
			}
			if c.socket {
				cl = NewClient(opts.Socket)
			}
			for _, rt := range Routes() {
				allowed := false
				for _, x := range c.allowed {
					allowed = allowed || access[strings.TrimSpace(rt.Method+" "+rt.Path)] == x
				}
				if code := send(t, cl, rt); allowed != (code != http.StatusForbidden) {
					t.Errorf("%s %s: status %d, allowed %v", rt.Method, rt.Path, code, allowed)
				}
			}
		})
	}
}

// send returns the status of the response.
func send(t *testing.T, cl *Client, rt Route) int {
	t.Helper()
	method, body := rt.Method, http.NoBody
	if method == "" {
		method = http.MethodGet
	}
	path := strings.NewReplacer("{$}", "", "{origin}", "7-1", "{partition}", "0", "{broker}", "1", "{topic}", "t").Replace(rt.Path) + "?seconds=1" // of a profile
	r, err := http.NewRequestWithContext(t.Context(), method, cl.base+path, body)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	resp, err := cl.http.Do(r)
	if err != nil {
		t.Fatalf("%s %s: %v", method, path, err)
	}
	defer closeBody(resp)
	return resp.StatusCode
}

// startTLS runs a Server with TLS and returns its address.
func startTLS(t *testing.T, a authority, n Node, known Principals) string {
	t.Helper()
	s := NewServer(n, Options{Listener: "127.0.0.1:0", TLS: a.options(known), Gatherer: prometheus.NewRegistry()})
	if err := s.Listen(); err != nil {
		t.Fatal(err)
	}
	serveAdmin(t, s)
	return s.Addr()
}

func remoteClient(t *testing.T, address string, secure Secure) *Client {
	t.Helper()
	c, err := NewRemoteClient(address, secure)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Over TLS, the sender of a command is the principal. The name that the client gives itself is only added.
func TestSenderIsThePrincipal(t *testing.T) {
	a, n := newAuthority(t), &fakeNode{}
	addr := startTLS(t, a, n, Principals{Commanders: []string{"User:CN=ann"}})
	c := remoteClient(t, "https://"+addr, a.client("ann"))
	for who, want := range map[string]string{"": "User:CN=ann", "bob@laptop": "User:CN=ann (bob@laptop)"} {
		n.reqs = nil
		if err := c.Takeover(t.Context(), Request{Who: who, Why: "test"}, nil); err != nil || len(n.reqs) != 1 || n.reqs[0] != (Request{Who: want, Why: "test"}) {
			t.Errorf("%q: %v, recorded %+v", who, err, n.reqs)
		}
	}
}

// A browser has a certificate, too.
func TestWebPagesOverTLS(t *testing.T) {
	a, n := newAuthority(t), &fakeNode{}
	c := remoteClient(t, "https://"+startTLS(t, a, n, Principals{Commanders: []string{"User:CN=ann"}}), a.client("ann"))
	for name, header := range map[string][2]string{
		"web page": {"Origin", "https://evil.example"}, "cross-site": {"Sec-Fetch-Site", "cross-site"}, "form": {"Content-Type", "text/plain"}, "proxy": {"Via", "1.1 proxy"},
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, c.base+PathTakeover, strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set(header[0], header[1])
		resp, err := c.http.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		closeBody(resp)
		if resp.StatusCode != http.StatusForbidden || len(n.reqs) != 0 {
			t.Errorf("%s: status %d, %d commands", name, resp.StatusCode, len(n.reqs))
		}
	}
}

// The probes of Kubernetes use no TLS unless their manifest says so. No other request may do without it, not even from this host.
func TestRequestsWithoutTLS(t *testing.T) {
	everybody := []string{"", config.Anonymous}
	addr := startTLS(t, newAuthority(t), &fakeNode{st: Status{Instance: Instance{Role: RoleActive}}},
		Principals{Readers: everybody, Commanders: everybody})
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	allowed := map[string]int{"/livez": 200, "/readyz": 200, "/leader": 200, "/standby": 503, "/version": 200}
	for _, rt := range Routes() {
		path := strings.NewReplacer("{$}", "", "{", "", "}", "").Replace(rt.Path)
		r, _ := http.NewRequestWithContext(t.Context(), rt.Method, "http://"+addr+path, nil)
		r.Header.Set("Content-Type", "application/json")
		resp, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		want := cmp.Or(allowed[path], http.StatusBadRequest)
		if resp.StatusCode != want || want == http.StatusBadRequest && !strings.Contains(string(body), "connect with https") {
			t.Errorf("%s %s: status %d, want %d: %s", rt.Method, path, resp.StatusCode, want, body)
		}
	}
}

// TestRemoteErrors: a message names the cause and what to do.
func TestRemoteErrors(t *testing.T) {
	a := newAuthority(t)
	addr := startTLS(t, a, &fakeNode{}, Principals{Readers: []string{"User:CN=reader"}, Commanders: []string{"User:CN=ann"}})
	_, port, _ := net.SplitHostPort(addr)
	plain := NewServer(&fakeNode{}, Options{Listener: "127.0.0.1:0"})
	if err := plain.Listen(); err != nil {
		t.Fatal(err)
	}
	serveAdmin(t, plain)
	for _, c := range []struct {
		address string
		secure  Secure
		kind    Kind
		texts   []string
	}{
		{"https://" + addr, newAuthority(t).client("stranger"), KindUnreachable, []string{addr, "certificate"}},
		{"https://" + addr, a.client(""), KindRefused, []string{"/api/v1/takeover needs a client certificate"}},
		{"https://" + addr, a.client("reader"), KindRefused, []string{"User:CN=reader may only read", "admin.commanders"}},
		{"https://" + addr, a.client("nobody"), KindRefused, []string{"User:CN=nobody has no access", "admin.readers", "admin.commanders"}},
		{"https://localhost:" + port, a.client("ann"), KindUnreachable, []string{`not valid for "localhost"`, "127.0.0.1"}},
		{"http://" + addr, nil, KindUsage, []string{"uses TLS", "https"}},
		{"https://" + plain.Addr(), a.client("ann"), KindUnreachable, []string{plain.Addr() + " does not use TLS", "admin.security.protocol"}},
	} {
		err := remoteClient(t, c.address, c.secure).Takeover(t.Context(), Request{}, nil)
		if KindOf(err) != c.kind {
			t.Errorf("%s: %v, of kind %v, want %v", c.address, err, KindOf(err), c.kind)
		}
		for _, text := range c.texts {
			if err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("%s: %q is missing: %v", c.address, text, err)
			}
		}
	}
}

// With TLS 1.3, a client has sent its request when it learns that its certificate was rejected.
func TestRejectedCertificate(t *testing.T) {
	a, other := newAuthority(t), newAuthority(t) // of the same name, otherwise the client would send no certificate
	addr := startTLS(t, a, &fakeNode{}, Principals{})
	settings := other.settings("stranger")
	settings.TrustStore = a.settings("").TrustStore
	secure := a.clientWith(settings)
	for range 20 {
		err := remoteClient(t, "https://"+addr, secure).Takeover(t.Context(), Request{}, nil)
		var failed *HandshakeError
		if !errors.As(err, &failed) || !strings.Contains(err.Error(), "certificate") {
			t.Fatal(err)
		}
	}
}

func TestAddresses(t *testing.T) {
	for address, want := range map[string]string{
		"https://h:1": "h:1", "https://h:1/": "h:1", "https://h": "h:9190", "https://[::1]": "[::1]:9190", "https://[::1]:5": "[::1]:5", "http://10.0.0.1:9190": "10.0.0.1:9190",
		"h:1": "", "ftp://h:1": "", "https://": "", "https://h:1/status": "", "https://me@h:1": "", "https://:9190": "",
	} {
		c, err := NewRemoteClient(address, nil)
		if want == "" && (KindOf(err) != KindUsage || !strings.Contains(err.Error(), "https://host:port")) || want != "" && (err != nil || c.String() != want) {
			t.Errorf("%s: %v, %v; want %q", address, c, err, want)
		}
	}
}
